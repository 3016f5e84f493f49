//! The scaled workloads: scale targets, their pods, and conflicting autoscalers.

pub(crate) mod conflicts;
pub(crate) mod pods;
pub(crate) mod scale_target;
pub(crate) mod shortage;
