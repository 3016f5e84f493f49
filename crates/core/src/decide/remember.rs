//! Records an evaluation in the history. This happens before the history is used to limit the recommendation (R13 to
//! R16).

use jiff::{SignedDuration, Timestamp};

use super::Pipeline;
use super::estimate::{Estimate, WINDOW_DELAY};
use super::read::Merged;
use crate::decision::{Asked, MetricStep, Rescale};
use crate::history::horizon;
use crate::per_pod::{Pod, PodPhase};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::{Cause, Change, ChangeCause, History, MetricPolicy, Replicas, Standing};

/// What an evaluation adds to the scale-down window.
enum WindowEntry {
    /// This recommendation.
    New(Replicas),
    /// The previous recommendation again, or this count if that is higher.
    ///
    /// This is the entry for a brief loss of data. Its own low result would use up the window, and the current count
    /// would restart the window at each failed query or replaced pod.
    Previous { at_least: Option<Replicas> },
}

impl Pipeline<'_> {
    /// Detects three events: an external change of the replica count, the start of active scaling, and lost history.
    ///
    /// Each event records the current count as a recommendation, so that the count holds for one stabilization window
    /// (R14).
    pub(super) fn detect_changes(&mut self) {
        let known = self.history.last_replicas;
        let acts = self.observation.standing == Standing::Acts;
        let was_acting = acts && self.history.acting;
        if acts && !was_acting && known.is_some() {
            // The metrics were not observed while the autoscaler was inactive.
            self.history.unread_since = None;
            self.history.suspect_gaps(self.policy, self.now);
        }
        if let Some(from) = known.filter(|known| *known != self.current) {
            self.trail.foreign_change = Some(Rescale { from, to: self.current });
            // A change made while the autoscaler was inactive or in dry run is not a sign of a conflict (R22).
            let cause = if was_acting {
                ChangeCause::Foreign
            } else {
                ChangeCause::Activation
            };
            self.record_change(from, cause);
        } else if acts && !was_acting {
            self.start_acting();
        }
        self.refill_lost_history();
    }

    /// Records that the autoscaler starts or resumes scaling, which restarts the scale-down window and cooldown.
    pub(super) fn start_acting(&mut self) {
        self.record_change(self.current, ChangeCause::Activation);
    }

    fn record_change(&mut self, from: Replicas, cause: ChangeCause) {
        self.history.sleep.idle_since = None;
        let change = Change {
            from,
            to: self.current,
            at: self.now,
            cause,
        };
        self.history.changes.record(change, horizon(self.policy));
        self.history
            .shrink
            .hold(self.current, self.now, self.policy.scale_down.window);
    }

    /// Fills the windows after an interruption, using the current count for the missed recommendations (R16).
    fn refill_lost_history(&mut self) {
        self.history.fill_if_lost(self.current, self.policy, self.now);
        let Some(since) = self.history.uncertain_since else {
            return;
        };
        let windows = self.policy.scale_down.window.max(self.policy.scale_up.window);
        let fallback = self.policy.fallback.as_ref().map(|fallback| fallback.after);
        let longest = windows.max(fallback.unwrap_or_default()).duration();
        // A failure that began during the interruption may be older than it seems, so it must not count as brief.
        let is_in_doubt = !self.policy.scale_up.window.is_zero()
            && self
                .failures(&self.history)
                .into_iter()
                .any(|(_, began)| began <= since && self.is_brief(began));
        if self.now.duration_since(since) >= longest && !is_in_doubt {
            self.history.uncertain_since = None;
        }
    }

    /// Records the recommendation in the stabilization windows and returns it. If no metric made a proposal, the
    /// recommendation is the current count.
    pub(super) fn remember(&mut self, stored: &History, merged: &Merged, estimate: &Estimate) -> Replicas {
        let recommended = merged.proposal.unwrap_or(self.current).max(estimate.window_floor);
        let entry = if merged.may_scale_down {
            self.entry_from_usable_data(stored, recommended, estimate)
        } else {
            self.entry_while_blocked(recommended, estimate)
        };
        self.record_in_scale_down_window(&entry);
        self.fill_in_missed_readings(stored, recommended);
        self.record_in_scale_up_window(merged, recommended);
        recommended
    }

    fn entry_from_usable_data(&self, stored: &History, recommended: Replicas, estimate: &Estimate) -> WindowEntry {
        let at_least = estimate.window_floor.max(self.scheduled_minimum());
        let replicas = self.without_removed_pods(stored, recommended).max(at_least);
        if self.history.had_outage {
            // Clients may need longer than the lock to return, so a whole window follows it.
            return WindowEntry::New(replicas.max(self.current));
        }
        if replicas <= self.current && self.trail.metrics.iter().any(has_assumed_load) {
            let (measured, is_complete) = self.without_assumed_load();
            let measured = measured.max(at_least).min(replicas);
            if is_complete {
                return WindowEntry::New(measured);
            }
            return WindowEntry::Previous {
                at_least: Some(measured),
            };
        }
        // The starting pods of a rollout may report 0, and so lower a mean (R8).
        let may_have_surge = self.is_rolling_out() && self.policy.has_value_target();
        if (estimate.is_brief || may_have_surge) && replicas <= self.current {
            let at_least = Some(replicas);
            return WindowEntry::Previous { at_least };
        }
        WindowEntry::New(replicas)
    }

    /// Returns the entry while a metric blocks scaling down. `recommended` is then at least the current count (R14).
    fn entry_while_blocked(&self, recommended: Replicas, estimate: &Estimate) -> WindowEntry {
        let replicas = recommended.max(self.scheduled_minimum());
        if replicas > self.current || !self.is_brief_failure() {
            return WindowEntry::New(replicas);
        }
        // The remaining data can show that the load has risen.
        let at_least = match self.trail.asked {
            Asked::Merged { proposal, .. } => Some(proposal.max(estimate.window_floor)),
            Asked::Nothing | Asked::Disabled | Asked::Unread { .. } => None,
        };
        WindowEntry::Previous { at_least }
    }

    /// Returns the scheduled minimum. It counts as a recommendation, so that the window applies when it ends (R32).
    fn scheduled_minimum(&self) -> Replicas {
        self.observation.scheduled.minimum_replicas(self.policy.bounds)
    }

    fn record_in_scale_down_window(&mut self, entry: &WindowEntry) {
        let window = self.policy.scale_down.window;
        let runs = &mut self.history.shrink;
        match *entry {
            WindowEntry::New(replicas) => runs.record(replicas, self.now, window),
            WindowEntry::Previous { at_least } => {
                runs.extend_open_to(self.now);
                if let Some(replicas) = at_least
                    && runs.as_slice().last().is_none_or(|previous| previous.max < replicas)
                {
                    runs.record(replicas, self.now, window);
                }
            }
        }
    }

    fn record_in_scale_up_window(&mut self, merged: &Merged, recommended: Replicas) {
        // An unusable metric does not turn this window off, as long as another one makes a proposal.
        let has_proposal = merged.may_scale_down || matches!(self.trail.asked, Asked::Merged { .. });
        if has_proposal || recommended > self.current {
            let last_failure = self.failures(&self.history).into_iter().map(|(_, since)| since).max();
            let window = self.policy.scale_up.window;
            self.history
                .growth
                .record_after(last_failure, recommended, self.now, window);
        }
    }

    /// Returns the previous recommendation if pods were removed `within` that time, and otherwise no limit.
    pub(super) fn limit_after_removal(&self, stored: &History, within: SignedDuration) -> Replicas {
        match (stored.changes.last_removal(), stored.shrink.as_slice().last()) {
            (Some(at), Some(previous)) if self.now.duration_since(at) <= within => previous.max,
            _ => Replicas::MAX,
        }
    }

    /// Lowers `recommended` if the last samples of removed pods count their load twice (R2a). Otherwise each step of a
    /// scale-down would restart the window.
    fn without_removed_pods(&self, stored: &History, recommended: Replicas) -> Replicas {
        if !self.causes().any(|it| matches!(it, Cause::CountedTwice { .. })) {
            return recommended;
        }
        let mut highest = self.limit_after_removal(stored, WINDOW_DELAY);
        for (metric, step) in self.metrics().zip(&self.trail.metrics) {
            let proposal = match (step.target, step.reading.value_for_scale_up()) {
                (Some(target), Some(corrected)) if step.pods.is_none() && Some(corrected) < step.reading.value() => {
                    Some(self.propose(metric, target, corrected))
                }
                _ => step.proposal,
            };
            highest = highest.max(proposal.map_or(Replicas::ZERO, |it| it.replicas));
        }
        let forecasts = self.trail.metrics.iter().filter_map(|it| it.forecast_replicas);
        recommended.min(forecasts.fold(highest, Ord::max))
    }

    /// Returns the recommendation if each Ready pod had the average load of the measured ones. Otherwise each deploy
    /// would restart the window (R10). Also returns whether it is complete: it leaves out a metric whose pods are
    /// mostly new.
    fn without_assumed_load(&self) -> (Replicas, bool) {
        let ready = self.observation.ready.unwrap_or(self.current);
        let forecasts = self.trail.metrics.iter().filter_map(|it| it.forecast_replicas);
        let mut highest = forecasts.max().unwrap_or_default();
        let mut is_complete = true;
        for (metric, step) in self.policy.metrics.iter().zip(&self.trail.metrics) {
            let Some(proposal) = step.proposal else { continue };
            let mut replicas = proposal.replicas;
            if let (Some(pods), Some(target), true) = (step.pods, step.target, has_assumed_load(step)) {
                if pods.young + pods.missing <= pods.measured {
                    // Surge pods that have only just turned Ready have not yet lowered the average.
                    let serving = ready.min(self.current.max(Replicas::saturating(pods.measured as i128)));
                    replicas = Ratio::new(proposal.compared, target.amount()).times_ceil(serving);
                } else if self.new_pods(metric) > pods.measured {
                    is_complete = false;
                    continue;
                }
            }
            highest = highest.max(replicas);
        }
        (highest, is_complete)
    }

    /// Counts the running pods that are not Ready, or became Ready too recently to have settled.
    fn new_pods(&self, metric: &MetricPolicy) -> usize {
        let is_new = |pod: &&Pod| {
            let ready_since = match pod.ready {
                Some(ready) if ready.status != Some(true) => return true,
                Some(ready) => Some(ready.since),
                None => pod.started,
            };
            ready_since.is_none_or(|since| self.now.duration_since(since) < self.settling_time(metric))
        };
        let pods = self.observation.pods.iter().flatten();
        pods.filter(|pod| pod.phase == PodPhase::Running && pod.started.is_some() && !pod.terminating)
            .filter(is_new)
            .count()
    }

    /// Lets the first reading after a brief failure stand in for the missed ones in the scale-up window (R13).
    /// Otherwise the lower recommendations of the other metrics would restart that window at each failed scrape.
    ///
    /// A longer failure does restart it, and so does one that a new leader finds after a crash. A metric that stays
    /// Partial between its failures restarts it at each of them.
    fn fill_in_missed_readings(&mut self, stored: &History, recommended: Replicas) {
        let (before, failures) = (self.failures(stored), self.failures(&self.history));
        if before == failures {
            return;
        }
        for (metric, since) in before {
            if !failures.contains(&(metric, since))
                && let Some(step) = self.trail.metrics.get(metric)
                && let Some(proposal) = step.proposal
                && step.blocks_since().is_none()
                && self.is_brief(since)
                && self.history.uncertain_since.is_none_or(|resumed| since > resumed)
            {
                // A single failure delays no scale-up. A longer one must not make another metric's spike look lasting.
                let is_single = self.now.duration_since(since) < self.policy.interval.duration() * 2;
                let replicas = if is_single {
                    recommended
                } else {
                    proposal.replicas.min(recommended)
                };
                self.history.growth.raise_from(since, replicas);
            }
        }
        let first_brief = failures
            .into_iter()
            .map(|(_, since)| since)
            .filter(|since| self.is_brief(*since))
            .min();
        self.history
            .growth
            .join_before(first_brief.unwrap_or(self.now), self.policy.scale_up.window);
    }

    /// Returns the index of each metric that is not Fresh, and when that began.
    fn failures(&self, history: &History) -> Vec<(usize, Timestamp)> {
        let mut failures = Vec::new();
        for (index, metric) in self.policy.metrics.iter().enumerate() {
            if let Some(since) = history.not_fresh_since.get(&metric.name) {
                failures.push((index, *since));
            }
        }
        failures
    }

    /// Returns whether all metrics that block scaling down began to block it only a short time ago. Returns false after
    /// evaluations were interrupted, because the duration is then unknown (R16).
    fn is_brief_failure(&self) -> bool {
        let steps = self.trail.metrics.iter();
        let mut since = steps.filter_map(MetricStep::blocks_since).peekable();
        let is_known = self.history.uncertain_since.is_none() && since.peek().is_some();
        is_known && since.all(|since| self.is_brief(since))
    }

    /// Returns whether a loss of data that began at `since` is too short to restart a window or the idle timer.
    pub(super) fn is_brief(&self, since: Timestamp) -> bool {
        self.now.duration_since(since) < WINDOW_DELAY || since > self.brief_gap_cutoff()
    }
}

/// Returns whether a query with `perPod` counts some pods as fully loaded, because they are young or have no value.
fn has_assumed_load(step: &MetricStep) -> bool {
    let is_query = step.target.is_some_and(|target| target.source() == Source::Query);
    is_query && step.pods.is_some_and(|pods| pods.young + pods.missing > 0)
}
