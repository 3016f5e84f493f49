//! `spec.membership` and `spec.rebalance`: scales a clustered target one member at a time, and spreads its clients.
//!
//! The modules are listed from the top layer down. [`state::MembershipState`] describes a leave from start to end.

// The connections with an evaluation, and with its status.
pub(crate) mod reconcile;
pub(crate) mod status;

// The checks and operations, which do the I/O.
mod steps;

// One autoscaler's state.
pub(crate) mod state;

// What all autoscalers share.
pub(crate) mod member_client;
pub(crate) mod profiles;

#[cfg(test)]
mod tests;
