//! The state of `spec.rebalance` (M23). The condition keeps the last outcome, and `status.rebalance` its time.

pub(crate) mod run;

use std::collections::BTreeMap;

use autoscaler_api::Status;
use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_core::Replicas;
use autoscaler_member_client::ClientId;
use jiff::Timestamp;

use self::run::Run;
use crate::clock::BootTime;

/// The disconnects of one rebalance, or of the step `move` of one leave.
#[derive(Debug, Default)]
pub(crate) struct Disconnects {
    /// The number of requests. One that has failed counts too, because it may have taken effect.
    pub count: u64,
    /// The time of the last request.
    pub last: BootTime,
    /// The earliest time of the next round, which limits the rate.
    pub next_round: BootTime,
    /// The listed clients that have not had their turn, by their member's ordinal. So a client that returns to the same
    /// member is not the next to be disconnected.
    pub candidates: BTreeMap<u32, Vec<ClientId>>,
}

/// An autoscaler's progress in spreading clients over the members.
#[derive(Debug)]
pub(crate) enum RebalanceState {
    /// The spec does not ask for it, or no membership check has seen the spec yet.
    Off,
    /// The profile has no rebalance requests.
    Unsupported,
    /// No rebalance is due, or an operation is in progress.
    Waiting,
    /// The members beyond this replica count have joined, or returned from an aborted leave, the last one at this time.
    Joined(Replicas, Timestamp),
    /// A rebalance is due, and the cluster has been steady since this time at the earliest.
    Pending(Timestamp),
    Running(Box<Run>),
    /// The connections are balanced, as this message describes.
    Balanced(String),
    /// The rebalance ended early, as this message describes.
    Stopped(String),
}

impl RebalanceState {
    /// Restores the last outcome. A rebalance that was running starts again only after the usual wait, so that an
    /// operator that keeps crashing does not keep disconnecting clients.
    pub(crate) fn from_status(status: &Status, now: Timestamp) -> Self {
        let Some(condition) = ConditionType::AbleToRebalance.find(&status.conditions) else {
            return Self::Off;
        };
        match condition.reason.as_str() {
            reason::REBALANCING | reason::REBALANCE_PENDING => Self::Pending(now),
            reason::REBALANCE_STOPPED => Self::Stopped(condition.message.clone()),
            reason::CLIENTS_BALANCED => Self::Balanced(condition.message.clone()),
            reason::REBALANCE_NOT_SUPPORTED => Self::Unsupported,
            _ => Self::Waiting,
        }
    }

    /// Returns the reason and the message of the condition `AbleToRebalance`.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        Some(match self {
            Self::Off => return None,
            Self::Unsupported => Verdict::new(
                reason::REBALANCE_NOT_SUPPORTED,
                "no client is moved, because the profile has no rebalance requests: add spec.rebalance to the \
                 MembershipProfile, or remove it from the autoscaler",
            ),
            Self::Waiting | Self::Joined(..) => Verdict::new(
                reason::WAITING_FOR_SCALE_UP,
                "the operator moves clients after a scale-up or an aborted leave, if the load needs the emptier member",
            ),
            Self::Pending(_) => Verdict::new(
                reason::REBALANCE_PENDING,
                "the clients may be spread unevenly, so a rebalance starts once the autoscaler is active and the cluster \
                 has been steady for 3 minutes; restarts of members cause at most one an hour",
            ),
            Self::Running(run) => Verdict::new(reason::REBALANCING, &run.message),
            Self::Balanced(message) => Verdict::new(reason::CLIENTS_BALANCED, message),
            Self::Stopped(message) => Verdict::new(reason::REBALANCE_STOPPED, message),
        })
    }
}
