//! Tracks the target's Ready replicas. [`ReadyReplicas::record`] updates two states, each with its own status field:
//!
//! - [`Readiness`] has the time for which replicas have been unready. If overload makes their readiness probes fail,
//!   only a scale-up helps (R8).
//! - [`ReadinessLoss`] has the fewest that were Ready, for the lock of R2.
//!
//! Neither is part of the text of [`History::encode`], because older operators reject unknown words in that text.

mod loss;

use jiff::{SignedDuration, Timestamp};

use super::History;
use crate::{Policy, Replicas};
pub use loss::ReadinessLoss;

const VERSION: &str = "1";

/// The maximum number of entries in `missing`. Beyond it, the oldest entry is dropped, which only delays the time at
/// which its replicas count as lost.
const CAPACITY: usize = 8;

/// For this long after a scale-up, the status may not show yet that the new replicas are not Ready.
const UNREPORTED_SHORTAGE: SignedDuration = SignedDuration::from_mins(4);

/// The Ready replicas of a target at one evaluation.
#[derive(Debug, Clone, Copy, Default)]
pub struct ReadyReplicas<'a> {
    /// The target's `status.readyReplicas`, if it has that field.
    pub ready: Option<Replicas>,
    /// The target's `spec.replicas`.
    pub replicas: Replicas,
    /// The pods that are Ready, or that run and fail, if they have been counted. The others are absent or starting.
    pub running: Option<Replicas>,
    /// The revision of the pod template, if the target's kind has one.
    pub template: Option<&'a str>,
    /// The target's `resourceVersion`.
    pub version: &'a str,
    /// The time that a pod may take to become Ready.
    pub progress_deadline: SignedDuration,
}

impl ReadyReplicas<'_> {
    /// The time after its start at which a pod that has not become Ready counts as failing. It is shorter than the default
    /// stabilization window, so such pods are found before the load that they lack causes a scale-down.
    pub const LONGEST_START: SignedDuration = SignedDuration::from_mins(4);

    /// Updates both states, or resets one that no metric needs, so that it causes no status writes. `look_back` is the
    /// longest of the queries that the lock applies to.
    pub fn record(
        &self,
        readiness: &mut Readiness,
        loss: &mut ReadinessLoss,
        policy: &Policy,
        look_back: Option<SignedDuration>,
        now: Timestamp,
    ) {
        let has_value_target = policy.has_value_target();
        match (self.template, self.ready) {
            (Some(template), Some(ready)) if has_value_target => readiness.observe(template, ready, self.replicas, now),
            _ => *readiness = Readiness::default(),
        }
        if look_back.is_some() || has_value_target || policy.bounds.sleeps_after().is_some() {
            loss.observe(self, look_back, now);
        } else {
            *loss = ReadinessLoss::default();
        }
    }
}

impl History {
    /// Restores the state of `status.readinessLoss`, and sets `had_outage`. Without that field, the peak is the stored
    /// one of R8, or else the replica count if all replicas were Ready. So an outage also counts if it began while no
    /// operator ran.
    pub fn resume_readiness_loss(
        &mut self,
        stored: Option<&str>,
        not_ready_since: Option<Timestamp>,
        now: Timestamp,
    ) -> ReadinessLoss {
        if let Some(text) = stored {
            let loss = ReadinessLoss::decode(text, not_ready_since, now).unwrap_or_default();
            // The text does not say for how long the replicas were unready, so assume the worst (R16).
            self.had_outage = loss.has_deep_loss();
            return loss;
        }
        let may_have_new_pods = not_ready_since.is_some() || self.changes.have_replicas_come(UNREPORTED_SHORTAGE, now);
        if may_have_new_pods || !self.acting {
            return ReadinessLoss::from_peak(self.readiness.peak());
        }
        ReadinessLoss::from_peak(self.last_replicas.unwrap_or_default())
    }
}

/// The peak number of Ready replicas of one pod template, and how many of them are now unready.
///
/// A custom resource has no known template, so a `value` target requests no replacements for its unready replicas (R8).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Readiness {
    /// The identifier of the pod template.
    template: String,
    /// The highest number of replicas that were Ready at the same time.
    most: Replicas,
    /// Entries of a count and a time, in ascending order. At least that many replicas have been unready since that
    /// time.
    missing: Vec<(Replicas, Timestamp)>,
    /// The replicas that turned unready and may still be. Unlike `missing`, it does not fall when new pods become Ready
    /// in their place, because the Ready count cannot tell a recovery from a new pod (R40). It is not stored.
    failed: Replicas,
}

impl Readiness {
    /// Records the current number of Ready replicas. A new pod template resets the state.
    pub fn observe(&mut self, template: &str, ready: Replicas, replicas: Replicas, now: Timestamp) {
        if self.template != template {
            *self = Self {
                template: template.to_owned(),
                ..Self::default()
            };
        }
        // Cap the peak at `replicas`, so that surge pods and removed pods never count as lost.
        self.most = self.most.max(ready).min(replicas);
        let missing = Replicas::new(self.most.get().saturating_sub(ready.get()));
        let unready = Replicas::new(replicas.get().saturating_sub(ready.get()));
        self.failed = self.failed.max(missing).min(unready);
        let fewer = self.missing.partition_point(|(count, _)| *count < missing);
        let since = self.missing.drain(fewer..).next().map_or(now, |(_, since)| since);
        if missing > Replicas::ZERO {
            self.missing.push((missing, since));
        }
        if self.missing.len() > CAPACITY {
            self.missing.remove(0);
        }
    }

    /// Returns the highest number of replicas that were Ready at the same time.
    pub const fn peak(&self) -> Replicas {
        self.most
    }

    /// Returns how many replicas have been unready for more than `longer_than`.
    pub fn lost(&self, longer_than: SignedDuration, now: Timestamp) -> Replicas {
        let mut missing = self.missing.iter().rev();
        let lost = missing.find(|(_, since)| now.duration_since(*since) > longer_than);
        lost.map_or(Replicas::ZERO, |(count, _)| *count)
    }

    /// Returns how many of the unready replicas may have been Ready before.
    pub(crate) const fn failed(&self) -> Replicas {
        self.failed
    }

    /// Restarts the timers of the unready replicas after an interruption, because they may have been Ready meanwhile
    /// (R16).
    pub fn interrupted(&mut self, now: Timestamp) {
        let missing = self.missing.pop();
        self.missing = missing.map(|(count, _)| (count, now)).into_iter().collect();
    }

    /// Encodes the state for `status.readiness`.
    pub fn encode(&self) -> String {
        let missing = self.missing.iter();
        let missing = missing.map(|(count, since)| format!(" {count}@{}", since.as_millisecond()));
        let missing: String = missing.collect();
        format!("{VERSION} {} {}{missing}", self.most, self.template)
    }

    /// Parses a stored state. Invalid text gives the empty state, in which no replica counts as lost.
    pub fn decode(text: &str) -> Self {
        Self::read(text).unwrap_or_default()
    }

    fn read(text: &str) -> Option<Self> {
        let mut words = text.split_ascii_whitespace();
        if words.next()? != VERSION {
            return None;
        }
        let count = |text: &str| text.parse().ok().map(Replicas::new);
        let most = count(words.next()?)?;
        let template = words.next()?.to_owned();
        let missing = words.map(|word| {
            let (missing, since) = word.split_once('@')?;
            Some((count(missing)?, Timestamp::from_millisecond(since.parse().ok()?).ok()?))
        });
        let missing: Vec<_> = missing.collect::<Option<_>>()?;
        Some(Self {
            most,
            template,
            failed: missing.last().map_or(Replicas::ZERO, |(count, _)| *count),
            missing,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const T: SignedDuration = SignedDuration::from_mins(2);

    fn at(minute: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_000 + minute * 60).unwrap()
    }

    /// Returns the number of lost replicas out of ten, given the Ready count of each minute.
    fn lost(ready: &[u32]) -> u32 {
        let mut readiness = Readiness::default();
        let mut now = at(0);
        for (minute, ready) in (0..).zip(ready) {
            now = at(minute);
            readiness.observe("a", Replicas::new(*ready), Replicas::new(10), now);
            assert_eq!(Readiness::decode(&readiness.encode()), readiness);
        }
        readiness.lost(T, now).get()
    }

    #[test]
    fn r8_replicas_count_as_lost_capacity_once_they_stay_unready_beyond_the_limit() {
        assert_eq!(lost(&[10, 0, 0, 0]), 0);
        assert_eq!(lost(&[10, 0, 0, 0, 0]), 10);
        // Replicas fail in stages, or some of them recover.
        assert_eq!(lost(&[10, 6, 6, 0, 0]), 4);
        assert_eq!(lost(&[10, 0, 0, 0, 6]), 4);
        assert_eq!(lost(&[10, 0, 0, 10, 0]), 0);
    }

    #[test]
    fn r8_replicas_that_were_never_ready_do_not_count_as_lost_capacity() {
        assert_eq!(lost(&[0, 0, 0, 0, 0, 0]), 0);
        assert_eq!(lost(&[4, 4, 4, 4, 4, 4]), 0);
    }

    #[test]
    fn r8_replicas_removed_by_a_scale_down_or_rollout_do_not_count_as_lost_capacity() {
        let mut readiness = Readiness::default();
        readiness.observe("a", Replicas::new(10), Replicas::new(10), at(0));
        readiness.observe("a", Replicas::new(4), Replicas::new(4), at(1));
        assert_eq!(readiness.lost(T, at(9)), Replicas::ZERO);
        readiness.observe("a", Replicas::ZERO, Replicas::new(4), at(10));
        assert_eq!(readiness.lost(T, at(20)), Replicas::new(4));
        readiness.observe("b", Replicas::ZERO, Replicas::new(4), at(20));
        assert_eq!(readiness.lost(T, at(90)), Replicas::ZERO);
    }

    #[test]
    fn r16_missed_evaluations_restart_the_timer_of_unready_replicas() {
        let mut readiness = Readiness::default();
        readiness.observe("a", Replicas::new(10), Replicas::new(10), at(0));
        readiness.observe("a", Replicas::ZERO, Replicas::new(10), at(1));
        readiness.interrupted(at(9));
        assert_eq!(readiness.lost(T, at(10)), Replicas::ZERO);
        assert_eq!(readiness.lost(T, at(12)), Replicas::new(10));
    }

    #[test]
    fn invalid_stored_readiness_decodes_to_the_empty_state() {
        for text in ["", "2 10 a", "1 ten a", "1 10", "1 10 a 4", "1 10 a 4@x"] {
            assert_eq!(Readiness::decode(text), Readiness::default(), "{text:?}");
        }
    }
}
