//! Stores the recommendations of a stabilization window (R13). Consecutive recommendations that are equal or close
//! together in time are stored as one [`Run`].
//!
//! A constant metric needs one `Run`. A noisy metric needs about ten per window, and each is written at most twice. So
//! the stored text stays short and rarely changes.

use jiff::{SignedDuration, Timestamp};

use crate::{Replicas, Seconds};

/// The maximum number of `Run` entries per window. Beyond it, the oldest two are merged.
const CAPACITY: usize = 64;

/// A group of consecutive recommendations that are equal or close together in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Run {
    /// The lowest recommendation in the group.
    pub min: Replicas,
    /// The highest recommendation in the group.
    pub max: Replicas,
    /// The time of the group's first recommendation.
    pub first: Timestamp,
    /// The time of the group's last recommendation.
    pub last: Timestamp,
}

impl Run {
    const fn single(replicas: Replicas, at: Timestamp) -> Self {
        Self {
            min: replicas,
            max: replicas,
            first: at,
            last: at,
        }
    }

    fn joined(self, next: Self) -> Self {
        Self {
            min: self.min.min(next.min),
            max: self.max.max(next.max),
            first: self.first,
            last: self.last.max(next.last),
        }
    }
}

/// The recommendations of one stabilization window, as a list of [`Run`] entries, oldest first. The last entry is
/// *open*: it can still be extended, and its end is not stored.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Runs(Vec<Run>);

impl Runs {
    /// Creates the list from decoded entries.
    pub(super) const fn from_vec(runs: Vec<Run>) -> Self {
        Self(runs)
    }

    /// Returns the groups of recommendations, oldest first.
    pub fn as_slice(&self) -> &[Run] {
        &self.0
    }

    /// Records a recommendation. It joins the newest [`Run`] if that began within the last tenth of the window. A
    /// window of zero seconds keeps nothing.
    pub fn record(&mut self, replicas: Replicas, now: Timestamp, window: Seconds) {
        self.add(replicas, now, window, window.duration() / 10);
    }

    /// Records a count that must hold for one window (R14). It gets its own [`Run`], so that the time when it leaves
    /// the window is known at once.
    pub fn hold(&mut self, replicas: Replicas, now: Timestamp, window: Seconds) {
        self.add(replicas, now, window, SignedDuration::ZERO);
    }

    /// Records a recommendation, and keeps it apart from those before `boundary`, so that it can be raised later.
    pub(crate) fn record_after(
        &mut self,
        boundary: Option<Timestamp>,
        replicas: Replicas,
        now: Timestamp,
        window: Seconds,
    ) {
        if self.0.last().is_some_and(|open| Some(open.first) < boundary) {
            self.0.push(Run::single(replicas, now));
        }
        self.record(replicas, now, window);
    }

    /// Raises the recommendations from `boundary` on to at least `replicas`.
    pub(crate) fn raise_from(&mut self, boundary: Timestamp, replicas: Replicas) {
        for run in self.0.iter_mut().filter(|run| run.first >= boundary) {
            run.min = run.min.max(replicas);
            run.max = run.max.max(replicas);
        }
    }

    /// Joins the recommendations before `boundary` that are equal or close together, so that the list stays short.
    pub(crate) fn join_before(&mut self, boundary: Timestamp, window: Seconds) {
        self.0.dedup_by(|next, run| {
            let joined = run.joined(*next);
            let is_close = joined.last.duration_since(joined.first) <= window.duration() / 10;
            let joins = next.first < boundary && (joined.min == joined.max || is_close);
            if joins {
                *run = joined;
            }
            joins
        });
    }

    fn add(&mut self, replicas: Replicas, now: Timestamp, window: Seconds, shared: SignedDuration) {
        if window.is_zero() {
            self.0.clear();
            return;
        }
        let window = window.duration();
        // An unchanged recommendation extends the newest `Run`, even if that has left the window. Otherwise a window
        // shorter than the interval would start a new `Run`, and write the status, at every evaluation (R24).
        let same = self.0.pop_if(|open| open.min == replicas && open.max == replicas);
        self.0.retain(|run| is_live(run, now, window));
        match (same, self.0.last_mut()) {
            (Some(open), _) => self.0.push(Run {
                last: open.last.max(now),
                ..open
            }),
            // A `Run` that began at this same instant was added by `hold`, and must stay separate.
            (None, Some(open)) if open.first != now && now.duration_since(open.first) <= shared => {
                *open = open.joined(Run::single(replicas, now));
            }
            (None, _) => self.0.push(Run::single(replicas, now)),
        }
        self.merge_oldest();
    }

    /// Returns the highest recommendation in the window, and the time until which it limits a scale-down, if known.
    ///
    /// That time also covers lower recommendations that are at least `count`, because they block a scale-down too.
    pub fn highest(&self, now: Timestamp, window: Seconds, count: Replicas) -> Option<(Replicas, Option<Timestamp>)> {
        let highest = self.live(now, window).map(|run| run.max).max()?;
        let holds = highest.min(count);
        Some((highest, self.expiry(now, window, |run| run.max >= holds)))
    }

    /// Returns the lowest recommendation in the window, and the time until which it limits a scale-up, if known.
    pub fn lowest(&self, now: Timestamp, window: Seconds, count: Replicas) -> Option<(Replicas, Option<Timestamp>)> {
        let lowest = self.live(now, window).map(|run| run.min).min()?;
        let holds = lowest.max(count);
        Some((lowest, self.expiry(now, window, |run| run.min <= holds)))
    }

    /// Returns the time of the newest recommendation.
    pub(super) fn newest(&self) -> Option<Timestamp> {
        self.0.last().map(|run| run.last)
    }

    /// Extends the newest [`Run`] to `now`, because its recommendation may have continued while no evaluation recorded
    /// it.
    pub(crate) fn extend_open_to(&mut self, now: Timestamp) {
        if let Some(open) = self.0.last_mut() {
            open.last = open.last.max(now);
        }
    }

    /// Clamps the times of all recommendations to `now`.
    pub(super) fn cut_at(&mut self, now: Timestamp) {
        for run in &mut self.0 {
            run.first = run.first.min(now);
            run.last = run.last.min(now);
        }
    }

    fn live(&self, now: Timestamp, window: Seconds) -> impl Iterator<Item = &Run> {
        let window = window.duration();
        self.0.iter().filter(move |run| is_live(run, now, window))
    }

    /// Returns when the last `Run` that matches `binds` leaves the window, or `None` if that `Run` can still be
    /// extended.
    fn expiry(&self, now: Timestamp, window: Seconds, binds: impl Fn(&Run) -> bool) -> Option<Timestamp> {
        let last = self
            .live(now, window)
            .filter(|run| binds(run))
            .max_by_key(|run| run.last)?;
        if Some(last) == self.0.last() {
            return None;
        }
        last.last.checked_add(window.duration()).ok()
    }

    fn merge_oldest(&mut self) {
        while self.0.len() > CAPACITY {
            let oldest = self.0.remove(0);
            if let Some(next) = self.0.first_mut() {
                *next = oldest.joined(*next);
            }
        }
    }
}

/// Returns whether the last recommendation of `run` is less than one window old, as in
/// `pkg/controller/podautoscaler/horizontal.go`.
fn is_live(run: &Run, now: Timestamp, window: SignedDuration) -> bool {
    now.duration_since(run.last) < window
}
