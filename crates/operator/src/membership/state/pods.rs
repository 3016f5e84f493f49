//! The facts about the target's pods that accumulate over several membership checks.

use std::time::Duration;

use autoscaler_core::membership::World;
use autoscaler_core::{Replicas, Seconds};

use super::backlog::BacklogWatch;
use super::leftovers::{Leftovers, Settled};
use super::newcomers::Newcomers;
use crate::clock::BootTime;

#[derive(Debug)]
pub(crate) struct KnownPods {
    pub leftovers: Leftovers,
    pub settled: Settled,
    pub newcomers: Newcomers,
    /// The backlog of the next member to leave, while a scale-down is desired or in progress.
    pub backlog: Option<Box<BacklogWatch>>,
    /// The time when the leader found that the status was lost (M13).
    status_lost_at: Option<BootTime>,
}

impl KnownPods {
    /// Starts from `status.lastReplicas`.
    pub(super) fn new(last_replicas: Option<Replicas>) -> Self {
        Self {
            leftovers: Leftovers::default(),
            settled: Settled::new(last_replicas),
            newcomers: Newcomers::default(),
            backlog: None,
            status_lost_at: None,
        }
    }

    /// Records that the status was lost. A member may then be leaving although no operation is stored (M13).
    pub(crate) fn record_status_loss(&mut self, now: BootTime) {
        (self.status_lost_at, self.settled) = (Some(now), Settled::NONE);
    }

    /// Returns whether the status was lost so recently that a request of a lost operation may still reach a member.
    pub(crate) fn is_record_lost(&self, in_flight: Seconds, now: BootTime) -> bool {
        let in_flight = Duration::from_secs(in_flight.get().into());
        self.status_lost_at.is_some_and(|lost| now.since(lost) < in_flight)
    }

    /// Records that the pod `checked` has no leftover effects of a drain (M13). Returns whether another pod must be
    /// checked.
    pub(crate) fn advance_leftover_search(&mut self, checked: u32, world: &World) -> bool {
        self.leftovers = self.leftovers.without(checked, &world.target, self.settled);
        if self.leftovers == Leftovers::None {
            self.settled = self.settled.after(world);
        }
        self.leftovers != Leftovers::None
    }
}
