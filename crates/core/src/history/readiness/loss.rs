//! Tracks how few replicas were Ready, until their recovery has left every query's lookback (R2). An unready pod gets
//! no requests, so its series show no load.
//!
//! Unlike [`Readiness`](super::Readiness), this state outlasts a change of the pod template, because users restart a
//! workload that is down.

use jiff::{SignedDuration, Timestamp};

use super::ReadyReplicas;
use crate::probe::LINGERS;
use crate::{Cause, FAULT_DELAY, Replicas};

/// The maximum number of recoveries. Beyond it, the newest two are merged, which only makes the lock last longer.
const CAPACITY: usize = 8;

/// The recent Ready counts of a target. Replicas that never were Ready are not a loss.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReadinessLoss {
    /// The highest number of replicas that were Ready at the same time.
    peak: Replicas,
    /// The number of them that are Ready.
    ready: Replicas,
    /// The pods that are Ready or failing, if they have been counted. It is not stored.
    running: Option<Replicas>,
    /// Earlier, lower values of `ready`, in ascending order, each with the time at which it rose.
    recoveries: Vec<(Replicas, Timestamp)>,
    /// The last period in which most replicas were unready. It is derived from the stored counts.
    deep: Option<DeepLoss>,
    /// The target's version and its progress deadline, while `ready` is below `peak`. It is not stored.
    progress: Option<(String, Timestamp)>,
    /// Whether the target has reported a number of Ready replicas. It is not stored.
    is_reported: bool,
    /// The time of the last observation. It is not stored.
    observed: Timestamp,
}

/// A period in which no pod, or fewer than half of the running ones, were Ready. It includes breaks of less than
/// [`FAULT_DELAY`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DeepLoss {
    since: Timestamp,
    /// The first observation after it, or the newest one while it lasts.
    until: Timestamp,
    /// Whether it has lasted for [`FAULT_DELAY`].
    is_outage: bool,
}

impl ReadinessLoss {
    /// Creates the state of a target whose replicas were all Ready.
    pub(super) fn from_peak(peak: Replicas) -> Self {
        Self {
            peak,
            ready: peak,
            ..Self::default()
        }
    }

    /// Records the number of Ready replicas. `look_back` is the longest of the queries that the lock applies to.
    pub(super) fn observe(&mut self, target: &ReadyReplicas<'_>, look_back: Option<SignedDuration>, now: Timestamp) {
        // Many custom resources omit `status.readyReplicas` when it is 0, and others never have it.
        if target.ready.is_none() && !self.is_reported {
            *self = Self::default();
            return;
        }
        let ready = target.ready.unwrap_or_default();
        self.is_reported = true;
        self.observed = now;
        if self.ready < self.peak {
            self.recoveries.push((self.ready, now));
        }
        let was_deep = self.is_deep(self.ready);
        // Surge pods and removed pods never count.
        self.peak = self.peak.max(ready).min(target.replicas);
        self.ready = ready.min(self.peak);
        self.running = target.running;

        // An offset or late samples show a recovery later.
        let horizon = look_back.map_or(SignedDuration::ZERO, |look_back| look_back + LINGERS);
        self.recoveries
            .retain(|(fewer, at)| *fewer < self.ready && now.duration_since(*at) < horizon);
        if self.recoveries.len() > CAPACITY {
            self.recoveries.truncate(CAPACITY);
            self.recoveries[CAPACITY - 1].1 = now;
        }

        if was_deep && let Some(deep) = &mut self.deep {
            deep.until = now;
        }
        if self.is_deep(self.ready) {
            let since = self.deep_within(FAULT_DELAY).map_or(now, |deep| deep.since);
            self.deep = Some(DeepLoss {
                since,
                until: now,
                is_outage: now.duration_since(since) >= FAULT_DELAY,
            });
        }

        // In a rollout or a drain, each evaluation can find the same Ready count, but the target keeps changing.
        if self.ready == self.peak {
            self.progress = None;
        } else if self
            .progress
            .as_ref()
            .is_none_or(|(version, _)| version != target.version)
        {
            let deadline = now.saturating_add(target.progress_deadline).unwrap_or(Timestamp::MAX);
            self.progress = Some((target.version.to_owned(), deadline));
        }
    }

    /// Returns the replicas that are Ready or have been, if the target reports its Ready replicas.
    pub fn started(&self) -> Option<Replicas> {
        self.is_reported.then_some(self.peak)
    }

    /// Returns the replicas that have been Ready, and are not now.
    pub fn unready(&self) -> Replicas {
        self.below_peak(self.ready)
    }

    /// Returns the finding about the replicas that were unready within the last `period`, if there were any.
    pub fn cause_within(&self, period: SignedDuration, replicas: Replicas) -> Option<Cause> {
        if self.deep_within(period).is_some() {
            let is_outage = self.is_outage();
            return Some(Cause::MostlyUnready { is_outage });
        }
        let count = replicas.saturating_sub(self.fewest_ready(period)?);
        if self
            .progress
            .as_ref()
            .is_some_and(|(_, deadline)| *deadline <= self.observed)
        {
            return Some(Cause::StuckReplicas { count });
        }
        Some(Cause::UnreadyReplicas { count })
    }

    /// Returns whether most replicas have been unready for [`FAULT_DELAY`], and have not recovered for as long.
    pub fn is_outage(&self) -> bool {
        self.deep_within(FAULT_DELAY).is_some_and(|deep| deep.is_outage)
    }

    /// Returns whether the state includes a time at which most replicas were unready.
    pub(super) const fn has_deep_loss(&self) -> bool {
        self.deep.is_some()
    }

    fn deep_within(&self, period: SignedDuration) -> Option<DeepLoss> {
        self.deep
            .filter(|deep| self.observed.duration_since(deep.until) < period)
    }

    /// Returns whether only the pods' state can tell if this Ready count is an outage.
    pub fn needs_pods(&self, ready: Replicas, replicas: Replicas) -> bool {
        ready > Replicas::ZERO && is_minority(ready, self.peak.min(replicas))
    }

    /// Returns whether `ready` is fewer than half of the running pods. Absent and starting pods say nothing about the
    /// health of the Ready ones, so they count only if none is Ready.
    fn is_deep(&self, ready: Replicas) -> bool {
        match self.running {
            Some(running) if ready > Replicas::ZERO => is_minority(ready, running.min(self.peak)),
            Some(_) | None => is_minority(ready, self.peak),
        }
    }

    /// Returns the fewest replicas that were Ready within the last `period`, if any turned unready.
    fn fewest_ready(&self, period: SignedDuration) -> Option<Replicas> {
        let mut recoveries = self.recoveries.iter();
        let recent = recoveries.find(|(_, at)| self.observed.duration_since(*at) < period);
        let fewest = recent.map_or(self.ready, |(fewer, _)| *fewer);
        (fewest < self.peak).then_some(fewest)
    }

    fn below_peak(&self, count: Replicas) -> Replicas {
        self.peak.saturating_sub(count)
    }

    /// Encodes the state for `status.readinessLoss`, such as `10 2 8@1795348000000`: the peak, and how far below it the
    /// Ready count is and was. Returns `None` without a loss, so that a new Ready pod causes no status write.
    pub fn encode(&self) -> Option<String> {
        if self.ready == self.peak && self.recoveries.is_empty() {
            return None;
        }
        let mut words = vec![self.peak.to_string(), self.unready().to_string()];
        for (fewer, at) in &self.recoveries {
            words.push(format!("{}@{}", self.below_peak(*fewer), at.as_millisecond()));
        }
        Some(words.join(" "))
    }

    /// Parses a stored state. Times after `now` come from a wrong clock, and count as `now` (R17).
    pub(super) fn decode(text: &str, not_ready_since: Option<Timestamp>, now: Timestamp) -> Option<Self> {
        let replicas = |word: &str| word.parse().ok().map(Replicas::new);
        let mut words = text.split_ascii_whitespace();
        let mut loss = Self {
            peak: replicas(words.next()?)?,
            is_reported: true,
            observed: now,
            ..Self::default()
        };
        loss.ready = loss.below_peak(replicas(words.next()?)?);
        for word in words {
            let (unready, at) = word.split_once('@')?;
            let at = Timestamp::from_millisecond(at.parse().ok()?).ok()?;
            loss.recoveries.push((loss.below_peak(replicas(unready)?), at.min(now)));
        }
        let mut counts = loss.recoveries.iter().copied().chain([(loss.ready, now)]);
        let last_deep = counts.rfind(|(ready, _)| loss.is_deep(*ready));
        loss.deep = last_deep.map(|(_, until)| DeepLoss {
            since: not_ready_since.unwrap_or(until).min(until),
            until,
            is_outage: false,
        });
        Some(loss)
    }
}

/// Returns whether `part` is fewer than half of `all`. A deploy or a drain leaves at least half of the replicas Ready.
fn is_minority(part: Replicas, all: Replicas) -> bool {
    part < all.saturating_sub(part)
}

#[cfg(test)]
mod tests;
