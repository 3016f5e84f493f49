//! Tracks how few replicas were Ready, until their recovery has left every query's lookback (R2). An unready pod gets
//! no requests, so its series show no load.
//!
//! Unlike [`Readiness`](autoscaler_core::history::Readiness), the state of R8, this one outlasts a change of the pod
//! template, because users restart a workload that is down.

use autoscaler_core::{FAULT_DELAY, History, Replicas};
use jiff::{SignedDuration, Timestamp};

use crate::plan::LOOKBACK_DELTA;

/// The maximum number of recoveries. Beyond it, the newest two are merged, which only makes the lock last longer.
const CAPACITY: usize = 8;

/// For this long after a scale-up, the status may not show yet that the new replicas are not Ready.
const UNREPORTED_SHORTAGE: SignedDuration = SignedDuration::from_mins(4);

/// The recent Ready counts of a target. Replicas that never were Ready are not a loss.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReadinessLoss {
    /// The highest number of replicas that were Ready at the same time.
    peak: Replicas,
    /// The number of them that are Ready.
    ready: Replicas,
    /// Earlier, lower values of `ready`, in ascending order, each with the time at which it rose.
    recoveries: Vec<(Replicas, Timestamp)>,
    /// The time since which `ready` has been below `peak` without a break. It is not stored.
    unready_since: Option<Timestamp>,
    /// Whether the target has reported a number of Ready replicas. It is not stored.
    is_reported: bool,
    /// The time of the last observation. It is not stored.
    observed: Timestamp,
}

impl ReadinessLoss {
    /// Restores the state from `status.readinessLoss`, and then sets `history.had_outage`. Without that field, the peak
    /// is the stored one of R8, or else the replica count if all replicas were Ready. So an outage also counts if it
    /// began while no operator ran.
    pub fn resume(
        stored: Option<&str>,
        not_ready_since: Option<Timestamp>,
        history: &mut History,
        now: Timestamp,
    ) -> Self {
        if let Some(text) = stored {
            // The text does not say for how long the replicas were unready, so assume the worst (R16).
            history.had_outage = true;
            let mut loss = Self::decode(text, now).unwrap_or_default();
            loss.unready_since = not_ready_since;
            return loss;
        }
        let may_have_new_pods =
            not_ready_since.is_some() || history.changes.have_replicas_come(UNREPORTED_SHORTAGE, now);
        let replicas = if may_have_new_pods || !history.acting {
            history.readiness.peak()
        } else {
            history.last_replicas.unwrap_or_default()
        };
        Self {
            peak: replicas,
            ready: replicas,
            ..Self::default()
        }
    }

    /// Records the number of Ready replicas. `look_back` is the longest of the queries that the lock applies to.
    pub(super) fn observe(
        &mut self,
        ready: Option<Replicas>,
        replicas: Replicas,
        is_in_rollout: bool,
        look_back: Option<SignedDuration>,
        now: Timestamp,
    ) {
        // Many custom resources omit `status.readyReplicas` when it is 0, and others never have it.
        if ready.is_none() && !self.is_reported {
            *self = Self::default();
            return;
        }
        let ready = ready.unwrap_or_default();
        self.is_reported = true;
        self.observed = now;
        if self.ready < self.peak {
            self.recoveries.push((self.ready, now));
        }
        let has_risen = ready > self.ready;
        // Surge pods and removed pods never count.
        self.peak = self.peak.max(ready).min(replicas);
        self.ready = ready.min(self.peak);

        // An offset or late samples show a recovery later.
        let horizon = look_back.map_or(SignedDuration::ZERO, |look_back| look_back + LOOKBACK_DELTA);
        self.recoveries
            .retain(|(fewer, at)| *fewer < self.ready && now.duration_since(*at) < horizon);
        if self.recoveries.len() > CAPACITY {
            self.recoveries.truncate(CAPACITY);
            self.recoveries[CAPACITY - 1].1 = now;
        }

        // A rolling update or a drain of nodes takes a part of the pods away for as long as it lasts.
        let is_planned = (is_in_rollout || has_risen) && self.is_half_ready();
        if self.ready == self.peak || is_planned {
            self.unready_since = None;
        } else {
            self.unready_since.get_or_insert(now);
        }
    }

    /// Returns the replicas that are Ready or have been, if the target reports its Ready replicas.
    pub fn started(&self) -> Option<Replicas> {
        self.is_reported.then_some(self.peak)
    }

    /// Returns the fewest replicas that were Ready within the last `period`, if any turned unready.
    pub(super) fn fewest_ready(&self, period: SignedDuration) -> Option<Replicas> {
        let mut recoveries = self.recoveries.iter();
        let recent = recoveries.find(|(_, at)| self.observed.duration_since(*at) < period);
        let fewest = recent.map_or(self.ready, |(fewer, _)| *fewer);
        (fewest < self.peak).then_some(fewest)
    }

    /// Returns the number of unready replicas, if there have been some for [`FAULT_DELAY`] without a break.
    pub(super) fn stuck(&self) -> Option<Replicas> {
        let since = self.unready_since?;
        (self.observed.duration_since(since) >= FAULT_DELAY).then(|| self.unready())
    }

    /// Returns whether at least half of the replicas are Ready. Routine work takes no more away.
    pub(super) fn is_half_ready(&self) -> bool {
        self.unready() <= self.ready
    }

    fn unready(&self) -> Replicas {
        self.below_peak(self.ready)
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
    fn decode(text: &str, now: Timestamp) -> Option<Self> {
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
        Some(loss)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LOOK_BACK: SignedDuration = SignedDuration::from_mins(2);

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_000 + second).unwrap()
    }

    impl ReadinessLoss {
        fn see(&mut self, ready: Option<u32>, replicas: u32, now: Timestamp) {
            let (ready, replicas) = (ready.map(Replicas::new), Replicas::new(replicas));
            self.observe(ready, replicas, false, Some(LOOK_BACK), now);
        }

        fn fewest(&self) -> Option<u32> {
            self.fewest_ready(LOOK_BACK).map(Replicas::get)
        }
    }

    /// Returns the state after these pairs of Ready and desired replicas, `step` seconds apart.
    fn after(step: i64, counts: &[(u32, u32)]) -> ReadinessLoss {
        let mut loss = ReadinessLoss::default();
        for (index, (ready, replicas)) in (0..).zip(counts) {
            loss.see(Some(*ready), *replicas, at(index * step));
        }
        loss
    }

    #[test]
    fn r2_unready_replicas_count_until_one_lookback_after_their_recovery() {
        let counts = [10, 0, 0, 0, 9, 9, 9, 10, 10, 10].map(|ready| (ready, 10));
        let fewest = (1..=counts.len()).map(|length| after(60, &counts[..length]).fewest().unwrap_or(10));
        assert_eq!(fewest.collect::<Vec<_>>(), [10, 0, 0, 0, 0, 0, 9, 9, 9, 10]);
    }

    #[test]
    fn r2_new_surge_and_removed_pods_do_not_count_as_unready_and_are_not_stored() {
        for counts in [
            [(0, 4), (0, 4)],
            [(4, 4), (4, 10)],
            [(12, 10), (10, 10)],
            [(10, 10), (4, 4)],
        ] {
            let loss = after(60, &counts);
            assert_eq!((loss.fewest(), loss.encode()), (None, None), "{counts:?}");
        }
    }

    #[test]
    fn r2_removing_unready_pods_ends_the_loss_at_once() {
        assert_eq!(after(15, &[(12, 12), (8, 12), (7, 7)]).encode(), None);
    }

    #[test]
    fn r2_pods_that_become_ready_after_an_outage_do_not_hide_it() {
        assert_eq!(after(15, &[(6, 6), (0, 11), (11, 11)]).fewest(), Some(0));
    }

    #[test]
    fn r2_many_small_recoveries_are_merged_to_the_lower_count() {
        let counts: Vec<_> = [20].into_iter().chain(0..=20).map(|ready| (ready, 20)).collect();
        let loss = after(1, &counts);
        assert_eq!(loss.recoveries.len(), CAPACITY);
        assert_eq!(loss.fewest_ready(SignedDuration::from_secs(1)), Some(Replicas::new(7)));
    }

    #[test]
    fn r2_loss_lasts_after_two_minutes_without_a_break_and_outside_a_rolling_update() {
        let lasting = |ready: &[u32], is_in_rollout| {
            let mut loss = ReadinessLoss::default();
            for (minute, ready) in (0..).zip(ready) {
                let (ready, replicas) = (Some(Replicas::new(*ready)), Replicas::new(10));
                loss.observe(ready, replicas, is_in_rollout, Some(LOOK_BACK), at(minute * 60));
            }
            loss.stuck().map(Replicas::get)
        };
        assert_eq!(lasting(&[10, 2, 2], false), None);
        assert_eq!(lasting(&[10, 2, 4, 3], false), Some(7));
        assert_eq!(lasting(&[10, 7, 8, 7, 7], false), None);
        assert_eq!(lasting(&[10, 2, 10, 2, 2], false), None);
        assert_eq!(lasting(&[10, 7, 7, 7], true), None);
        assert_eq!(lasting(&[10, 2, 2, 2], true), Some(8));
    }

    #[test]
    fn r2_missing_ready_count_is_zero_only_if_the_target_has_reported_one() {
        let mut reported = after(15, &[(10, 10)]);
        reported.see(None, 10, at(15));
        assert_eq!(reported.fewest(), Some(0));

        let mut history = History::default();
        (history.acting, history.last_replicas) = (true, Some(Replicas::new(10)));
        for (stored, fewest) in [(reported.encode(), Some(0)), (None, None)] {
            let mut resumed = ReadinessLoss::resume(stored.as_deref(), None, &mut history, at(30));
            resumed.see(None, 10, at(30));
            assert_eq!(resumed.fewest(), fewest);
        }
    }

    #[test]
    fn r8_replicas_that_failed_before_a_change_of_leader_have_started() {
        let mut history = History::default();
        for ready in [10, 2] {
            history
                .readiness
                .observe("a", Replicas::new(ready), Replicas::new(10), at(0));
        }
        let mut loss = ReadinessLoss::resume(None, Some(at(0)), &mut history, at(30));
        loss.see(Some(2), 10, at(30));
        assert_eq!(loss.started(), Some(Replicas::new(10)));
    }

    #[test]
    fn r16_readiness_loss_of_version_0_7_0_still_protects() {
        let stored = "10 2 8@1795348000000";
        let mut history = History::default();
        let mut loss = ReadinessLoss::resume(Some(stored), None, &mut history, at(30));
        assert_eq!(loss.encode().as_deref(), Some(stored));
        loss.see(Some(8), 10, at(30));
        assert_eq!((loss.fewest(), history.had_outage), (Some(2), true));
        loss.see(Some(8), 10, at(120));
        assert_eq!(loss.fewest(), Some(8));
    }

    proptest! {
        #[test]
        fn r16_stored_readiness_loss_decodes_to_the_same_state(
            counts in prop::collection::vec((0..20_u32, 15..20_u32), 1..30),
        ) {
            let loss = ReadinessLoss { unready_since: None, ..after(15, &counts) };
            if let Some(text) = loss.encode() {
                prop_assert_eq!(ReadinessLoss::decode(&text, loss.observed), Some(loss));
            } else {
                prop_assert_eq!(loss.fewest_ready(SignedDuration::MAX), None);
            }
        }

        #[test]
        fn r17_any_stored_readiness_loss_ends_once_all_replicas_are_ready(
            text in "[0-9x]{1,3} [0-9]{1,11}( [0-9]{1,2}@-?[0-9]{1,16}){0,12}",
        ) {
            let start = Timestamp::UNIX_EPOCH;
            let mut loss = ReadinessLoss::decode(&text, start).unwrap_or_default();
            for now in [start, start + LOOK_BACK + LOOKBACK_DELTA] {
                loss.see(Some(5), 5, now);
            }
            prop_assert_eq!(loss.encode(), None);
        }
    }
}
