//! What is scaled: the target, its pods, and the other autoscalers that want it.

pub(crate) mod pods;
pub(crate) mod rivals;
pub(crate) mod shortage;
pub(crate) mod target;
