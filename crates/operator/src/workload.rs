//! What is scaled: the target, its pods, and the other autoscalers that want it.

pub(crate) mod conflicts;
pub(crate) mod pods;
pub(crate) mod scale_target;
pub(crate) mod shortage;
