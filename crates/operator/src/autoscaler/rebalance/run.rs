//! The state of one rebalance, and the decision of each round (M23). This module does no I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use autoscaler_member_client::ClientId;

use crate::clock::BootTime;

/// How long a rebalance waits for clients to reconnect, or for the members to respond.
pub(crate) const MAX_WAIT: Duration = Duration::from_mins(1);
/// The number of disconnects after which [`MIN_MOVED`] clients must have reached the emptier members.
const MAX_DISCONNECTS_WITHOUT_PROGRESS: u64 = 100;
const MIN_MOVED: u64 = 5;

/// One rebalance. Members are identified by their position in the list of pods.
#[derive(Debug)]
pub(crate) struct Run {
    /// The connection counts of the first round, the last round, and the last round that showed clients moving.
    first: Vec<u64>,
    last: Vec<u64>,
    checkpoint: Vec<u64>,
    /// The number of clients, including those that have yet to reconnect.
    expected: u64,
    disconnects: u64,
    disconnects_at_checkpoint: u64,
    disconnected_at: BootTime,
    /// The listed clients of each member that have not had their turn. So a client that returns to the same member is
    /// not the next to be disconnected.
    pub candidates: BTreeMap<usize, Vec<ClientId>>,
    /// The earliest time of the next round, which limits the rate.
    pub next_round: BootTime,
    /// The time of the last round that succeeded, and the error of a later one.
    pub succeeded_at: BootTime,
    pub error: Option<String>,
}

/// The action of one round.
#[derive(Debug)]
pub(crate) enum Next {
    /// Disconnect at most this many clients of this member.
    Disconnect {
        member: usize,
        clients: u64,
    },
    /// Wait for clients to reconnect.
    Wait,
    Balanced,
    /// Give up, for this reason.
    Stop(&'static str),
}

impl Run {
    pub(crate) fn new(now: BootTime) -> Self {
        Self {
            first: Vec::new(),
            last: Vec::new(),
            checkpoint: Vec::new(),
            expected: 0,
            disconnects: 0,
            disconnects_at_checkpoint: 0,
            disconnected_at: now,
            candidates: BTreeMap::new(),
            next_round: now,
            succeeded_at: now,
            error: None,
        }
    }

    /// Records each member's number of connections, and returns what to do.
    pub(crate) fn next(&mut self, counts: &[u64], now: BootTime) -> Next {
        if self.first.is_empty() {
            self.first = counts.to_vec();
            self.checkpoint = counts.to_vec();
        }
        self.last = counts.to_vec();
        if counts.len() != self.first.len() {
            return Next::Stop("another writer changed the replica count");
        }
        if moved(&self.checkpoint, counts) >= MIN_MOVED {
            self.checkpoint = counts.to_vec();
            self.disconnects_at_checkpoint = self.disconnects;
        }

        let total: u64 = counts.iter().sum();
        let is_waiting = now.since(self.disconnected_at) < MAX_WAIT;
        let at_start: u64 = self.first.iter().sum();
        let missing = at_start.saturating_sub(total).min(self.disconnects);
        if !is_waiting && missing > self.disconnects.div_ceil(4) {
            return Next::Stop("many clients have not come back; check that clients reconnect within a minute");
        }
        self.expected = if is_waiting { self.expected.max(total) } else { total };
        let members = counts.len() as u64;
        // Allow 20% above the mean, and at least one connection, because a few clients cannot be spread evenly.
        let limit = (self.expected * 6 / (members * 5)).max(self.expected / members + 1);
        let fullest = counts.iter().copied().enumerate().max_by_key(|(_, count)| *count);
        let (member, most) = fullest.unwrap_or_default();
        if most <= limit {
            return if total < self.expected {
                Next::Wait
            } else {
                Next::Balanced
            };
        }

        let budget = at_start * 3 / 2;
        let allowed = budget.min(self.disconnects_at_checkpoint + MAX_DISCONNECTS_WITHOUT_PROGRESS);
        if self.disconnects < allowed {
            let clients = (most - limit).min(allowed - self.disconnects);
            Next::Disconnect { member, clients }
        } else if is_waiting {
            Next::Wait
        } else if allowed == budget && moved(&self.first, counts) > 0 {
            Next::Stop(
                "it has used its budget of 1.5 disconnects for each connection; check that the load balancer \
                 spreads new connections evenly",
            )
        } else {
            Next::Stop(
                "the disconnected clients do not reach the other members; turn off the load balancer's session affinity",
            )
        }
    }

    /// Counts a disconnect request. One that fails counts too, because it may have taken effect.
    pub(crate) fn record_disconnect(&mut self, now: BootTime) {
        self.disconnects += 1;
        self.disconnected_at = now;
    }

    /// Describes the progress, such as "after 270 disconnects (connections were 300, 0, 0, and are 120, 88, 92)".
    pub(crate) fn describe(&self) -> String {
        if self.first.is_empty() {
            return "before it had counted the connections".to_owned();
        }
        let list = |counts: &[u64]| counts.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
        format!(
            "after {} disconnects (connections were {}, and are {})",
            self.disconnects,
            list(&self.first),
            list(&self.last)
        )
    }
}

/// Returns how many connections the members below the mean have gained. Their share of newly arrived clients does not
/// count, because they get it even if no client can move.
fn moved(before: &[u64], after: &[u64]) -> u64 {
    let members = before.len() as u64;
    let total: u64 = before.iter().sum();
    let share = after.iter().sum::<u64>().saturating_sub(total).div_ceil(members);
    let mut expected = 0;
    let mut found: u64 = 0;
    for (before, after) in before.iter().zip(after) {
        if before * members < total {
            expected += before + share;
            found += after;
        }
    }
    found.saturating_sub(expected)
}
