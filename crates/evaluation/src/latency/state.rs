//! Tracks when the last new pod became Ready, for a metric that is a latency (R40).
//!
//! This state is not stored. A new leader assumes that a pod has just become Ready, which can only delay a scale-up.

use jiff::{SignedDuration, Timestamp};

/// The shortest duration of the timer that ends a wait. A short range alone would end it while pods still start.
const MIN_TIMER: SignedDuration = SignedDuration::from_mins(5);

/// The time in which evidence usually comes: three scrapes of 15 seconds, and an evaluation.
const USUAL_WAIT: SignedDuration = SignedDuration::from_mins(1);

/// The scale-ups and their pods, as they concern one latency metric.
#[derive(Debug, Default)]
pub(crate) struct LatencyState {
    /// The time of the last scale-up.
    scaled_at: Option<Timestamp>,
    /// The Ready count above which a pod counts as new. It is `None` before the first evaluation.
    known_ready: Option<u32>,
    /// Whether the Ready count has not risen since the last scale-up.
    awaits_pods: bool,
    /// The time at which the last new pod became Ready.
    ready_at: Option<Timestamp>,
    /// The time since which the metric has been above its target value without evidence.
    waits_since: Option<Timestamp>,
}

/// A range that does not describe all the pods of the last scale-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OutdatedRange {
    /// The time since the last new pod became Ready, if that was recent.
    pub ready_for: Option<SignedDuration>,
    /// Whether the metric may cause a scale-up without evidence from that time.
    pub may_step: bool,
}

impl LatencyState {
    /// Records the time of the last scale-up and the Ready count. Returns `None` if nothing limits the metric.
    pub(crate) fn observe(
        &mut self,
        scaled_at: Option<Timestamp>,
        ready: u32,
        replicas: u32,
        range: SignedDuration,
        now: Timestamp,
    ) -> Option<OutdatedRange> {
        let timer = range.max(MIN_TIMER);
        let is_recent = |at: &Timestamp| now.duration_since(*at) < timer;
        if self.known_ready.is_none() {
            self.scaled_at = scaled_at;
            // The scale-up that a new leader finds may have ended long ago.
            self.ready_at = scaled_at.map(|at| now.min(at.saturating_add(timer).unwrap_or(now)));
        } else if scaled_at > self.scaled_at {
            self.scaled_at = scaled_at;
            self.awaits_pods = true;
            // The timer allows only one step.
            if let (Some(at), Some(since)) = (scaled_at, self.waits_since)
                && at.duration_since(since) >= timer
            {
                self.end_wait();
            }
        }
        if ready >= replicas || !self.is_evidence_overdue(now) {
            self.observe_ready(ready.min(replicas), replicas, now);
        }

        let scaled_at = self.scaled_at?;
        let ready_for = self.ready_at.filter(is_recent).map(|at| now.duration_since(at));
        if ready_for.is_some_and(|time| time < range) {
            self.waits_since.get_or_insert(now);
        } else {
            self.end_wait();
        }
        // A scale-up during the wait comes from another metric or writer, which must not hold this metric forever.
        let needs_evidence = self
            .waits_since
            .is_some_and(|since| is_recent(&since) || scaled_at < since);
        let is_starting = ready < replicas && (ready_for.is_some() || is_recent(&scaled_at));
        (needs_evidence || is_starting).then_some(OutdatedRange {
            ready_for,
            may_step: !needs_evidence,
        })
    }

    /// Records that the metric has evidence, or needs none.
    pub(crate) const fn end_wait(&mut self) {
        self.waits_since = None;
    }

    /// Returns whether pods become Ready so quickly one after another that each has discarded the samples before they were
    /// evidence. The next ones are then noticed only after the evidence.
    ///
    /// With scrapes more than 15 seconds apart, [`USUAL_WAIT`] may be too short. The evidence then waits for the last
    /// pod.
    fn is_evidence_overdue(&self, now: Timestamp) -> bool {
        let (Some(since), Some(ready_at)) = (self.waits_since, self.ready_at) else {
            return false;
        };
        now.duration_since(since) >= USUAL_WAIT && now.duration_since(ready_at) < USUAL_WAIT
    }

    /// Detects new pods. After the first rise that follows a scale-up, only a new peak counts. Otherwise a pod that keeps
    /// failing and recovering would discard the evidence each time.
    fn observe_ready(&mut self, ready: u32, replicas: u32, now: Timestamp) {
        let known = self.known_ready.get_or_insert(ready);
        if self.scaled_at.is_none() {
            *known = ready;
        } else if ready > *known {
            *known = ready;
            self.ready_at = Some(now);
            self.awaits_pods = false;
        } else {
            *known = if self.awaits_pods { ready } else { replicas.min(*known) };
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    /// The target begins with 3 Ready replicas at second 0. Each evaluation has its second, the Ready and all replicas,
    /// the expected result, and optionally an event. More replicas mean that the previous evaluation has scaled up. The
    /// result is `free`, or the seconds since a new pod is Ready, with `!` if a step needs no evidence.
    #[rstest]
    #[case::one_scale_up(5, "15 3/7 !, 30 7/7 0, 315 7/7 285, 330 7/7 free")]
    #[case::short_range(1, "15 3/7 !, 180 7/7 0, 225 7/7 45, 240 7/7 free")]
    #[case::short_range_while_pods_start(1, "15 3/7 !, 180 4/7 0, 240 4/7 60!, 465 4/7 285!, 480 4/7 free")]
    #[case::each_pod_restarts_the_timer(5, "30 4/7 0, 200 5/7 0, 400 7/7 0, 685 7/7 285")]
    #[case::evidence_lasts_while_more_pods_start(5, "30 7/7 0, 75 7/7 45 evidence, 90 7/9 60, 105 9/9 0")]
    #[case::one_pod_after_another(5, "30 4/9 0, 60 5/9 0, 90 6/9 30, 105 6/9 45 evidence, 120 7/9 0")]
    #[case::last_pod_always_counts(5, "30 4/6 0, 60 5/6 0, 90 6/6 0")]
    #[case::old_pod_fails(5, "15 2/7 !, 30 6/7 0, 75 6/7 45")]
    #[case::all_old_pods_fail(5, "15 0/6 !, 30 3/6 0, 75 3/6 45")]
    #[case::pod_fails_and_recovers(5, "30 7/7 0, 45 6/7 15, 60 7/7 30, 75 6/7 45, 90 7/7 60")]
    #[case::one_pod_never_starts(5, "30 6/7 0, 315 6/7 285, 330 6/7 free")]
    #[case::no_pod_starts(1, "285 3/7 !, 300 3/7 free, 315 3/14 !")]
    #[case::long_range(10, "585 3/7 !, 600 3/7 free")]
    #[case::others_keep_adding_pods(5, "30 4/4 0, 200 5/5 0, 315 6/6 0, 330 7/7 free, 345 7/7 free, 360 7/14 30")]
    #[case::others_add_pods_after_evidence(5, "30 4/4 0, 75 4/4 45 evidence, 200 5/5 0, 330 6/6 0")]
    #[case::surge_of_a_rollout(5, "30 7/7 0, 75 9/7 45")]
    #[case::after_a_scale_down(5, "30 7/7 0, 900 3/3 free, 915 5/5 0")]
    #[case::no_scale_up(5, "15 2/3 free, 30 3/3 free")]
    #[case::new_leader(5, "15 3/7 ! restart, 100 6/7 0, 145 6/7 45")]
    #[case::new_leader_long_after(5, "15 3/7 ! restart, 900 6/7 free")]
    fn r40_evidence_counts_from_the_last_new_pod(#[case] minutes: i64, #[case] evaluations: &str) {
        let mut state = LatencyState::default();
        let mut scaled_at = None;
        let mut previous = (Timestamp::UNIX_EPOCH, 3);
        for evaluation in format!("0 3/3 free, {evaluations}").split(", ") {
            let words: Vec<_> = evaluation.split([' ', '/']).collect();
            let [second, ready, replicas] = [0, 1, 2].map(|index| words[index].parse::<u32>().unwrap());
            let now = Timestamp::from_second(second.into()).unwrap();
            if replicas > previous.1 {
                scaled_at = Some(previous.0);
            }
            previous = (now, replicas);
            let found = state.observe(scaled_at, ready, replicas, SignedDuration::from_mins(minutes), now);
            let found = found.map_or("free".to_owned(), |found| {
                let seconds = found.ready_for.map(|it| it.as_secs().to_string());
                seconds.unwrap_or_default() + if found.may_step { "!" } else { "" }
            });
            assert_eq!(found, words[3], "{evaluation}");
            match words.get(4) {
                Some(&"restart") => state = LatencyState::default(),
                Some(_) => state.end_wait(),
                None => {}
            }
        }
    }
}
