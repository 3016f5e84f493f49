//! Tracks the replicas that turned unready, until their recovery has left every query's lookback (R2). An unready pod
//! gets no requests, so its series show no load.
//!
//! Unlike the state of R8, this one outlasts a change of the pod template, because users restart a workload that is down.

use autoscaler_core::Replicas;
use jiff::{SignedDuration, Timestamp};

use crate::plan::LOOKBACK_DELTA;

/// The maximum number of recoveries. Beyond it, the newest two are merged, which only makes replicas count for longer.
const CAPACITY: usize = 8;

/// The replicas of a target that are or recently were unready, without those that never were Ready.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReadinessLoss {
    /// The highest number of replicas that were Ready at the same time.
    peak: Replicas,
    /// The number of them that are unready.
    unready: Replicas,
    /// Earlier values of `unready`, in descending order, each with the time at which it fell.
    recoveries: Vec<(Replicas, Timestamp)>,
    /// The time of the last observation. It is not stored.
    observed: Timestamp,
}

impl ReadinessLoss {
    /// Creates the state of a target that has this many Ready replicas.
    pub fn new(ready: Replicas) -> Self {
        Self {
            peak: ready,
            ..Self::default()
        }
    }

    /// Records the number of Ready replicas. `look_back` is the longest of the autoscaler's queries.
    pub fn observe(&mut self, ready: Replicas, replicas: Replicas, look_back: SignedDuration, now: Timestamp) {
        self.observed = now;
        self.recoveries.push((self.unready, now));
        // Surge pods and removed pods never count.
        self.peak = self.peak.max(ready).min(replicas);
        self.unready = Replicas::new(self.peak.get().saturating_sub(ready.get()));
        // An offset or late samples show a recovery later.
        let horizon = look_back + LOOKBACK_DELTA;
        self.recoveries
            .retain(|(count, at)| *count > self.unready && now.duration_since(*at) < horizon);
        if self.recoveries.len() > CAPACITY {
            self.recoveries.truncate(CAPACITY);
            self.recoveries[CAPACITY - 1].1 = now;
        }
    }

    /// Returns the most replicas that were unready at the same time within the last `period`.
    pub(super) fn within(&self, period: SignedDuration) -> Replicas {
        let mut recoveries = self.recoveries.iter();
        let recent = recoveries.find(|(_, at)| self.observed.duration_since(*at) < period);
        recent.map_or(self.unready, |(count, _)| *count).min(self.peak)
    }

    /// Encodes the state for `status.readinessLoss`, such as `10 2 8@1795348000000`. Returns `None` if no replica counts,
    /// so that a new Ready pod causes no status write.
    pub fn encode(&self) -> Option<String> {
        if self.unready == Replicas::ZERO && self.recoveries.is_empty() {
            return None;
        }
        let mut words = vec![self.peak.to_string(), self.unready.to_string()];
        for (count, at) in &self.recoveries {
            words.push(format!("{count}@{}", at.as_millisecond()));
        }
        Some(words.join(" "))
    }

    /// Parses a stored state. Times after `now` come from a wrong clock, and count as `now` (R17).
    pub fn decode(text: &str, now: Timestamp) -> Option<Self> {
        let replicas = |word: &str| word.parse().ok().map(Replicas::new);
        let mut words = text.split_ascii_whitespace();
        let mut loss = Self::new(replicas(words.next()?)?);
        loss.unready = replicas(words.next()?)?;
        loss.observed = now;
        for word in words {
            let (count, at) = word.split_once('@')?;
            let at = Timestamp::from_millisecond(at.parse().ok()?).ok()?;
            loss.recoveries.push((replicas(count)?, at.min(now)));
        }
        Some(loss)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LOOK_BACK: SignedDuration = SignedDuration::from_mins(2);

    /// Returns the state after these pairs of Ready and desired replicas, `step` seconds apart.
    fn after(step: i64, counts: &[(u32, u32)]) -> ReadinessLoss {
        let mut loss = ReadinessLoss::default();
        for (index, (ready, replicas)) in (0..).zip(counts) {
            let now = Timestamp::from_second(1_795_348_000 + index * step).unwrap();
            loss.observe(Replicas::new(*ready), Replicas::new(*replicas), LOOK_BACK, now);
        }
        loss
    }

    #[test]
    fn r2_unready_replicas_count_until_one_lookback_after_their_recovery() {
        let counts = [10, 0, 0, 0, 9, 9, 9, 10, 10, 10].map(|ready| (ready, 10));
        let counted = (1..=counts.len()).map(|length| after(60, &counts[..length]).within(LOOK_BACK).get());
        assert_eq!(counted.collect::<Vec<_>>(), [0, 10, 10, 10, 10, 10, 1, 1, 1, 0]);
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
            assert_eq!((loss.within(LOOK_BACK).get(), loss.encode()), (0, None), "{counts:?}");
        }
    }

    #[test]
    fn r2_many_small_recoveries_are_merged_to_the_larger_count() {
        let counts: Vec<_> = [20].into_iter().chain(0..=20).map(|ready| (ready, 20)).collect();
        let loss = after(1, &counts);
        assert_eq!(loss.recoveries.len(), CAPACITY);
        assert_eq!(loss.within(SignedDuration::from_secs(1)).get(), 13);
    }

    proptest! {
        #[test]
        fn r16_stored_readiness_loss_decodes_to_the_same_state(
            counts in prop::collection::vec((0..20_u32, 15..20_u32), 1..30),
        ) {
            let loss = after(15, &counts);
            if let Some(text) = loss.encode() {
                prop_assert_eq!(ReadinessLoss::decode(&text, loss.observed), Some(loss));
            } else {
                prop_assert_eq!(loss.within(SignedDuration::MAX), Replicas::ZERO);
            }
        }

        #[test]
        fn r17_any_stored_readiness_loss_ends_once_all_replicas_are_ready(
            text in "[0-9x]{1,3} [0-9]{1,11}( [0-9]{1,2}@-?[0-9]{1,16}){0,12}",
        ) {
            let start = Timestamp::UNIX_EPOCH;
            let mut loss = ReadinessLoss::decode(&text, start).unwrap_or_default();
            for now in [start, start + LOOK_BACK + LOOKBACK_DELTA] {
                loss.observe(Replicas::new(5), Replicas::new(5), LOOK_BACK, now);
            }
            prop_assert_eq!(loss.encode(), None);
        }
    }
}
