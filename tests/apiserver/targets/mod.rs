//! Scale targets: the supported kinds, their lifecycle and rollouts, their other writers, and what each `spec.mode`
//! allows.

mod contention;
mod crds;
mod identity;
mod kinds;
mod modes;
pub(crate) mod rollout;
pub(crate) mod writers;
