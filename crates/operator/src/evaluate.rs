//! The operator's side of an evaluation: it observes the target, and answers the queries of [`autoscaler_evaluation`].
//! Writes nothing to the cluster.

pub(crate) mod blocked;
pub(crate) mod decided;
pub(crate) mod observe;
pub(crate) mod queries;
pub(crate) mod query_deadline;
pub(crate) mod seen;
