//! The state of one rebalance, and the decision of each round (M23). This module does no I/O.

use std::time::Duration;

use jiff::Timestamp;

use super::Disconnects;
use crate::clock::BootTime;

/// How long a rebalance waits for clients to reconnect. It allows for a back-off of a minute.
const RECONNECT_TIME: Duration = Duration::from_secs(90);
/// The number of disconnected clients that may be offline together, unless most clients have come back.
const MAX_MISSING: u64 = 100;
/// [`MIN_MOVED`] clients must have reached the emptier members after this many disconnects for each member, but at least
/// 100. With more members, fewer of the disconnected clients reach a single empty one.
const DISCONNECTS_PER_MEMBER: u64 = 25;
const MIN_MOVED: u64 = 5;
/// The interval at which the status shows new counts.
const MESSAGE_INTERVAL: Duration = Duration::from_mins(1);
const MESSAGE: &str = "the operator is moving clients from the fullest member to the others";

/// One rebalance. Members are identified by their position in the list of pods.
#[derive(Debug)]
pub(crate) struct Run {
    pub began: Timestamp,
    /// The connection counts of the first round, the last round, and the last round that showed clients moving.
    first: Vec<u64>,
    last: Vec<u64>,
    checkpoint: Vec<u64>,
    /// The number of clients, including those that have yet to reconnect.
    expected: u64,
    /// The most connections since the last disconnect.
    peak: u64,
    /// An estimate of the clients that have logged off by themselves, and the time up to which it counts them.
    logged_off: u64,
    logged_off_until: BootTime,
    pub disconnects: Disconnects,
    disconnects_at_checkpoint: u64,
    /// The time of the last round that succeeded, and the error of a later one.
    pub succeeded_at: BootTime,
    pub error: Option<String>,
    /// The message of the condition, and the time of its next update.
    pub message: String,
    next_message: BootTime,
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
    Stop(String),
}

impl Run {
    pub(crate) fn new(began: Timestamp, now: BootTime) -> Self {
        Self {
            began,
            first: Vec::new(),
            last: Vec::new(),
            checkpoint: Vec::new(),
            expected: 0,
            peak: 0,
            logged_off: 0,
            logged_off_until: now,
            disconnects: Disconnects::default(),
            disconnects_at_checkpoint: 0,
            succeeded_at: now,
            error: None,
            message: MESSAGE.to_owned(),
            next_message: now,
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
            return Next::Stop("another writer changed the replica count".to_owned());
        }
        let disconnects = self.disconnects.count;
        if moved(&self.checkpoint, counts) >= MIN_MOVED {
            self.checkpoint = counts.to_vec();
            self.disconnects_at_checkpoint = disconnects;
        }

        let total: u64 = counts.iter().sum();
        let is_waiting = disconnects > 0 && now.since(self.disconnects.last) < RECONNECT_TIME;
        self.peak = self.peak.max(total);
        if !is_waiting {
            // No disconnect caused the decline during the wait, so assume that it had the same pace before.
            let seconds = now.since(self.logged_off_until).as_secs();
            self.logged_off += (self.peak - total) * seconds / RECONNECT_TIME.as_secs();
            self.logged_off_until = now;
        }
        let at_start: u64 = self.first.iter().sum();
        let fall = at_start.saturating_sub(total);
        let missing = fall.saturating_sub(self.logged_off).min(disconnects);
        let tolerated = disconnects.div_ceil(4);
        if !is_waiting && missing > tolerated {
            return Next::Stop(format!(
                "the connections have fallen by {fall}; check that clients reconnect within a minute"
            ));
        }
        self.expected = if is_waiting { self.expected.max(total) } else { total };
        let (member, excess) = excess(counts, self.expected);
        if excess == 0 {
            return if total < self.expected {
                Next::Wait
            } else {
                Next::Balanced
            };
        }

        let budget = at_start * 3 / 2;
        let without_progress = (DISCONNECTS_PER_MEMBER * counts.len() as u64).max(100);
        let allowed = budget.min(self.disconnects_at_checkpoint + without_progress);
        let may_go_offline = MAX_MISSING.max(tolerated + 1).saturating_sub(missing);
        let clients = excess.min(allowed.saturating_sub(disconnects)).min(may_go_offline);
        if clients > 0 {
            self.peak = 0;
            return Next::Disconnect { member, clients };
        }
        if is_waiting {
            return Next::Wait;
        }
        let why = if allowed == budget && moved(&self.first, counts) > 0 {
            "it has used its budget of 1.5 disconnects for each connection; check that the load balancer spreads new \
             connections evenly"
        } else {
            "the disconnected clients do not reach the other members; turn off the load balancer's session affinity"
        };
        Next::Stop(why.to_owned())
    }

    /// Puts the current counts into the message, at most once a minute. Returns whether it did.
    pub(crate) fn update_message(&mut self, now: BootTime) -> bool {
        if now < self.next_message {
            return false;
        }
        self.next_message = now.plus(MESSAGE_INTERVAL);
        self.message = format!("{MESSAGE}, {}", self.describe());
        true
    }

    /// Describes the progress, such as "after 270 disconnects (connections were 300, 0, 0, and are 120, 88, 92)".
    pub(crate) fn describe(&self) -> String {
        if self.first.is_empty() {
            return "before it had counted the connections".to_owned();
        }
        let list = |counts: &[u64]| counts.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
        format!(
            "after {} disconnects (connections were {}, and are {})",
            self.disconnects.count,
            list(&self.first),
            list(&self.last)
        )
    }
}

/// Returns the fullest member, and how many of its clients must move at least for every member to have 0.5 to 1.2 times
/// the mean. `expected` includes the clients that have yet to reconnect.
fn excess(counts: &[u64], expected: u64) -> (usize, u64) {
    let members = counts.len() as u64;
    let mean = expected / members;
    // Allow a difference of one connection, because a few clients cannot be spread evenly.
    let upper = (expected * 6 / (members * 5)).max(mean + 1);
    let lower = expected.div_ceil(members * 2).min(mean.saturating_sub(1));
    let fullest = counts.iter().copied().enumerate().max_by_key(|(_, count)| *count);
    let (member, most) = fullest.unwrap_or_default();
    let arriving = (expected - counts.iter().sum::<u64>()) / members;
    let least = counts.iter().min().unwrap_or(&0) + arriving;
    (member, most.saturating_sub(upper).max(lower.saturating_sub(least)))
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
