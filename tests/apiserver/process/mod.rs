//! The operator's process: leader election, restarts, its clock, and its connections to the API server.

mod clock;
pub(crate) mod history;
mod leader;
mod overload;
mod proxy;
mod stalls;
mod steady_state;
