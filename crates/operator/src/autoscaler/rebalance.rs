//! The state of `spec.rebalance` (M23). It is not stored, except that the condition keeps the last outcome.

pub(crate) mod run;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::feature::{self, FeatureCondition, FeatureReason};
use autoscaler_core::Replicas;

use self::run::Run;

/// An autoscaler's progress in moving clients to new members.
#[derive(Debug)]
pub(crate) enum RebalanceState {
    /// The spec does not ask for it, or no membership check has seen the spec yet.
    Off,
    /// The profile has no rebalance requests.
    Unsupported,
    /// No member has joined since the last rebalance.
    Waiting,
    /// Members have joined a cluster that had this replica count.
    Pending(Replicas),
    Running(Box<Run>),
    /// The connections are balanced, as this message describes.
    Balanced(String),
    /// The rebalance ended early, as this message describes.
    Stopped(String),
}

impl RebalanceState {
    /// Restores the last outcome. A new leader does not continue a rebalance, because it does not know how much of the
    /// budget is left.
    pub(crate) fn from_status(status: &MetricAutoscalerStatus) -> Self {
        let type_ = FeatureCondition::AbleToRebalance.as_str();
        let Some(condition) = status.conditions.iter().find(|it| it.type_ == type_) else {
            return Self::Off;
        };
        if condition.reason == feature::REBALANCING.reason {
            Self::Stopped("the rebalance stopped, because the operator has a new leader".to_owned())
        } else if condition.reason == feature::REBALANCE_STOPPED.reason {
            Self::Stopped(condition.message.clone())
        } else if condition.reason == feature::CLIENTS_BALANCED.reason {
            Self::Balanced(condition.message.clone())
        } else if condition.reason == feature::REBALANCE_NOT_SUPPORTED.reason {
            Self::Unsupported
        } else {
            Self::Waiting
        }
    }

    /// Records that a member has joined a cluster of `from` members.
    pub(crate) fn record_join(&mut self, from: Replicas) {
        if matches!(self, Self::Waiting) {
            *self = Self::Pending(from);
        }
    }

    /// Ends the rebalance that is running, if any.
    pub(crate) fn stop(&mut self, why: &str) {
        if let Self::Running(run) = self {
            *self = Self::Stopped(format!("the rebalance stopped {}: {why}", run.describe()));
        }
    }

    /// Returns the reason and the message of the condition `AbleToRebalance`.
    pub(crate) fn verdict(&self) -> Option<(FeatureReason, String)> {
        let (reason, message) = match self {
            Self::Off => return None,
            Self::Unsupported => (
                feature::REBALANCE_NOT_SUPPORTED,
                "no client is moved, because the profile has no rebalance requests: add spec.rebalance to the \
                 MembershipProfile, or remove it from the autoscaler",
            ),
            Self::Waiting | Self::Pending(_) => (
                feature::WAITING_FOR_SCALE_UP,
                "the operator moves clients after a scale-up, if the load still needs a new member",
            ),
            Self::Running(_) => (
                feature::REBALANCING,
                "the operator disconnects clients of the fullest member, so that they reconnect to the others",
            ),
            Self::Balanced(message) => (feature::CLIENTS_BALANCED, message.as_str()),
            Self::Stopped(message) => (feature::REBALANCE_STOPPED, message.as_str()),
        };
        Some((reason, message.to_owned()))
    }
}
