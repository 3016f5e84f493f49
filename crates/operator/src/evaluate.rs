//! How many replicas a target should have: observe, read, decide, probe. Writes nothing to the cluster.

pub(crate) mod decide;
pub(crate) mod observe;
mod patience;
pub(crate) mod probe;
pub(crate) mod read;
