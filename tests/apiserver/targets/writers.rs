//! Other writers of a target's replica count (R22): other autoscalers, GitOps tools and users. The operator must not
//! overwrite their changes unseen, or fight them in a loop.

mod autoscalers;
mod gitops;
pub(crate) mod handover;
pub(crate) mod policies;
mod races;
mod users;

pub(crate) use autoscalers::{install_keda, rival};
