//! The task that runs one autoscaler. It evaluates immediately, and then once per interval, until the autoscaler is
//! deleted or the term ends. Panics are caught here, so that one bad object cannot stop the others (R23).

use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::SpecError;
use autoscaler_api::conditions::reason;
use autoscaler_core::{Backoff, Change};
use autoscaler_evaluation::spec::{CompiledMetric, CompiledSpec};
use autoscaler_promql::QueryPlan;
use futures::FutureExt;
use futures::future::BoxFuture;
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::act::Acted;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::busy_pods::marks::remove_marks;
use crate::clock::BootTime;
use crate::context::Context;
use crate::controller::liveness::Deadline;
use crate::evaluate::blocked::Blocked;
use crate::own_metrics::EvaluationOutcome;
use crate::reconcile::{Turn, permit, take_turn};
use crate::report::delivery::flush;
use crate::report::{name, report};
use crate::scrape_phases::{MIN_INTERVAL, TimedQuery, Timing};

/// The maximum back-off after repeated panics.
const LONGEST_QUARANTINE: Duration = Duration::from_mins(5);

/// The retry delay after the API server reported that the autoscaler does not exist. Normally, the watch reports the
/// deletion and stops the worker first. The retry is for an HTTP 404 that was not caused by a deletion.
const NOT_FOUND_DELAY: Duration = Duration::from_mins(5);

/// The granularity of evaluation times, in milliseconds. Waking the process is a large part of an evaluation's cost, so
/// many evaluations share one wake-up.
const TICK_GRANULARITY_MS: u64 = 100;

/// Runs one autoscaler until it is deleted or `stop` is cancelled. Returns true if all of its writes have ended.
///
/// The span has the highest level, so that it also applies with `--log-level error`. Its field cannot be called
/// `name`, because a JSON line uses that key for the span's own name.
#[tracing::instrument(
    name = "reconcile",
    level = "error",
    skip_all,
    fields(autoscaler = %format_args!("{}/{}", autoscaler.snapshot.namespace, autoscaler.snapshot.name))
)]
pub(crate) async fn run(
    context: Arc<Context>,
    mut autoscaler: Box<Autoscaler>,
    deadline: Arc<Deadline>,
    stop: CancellationToken,
) -> bool {
    let evaluation: Evaluation = |context, autoscaler, turn, stop| Box::pin(take_turn(context, autoscaler, turn, stop));
    let flushed = Worker::new(&context, &mut autoscaler, &stop, evaluation)
        .take_turns(&deadline)
        .await;
    if autoscaler.is_deleted() {
        Box::pin(remove_marks(&context, &mut autoscaler)).await;
    }
    context
        .metrics
        .forget(&name(&autoscaler.snapshot), &autoscaler.snapshot.uid);
    flushed
}

/// The function that runs one evaluation or one check of the members. Its future is boxed, so that an idle worker holds
/// only a timer and not the state of an evaluation.
type Evaluation =
    for<'a> fn(&'a Context, &'a mut Autoscaler, Turn, &'a CancellationToken) -> BoxFuture<'a, EvaluationOutcome>;

struct Worker<'a> {
    context: &'a Context,
    autoscaler: &'a mut Autoscaler,
    stop: &'a CancellationToken,
    evaluation: Evaluation,
    /// The number of consecutive evaluations or member checks that panicked.
    panics: u32,
    /// An evaluation time just after a scrape, if one is known (R37).
    after_scrape: Option<Timestamp>,
}

impl<'a> Worker<'a> {
    fn new(
        context: &'a Context,
        autoscaler: &'a mut Autoscaler,
        stop: &'a CancellationToken,
        evaluation: Evaluation,
    ) -> Self {
        autoscaler.queue_entry.stop = stop.clone();
        Self {
            context,
            autoscaler,
            stop,
            evaluation,
            panics: 0,
            after_scrape: None,
        }
    }

    async fn take_turns(&mut self, deadline: &Deadline) -> bool {
        let Context { clock, metrics, .. } = self.context;
        let mut due = clock.boot();
        let mut earliest = due;
        loop {
            let generation_due = self.autoscaler.status.delayed_generation.map(|(_, at)| at);
            let others = [self.next_membership_check(), generation_due];
            let next = others.into_iter().flatten().fold(due, BootTime::min);
            tokio::select! {
                biased;
                () = self.stop.cancelled() => return Box::pin(self.finish()).await,
                edited = self.autoscaler.edited() => match edited {
                    Some(()) => {
                        due = clock.boot().max(earliest);
                        if self.autoscaler.is_exception_edited() {
                            self.take(Turn::RecordException).await;
                        }
                        continue;
                    }
                    None => return true,
                },
                () = clock.sleep_until(next) => {}
            }
            let began = clock.boot();
            if generation_due.is_some_and(|at| at <= began) {
                self.take(Turn::ReportGeneration).await;
                continue;
            }
            if began < due {
                self.take(Turn::CheckMembers).await;
                continue;
            }
            earliest = began.plus(self.context.settings.min_interval);
            // A write may wait in the request queue for at most one interval, so that it is never based on readings
            // older than that (R28).
            let until = self
                .next_tick(Duration::ZERO)
                .min(began.plus(self.autoscaler.interval()));
            self.autoscaler.queue_entry.renew(until);
            let began_at = self.autoscaler.now(clock);
            let permit = permit(self.context, self.autoscaler).await;
            let outcome = self.take(Turn::Evaluate(permit)).await;
            let took = clock
                .boot()
                .since(began)
                .saturating_sub(self.autoscaler.queue_entry.waited);
            metrics.evaluated(outcome, began.since(due) + self.autoscaler.queue_entry.throttled, took);
            let timing = self.sample_timing(outcome).unwrap_or_default();
            self.after_scrape = timing.after_scrape;
            // This makes the next evaluation probe, even if its result recommends no change (R2, R41).
            self.autoscaler.memory.history.has_late_samples |= timing.may_read_low;
            due = self.next_evaluation();
            due = due.plus(self.delay_for_limits(due));
            due = self
                .next_deadline(began_at)
                .map_or(due, |change| due.min(change.max(earliest)));
            deadline.due(due, self.autoscaler.interval());
        }
    }

    /// Runs one evaluation or member check, and catches its panics. If the leadership term ends, the work is abandoned
    /// unless it has started to write.
    async fn take(&mut self, turn: Turn) -> EvaluationOutcome {
        let taken = AssertUnwindSafe((self.evaluation)(self.context, self.autoscaler, turn, self.stop));
        if let Ok(outcome) = taken.catch_unwind().await {
            self.panics = 0;
            return outcome;
        }
        Box::pin(self.quarantine()).await;
        EvaluationOutcome::Panicked
    }

    /// Reports a panic in the log and the status, and increases the back-off before the next evaluation.
    async fn quarantine(&mut self) {
        self.panics += 1;
        let Snapshot { namespace, name, .. } = &*self.autoscaler.snapshot;
        let panics = self.panics;
        tracing::error!(%namespace, %name, panics, "an evaluation panicked; this autoscaler's next one is delayed");
        let message =
            "the operator panicked while evaluating this autoscaler; see the operator's log for details".to_owned();
        let now = self.autoscaler.now(&self.context.clock);
        let blocked = Acted::Blocked(Blocked::new(reason::INTERNAL_ERROR, message, now));
        // Catch panics again, because the reporting code may be what panicked.
        let report = AssertUnwindSafe(async { report(self.context, self.autoscaler, blocked).await }).catch_unwind();
        drop(report.await);
    }

    /// Writes any pending status at shutdown. Returns true if all status writes and scale writes have ended.
    async fn finish(&mut self) -> bool {
        flush(self.context, self.autoscaler).await;
        let now = self.autoscaler.now(&self.context.clock);
        let Autoscaler { memory, status, .. } = &*self.autoscaler;
        !memory.has_write_in_flight(now) && status.is_flushed()
    }

    fn next_membership_check(&self) -> Option<BootTime> {
        let Autoscaler { membership, status, .. } = &*self.autoscaler;
        if self.panics > 0 || status.is_gone {
            return None;
        }
        membership.checks.due
    }

    /// Returns the time of the next evaluation. This is normally the next scheduled time, but later after a panic or an
    /// HTTP 404. If the last evaluation timed out in the request queue, the next one is due immediately.
    fn next_evaluation(&self) -> BootTime {
        let now = self.context.clock.boot();
        let interval = self.autoscaler.interval();
        let queue_entry = &self.autoscaler.queue_entry;
        if self.panics > 0 {
            now.plus(Backoff::new(2 * interval, LONGEST_QUARANTINE.max(interval)).delay(self.panics))
        } else if self.autoscaler.status.is_gone {
            now.plus(NOT_FOUND_DELAY)
        } else {
            queue_entry
                .since
                .and(queue_entry.until)
                .unwrap_or_else(|| self.next_tick(queue_entry.waited))
        }
    }

    /// Returns how long to postpone the evaluation at `due`, so that it does not come just before the end of a policy's
    /// period or of a cooldown in the direction of the last change (R19). These are often multiples of the interval, so
    /// jitter would cost a whole interval.
    fn delay_for_limits(&mut self, due: BootTime) -> Duration {
        let clock = &self.context.clock;
        let at = self.autoscaler.now(clock) + due.since(clock.boot());
        let Ok(spec) = &self.autoscaler.spec else {
            return Duration::ZERO;
        };
        let changes = &self.autoscaler.memory.history.changes;
        let Some(direction) = changes.as_slice().last().and_then(Change::direction) else {
            return Duration::ZERO;
        };
        let periods = spec.policy.periods(direction);
        let ends = periods.filter_map(|period| changes.next_to_leave(at, period));
        let delays = ends.map(|end| end.duration_since(at).unsigned_abs() + Duration::from_millis(1));
        delays
            .filter(|delay| *delay <= spec.interval / 2)
            .max()
            .unwrap_or_default()
    }

    /// Returns when a schedule first starts or ends after `since`, or a pause or a wait for pods ends. The autoscaler is
    /// then evaluated, however long its interval is.
    fn next_deadline(&mut self, since: Timestamp) -> Option<BootTime> {
        let schedule = self.autoscaler.spec.as_ref().ok()?.scheduled(since).changes_at();
        let pods = self.autoscaler.busy_pods.as_mut().and_then(|it| it.due.take());
        let pause = self.autoscaler.snapshot.requests.pause_end(since);
        if self.panics > 0 {
            return None;
        }
        let change = [schedule, pods, pause].into_iter().flatten().min()?;
        let left = change.duration_since(self.autoscaler.now(&self.context.clock));
        let pause = Duration::try_from(left).unwrap_or_default() + Duration::from_millis(TICK_GRANULARITY_MS);
        Some(self.context.clock.boot().plus(pause))
    }

    /// Returns what is known about the sample times of the first metric's series.
    fn sample_timing(&self, outcome: EvaluationOutcome) -> Option<Timing> {
        let Autoscaler { spec, memory, .. } = &*self.autoscaler;
        let spec = spec.as_ref().ok().filter(|spec| spec.interval >= MIN_INTERVAL)?;
        let metric = spec.metrics.first()?.as_query()?;
        let timed = TimedQuery {
            source: metric.source.clone(),
            client: memory.sources.client(&metric.source).ok()?,
            query: metric.query.clone(),
            interval: spec.interval,
        };
        // Before a new workload's first samples arrive, a lookup would miss that they are late.
        let awaits_samples =
            metric.query.plan().is_ok_and(QueryPlan::has_rate) && !memory.evaluation.has_had_value(&metric.query);
        // An autoscaler that looks nothing up still follows the others with its query, to share their request.
        let may_look_up = metric.checks.is_checked
            && metric.checks.per_pod.is_none()
            && metric.query.plan().is_ok()
            && !awaits_samples
            && outcome != EvaluationOutcome::Inert;
        let is_asleep = memory.history.sleep.is_asleep();
        Some(self.context.phases.timing(timed, is_asleep, may_look_up))
    }

    /// Returns the next scheduled evaluation time. Autoscalers that send the same query get the same times. `waited` is
    /// the time spent in the request queue, which must not cause a scheduled evaluation to be skipped.
    fn next_tick(&self, waited: Duration) -> BootTime {
        let clock = &self.context.clock;
        let autoscaler = &self.autoscaler;
        let wall = u64::try_from((clock.now() - waited).as_millisecond()).unwrap_or(0);
        let phase = self.after_scrape.map_or_else(
            || query_hash(&autoscaler.snapshot, &autoscaler.spec),
            |time| time.as_millisecond().unsigned_abs(),
        );
        let pause = until_next_tick(wall, autoscaler.interval(), phase);
        clock.boot().plus(pause.saturating_sub(waited))
    }
}

/// Returns the hash that determines at which offset within its interval an autoscaler is evaluated. Autoscalers with
/// the same first query are evaluated together and share one request. Different queries are spread over the interval.
fn query_hash(snapshot: &Snapshot, spec: &Result<CompiledSpec, SpecError>) -> u64 {
    let mut hasher = DefaultHasher::new();
    let first = spec.as_ref().ok().and_then(|spec| spec.metrics.first());
    match first {
        Some(CompiledMetric::Query(metric)) => metric.query.text().hash(&mut hasher),
        Some(CompiledMetric::Api { api, .. }) => match api.request_key() {
            Some(key) => (&snapshot.namespace, key).hash(&mut hasher),
            None => snapshot.uid.hash(&mut hasher),
        },
        Some(CompiledMetric::Unknown { .. }) | None => snapshot.uid.hash(&mut hasher),
    }
    hasher.finish()
}

/// Returns the time until the next scheduled evaluation. The remainder of `phase` is the offset within the interval. The
/// result is at least half an interval, so that the second evaluation does not closely follow the one at startup.
fn until_next_tick(now_milliseconds: u64, interval: Duration, phase: u64) -> Duration {
    let interval = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX).max(1);
    let phase = (phase % interval).next_multiple_of(TICK_GRANULARITY_MS) % interval;
    let earliest = now_milliseconds + interval / 2;
    let past = (earliest % interval + interval - phase) % interval;
    let tick = if past == 0 {
        earliest
    } else {
        earliest + (interval - past)
    };
    Duration::from_millis(tick - now_milliseconds)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::task::JoinSet;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::controller::liveness::Progress;

    #[tokio::test(start_paused = true)]
    async fn r23_panic_delays_only_the_autoscaler_that_panicked() {
        static FAILING: AtomicUsize = AtomicUsize::new(0);
        static HEALTHY: AtomicUsize = AtomicUsize::new(0);
        let panics: Evaluation = |_, _, _, _| {
            FAILING.fetch_add(1, Ordering::Relaxed);
            async { panic!("a simulated bug") }.boxed()
        };
        let holds: Evaluation = |_, _, _, _| {
            HEALTHY.fetch_add(1, Ordering::Relaxed);
            async { EvaluationOutcome::Unchanged }.boxed()
        };
        let server = ScriptedServer::default();
        let context = server.context();
        let progress = Progress::new(context.clock.clone());
        let stop = CancellationToken::new();
        let mut tasks = JoinSet::new();
        for (name, evaluation) in [("failing", panics), ("healthy", holds)] {
            let (mut autoscaler, newest) = server.create(name, &context.clock);
            let deadline = progress.begin(autoscaler.snapshot.key());
            let (context, stop) = (context.clone(), stop.clone());
            tasks.spawn(async move {
                let _newest = newest;
                Worker::new(&context, &mut autoscaler, &stop, evaluation)
                    .take_turns(&deadline)
                    .await
            });
        }
        tokio::time::sleep(Duration::from_mins(10)).await;
        stop.cancel();
        while let Some(ended) = tasks.join_next().await {
            assert!(ended.is_ok(), "the panic was caught");
        }
        // The failing autoscaler runs immediately, then after 30, 60, 120 and 240 s. The healthy one runs every 15 s.
        assert_eq!(FAILING.load(Ordering::Relaxed), 5);
        assert!((39..=41).contains(&HEALTHY.load(Ordering::Relaxed)));
        let conditions = server.object("failing")["status"]["conditions"].to_string();
        assert!(conditions.contains(reason::INTERNAL_ERROR), "{conditions}");
        assert!(server.object("healthy")["status"].is_null());
    }

    #[test]
    fn autoscalers_with_the_same_query_are_evaluated_at_the_same_times() {
        let interval = Duration::from_secs(15);
        let tick = |now: u64| now + u64::try_from(until_next_tick(now, interval, 4_711).as_millis()).unwrap();
        let first = tick(1_000_003);
        assert_eq!(tick(1_000_900), first);
        assert_eq!(tick(first), first + 15_000);
        assert_eq!(first % 15_000, 4_800);
    }

    #[test]
    fn next_evaluation_is_between_half_an_interval_and_one_and_a_half_intervals_away() {
        for now in 0..20_000 {
            let wait = until_next_tick(now, Duration::from_secs(10), 1_234).as_millis();
            assert!((5_000..=15_000).contains(&wait), "{now}: {wait}");
        }
    }
}
