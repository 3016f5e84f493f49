//! Finds how many concurrent requests a source can take. Does no I/O.
//!
//! A distant source needs many requests in flight, and responds as quickly with them. A source that is short of CPU
//! only queues them, so its latency grows with their number. For a slow source, the limit therefore doubles while requests
//! wait and the latency stays near that at the lowest limit. It falls when the latency grows, or the source rejects
//! requests.
//!
//! Latencies are compared in rounds of at least as many responses as there are slots. A round's latency is their
//! geometric mean, which a few expensive queries hardly change.

use std::ops::RangeInclusive;
use std::time::Duration;

use tokio::time::Instant;

/// The fewest responses of a round.
const MIN_RESPONSES: u32 = 40;
/// One in this many requests of a round may be rejected without HTTP 429, because gateways fail occasionally.
const TOLERATED_REJECTIONS: u32 = 20;
/// The limit does not grow if its lowest value carries this many requests a second, because each further connection
/// takes about 40 kB.
const AMPLE_RATE: u32 = 1_000;
/// A shorter wait for a slot does not count, because evaluations start in small bursts.
const HARMLESS_WAIT: Duration = Duration::from_millis(250);
/// After a decrease, the limit does not grow for this many latencies, so that few requests test a saturated source.
const PAUSE_LATENCIES: u32 = 10;
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// The pause after HTTP 429. It is longer, because each attempt to pass a quota costs requests.
const QUOTA_PAUSE: Duration = Duration::from_mins(5);
const LONGEST_QUOTA_PAUSE: Duration = Duration::from_hours(1);

/// The use of the slots, as one request has found it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Demand {
    pub(super) in_flight: usize,
    /// How long the request has waited for its slot.
    pub(super) wait: Duration,
}

/// The limit on the concurrent requests to one source.
#[derive(Debug)]
pub(super) struct Limit {
    floor: u32,
    ceiling: u32,
    /// The highest latency at which the limit may grow. A higher limit can double it, which must not cause timeouts.
    slowest: Duration,
    value: u32,
    /// The value that is approached by one slot for each response, so that few requests hit a quota at once.
    target: u32,
    round: Round,
    /// The latency of the last round.
    latency: Duration,
    /// The lowest latency since the last round at the floor.
    base: Duration,
    /// The time of the last decrease. Requests that were sent earlier say nothing about the new value.
    decreased: Instant,
    grows_from: Instant,
    quota_pause: Duration,
}

/// The responses to the requests that were sent with the current value.
#[derive(Debug)]
struct Round {
    began: Instant,
    responses: u32,
    rejections: u32,
    sum_of_logarithms: f64,
    /// The number and the total latency of all responses. A few slow requests can fill the slots and outlast each round,
    /// so those that were sent earlier count too.
    all: (u32, Duration),
    most_in_flight: usize,
    had_waiting: bool,
}

impl Round {
    fn begin() -> Self {
        Self {
            began: Instant::now(),
            responses: 0,
            rejections: 0,
            sum_of_logarithms: 0.0,
            all: (0, Duration::ZERO),
            most_in_flight: 0,
            had_waiting: false,
        }
    }
}

impl Limit {
    /// Creates a limit at the start of its range, for requests with this timeout.
    pub(super) fn new(range: &RangeInclusive<u32>, timeout: Duration) -> Self {
        let (floor, now) = ((*range.start()).max(1), Instant::now());
        Self {
            floor,
            ceiling: floor.max(*range.end()),
            slowest: timeout / 3,
            value: floor,
            target: floor,
            round: Round::begin(),
            latency: Duration::ZERO,
            base: Duration::ZERO,
            decreased: now,
            grows_from: now,
            quota_pause: Duration::ZERO,
        }
    }

    pub(super) fn value(&self) -> usize {
        self.value as usize
    }

    /// Returns the typical latency, or zero if it is not known yet.
    pub(super) fn latency(&self) -> Duration {
        self.latency
    }

    /// Records the response to a request that was sent at `sent`.
    pub(super) fn responded(&mut self, sent: Instant, demand: Demand) {
        if self.value < self.target {
            self.value += 1;
            self.round = Round::begin();
        } else {
            self.measure(sent, demand);
        }
    }

    /// Records a timeout as one more latency, because a single query may hang on a healthy source.
    pub(super) fn timed_out(&mut self, sent: Instant, demand: Demand) {
        self.target = self.value;
        self.measure(sent, demand);
    }

    /// Records that the source refused a request, with HTTP 429 if `is_quota` is set.
    pub(super) fn rejected(&mut self, sent: Instant, is_quota: bool) {
        if sent < self.decreased {
            return;
        }
        self.target = self.value;
        self.round.rejections += 1;
        if is_quota {
            let pause = self.next_quota_pause();
            self.decrease(4.0 / 3.0, pause);
        } else if self.round.rejections > self.value.max(MIN_RESPONSES) / TOLERATED_REJECTIONS {
            self.decrease(4.0 / 3.0, self.pause());
        }
    }

    fn measure(&mut self, sent: Instant, demand: Demand) {
        let round = &mut self.round;
        round.all = (round.all.0 + 1, round.all.1 + sent.elapsed());
        if sent < round.began {
            return;
        }
        round.responses += 1;
        round.sum_of_logarithms += sent.elapsed().max(Duration::from_micros(1)).as_secs_f64().ln();
        round.most_in_flight = round.most_in_flight.max(demand.in_flight);
        round.had_waiting |= demand.wait > HARMLESS_WAIT;
        if round.responses >= self.value.max(MIN_RESPONSES) {
            self.end_round();
        }
    }

    fn end_round(&mut self) {
        let round = std::mem::replace(&mut self.round, Round::begin());
        self.latency = Duration::from_secs_f64((round.sum_of_logarithms / f64::from(round.responses)).exp());
        if self.value == self.floor || self.latency < self.base {
            self.base = self.latency;
        }
        let slowdown = self.latency.div_duration_f64(self.base);
        // The latency of a saturated source grows as fast as the limit, and so exceeds the root of that growth.
        let tolerated = (f64::from(self.value) / f64::from(self.floor)).sqrt().clamp(1.4, 2.0);
        let is_slow = round.all.1 / round.all.0 > Duration::from_secs(1) * self.floor / AMPLE_RATE;
        if slowdown > tolerated {
            self.decrease(slowdown, self.pause());
        } else if !round.had_waiting {
            // An unused limit has not been tested, and would let a burst hit the source.
            let needed = u32::try_from(2 * round.most_in_flight).unwrap_or(u32::MAX);
            self.value = needed.clamp(self.floor, self.value);
            self.target = self.value;
        } else if is_slow && Instant::now() >= self.grows_from && self.latency <= self.slowest {
            self.target = self.ceiling.min(2 * self.value);
        }
    }

    /// Returns the pause after HTTP 429. It doubles if the source rejects a request soon after the last pause has ended.
    fn next_quota_pause(&mut self) -> Duration {
        let pause = match Instant::now().checked_duration_since(self.grows_from) {
            None => self.quota_pause,
            Some(since) if since < QUOTA_PAUSE => 2 * self.quota_pause,
            Some(_) => QUOTA_PAUSE,
        };
        self.quota_pause = pause.clamp(QUOTA_PAUSE, LONGEST_QUOTA_PAUSE);
        self.quota_pause
    }

    fn pause(&self) -> Duration {
        (self.latency * PAUSE_LATENCIES).min(LONGEST_PAUSE)
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the divisor is above 1"
    )]
    fn decrease(&mut self, divisor: f64, pause: Duration) {
        self.value = self.floor.max((f64::from(self.value) / divisor) as u32);
        (self.target, self.round) = (self.value, Round::begin());
        self.decreased = Instant::now();
        self.grows_from = self.grows_from.max(self.decreased + pause);
    }
}
