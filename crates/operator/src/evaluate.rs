//! Computes a target's desired replicas from the target and its metrics. Writes nothing to the cluster.

pub(crate) mod data_checks;
pub(crate) mod decide;
pub(crate) mod histories;
pub(crate) mod latency;
pub(crate) mod limiting_query;
pub(crate) mod observe;
pub(crate) mod query_deadline;
pub(crate) mod read;
