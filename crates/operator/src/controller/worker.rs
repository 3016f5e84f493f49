//! The life of one autoscaler within a term: evaluated at once, then on its own interval, until it is gone or the term
//! ends. A panic is caught here: one bad object never stops the others (R23).

use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::SpecError;
use autoscaler_api::conditions::reason;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

use crate::act::Acted;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::spec::{CompiledMetric, CompiledSpec};
use crate::clock::BootTime;
use crate::context::Context;
use crate::controller::liveness::Pace;
use crate::evaluate::observe::Blocked;
use crate::own_metrics::EvaluationOutcome;
use crate::reconcile::{Turn, take_turn};
use crate::report::delivery::flush;
use crate::report::{name, report};

/// Longest pause after panics.
const LONGEST_QUARANTINE: Duration = Duration::from_mins(5);

/// Pause of one whose object was not found: it ends with its watch, unless something else gave that answer.
const ABSENCE: Duration = Duration::from_mins(5);

/// Milliseconds between two beats: to wake the process is a good part of what an evaluation costs, so it wakes for many.
const GRID: u64 = 100;

/// See the module. Returns whether every write has had its answer.
pub(crate) async fn run(
    context: Arc<Context>,
    mut autoscaler: Box<Autoscaler>,
    pace: Arc<Pace>,
    stop: CancellationToken,
) -> bool {
    let evaluation: Evaluation = |context, autoscaler, turn, stop| Box::pin(take_turn(context, autoscaler, turn, stop));
    let flushed = Worker::new(&context, &mut autoscaler, &stop, evaluation)
        .take_turns(&pace)
        .await;
    context
        .metrics
        .forget(&name(&autoscaler.snapshot), &autoscaler.snapshot.uid);
    flushed
}

/// What an evaluation is. Boxed, so that an autoscaler at rest costs a timer and not the state of an evaluation.
type Evaluation =
    for<'a> fn(&'a Context, &'a mut Autoscaler, Turn, &'a CancellationToken) -> BoxFuture<'a, EvaluationOutcome>;

struct Worker<'a> {
    context: &'a Context,
    autoscaler: &'a mut Autoscaler,
    stop: &'a CancellationToken,
    evaluation: Evaluation,
    /// Turns in a row that panicked.
    panics: u32,
}

impl<'a> Worker<'a> {
    fn new(
        context: &'a Context,
        autoscaler: &'a mut Autoscaler,
        stop: &'a CancellationToken,
        evaluation: Evaluation,
    ) -> Self {
        autoscaler.ticket.stop = stop.clone();
        Self {
            context,
            autoscaler,
            stop,
            evaluation,
            panics: 0,
        }
    }

    async fn take_turns(&mut self, pace: &Pace) -> bool {
        let Context { clock, metrics, .. } = self.context;
        let mut due = clock.boot();
        let mut earliest = due;
        loop {
            let next = self.next_look().map_or(due, |look| look.min(due));
            tokio::select! {
                biased;
                () = self.stop.cancelled() => return Box::pin(self.finish()).await,
                edited = self.autoscaler.edited() => match edited {
                    Some(()) => {
                        due = clock.boot().max(earliest);
                        continue;
                    }
                    None => return true,
                },
                () = clock.sleep_until(next) => {}
            }
            let began = clock.boot();
            if began < due {
                self.take(Turn::Look).await;
                continue;
            }
            earliest = began.plus(self.context.settings.min_interval);
            // What is sent rests on readings of one interval ago at most (R28).
            let until = self
                .next_tick(Duration::ZERO)
                .min(began.plus(self.autoscaler.interval()));
            self.autoscaler.ticket.renew(until);
            let outcome = self.take(Turn::Evaluate).await;
            let took = clock.boot().since(began).saturating_sub(self.autoscaler.ticket.waited);
            metrics.evaluated(outcome, began.since(due) + self.autoscaler.ticket.throttled, took);
            due = self.next_evaluation();
            pace.due(due, self.autoscaler.interval());
        }
    }

    /// One turn, with its panics caught. At the end of the term it is abandoned where nothing has been written yet.
    async fn take(&mut self, turn: Turn) -> EvaluationOutcome {
        let taken = AssertUnwindSafe((self.evaluation)(self.context, self.autoscaler, turn, self.stop));
        if let Ok(outcome) = taken.catch_unwind().await {
            self.panics = 0;
            return outcome;
        }
        Box::pin(self.quarantine()).await;
        EvaluationOutcome::Panicked
    }

    /// Says so in log and status, and makes the next evaluation wait longer.
    async fn quarantine(&mut self) {
        self.panics += 1;
        let (Snapshot { namespace, name, .. }, panics) = (&*self.autoscaler.snapshot, self.panics);
        tracing::error!(%namespace, %name, panics, "an evaluation panicked; the object is quarantined for a while");
        let message = "the operator failed on this object; its log has the place in the code".to_owned();
        let now = self.autoscaler.now(&self.context.clock);
        let blocked = Acted::blocked(Blocked::new(reason::INTERNAL_ERROR, message, now));
        // What panicked may be the report itself.
        let report = AssertUnwindSafe(report(self.context, self.autoscaler, blocked)).catch_unwind();
        drop(report.await);
    }

    /// Returns whether nothing of this term is on its way: neither a status nor a size.
    async fn finish(&mut self) -> bool {
        flush(self.context, self.autoscaler).await;
        let now = self.autoscaler.now(&self.context.clock);
        let Autoscaler { memory, status, .. } = &*self.autoscaler;
        memory.unconfirmed.as_ref().is_none_or(|attempt| attempt.is_over(now)) && status.is_flushed()
    }

    fn next_look(&self) -> Option<BootTime> {
        let Autoscaler { membership, status, .. } = &*self.autoscaler;
        membership.due().filter(|_| self.panics == 0 && !status.is_gone)
    }

    /// On the next beat, or later after panics.
    fn next_evaluation(&self) -> BootTime {
        let (now, interval, ticket) = (
            self.context.clock.boot(),
            self.autoscaler.interval(),
            &self.autoscaler.ticket,
        );
        if self.panics > 0 {
            let pause = interval.saturating_mul(1 << self.panics.min(10));
            now.plus(pause.min(LONGEST_QUARANTINE).max(interval))
        } else if self.autoscaler.status.is_gone {
            now.plus(ABSENCE)
        } else {
            ticket
                .since
                .and(ticket.until)
                .unwrap_or_else(|| self.next_tick(ticket.waited))
        }
    }

    /// Of those who ask the same question. To have waited for the API server makes nobody miss one.
    fn next_tick(&self, waited: Duration) -> BootTime {
        let (clock, autoscaler) = (&self.context.clock, &self.autoscaler);
        let wall = u64::try_from((clock.now() - waited).as_millisecond()).unwrap_or(0);
        let pause = until_beat(
            wall,
            autoscaler.interval(),
            question(&autoscaler.snapshot, &autoscaler.spec),
        );
        clock.boot().plus(pause.saturating_sub(waited))
    }
}

/// Those who ask the same question are evaluated at the same instant, so that it is asked once; different questions are
/// spread over the interval.
fn question(snapshot: &Snapshot, spec: &Result<CompiledSpec, SpecError>) -> u64 {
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

/// Time until the next beat of a phase within the interval, but at least half an interval: the first evaluation of an
/// object is at once, and the second must not follow on its heels.
fn until_beat(now_milliseconds: u64, interval: Duration, question: u64) -> Duration {
    let interval = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX).max(1);
    let phase = question % interval / GRID * GRID;
    let earliest = now_milliseconds + interval / 2;
    let past = (earliest % interval + interval - phase) % interval;
    let beat = if past == 0 {
        earliest
    } else {
        earliest + (interval - past)
    };
    Duration::from_millis(beat - now_milliseconds)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::task::JoinSet;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::controller::liveness::Progress;

    #[tokio::test(start_paused = true)]
    async fn r23_a_panic_is_caught_and_told_and_rests_its_own_autoscaler_alone() {
        static FAILING: AtomicUsize = AtomicUsize::new(0);
        static SOUND: AtomicUsize = AtomicUsize::new(0);
        let panics: Evaluation = |_, _, _, _| {
            FAILING.fetch_add(1, Ordering::Relaxed);
            async { panic!("a defect of ours") }.boxed()
        };
        let holds: Evaluation = |_, _, _, _| {
            SOUND.fetch_add(1, Ordering::Relaxed);
            async { EvaluationOutcome::Unchanged }.boxed()
        };
        let server = ScriptedServer::default();
        let context = server.context();
        let progress = Progress::new(context.clock.clone());
        let stop = CancellationToken::new();
        let mut tasks = JoinSet::new();
        for (name, evaluation) in [("failing", panics), ("sound", holds)] {
            let (mut autoscaler, newest) = server.create(name, &context.clock);
            let pace = progress.begin(autoscaler.snapshot.key());
            let (context, stop) = (context.clone(), stop.clone());
            tasks.spawn(async move {
                let _newest = newest;
                Worker::new(&context, &mut autoscaler, &stop, evaluation)
                    .take_turns(&pace)
                    .await
            });
        }
        tokio::time::sleep(Duration::from_mins(10)).await;
        stop.cancel();
        while let Some(ended) = tasks.join_next().await {
            assert!(ended.is_ok(), "the panic was caught");
        }
        // At once, and after pauses of 30, 60, 120 and 240 s; every 15 s.
        assert_eq!(FAILING.load(Ordering::Relaxed), 5);
        assert!((39..=41).contains(&SOUND.load(Ordering::Relaxed)));
        let conditions = server.object("failing")["status"]["conditions"].to_string();
        assert!(conditions.contains(reason::INTERNAL_ERROR), "{conditions}");
        assert!(server.object("sound")["status"].is_null());
    }

    #[test]
    fn the_same_question_shares_its_beat_and_the_next_one_is_an_interval_later() {
        let interval = Duration::from_secs(15);
        let beat = |now: u64| now + u64::try_from(until_beat(now, interval, 4_711).as_millis()).unwrap();
        let first = beat(1_000_003);
        assert_eq!(beat(1_000_900), first);
        assert_eq!(beat(first), first + 15_000);
        assert_eq!(first % 15_000, 4_700);
    }

    #[test]
    fn the_next_evaluation_is_never_sooner_than_half_an_interval_nor_later_than_one_and_a_half() {
        for now in 0..20_000 {
            let wait = until_beat(now, Duration::from_secs(10), 1_234).as_millis();
            assert!((5_000..=15_000).contains(&wait), "{now}: {wait}");
        }
    }
}
