//! A decision, with everything that the operator needs to carry it out and to report it.

use std::collections::HashMap;

use autoscaler_core::{Decision, Measured, Observation};

use super::seen::Seen;
use crate::forecasts::Unavailable;
use crate::workload::pods::OwnedPod;

/// A decision and its inputs.
#[derive(Debug)]
pub(crate) struct Decided {
    /// The decision.
    pub decision: Decision,
    /// The same decision without rate limits, cooldowns and tolerance. Set only while a cluster is moving to a member
    /// count that was decided earlier (M20).
    pub free: Option<Box<Decision>>,
    /// The message about the decision's fight with another writer, if it has one (R22).
    pub fight: Option<String>,
    /// What the decision has read.
    pub observation: Observation,
    /// The result of the `maxReplicasFrom` query, if the spec has one.
    pub cap: Option<Measured>,
    /// The metrics that could have a forecast but have none, with the reason.
    pub missing_forecasts: Vec<(String, Unavailable)>,
    /// With `spec.busyPods`, the pods that the operator may mark.
    pub owned_pods: HashMap<String, OwnedPod>,
    /// The observation that preceded the queries.
    pub seen: Box<Seen>,
}
