//! How many replicas a target should have: observe, read, decide, probe. Writes nothing to the cluster.

pub(crate) mod decide;
pub(crate) mod observe;
pub(crate) mod probe;
mod query_deadline;
pub(crate) mod read;
