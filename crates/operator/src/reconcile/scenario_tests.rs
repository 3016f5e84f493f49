//! Runs the status scenarios of `tests/scenarios` through all four steps of an evaluation, in virtual time. They show
//! what users see: the replicas, the status and the events.

mod cluster;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::{Continuity, Replicas};
use jiff::SignedDuration;
use scenario::source::{Health, ScenarioSource};
use scenario::world::World;
use scenario::{Form, Outcome, STATEFUL_SET as WEB, Subject, time};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

use self::cluster::Cluster;
use super::{Turn, reconcile, take_turn};
use crate::api_server::scripted::{self, ScriptedServer};
use crate::api_server::snapshot::Snapshot;
use crate::args::Args;
use crate::autoscaler::Autoscaler;
use crate::clock::Clock;
use crate::context::Context;
use crate::evaluate::queries::QueryBackend;
use crate::evaluate::query_deadline::QueryDeadline;
use crate::evaluate::seen::Seen;
use crate::report::delivery::flush;
use crate::sources::Sources;
use crate::throttle::Permit;

/// The pause before an evaluation, in which the watches receive the world's changes.
const WATCH_DELAY: Duration = Duration::from_millis(1);

#[test]
fn status_scenarios_pass() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let (mut count, mut mismatches) = (0, Vec::new());
    for file in scenario::suite::files(&root.join("tests/scenarios")).unwrap() {
        let name = file.strip_prefix(&root).unwrap().display();
        let scenarios = scenario::parse(&std::fs::read_to_string(&file).unwrap());
        let scenarios = scenarios.unwrap_or_else(|error| panic!("{name}: {error}"));
        for scenario in scenarios.iter().filter(|it| it.is_status_scenario()) {
            let found = scenario::run_on(scenario, Operator::new(), Form::Uninterrupted);
            mismatches.extend(found.iter().map(|it| format!("{name}:{it}")));
            count += 1;
        }
    }
    assert!(count > 0 && mismatches.is_empty(), "{}", mismatches.join("\n"));
}

impl QueryBackend for ScenarioSource<'_> {
    type Source<'a>
        = Self
    where
        Self: 'a;

    fn source<'a>(&'a self, _: &'a Seen, _: QueryDeadline) -> Self {
        *self
    }
}

/// The operator on the scripted API server.
struct Operator {
    cluster: Cluster,
    process: Option<Process>,
    runtime: Runtime,
    began: Instant,
}

struct Process {
    context: Context,
    autoscaler: Autoscaler,
    snapshots: watch::Sender<Arc<Snapshot>>,
    health: Health,
    _watches: DropGuard,
}

impl Operator {
    fn new() -> Self {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(true).build().unwrap();
        Self {
            cluster: Cluster::new(),
            process: None,
            began: runtime.block_on(async { Instant::now() }),
            runtime,
        }
    }

    fn advance(&mut self, world: &World, now: SignedDuration) {
        let due = self.began + now.unsigned_abs();
        self.runtime.block_on(async { tokio::time::sleep_until(due).await });
        self.cluster.show(world, now);
    }
}

impl Subject for Operator {
    fn start(&mut self, world: &World, continuity: Continuity, now: SignedDuration) {
        self.advance(world, now);
        let _runtime = self.runtime.enter();
        let (server, watches) = (&self.cluster.server, CancellationToken::new());
        server.set_clock(Clock::simulated_at(time::timestamp(now + world.clock) - WATCH_DELAY));
        let mut context = server.context_with_watches(&watches);
        // Without a source, every summary would advise one. The scenario answers in its place.
        let args = Args::from_flags(["operator", "--prometheus-url=http://prometheus.invalid"]).unwrap();
        context.sources = Sources::open(args.into(), (*context.metrics).clone()).unwrap().into();
        context.conflicts.complete();
        let (autoscaler, snapshots) = server.resume_after(continuity, WEB, 1, &context.clock);
        self.process = Some(Process {
            context,
            autoscaler,
            snapshots,
            health: Health::default(),
            _watches: watches.drop_guard(),
        });
    }

    fn stop(&mut self, is_graceful: bool) -> bool {
        self.process.take().is_some_and(|mut process| {
            if is_graceful {
                self.runtime.block_on(flush(&process.context, &mut process.autoscaler));
            }
            process.autoscaler.status.is_flushed()
        })
    }

    fn evaluate(&mut self, world: &mut World, now: SignedDuration) -> Outcome {
        self.advance(world, now);
        let (server, process) = (&self.cluster.server, self.process.as_mut().unwrap());
        self.runtime.block_on(process.evaluate(server, world, now));
        let (from, target) = (world.target.replicas, server.found(&scripted::stateful_set(WEB)));
        let to = Replicas::saturating(target.unwrap()["spec"]["replicas"].as_i64().unwrap().into());
        if to != from {
            world.target.resize(to, now);
            self.cluster.show(world, now);
        }
        Outcome::new(from, to)
    }

    fn facts(&mut self) -> Vec<(String, String)> {
        self.cluster.facts()
    }
}

impl Process {
    async fn evaluate(&mut self, server: &ScriptedServer, world: &World, now: SignedDuration) {
        tokio::time::sleep(WATCH_DELAY).await;
        let (context, autoscaler, health) = (&self.context, &mut self.autoscaler, &self.health);
        let object = serde_json::from_value(server.object(WEB)).unwrap();
        let snapshot = Snapshot::from_object(&object).unwrap();
        self.snapshots.send_replace(Arc::new(snapshot));
        context.clock.note_server_date(time::timestamp(now - world.skew));
        let until = context.clock.boot().plus(autoscaler.interval());
        autoscaler.queue_entry.renew(until);
        let (source, stop) = (ScenarioSource { world, health, now }, CancellationToken::new());
        reconcile(context, &source, autoscaler, Permit::default(), &stop).await;
        take_turn(context, autoscaler, Turn::ReportGeneration, &stop).await;
    }
}
