//! Membership operations under faults and in rare states. `crate::membership` has the main paths.

mod budget;
mod committed;
mod disturbed;
mod forgotten;
mod handover;
mod installed;
mod manual;
pub(crate) mod midway;
mod namespace_deletion;
mod overtaken;
mod pulse;
pub(crate) mod resting;
mod status;
mod traps;
mod unready_leaver;
