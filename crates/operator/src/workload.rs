//! The scaled workloads: scale targets, their pods, and conflicting autoscalers.

pub(crate) mod conflicts;
pub(crate) mod denial;
pub(crate) mod pod_problem;
pub(crate) mod pods;
pub(crate) mod scale_target;
pub(crate) mod shortage;
