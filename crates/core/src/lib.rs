//! Decides how many replicas a workload should have, and explains why.
//!
//! One replica gets 145 requests a second, and the target value is 50 for each replica:
//!
//! ```
//! use autoscaler_core::policy::{GROWTH_SETTLE, WarmUp};
//! use autoscaler_core::*;
//!
//! let policy = Policy {
//!     bounds: Bounds::new(Replicas::new(1), Replicas::new(10))?,
//!     metrics: vec![MetricPolicy {
//!         name: "requests".to_owned(),
//!         target: Some(Target::new("requests", TargetKind::AverageValue, Quantity::from_units(50))?),
//!         when_missing: WhenMissing::Hold,
//!         when_nan: WhenNan::Hold,
//!         look_back: Seconds::new(120),
//!         warm_up: WarmUp::Sample,
//!     }],
//!     scale_up: ScalingRules::default_scale_up(),
//!     scale_down: ScalingRules::default_scale_down(),
//!     cooldown: Cooldown { up: Seconds::ZERO, down: Seconds::new(600) },
//!     fallback: None,
//!     queue: None,
//!     interval: Seconds::new(15),
//!     growth_settle: GROWTH_SETTLE,
//! };
//! let requests = Reading::Fresh { value: Quantity::from_units(145), evidence: Evidence::Probed };
//! let observation = Observation {
//!     replicas: Replicas::new(1),
//!     ready: Some(Replicas::new(1)),
//!     metrics: vec![requests.into()],
//!     ..Observation::default()
//! };
//!
//! let decision = decide(&policy, &observation, &History::default(), "2027-01-04T09:00:00Z".parse()?);
//!
//! assert_eq!(decision.desired, Replicas::new(3));
//! assert!(explain::summary(&decision).starts_with("scaling up from 1 to 3"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The formula is [`ratio::desired_replicas`].
//! This crate reads no clock, does no I/O and uses no Kubernetes types,
//! so every decision can be replayed and every rule has a plain unit test.
//! [`mod@membership`] decides how members leave and join a cluster. [`schedule`], [`forecast`] and [`cap`] compute
//! parts of the [`Observation`]. [`queue`] turns a queue's queries into one metric. [`removal`] chooses the pods that a
//! scale-down removes.
//!
//! [`mod@decide`] lists the steps of a decision. Each step records its reasons in the decision's [`Trail`], and only
//! [`explain`] turns a trail into text.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

mod backoff;
pub mod cap;
pub mod decide;
pub mod decision;
pub mod explain;
mod finding;
pub mod forecast;
pub mod history;
mod limit;
mod measured;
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
mod startup;

pub use backoff::Backoff;
pub use decide::decide;
pub use decision::{Decision, Fight, Limit, LimitCause, MetricStep, Trail};
pub use finding::{Cause, FAULT_DELAY, Finding, RangeAdvice};
pub use history::{Change, ChangeCause, Continuity, History, Stored};
pub use measured::Measured;
pub use observation::Observation;
pub use policy::{
    Bounds, Cooldown, Fallback, MetricPolicy, Policy, PolicyError, RatePolicy, RateUnit, ScalingRules, SelectPolicy,
    Target, TargetKind, WhenMissing, WhenNan,
};
pub use quantity::Quantity;
pub use reading::{Evidence, Failure, FailureClass, Reading};
pub use replicas::{Direction, Replicas, Seconds};
pub use rollout::Rollout;
pub use standing::Standing;
pub use startup::Startup;
