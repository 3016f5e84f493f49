//! The operator's clock. No other file reads the system time.
//!
//! The current time is the wall clock at startup plus the `CLOCK_BOOTTIME` elapsed since then (R17). It never steps
//! back, and it keeps running while the process is stopped or the machine is suspended. A leader that resumes late
//! therefore notices that its Lease has expired.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use autoscaler_core::Seconds;
use autoscaler_core::observation::allowed_skew;
use jiff::{SignedDuration, Timestamp};
use rustix::time::{ClockId, clock_gettime};
use tokio_util::sync::CancellationToken;

/// The time for which only the wall clock must agree with the API server, before this clock counts as outdated.
const OUTDATED_AFTER: Duration = Duration::from_mins(1);

/// The smallest step of the wall clock that counts as a correction. Without it, real skew right at the limit could put
/// the two local clocks on different sides of that limit.
const SMALLEST_CORRECTION: SignedDuration = SignedDuration::from_secs(1);

/// The time since boot, used for deadlines. Values are comparable only within one machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) struct BootTime(Duration);

impl BootTime {
    /// Returns the time `duration` later.
    #[must_use]
    pub(crate) fn plus(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration))
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub(crate) fn since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

/// The clock of one process. Clones share the measured skew.
#[derive(Debug, Clone)]
pub(crate) struct Clock {
    source: Source,
    wall_at_start: Timestamp,
    boot_at_start: BootTime,
    skew: Arc<Skew>,
}

/// The results of the comparisons with the API server's clock.
#[derive(Debug, Default)]
struct Skew {
    milliseconds: AtomicI64,
    /// The time since which only the wall clock has agreed with the API server.
    corrected_since: Mutex<Option<BootTime>>,
    outdated: CancellationToken,
}

/// The underlying source of time.
#[derive(Debug, Clone, Copy)]
enum Source {
    /// `CLOCK_BOOTTIME`.
    Boot,
    /// Tokio's clock, which tests can pause and advance. It drifts by `permille` parts per thousand.
    #[cfg(test)]
    Simulated {
        origin: tokio::time::Instant,
        permille: i32,
    },
}

impl Clock {
    /// Creates the clock, and sets it from the wall clock.
    pub(crate) fn start() -> Self {
        let (wall_at_start, boot_at_start) = read_both_clocks();
        Self {
            source: Source::Boot,
            wall_at_start,
            boot_at_start,
            skew: Arc::default(),
        }
    }

    /// Creates a test clock that follows tokio's clock, with a drift of `permille` parts per thousand.
    #[cfg(test)]
    pub(crate) fn simulated(permille: i32) -> Self {
        let source = Source::Simulated {
            origin: tokio::time::Instant::now(),
            permille,
        };
        Self {
            source,
            wall_at_start: Timestamp::UNIX_EPOCH,
            boot_at_start: source.read(),
            skew: Arc::default(),
        }
    }

    /// Creates a test clock without drift that begins at `now`.
    #[cfg(test)]
    pub(crate) fn simulated_at(now: Timestamp) -> Self {
        Self {
            wall_at_start: now,
            ..Self::simulated(0)
        }
    }

    /// Returns the current time, truncated to milliseconds, which is the precision of stored timestamps.
    pub(crate) fn now(&self) -> Timestamp {
        let elapsed = SignedDuration::try_from(self.boot().since(self.boot_at_start)).unwrap_or(SignedDuration::MAX);
        let now = self.wall_at_start.saturating_add(elapsed).unwrap_or(Timestamp::MAX);
        Timestamp::from_millisecond(now.as_millisecond()).unwrap_or(now)
    }

    /// Returns the time at which the process started.
    pub(crate) fn started(&self) -> Timestamp {
        self.wall_at_start
    }

    /// Returns the time since boot, for use in deadlines.
    pub(crate) fn boot(&self) -> BootTime {
        self.source.read()
    }

    /// Sleeps until `due`. Tokio's timers stop while the machine is suspended and this clock does not, so the sleep is
    /// split into short steps that recheck the time.
    pub(crate) async fn sleep_until(&self, due: BootTime) {
        const MAX_STEP: Duration = Duration::from_secs(10);
        loop {
            let left = due.since(self.boot());
            if left.is_zero() {
                return;
            }
            tokio::time::sleep(left.min(MAX_STEP)).await;
        }
    }

    /// Measures the clock skew from the `Date` header of a response that has just arrived from the API server.
    ///
    /// The header has a resolution of one second, so a local time within that second counts as no skew.
    pub(crate) fn note_server_date(&self, date: Timestamp) {
        self.compare(date, self.wall());
    }

    fn compare(&self, date: Timestamp, wall: Timestamp) {
        let now = self.now();
        let ahead = now.as_millisecond() - date.as_millisecond();
        let skew = if (0..1_000).contains(&ahead) { 0 } else { ahead };
        self.skew.milliseconds.store(skew, Ordering::Relaxed);

        let agrees = |time: Timestamp| time.duration_since(date).abs() <= allowed_skew(Seconds::new(0));
        let mut since = self.skew.corrected_since.lock().unwrap_or_else(PoisonError::into_inner);
        let is_corrected = agrees(wall) && !agrees(now) && wall.duration_since(now).abs() >= SMALLEST_CORRECTION;
        if !is_corrected {
            *since = None;
            return;
        }
        let boot = self.boot();
        let began = *since.get_or_insert(boot);
        if boot.since(began) >= OUTDATED_AFTER {
            self.skew.outdated.cancel();
        }
    }

    fn wall(&self) -> Timestamp {
        match self.source {
            Source::Boot => Timestamp::now(),
            #[cfg(test)]
            Source::Simulated { .. } => self.now(),
        }
    }

    /// Returns a token that is cancelled once the wall clock has agreed with the API server for a minute, while this
    /// clock has not. Only a restart ends that skew, because this clock never steps (R17). The operator exits by
    /// itself, so that this needs no liveness probe.
    pub(crate) fn outdated(&self) -> CancellationToken {
        self.skew.outdated.child_token()
    }

    /// Returns how far this clock is ahead of the API server's clock.
    pub(crate) fn skew(&self) -> SignedDuration {
        SignedDuration::from_millis(self.skew.milliseconds.load(Ordering::Relaxed))
    }
}

/// The offset to subtract from the local clock to get the API server's time. It is applied to timestamps before they
/// are stored, because other operator replicas with correct clocks read them later (R17).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Correction(SignedDuration);

impl Correction {
    /// Adopts the measured skew if it differs from the current offset by more than `allowed`. Smaller differences are
    /// ignored, because the `Date` header's resolution and latency would make the time jitter.
    pub(crate) fn follow(&mut self, skew: SignedDuration, allowed: SignedDuration) {
        if skew.saturating_sub(self.0).abs() > allowed {
            self.0 = skew;
        }
    }

    /// Converts a local timestamp to the API server's time.
    pub(crate) fn apply(self, time: Timestamp) -> Timestamp {
        time.saturating_sub(self.0).unwrap_or(time)
    }
}

impl Source {
    fn read(self) -> BootTime {
        match self {
            Self::Boot => boot_time(),
            #[cfg(test)]
            Self::Simulated { origin, permille } => {
                let elapsed = origin.elapsed();
                let drift = elapsed * permille.unsigned_abs() / 1_000;
                BootTime(if permille < 0 {
                    elapsed.saturating_sub(drift)
                } else {
                    elapsed + drift
                })
            }
        }
    }
}

/// Reads the wall clock and the boot clock as close together as possible. A delay between the two reads would become a
/// permanent offset, so the fastest of several attempts is used.
fn read_both_clocks() -> (Timestamp, BootTime) {
    const ATTEMPTS: usize = 5;
    let attempt = |_| {
        let before = boot_time();
        let wall = Timestamp::now();
        (boot_time().since(before), wall, before)
    };
    let quickest = (0..ATTEMPTS).map(attempt).min_by_key(|(took, ..)| *took);
    let (_, wall, boot) = quickest.expect("there is more than one attempt");
    (wall, boot)
}

/// Returns the CPU time that this process has used.
pub(crate) fn cpu_time() -> Duration {
    read(ClockId::ProcessCPUTime)
}

fn boot_time() -> BootTime {
    #[cfg(target_os = "linux")]
    let clock = ClockId::Boottime;
    // macOS has no `CLOCK_BOOTTIME`, but its monotonic clock keeps running while the machine sleeps.
    #[cfg(not(target_os = "linux"))]
    let clock = ClockId::Monotonic;
    BootTime(read(clock))
}

fn read(clock: ClockId) -> Duration {
    let time = clock_gettime(clock);
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    let nanoseconds = u32::try_from(time.tv_nsec).unwrap_or(0);
    Duration::new(seconds, nanoseconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r17_timestamps_have_millisecond_precision() {
        assert_eq!(Clock::start().now().as_nanosecond() % 1_000_000, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn r17_clock_advances_with_the_time_since_boot() {
        let clock = Clock::simulated(0);
        let began = clock.now();
        tokio::time::advance(Duration::from_hours(1)).await;
        assert_eq!(clock.now().duration_since(began), SignedDuration::from_hours(1));
    }

    #[tokio::test(start_paused = true)]
    async fn r17_date_header_within_the_same_second_means_zero_skew() {
        let clock = Clock::simulated(0);
        let second = clock.now();
        let skew_after = async |wait: u64, date: Timestamp| {
            tokio::time::advance(Duration::from_millis(wait)).await;
            clock.note_server_date(date);
            clock.skew()
        };
        assert_eq!(skew_after(999, second).await, SignedDuration::ZERO);
        assert_eq!(skew_after(1, second).await, SignedDuration::from_secs(1));
        let ahead = second + SignedDuration::from_secs(61);
        assert_eq!(skew_after(0, ahead).await, SignedDuration::from_secs(-60));
    }

    /// Each pair says by how many milliseconds the API server and the wall clock are ahead. Pairs are 20 s apart.
    #[rstest::rstest]
    #[case::was_behind(&[(60_000, 60_000); 4], true)]
    #[case::was_ahead(&[(-60_000, -59_000); 4], true)]
    #[case::less_than_a_minute(&[(60_000, 60_000); 3], false)]
    #[case::one_api_server_differs(&[(9_000, 9_000), (9_000, 9_000), (0, 9_000), (9_000, 9_000), (9_000, 9_000)], false)]
    #[case::real_skew(&[(60_000, 0); 9], false)]
    #[case::real_skew_at_the_limit(&[(5_001, 2); 9], false)]
    #[case::wall_clock_became_wrong(&[(0, 60_000); 9], false)]
    #[case::wall_clock_is_still_wrong(&[(60_000, 30_000); 9], false)]
    #[case::small_correction(&[(4_000, 4_000); 9], false)]
    #[tokio::test(start_paused = true)]
    async fn r17_clock_is_outdated_once_only_the_wall_clock_was_right_for_a_minute(
        #[case] offsets: &[(i64, i64)],
        #[case] expected: bool,
    ) {
        let clock = Clock::simulated(0);
        for &(server, wall) in offsets {
            let now = clock.now();
            let [date, wall] = [server, wall].map(|offset| now + SignedDuration::from_millis(offset));
            clock.compare(date, wall);
            assert_eq!(clock.now(), now);
            tokio::time::advance(Duration::from_secs(20)).await;
        }
        assert_eq!(clock.outdated().is_cancelled(), expected);
    }

    #[test]
    fn r17_clock_offset_follows_the_measured_skew_but_ignores_jitter() {
        const HOUR: i64 = 3_600_000;
        let allowed = SignedDuration::from_secs(5);
        let mut correction = Correction::default();
        let mut corrected = |skew: i64| {
            correction.follow(SignedDuration::from_millis(skew), allowed);
            correction.apply(Timestamp::UNIX_EPOCH).as_millisecond()
        };
        // A skew within the tolerance is not corrected.
        assert_eq!([0, 4_900, -4_900, 1_000].map(&mut corrected), [0; 4]);
        // The local clock is an hour ahead, and the measurements jitter because `Date` has whole seconds.
        let jitter = [HOUR, HOUR + 999, HOUR + 1_700, HOUR - 300, HOUR + 4_999];
        assert_eq!(jitter.map(&mut corrected), [-HOUR; 5]);
        // The skew disappears, because a clock was corrected.
        assert_eq!([400, -200].map(&mut corrected), [-400; 2]);
    }
}
