//! Each feature of the spec that decides the replica count.

mod busy_pods;
mod forecast;
pub(crate) mod hpa;
pub(crate) mod latency;
mod pace;
pub(crate) mod per_pod;
mod queue;
mod ready_policy;
mod recipes;
mod scale_to_zero;
pub(crate) mod schedules;
mod up_and_down;
