//! Runs the operator's evaluation, and simulates the rest of the operator: it observes the target, scales it, and writes
//! the status. The status scenarios and the suites on real servers cover those parts.

use std::collections::BTreeMap;
use std::pin::Pin;

use autoscaler_api::Mode;
use autoscaler_core::cap::Cap;
use autoscaler_core::forecast::{Forecast, Forecaster};
use autoscaler_core::history::{Readiness, ReadinessLoss, ReadyReplicas, Runs, Stored};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{
    Change, ChangeCause, Continuity, History, MetricPolicy, Observation, Reading, Standing, Startup,
};
use autoscaler_evaluation::spec::{CompiledMetric, CompiledSpec};
use autoscaler_evaluation::{Evaluation, Host, Memory, Target};
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use crate::outcome::Outcome;
use crate::probe::at_once;
use crate::runner::{Form, Mismatch, Subject, run_on};
use crate::scenario::Scenario;
use crate::source::{Health, ScenarioSource};
use crate::spec::{NAMESPACE, STATEFUL_SET};
use crate::world::{Status, World};
use crate::{reasons, time};

/// Runs a scenario on the evaluation, and returns its mismatches.
pub fn run(scenario: &Scenario, form: Form) -> Vec<Mismatch> {
    let operator = Operator::resume(form, &World::new(scenario), Continuity::Unbroken, SignedDuration::ZERO);
    run_on(scenario, operator, form)
}

/// One operator process, from its start until it exits.
pub(crate) struct Operator {
    form: Form,
    history: History,
    readiness_loss: ReadinessLoss,
    /// The time since which the target has had fewer Ready replicas than desired.
    not_ready_since: Option<Timestamp>,
    rollouts_since: Option<Timestamp>,
    memory: Memory,
    forecasters: BTreeMap<String, Forecaster>,
    target_uid: Option<u32>,
    /// Whether the last status write succeeded or was unnecessary.
    flushed: bool,
    /// Whether the last decision causes a Warning about its data.
    pub(crate) warns: bool,
    /// The offset of the operator's clock from the scenario's time.
    clock: SignedDuration,
    health: Health,
}

/// The operator, as the host of one evaluation.
struct Turn<'a> {
    source: ScenarioSource<'a>,
    history: &'a mut History,
    memory: &'a mut Memory,
    forecasters: &'a mut BTreeMap<String, Forecaster>,
}

impl<'a> Host for Turn<'a> {
    type Source = ScenarioSource<'a>;

    fn source(&self) -> Self::Source {
        self.source
    }

    async fn wait<T>(&mut self, _: &mut Target, answers: Pin<Box<impl Future<Output = T>>>) -> Option<T> {
        Some(answers.await)
    }

    fn state(&mut self) -> (&mut History, &mut Memory) {
        (self.history, self.memory)
    }

    fn forecast(&mut self, metric: &MetricPolicy, reading: &Reading, now: Timestamp) -> Option<Forecast> {
        self.forecasters
            .get_mut(&metric.name)?
            .forecast(metric, reading, now)
            .ok()
    }
}

impl Subject for Operator {
    fn start(&mut self, world: &World, continuity: Continuity, now: SignedDuration) {
        *self = Self::resume(self.form, world, continuity, now);
    }

    fn stop(&mut self, _: bool) -> bool {
        self.flushed
    }

    fn evaluate(&mut self, world: &mut World, now: SignedDuration) -> Outcome {
        let outcome = self.reconcile(world, now);
        self.write_status(world);
        match self.form {
            Form::Uninterrupted => {}
            Form::ThroughText => self.history = through_text(&self.history),
        }
        outcome
    }
}

impl Operator {
    /// Starts a process, which restores the history from the autoscaler's status.
    pub(crate) fn resume(form: Form, world: &World, continuity: Continuity, now: SignedDuration) -> Self {
        let (spec, status) = (&world.object.spec, world.object.status.as_ref());
        let stored = status.map_or(Stored::Nothing, |status| Stored::Memory {
            text: &status.history,
            last_replicas: status.last_replicas,
        });
        let clock = world.clock;
        let allowed = allowed_skew(spec.compiled.policy.interval);
        let at = time::timestamp(now + clock);
        let mut history = History::resume(stored, continuity, at, allowed);
        let readiness = status.and_then(|status| status.readiness.as_deref());
        history.readiness = readiness.map_or_default(Readiness::decode);
        if continuity == Continuity::Broken {
            history.readiness.interrupted(at);
        }
        history.estimated_since = status.map_or_default(|status| status.estimated_since.clone());
        history.sleep.since = status.and_then(|status| status.asleep_since);
        if continuity == Continuity::Unbroken {
            history.sleep.idle_since = status.and_then(|status| status.idle_since);
        }
        let mut forecasters = BTreeMap::new();
        for forecast in spec.settings.iter().filter_map(|setting| setting.forecast.as_ref()) {
            let name = &forecast.metric;
            let policy = spec.compiled.policy.metrics.iter().find(|it| it.name == *name);
            let (policy, metric) = policy.zip(spec.metric(name)).expect("a forecast names a metric");
            forecasters.insert(name.clone(), forecast.learn(policy, metric, &world.series, now));
        }
        let stored_loss = status.and_then(|status| status.readiness_loss.as_deref());
        let not_ready_since = status.and_then(|status| status.not_ready_since);
        let mut memory = Memory::default();
        memory.cap = status.and_then(|status| status.cap);
        Self {
            form,
            readiness_loss: history.resume_readiness_loss(stored_loss, not_ready_since, at),
            history,
            not_ready_since,
            rollouts_since: None,
            memory,
            forecasters,
            target_uid: status.map(|status| status.target_uid),
            flushed: true,
            warns: false,
            clock,
            health: Health::default(),
        }
    }

    fn reconcile(&mut self, world: &mut World, now: SignedDuration) -> Outcome {
        let replicas = world.target.replicas;
        if world.object.spec.mode == Mode::Paused {
            self.history.acting = false;
            return Outcome::blocked(replicas, reasons::PAUSED);
        }
        if self.target_uid.is_some_and(|uid| uid != world.target.uid) {
            self.history = History::default();
            self.readiness_loss = ReadinessLoss::default();
        }
        self.target_uid = Some(world.target.uid);
        let spec = world.object.spec.compiled.clone();
        let target = self.observe(&spec, world, now);
        let health = &self.health;
        let mut turn = Turn {
            source: ScenarioSource { world, health, now },
            history: &mut self.history,
            memory: &mut self.memory,
            forecasters: &mut self.forecasters,
        };
        let outcome = at_once(async {
            let mut evaluation = Evaluation::read(&spec, Box::new(target), &mut turn).await?;
            let decided = evaluation.decide(&mut turn).await?;
            Some(evaluation.finish(decided, &mut turn))
        });
        let decision = outcome.expect("no scenario abandons an evaluation").decision;
        self.warns =
            decision.has_data_fault() && !matches!(decision.merged(), Some((_, wanted)) if wanted > decision.current);
        if let Some((from, to)) = decision.change().filter(|_| world.object.spec.mode == Mode::Active) {
            let change = Change {
                from,
                to,
                at: decision.at,
                cause: ChangeCause::Ours,
            };
            self.history.record_change(change, &spec.policy);
            world.target.resize(to, now);
        }
        let mut outcome = Outcome::from_decision(&decision);
        outcome
            .because
            .extend(decision.trail.fight.map(|_| reasons::CONTENDED.to_owned()));
        outcome
    }

    /// Returns the operator's time, which is never earlier than the stored history (R17).
    fn clock(&self, now: SignedDuration) -> Timestamp {
        self.history.not_before(time::timestamp(now + self.clock))
    }

    fn observe(&mut self, spec: &CompiledSpec, world: &World, now: SignedDuration) -> Target {
        self.note_readiness(spec, world, now);
        let target = &world.target;
        self.rollouts_since = target.rollout().map(|_| self.rollouts_since.unwrap_or(self.clock(now)));
        let skew = world.skew + self.clock;
        let has_pods = spec.metrics.iter().any(CompiledMetric::is_per_pod);
        let started = self.readiness_loss.started();
        Target {
            now: self.clock(now),
            observation: Observation {
                replicas: target.replicas,
                ready: target.ready(now),
                startup: started.map(|started| Startup::new(started, Startup::PROGRESS_DEADLINE, world.is_deployment)),
                has_old_replica_set: target.has_old_replica_set,
                pods: has_pods.then(|| target.pods.at(now)),
                rollout: target.rollout(),
                rollouts_since: self.rollouts_since,
                clock_skew: (skew.abs() > allowed_skew(spec.policy.interval)).then_some(skew),
                standing: match world.object.spec.mode {
                    Mode::Active => Standing::Acts,
                    Mode::DryRun | Mode::Paused => Standing::Reports,
                },
                ..Observation::default()
            },
            pods_error: None,
            namespace: NAMESPACE.to_owned(),
            name_pattern: Some(PodNames::for_stateful_set(STATEFUL_SET)),
            serving_pods: None,
            readiness_loss: self.readiness_loss.clone(),
            has_member_goal: false,
        }
    }

    fn note_readiness(&mut self, spec: &CompiledSpec, world: &World, now: SignedDuration) {
        let (target, at) = (&world.target, self.clock(now));
        let template = target.template.to_string();
        let version = format!(
            "{:?}",
            (target.ready(now), target.replicas, target.rollout(), target.replaced)
        );
        let observed = ReadyReplicas {
            ready: target.ready(now),
            replicas: target.replicas,
            running: target.running,
            template: Some(&template),
            version: &version,
            progress_deadline: Startup::PROGRESS_DEADLINE,
        };
        let readiness = &mut self.history.readiness;
        observed.record(
            readiness,
            &mut self.readiness_loss,
            &spec.policy,
            spec.lock_look_back(),
            at,
        );
        if observed.ready.is_some_and(|ready| ready < observed.replicas) {
            self.not_ready_since.get_or_insert(at);
        } else {
            self.not_ready_since = None;
        }
    }

    fn write_status(&mut self, world: &mut World) {
        let status = Some(Status {
            history: self.history.encode(),
            readiness: (self.history.readiness != Readiness::default()).then(|| self.history.readiness.encode()),
            not_ready_since: self.not_ready_since,
            readiness_loss: self.readiness_loss.encode(),
            estimated_since: self.history.estimated_since.clone(),
            asleep_since: self.history.sleep.since,
            idle_since: self.history.sleep.idle_since,
            cap: self.memory.cap.map(|cap| Cap::from_stored(cap.replicas, cap.expires)),
            last_replicas: self.history.last_replicas,
            target_uid: world.target.uid,
        });
        self.flushed = status == world.object.status || world.object.accepts_status;
        if self.flushed {
            world.object.status = status;
        }
    }
}

/// Encodes and decodes the history. The text omits the end of an open run, and a real restart assumes the current time,
/// which can lengthen a hold. This function restores the true end instead.
fn through_text(history: &History) -> History {
    let text = history.encode();
    let until = |runs: &Runs| {
        let end = runs.as_slice().last().map_or(Timestamp::MIN, |open| open.last);
        let stored = Stored::Memory {
            text: &text,
            last_replicas: history.last_replicas,
        };
        History::resume(stored, Continuity::Unbroken, end, SignedDuration::MAX)
    };
    let mut back = until(&history.shrink);
    back.growth = until(&history.growth).growth;
    back.readiness = Readiness::decode(&history.readiness.encode());
    back.estimated_since.clone_from(&history.estimated_since);
    back.sleep = history.sleep.clone();
    back.had_outage = history.had_outage;
    back.has_late_samples = history.has_late_samples;
    back
}
