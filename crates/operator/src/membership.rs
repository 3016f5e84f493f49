//! The operator carries out operations on the members of a cluster: what a decision asks for is never written directly for
//! an autoscaler with `spec.membership`, but is the wish of the machine in `autoscaler_core::membership`.
//!
//! One look reads the target, its pods and the members live; the machine says what to store and then do; what it says is
//! stored in `status.operation`, with its resourceVersion, before anything is done. Looks come with every evaluation that needs one,
//! and about every second while an operation is under way. At rest nobody is asked but every five minutes (M14b).

mod conditions;
mod credentials;
mod deletion;
mod driver;
mod execute;
mod finalizer;
mod live_target;
mod member_check;
mod queries;
mod takeover;
mod waits;

pub(crate) use driver::{follow, reconcile_members, resume};

#[cfg(test)]
mod tests;
