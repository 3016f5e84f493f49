//! Scale targets: the supported kinds, their lifecycle and rollouts, and what each `spec.mode` allows.

mod crds;
mod identity;
mod kinds;
mod modes;
pub(crate) mod rollout;
