//! Simulates the operator around the core, in the order of `crates/operator/src/reconcile.rs`: observe, decide, probe,
//! decide again, act, write the status. The suites that run the real operator cover the rest.

use std::collections::BTreeMap;

use autoscaler_core::cap::Cap;
use autoscaler_core::forecast::Forecaster;
use autoscaler_core::history::{Readiness, ReadinessLoss, ReadyReplicas, Runs, Stored};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::per_pod::Pod;
use autoscaler_core::{
    Change, ChangeCause, Continuity, Decision, Details, Failure, FailureClass, Finding, History, Inputs, MetricReading,
    Observation, Reading, Replicas, Standing, Startup, explain,
};
use autoscaler_promql::checks::DOWN_AFTER;
use autoscaler_promql::{Checked, ProbeContext, Workload};
use jiff::{SignedDuration, Timestamp};

use crate::probe::Probes;
use crate::reasons;
use crate::runner::Form;
use crate::scenario::{Answers, Metric, Mode, Next};
use crate::time;
use crate::world::{Status, World};

/// One operator process, from its start until it exits.
pub(crate) struct Operator {
    form: Form,
    history: History,
    readiness_loss: ReadinessLoss,
    /// The time since which the target has had fewer Ready replicas than desired.
    not_ready_since: Option<Timestamp>,
    cap: Option<Cap>,
    forecasters: BTreeMap<String, Forecaster>,
    target_uid: Option<u32>,
    /// Whether the last status write succeeded or was unnecessary.
    pub(crate) flushed: bool,
    /// Whether the last decision causes a Warning about its data.
    pub(crate) warns: bool,
    /// The offset of the operator's clock from the scenario's time.
    clock: SignedDuration,
    /// The time since which the source has responded without a gap (R4).
    answering_since: Option<SignedDuration>,
    last_answer: Option<SignedDuration>,
    /// The time at which the source last responded again after it was down (R2).
    recovered: Option<SignedDuration>,
}

/// The result of one evaluation.
pub(crate) struct Outcome {
    pub(crate) from: Replicas,
    pub(crate) to: Replicas,
    pub(crate) wants: Option<Replicas>,
    pub(crate) because: Vec<String>,
    pub(crate) next: Next,
    pub(crate) summary: Option<String>,
}

impl Operator {
    /// Starts a process, which restores the history from the autoscaler's status.
    pub(crate) fn resume(form: Form, world: &World, continuity: Continuity, now: SignedDuration) -> Self {
        let status = world.object.status.as_ref();
        let stored = status.map_or(Stored::Nothing, |status| Stored::Memory {
            text: &status.history,
            last_replicas: status.last_replicas,
        });
        let clock = world.clock;
        let allowed = allowed_skew(world.object.spec.interval);
        let at = time::timestamp(now + clock);
        let mut history = History::resume(stored, continuity, at, allowed);
        let readiness = status.and_then(|status| status.readiness.as_deref());
        history.readiness = readiness.map(Readiness::decode).unwrap_or_default();
        if continuity == Continuity::Broken {
            history.readiness.interrupted(at);
        }
        history.estimated_since = status.map(|status| status.estimated_since.clone()).unwrap_or_default();
        history.sleep.since = status.and_then(|status| status.asleep_since);
        if continuity == Continuity::Unbroken {
            history.sleep.idle_since = status.and_then(|status| status.idle_since);
        }
        let mut forecasters = BTreeMap::new();
        for metric in &world.object.spec.metrics {
            let mut forecasts = world.object.spec.forecasts.iter();
            if let Some(forecast) = forecasts.find(|forecast| forecast.metric == metric.policy.name) {
                forecasters.insert(forecast.metric.clone(), forecast.learn(metric, &world.series, now));
            }
        }
        let stored_loss = status.and_then(|status| status.readiness_loss.as_deref());
        let not_ready_since = status.and_then(|status| status.not_ready_since);
        Self {
            form,
            readiness_loss: history.resume_readiness_loss(stored_loss, not_ready_since, at),
            history,
            not_ready_since,
            cap: status.and_then(|status| status.cap),
            forecasters,
            target_uid: status.map(|status| status.target_uid),
            flushed: true,
            warns: false,
            clock,
            answering_since: None,
            last_answer: None,
            recovered: None,
        }
    }

    /// Runs one evaluation and writes the status.
    pub(crate) fn evaluate(&mut self, world: &mut World, now: SignedDuration) -> Outcome {
        let outcome = self.reconcile(world, now);
        self.write_status(world);
        match self.form {
            Form::Uninterrupted => {}
            Form::ThroughText => self.history = through_text(&self.history),
        }
        outcome
    }

    fn reconcile(&mut self, world: &mut World, now: SignedDuration) -> Outcome {
        let replicas = world.target.replicas;
        if world.object.mode == Mode::Paused {
            self.history.acting = false;
            return Outcome::blocked(replicas, reasons::PAUSED);
        }
        if self.target_uid.is_some_and(|uid| uid != world.target.uid) {
            self.history = History::default();
            self.readiness_loss = ReadinessLoss::default();
        }
        self.target_uid = Some(world.target.uid);
        let mut decision = self.decide(world, now);
        let fight = decision.limit_in_fight(&world.object.spec.policy());
        self.history = decision.history.clone();
        self.warns =
            decision.has_data_fault() && !matches!(decision.merged(), Some((_, wanted)) if wanted > decision.current);
        if let Some((from, to)) = decision.change().filter(|_| world.object.mode == Mode::Active) {
            let change = Change {
                from,
                to,
                at: decision.at,
                cause: ChangeCause::Ours,
            };
            self.history.record_change(change, &world.object.spec.policy());
            world.target.resize(to, now);
        }
        let mut outcome = Outcome::from_decision(&decision);
        outcome.because.extend(fight.map(|_| reasons::CONTENDED.to_owned()));
        outcome
    }

    /// Returns the operator's time, which is never earlier than the stored history (R17).
    fn clock(&self, now: SignedDuration) -> Timestamp {
        self.history.not_before(time::timestamp(now + self.clock))
    }

    fn decide(&mut self, world: &World, now: SignedDuration) -> Decision {
        let at = self.clock(now);
        let (replicas, ready) = (world.target.replicas, world.target.ready(now));
        self.note_readiness(world, now);
        let (metrics, pods) = (&world.object.spec.metrics, world.target.pods.at(now));
        let results: Vec<_> = metrics
            .iter()
            .map(|metric| self.read(metric, world, &pods, now))
            .collect();
        let cap = self.read_cap(world, now);
        let decision = self.decide_on(&results, cap.as_ref(), world, now);
        if !decision.needs_probe {
            return decision;
        }
        let probe = |(metric, result): (&Metric, Checked)| {
            let workload = Workload::new(replicas, ready, &decision.history, metric.look_back(), at);
            self.probes(metric, world, now)
                .before_change(result, &self.context(metric, workload))
        };
        let results: Vec<_> = metrics.iter().zip(results).map(probe).collect();
        self.decide_on(&results, cap.as_ref(), world, now)
    }

    fn note_readiness(&mut self, world: &World, now: SignedDuration) {
        let (spec, target, at) = (&world.object.spec, &world.target, self.clock(now));
        let template = target.template.to_string();
        let version = format!(
            "{:?}",
            (target.ready(now), target.replicas, target.rollout(), target.replaced)
        );
        let mut observed = ReadyReplicas::default();
        observed.ready = target.ready(now);
        observed.replicas = target.replicas;
        observed.template = Some(&template);
        observed.version = &version;
        observed.progress_deadline = Startup::PROGRESS_DEADLINE;
        let locking = spec.metrics.iter().filter(|it| it.is_checked);
        let look_back = locking.map(Metric::look_back).max();
        let readiness = &mut self.history.readiness;
        observed.record(readiness, &mut self.readiness_loss, &spec.policy(), look_back, at);
        if observed.ready.is_some_and(|ready| ready < observed.replicas) {
            self.not_ready_since.get_or_insert(at);
        } else {
            self.not_ready_since = None;
        }
    }

    fn read_cap(&mut self, world: &World, now: SignedDuration) -> Option<Reading> {
        let spec = &world.object.spec;
        let query = spec.cap.as_ref()?;
        let result = self.read(query, world, &[], now);
        let needs_probe = |value| Cap::needs_probe(self.cap, value, world.target.replicas, spec.bounds);
        if !result.reading.value().is_some_and(needs_probe) {
            return Some(result.reading);
        }
        let context = query.context(self.workload(query, world, now));
        Some(self.probes(query, world, now).before_change(result, &context).reading)
    }

    fn context(&self, metric: &Metric, workload: Workload) -> ProbeContext {
        ProbeContext {
            readiness_loss: self.readiness_loss.clone(),
            ..metric.context(workload)
        }
    }

    fn workload(&self, metric: &Metric, world: &World, now: SignedDuration) -> Workload {
        let (replicas, ready) = (world.target.replicas, world.target.ready(now));
        Workload::new(replicas, ready, &self.history, metric.look_back(), self.clock(now))
    }

    fn decide_on(
        &mut self,
        results: &[Checked],
        cap: Option<&Reading>,
        world: &World,
        now: SignedDuration,
    ) -> Decision {
        let (spec, at) = (&world.object.spec, self.clock(now));
        let mut readings = Vec::new();
        let mut details = Details {
            would_wake: Some(true),
            cap: self.cap,
            ..Details::default()
        };
        for (metric, result) in spec.metrics.iter().zip(results) {
            let name = &metric.policy.name;
            readings.push(MetricReading {
                name: name.clone(),
                reading: result.reading.clone(),
                pods: metric.per_pod.then(|| result.pod_samples(&metric.planned, at)),
            });
            let findings = result.causes.iter().map(|cause| Finding::new(name, cause.clone()));
            details.findings.extend(findings);
        }
        let skew = world.skew + self.clock;
        let observation = Observation {
            replicas: world.target.replicas,
            ready: world.target.ready(now),
            readings,
            pods: spec
                .metrics
                .iter()
                .any(|metric| metric.per_pod)
                .then(|| world.target.pods.at(now)),
            rollout: world.target.rollout(),
            clock_skew: (skew.abs() > allowed_skew(spec.interval)).then_some(skew),
            standing: match world.object.mode {
                Mode::Active => Standing::Acts,
                Mode::DryRun | Mode::Paused => Standing::Reports,
            },
        };
        let policy = spec.policy();
        let schedules = spec.schedules();
        let mut inputs = Inputs::new(&policy, &observation, &self.history, at);
        inputs.schedules = Some(&schedules);
        inputs.cap_reading = cap;
        inputs.has_old_replica_set = world.target.has_old_replica_set;
        let started = self.readiness_loss.started();
        inputs.startup = started.map(|started| Startup::new(started, Startup::PROGRESS_DEADLINE, world.is_deployment));
        let decision = inputs.decide(&mut details, |metric, reading| {
            let forecaster = self.forecasters.get_mut(&metric.name)?;
            forecaster.forecast(metric, reading, at).ok()
        });
        self.cap = details.cap;
        decision
    }

    fn probes<'a>(&self, metric: &'a Metric, world: &'a World, now: SignedDuration) -> Probes<'a> {
        Probes {
            metric,
            series: &world.series,
            at: now,
            responded_for: self.answering_since.map(|since| now - since),
            recovered: self.recovered,
        }
    }

    fn read(&mut self, metric: &Metric, world: &World, pods: &[Pod], now: SignedDuration) -> Checked {
        let answers = world.answers(&metric.policy.name);
        if let Answers::Fails(class) = answers {
            // An error caused by the query still shows that the source responds (`crates/promql/src/health.rs`).
            let has_responded = matches!(
                class,
                FailureClass::BadQuery
                    | FailureClass::Execution
                    | FailureClass::AnswerTooLarge
                    | FailureClass::WrongResultType
            );
            self.answering_since = has_responded.then(|| self.answering_since.unwrap_or(now));
            return Reading::Failed(Failure::of(class)).into();
        }
        let gap = self.last_answer.replace(now).map(|last| now - last);
        if self.answering_since.is_none() && gap >= Some(DOWN_AFTER) {
            self.recovered = Some(now);
        }
        self.answering_since.get_or_insert(now);
        let workload = self.workload(metric, world, now);
        let names = pods.iter().map(|pod| pod.name.clone()).collect();
        let probes = self.probes(metric, world, now);
        probes.measure(&names, answers == Answers::WithWarning, &self.context(metric, workload))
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
            cap: self.cap.map(|cap| Cap::from_stored(cap.replicas, cap.expires)),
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

impl Outcome {
    fn from_decision(decision: &Decision) -> Self {
        let unprobed = decision.needs_probe && decision.metrics().any(|step| step.reading.is_unprobed());
        assert!(!unprobed, "every reading is probed before a change is decided");
        Self {
            from: decision.current,
            to: decision.desired,
            wants: decision
                .merged()
                .map(|(_, wanted)| wanted)
                .filter(|wanted| *wanted != decision.desired),
            because: reasons::for_decision(decision),
            next: decision
                .next_change
                .map_or(Next::Never, |at| Next::At(time::since_zero(at))),
            summary: Some(explain::summary(decision)),
        }
    }

    /// Returns the outcome of an evaluation that made no decision.
    fn blocked(replicas: Replicas, reason: &str) -> Self {
        Self {
            from: replicas,
            to: replicas,
            wants: None,
            because: vec![reason.to_owned()],
            next: Next::Never,
            summary: None,
        }
    }
}
