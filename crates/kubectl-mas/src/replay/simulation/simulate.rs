//! Runs the operator's decision code at each past interval, with simulated pods that take time to become Ready.

use anyhow::{Result, ensure};
use autoscaler_api::convert::Calendar;
use autoscaler_core::cap::Cap;
use autoscaler_core::per_pod::{Pod, PodPhase, PodReady, PodSample, PodSamples};
use autoscaler_core::policy::Source;
use autoscaler_core::schedule::Schedules;
use autoscaler_core::{
    Change, ChangeCause, Failure, FailureClass, History, Measured, MetricPolicy, Observation, Quantity, Reading,
    Replicas, Startup, decide,
};
use jiff::Timestamp;

use super::forecasts::Forecasts;
use super::need::Need;
use super::skip::Skipper;
use crate::autoscaler::Autoscaler;
use crate::replay::timeline::{CAP, Load, Loads, ReplicaCount, ReplicaCounts, Sample, Sharing, Timeline, reading};

/// The maximum number of replicas in a replay. The limit exists because a replay keeps one object in memory for each
/// pod.
const MAX_REPLICAS: u32 = 10_000;

/// An autoscaler, and the data that it runs on.
#[derive(Clone, Copy)]
pub(crate) struct Simulation<'a> {
    pub(crate) autoscaler: &'a Autoscaler,
    pub(crate) loads: &'a Loads,
    pub(crate) forecasts: &'a Forecasts,
    pub(crate) timeline: &'a Timeline,
    pub(crate) needs: &'a [Option<Need>],
}

impl Simulation<'_> {
    /// Simulates the replica counts up to step `end`. Before the scored period, it copies the recorded counts, so that
    /// every replay starts from the workload's real replica count.
    pub(crate) fn run(self, end: usize) -> Result<ReplicaCounts> {
        self.run_with(end, None)
    }

    /// Returns nearly the same as [`Self::run`], in a fraction of the time.
    pub(crate) fn estimate(self, end: usize) -> Result<ReplicaCounts> {
        self.run_with(
            end,
            Skipper::new(self.autoscaler, self.loads, self.forecasts, self.timeline.grid),
        )
    }

    fn run_with(self, end: usize, mut skipper: Option<Skipper>) -> Result<ReplicaCounts> {
        let Self {
            timeline, forecasts, ..
        } = self;
        let policy = &self.autoscaler.policy;
        let mut world = World::new(self.autoscaler, self.loads, timeline);
        world.resize(self.first_count(), Timestamp::UNIX_EPOCH)?;
        let mut replica_counts = vec![None; end];
        let mut history = History::default();
        let every = timeline.grid.steps_in(policy.interval.duration());
        let mut step = timeline.first;
        while step < end {
            let now = timeline.grid.time(step);
            let from = world.observation.replicas;
            let mut to = from;
            // The operator also decides when a schedule starts or ends.
            let has_schedule_changed = world.observation.scheduled.changes_at().is_some_and(|at| at <= now);
            if has_schedule_changed || (step - timeline.first).is_multiple_of(every) {
                world.observe(step, now);
                let observation = &mut world.observation;
                observation.follow_schedules(&world.schedules, &history, now);
                for (metric, result) in policy.metrics.iter().zip(&mut observation.metrics) {
                    result.forecast = forecasts.get(&metric.name).and_then(|all| all[step]);
                }
                let decision = decide(policy, observation, &history, now);
                (to, history) = (decision.desired, decision.history);
            }
            if step < timeline.counted.start {
                to = self.recorded(step).unwrap_or(to);
            }
            if to != from {
                world.resize(to, now)?;
                let cause = ChangeCause::Ours;
                history.record_change(
                    Change {
                        from,
                        to,
                        at: now,
                        cause,
                    },
                    policy,
                );
            }
            let mut count = ReplicaCount {
                replicas: to.get(),
                ready: world.start_pods(now).get(),
            };
            let next = match &mut skipper {
                Some(skipper) if step >= timeline.counted.start => skipper.next(step, count, to != from).min(end),
                Some(_) | None => step + 1,
            };
            while step < next {
                if count.ready < count.replicas {
                    count.ready = world.start_pods(timeline.grid.time(step)).get();
                }
                replica_counts[step] = Some(count);
                step += 1;
            }
        }
        Ok(replica_counts)
    }

    /// Returns the recorded count at a step. It is at least 1 unless `minReplicas` is 0, because a zero set by another
    /// writer pauses scaling (R12).
    fn recorded(self, step: usize) -> Option<Replicas> {
        let lowest = self.autoscaler.policy.bounds.lowest().min(Replicas::new(1));
        Some(Replicas::new(self.timeline.recorded(step)?.replicas).max(lowest))
    }

    fn first_count(self) -> Replicas {
        let Timeline { first, counted, .. } = self.timeline;
        let needed = self.needs[*first..]
            .iter()
            .flatten()
            .next()
            .map_or(0, |need| need.replicas);
        let recorded = self.recorded(*first).or(self.recorded(counted.start));
        recorded.unwrap_or(self.autoscaler.policy.bounds.clamp(Replicas::new(needed)))
    }
}

/// The simulated inputs of a decision. They are updated in place for speed, because replaying a month takes 170,000
/// decisions.
struct World<'a> {
    timeline: &'a Timeline,
    metrics: Vec<(&'a MetricPolicy, Option<&'a Load>)>,
    /// The results of the query of `maxReplicasFrom`.
    caps: Option<&'a [Sample]>,
    observation: Observation,
    schedules: Schedules,
    /// The number of Ready pods. They are the oldest, and come first in the list.
    ready: usize,
}

impl<'a> World<'a> {
    fn new(Autoscaler { policy, spec, .. }: &'a Autoscaler, loads: &'a Loads, timeline: &'a Timeline) -> Self {
        let metrics: Vec<_> = policy
            .metrics
            .iter()
            .map(|metric| (metric, loads.get(&metric.name)))
            .collect();
        let unread = |(_, load): &(_, Option<&Load>)| Measured {
            samples: load
                .is_some_and(|load| load.sharing == Sharing::PerPod)
                .then(PodSamples::new),
            ..Reading::Failed(Failure::of(FailureClass::Internal)).into()
        };
        let observation = Observation {
            pods: Some(Vec::new()),
            metrics: metrics.iter().map(unread).collect(),
            would_wake: Some(true),
            ..Observation::default()
        };
        Self {
            timeline,
            metrics,
            caps: loads.get(CAP).map(|load| load.totals.as_slice()),
            observation,
            schedules: Calendar::new(spec).schedules,
            ready: 0,
        }
    }

    /// Adds or removes pods. The newest pods are removed first.
    fn resize(&mut self, replicas: Replicas, now: Timestamp) -> Result<()> {
        ensure!(
            replicas.get() <= MAX_REPLICAS,
            "at most {MAX_REPLICAS} replicas can be replayed, and these settings lead to {replicas}"
        );
        let (pods, count) = (
            self.observation.pods.get_or_insert_default(),
            usize::try_from(replicas.get())?,
        );
        for gone in pods.drain(count.min(pods.len())..) {
            for samples in self
                .observation
                .metrics
                .iter_mut()
                .filter_map(|metric| metric.samples.as_mut())
            {
                samples.remove(&gone.name);
            }
        }
        pods.extend((pods.len()..count).map(|number| Pod {
            name: number.to_string(),
            phase: PodPhase::Running,
            terminating: false,
            started: Some(now),
            ready: Some(PodReady {
                status: Some(false),
                since: now,
            }),
            request: Some(Quantity::from_units(1)),
        }));
        (self.observation.replicas, self.ready) = (replicas, self.ready.min(count));
        Ok(())
    }

    /// Marks pods as Ready once their startup time has passed, and returns the number of Ready pods.
    fn start_pods(&mut self, now: Timestamp) -> Replicas {
        let after = self.timeline.ready_after;
        for pod in &mut self.observation.pods.get_or_insert_default()[self.ready..] {
            let Some(since) = pod
                .started
                .and_then(|started| started.checked_add(after).ok())
                .filter(|since| *since <= now)
            else {
                break;
            };
            pod.ready = Some(PodReady {
                status: Some(true),
                since,
            });
            self.ready += 1;
            for samples in self
                .observation
                .metrics
                .iter_mut()
                .filter_map(|metric| metric.samples.as_mut())
            {
                samples.insert(
                    pod.name.clone(),
                    PodSample {
                        value: Quantity::ZERO,
                        since,
                    },
                );
            }
        }
        Replicas::saturating(self.ready as i128)
    }

    fn observe(&mut self, step: usize, now: Timestamp) {
        let ready = self.start_pods(now);
        self.observation.ready = Some(ready);
        self.observation.startup = Some(Startup::new(ready, Startup::PROGRESS_DEADLINE, true));
        let cap = self.caps.map(|caps| match caps[step] {
            Sample::Infinite => Reading::Missing { source_proven: false },
            sample => reading(sample, false, || false),
        });
        self.observation.cap = cap.and_then(|cap| Cap::after(self.observation.cap, &cap, now));
        for ((metric, load), read) in self.metrics.iter().zip(&mut self.observation.metrics) {
            let Some(load) = load else { continue };
            let total = load.totals[step];
            let share = |total: Quantity| total.shared_by(ready.max(Replicas::new(1)));
            let sample = if load.sharing == Sharing::Mean {
                total.map(|total| Some(share(total)))
            } else {
                total
            };
            let has_range =
                !load.spans.is_zero() && metric.target.is_some_and(|target| target.source() == Source::Query);
            let is_absence_reliable = || !load.is_checked || self.timeline.is_absence_reliable(step, metric.look_back);
            read.reading = reading(sample, has_range && load.is_checked, is_absence_reliable);
            read.is_infinite = sample == Sample::Infinite;
            if let (Sharing::PerPod, Some(samples)) = (load.sharing, &mut read.samples) {
                let (value, since) = (share(total.number().unwrap_or_default()), now - load.spans);
                for sample in samples.values_mut() {
                    *sample = PodSample { value, since };
                }
            }
        }
    }
}
