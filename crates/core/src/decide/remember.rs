//! What an evaluation adds to memory before it is limited by it (R13 to R16).

use super::Pipeline;
use super::read::Merged;
use crate::decision::{MetricStep, Rescale};
use crate::history::horizon;
use crate::{Change, ChangeCause, Replicas, Standing};

impl Pipeline<'_> {
    /// Changes that we did not decide, the start of acting, and lost memory: each makes the present count a
    /// recommendation, so that nothing moves away from it before a window has passed (R14).
    pub(super) fn notice_changes(&mut self) {
        let known = self.history.last_replicas;
        let acts = self.observation.standing == Standing::Acts;
        let goes_on = acts && self.history.acting;
        if acts && !goes_on && known.is_some() {
            // What could be read meanwhile nobody knows.
            self.history.unread_since = None;
            self.history.suspect_gaps(self.policy, self.now);
        }
        if let Some(from) = known.filter(|known| *known != self.current) {
            self.trail.foreign_change = Some(Rescale { from, to: self.current });
            // Who changes the size while we only look on, or not even that, takes nothing of ours back (R22).
            let cause = if goes_on {
                ChangeCause::Foreign
            } else {
                ChangeCause::Activation
            };
            self.note(from, cause);
            self.history
                .shrink
                .hold(self.current, self.now, self.policy.scale_down.window);
        } else if acts && !goes_on {
            self.start_acting();
        }
        self.refill_lost_memory();
    }

    /// From now on our decisions are carried out (again): the clocks start anew.
    pub(super) fn start_acting(&mut self) {
        self.note(self.current, ChangeCause::Activation);
        self.history
            .shrink
            .hold(self.current, self.now, self.policy.scale_down.window);
    }

    fn note(&mut self, from: Replicas, cause: ChangeCause) {
        self.history.sleep.idle_since = None;
        let change = Change {
            from,
            to: self.current,
            at: self.now,
            cause,
        };
        self.history.changes.record(change, horizon(self.policy));
    }

    /// After an interruption the present count stands for whatever would have been recommended meanwhile (R16).
    fn refill_lost_memory(&mut self) {
        let Some(since) = self.history.uncertain_since else {
            return;
        };
        let windows = self.policy.scale_down.window.max(self.policy.scale_up.window);
        let fallback = self.policy.fallback.as_ref().map(|fallback| fallback.after);
        let longest = windows.max(fallback.unwrap_or_default()).duration();
        self.history.fill_if_lost(self.current, self.policy, self.now);
        if self.now.duration_since(since) >= longest {
            self.history.uncertain_since = None;
        }
    }

    /// Records what is wanted, and returns it; without any proposal the present count is wanted.
    ///
    /// What could not be read, or only in part, for no more than a few evaluations is no recommendation of its own: a pod that is
    /// replaced every few minutes, or a poll that fails now and then, would keep a window from ever ending. The one before it goes on.
    pub(super) fn remember(&mut self, merged: &Merged, estimate: Replicas) -> Replicas {
        let Merged { proposal, may_shrink } = *merged;
        let wanted = proposal.unwrap_or(self.current).max(estimate);
        // One that may not shrink is not below the present count (R14): merging has seen to that.
        if wanted > self.current || !self.is_brief_trouble() {
            self.history
                .shrink
                .record(wanted, self.now, self.policy.scale_down.window);
        } else {
            self.history.shrink.extend_open_to(self.now);
        }
        if may_shrink || wanted > self.current {
            self.history
                .growth
                .record(wanted, self.now, self.policy.scale_up.window);
        }
        wanted
    }

    /// Whether every metric that forbids shrinking has done so for a brief time only. After an interruption nobody knows (R16).
    fn is_brief_trouble(&self) -> bool {
        let steps = self.trail.metrics.iter();
        let mut since = steps.filter_map(MetricStep::blocks_since).peekable();
        let is_known = self.history.uncertain_since.is_none() && since.peek().is_some();
        is_known && since.all(|since| since > self.long_ago())
    }
}
