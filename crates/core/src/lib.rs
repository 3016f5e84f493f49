//! Decides how many replicas a workload should have, and explains why.
//!
//! The entry point is [`Inputs::decide`], which calls [`decide_with`]. This crate reads no clock, does no I/O and uses
//! no Kubernetes types, so every decision can be replayed and every rule has a plain unit test.
//! [`mod@membership`] decides how members leave and join a cluster. [`schedule`], [`forecast`], [`cap`] and [`queue`]
//! compute further inputs of a decision, which [`Inputs`] combines. [`removal`] chooses the pods that a scale-down
//! removes.
//!
//! [`mod@decide`] lists the steps of a decision. Each step records its reasons in the decision's [`Trail`], and only
//! [`explain`] turns a trail into text.

mod backoff;
pub mod cap;
mod compat;
pub mod decide;
pub mod decision;
pub mod explain;
mod finding;
pub mod forecast;
pub mod history;
mod inputs;
pub mod membership;
pub mod observation;
pub mod per_pod;
pub mod policy;
pub mod probe;
pub mod quantity;
pub mod queue;
pub mod ratio;
pub mod reading;
pub mod removal;
pub mod replicas;
mod rollout;
pub mod schedule;
mod standing;

pub use backoff::Backoff;
#[expect(deprecated, reason = "the paths are released")]
pub use compat::{Coverage, Expected, Fill, coverage};
pub use decide::{decide, decide_with};
pub use decision::{Decision, Limit, LimitCause, MetricStep, Trail};
pub use finding::{Cause, Finding, RangeAdvice};
pub use history::{Change, ChangeCause, Continuity, History, Stored};
pub use inputs::Inputs;
pub use observation::{Details, MetricReading, Observation, Standing};
pub use policy::{
    Bounds, Cooldown, Fallback, MetricPolicy, Policy, PolicyError, RatePolicy, RateUnit, ScalingRules, SelectPolicy,
    Target, TargetKind, WhenMissing, WhenNan,
};
pub use probe::ReplicasBefore;
pub use quantity::Quantity;
pub use reading::{Evidence, Failure, FailureClass, PartialCause, Question, Reading};
pub use replicas::{Direction, Replicas, Seconds};
pub use rollout::Rollout;
