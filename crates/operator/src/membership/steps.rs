//! Scales a target with `spec.membership` through operations in which one member joins, leaves or is forgotten.
//!
//! An evaluation does not write the replicas of such a target. Its decision is the input of the state machine in
//! `autoscaler_core::membership`, which this module drives:
//!
//! 1. `driver` decides when a membership check is due.
//! 2. `member_check` reads the target and its pods from the API server, and queries the members.
//! 3. `execute` steps the state machine, stores the next step in `status.operation`, and only then performs it. The
//!    status write is conditional on the resourceVersion.
//! 4. `report` turns the `Progress` that the step has returned into conditions and events.
//!
//! Checks run after each evaluation that needs one, and about once a second during an operation. In steady state they
//! run every five minutes (M14b).

mod aborts;
mod backlog;
mod claims;
mod conditions;
mod credentials;
mod deletion;
mod disconnect;
mod driver;
mod execute;
mod finalizer;
mod gates;
mod live_target;
mod member_check;
mod move_clients;
mod permissions;
mod probes;
mod progress;
mod rebalance;
mod report;
mod send;
mod takeover;
mod waits;

pub(super) use driver::{reconcile_members, resume};
