//! Tracks when the pods of the last scale-up became Ready, for a metric that is a latency (R40).
//!
//! This state is not stored. A new leader assumes that the pods became Ready when it first sees them Ready, which can
//! only delay a scale-up.

use jiff::{SignedDuration, Timestamp};

/// The last scale-up, as it concerns one latency metric.
#[derive(Debug, Default)]
pub(crate) struct LatencyState {
    /// Whether the metric recommended a scale-up at the previous evaluation.
    pub wanted_more: bool,
    /// The number of replicas that were not Ready at the previous evaluation.
    unready: u32,
    last: Option<ScaleUp>,
}

#[derive(Debug, Clone, Copy)]
struct ScaleUp {
    at: Timestamp,
    /// The replicas that were not Ready before. They may never be, so the metric does not wait for them.
    unready_before: u32,
    ready_at: Option<Timestamp>,
    /// The start of the timer that allows one step in each range.
    timer_start: Timestamp,
    /// Whether this scale-up started the timer.
    started_timer: bool,
}

/// A range that reaches back to before the last scale-up's pods were Ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OutdatedRange {
    /// The time for which those pods have been Ready, if they are.
    pub ready_for: Option<SignedDuration>,
    /// Whether the metric may cause a scale-up without evidence from that time.
    pub may_step: bool,
}

impl LatencyState {
    /// Records the time of the last scale-up and the number of replicas that are not Ready. Returns `None` if the whole
    /// `range` describes the current replicas.
    pub(crate) fn observe(
        &mut self,
        scaled_at: Option<Timestamp>,
        unready: u32,
        range: SignedDuration,
        now: Timestamp,
    ) -> Option<OutdatedRange> {
        let mut ready_at = now;
        if let Some(at) = scaled_at
            && self.last.is_none_or(|last| last.at < at)
        {
            self.last = Some(self.next_scale_up(at, range));
            // A scale-up that is found late, as by a new leader, may have ended long ago.
            ready_at = now.min(at.saturating_add(range).unwrap_or(now));
        }
        self.unready = unready;
        let last = self.last.as_mut()?;
        if last.ready_at.is_none() && unready <= last.unready_before {
            last.ready_at = Some(ready_at);
            // Otherwise the timer of a short range would end before there can be evidence.
            if last.started_timer {
                last.timer_start = ready_at;
            }
        }
        last.is_range_outdated(range, now).then(|| OutdatedRange {
            ready_for: last.ready_at.map(|at| now.duration_since(at)),
            may_step: now.duration_since(last.timer_start) >= range,
        })
    }

    fn next_scale_up(&self, at: Timestamp, range: SignedDuration) -> ScaleUp {
        let mut next = ScaleUp {
            at,
            unready_before: self.unready,
            ready_at: None,
            timer_start: at,
            started_timer: true,
        };
        // Another metric or writer does not restart the timer. Otherwise it could hold this metric forever.
        if let Some(last) = self.last
            && !self.wanted_more
            && last.is_range_outdated(range, at)
        {
            next.timer_start = last.timer_start;
            next.started_timer = false;
            if last.ready_at.is_none() {
                next.unready_before = last.unready_before;
            }
        }
        next
    }
}

impl ScaleUp {
    /// Returns whether a range that ends at `now` begins before the pods were Ready.
    fn is_range_outdated(&self, range: SignedDuration, now: Timestamp) -> bool {
        self.ready_at.is_none_or(|at| now.duration_since(at) < range)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    /// Each evaluation has its second, the number of unready replicas, the expected result, and optionally who then
    /// scales up. The result is `free`, or the seconds since the pods are Ready, with `!` if a step is allowed.
    #[rstest]
    #[case::one_scale_up("0 0 free own, 15 4 starting, 30 0 0, 315 0 285, 330 0 free")]
    #[case::first_scale_up_by_another_metric("0 0 free other, 30 0 0, 75 0 45")]
    #[case::own_step_restarts_the_timer("0 0 free own, 30 0 0, 200 0 170 own, 230 0 0, 400 0 170")]
    #[case::other_metric_does_not("0 0 free own, 30 0 0, 200 0 170 other, 230 0 0, 330 0 100! own, 345 2 starting")]
    #[case::other_metric_while_pods_start("0 0 free own, 15 4 starting other, 30 2 starting, 45 0 0")]
    #[case::pod_in_a_crash_loop("0 1 free own, 15 5 starting, 30 1 0")]
    #[case::pod_never_starts("0 0 free own, 285 1 starting, 300 1 starting! own, 315 3 starting, 330 1 0")]
    #[case::slow_pods("0 0 free own, 15 4 starting, 585 4 starting!, 600 0 0, 645 0 45")]
    #[case::rollout_after_the_scale_up("0 0 free own, 30 0 0, 75 2 45")]
    #[case::new_leader("0 0 free restart, 100 0 0, 145 0 45")]
    #[case::new_leader_long_after("0 0 free restart, 900 0 free")]
    fn r40_range_is_outdated_until_it_begins_after_the_pods_were_ready(#[case] evaluations: &str) {
        let mut state = LatencyState::default();
        let mut scaled_at = None;
        for evaluation in evaluations.split(", ") {
            let words: Vec<_> = evaluation.split(' ').collect();
            let now = Timestamp::from_second(words[0].parse().unwrap()).unwrap();
            let found = state.observe(scaled_at, words[1].parse().unwrap(), SignedDuration::from_mins(5), now);
            let found = found.map_or("free".to_owned(), |found| {
                let ready = found
                    .ready_for
                    .map_or("starting".to_owned(), |it| it.as_secs().to_string());
                ready + if found.may_step { "!" } else { "" }
            });
            assert_eq!(found, words[2], "{evaluation}");
            state.wanted_more = words.get(3) == Some(&"own");
            scaled_at = words.get(3).map(|_| now).or(scaled_at);
            if words.get(3) == Some(&"restart") {
                state = LatencyState::default();
            }
        }
    }
}
