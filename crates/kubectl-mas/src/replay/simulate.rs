//! The operator's own decision at each interval of the past, with pods that take their time to start. Pure.

use anyhow::{Result, ensure};
use autoscaler_core::per_pod::{Pod, PodPhase, PodReady, PodSample, PodSamples};
use autoscaler_core::policy::Source;
use autoscaler_core::{
    Change, ChangeCause, Details, Evidence, Failure, FailureClass, History, MetricPolicy, MetricReading, Observation,
    PartialCause, Policy, Quantity, Reading, Replicas, Standing, decide_with,
};
use jiff::Timestamp;

use super::need::Need;
use super::past::{Load, Loads, Past, Sample, Sharing, Size, Sizes};

/// Each of them is an object here.
const MOST_REPLICAS: u32 = 10_000;

/// The sizes up to a step. Until the first that counts they are the recorded ones, so that every replay begins where the workload was.
pub(super) fn simulate(
    policy: &Policy,
    loads: &Loads,
    past: &Past,
    needs: &[Option<Need>],
    end: usize,
) -> Result<Sizes> {
    let (mut sizes, grid) = (vec![None; end], past.grid);
    // From 0 replicas that it has not chosen, an autoscaler never moves (R12).
    let lowest = policy.bounds.lowest().min(Replicas::new(1));
    let recorded = |step| past.recorded(step).map(|size| Replicas::new(size.replicas).max(lowest));
    let needed = needs[past.first..]
        .iter()
        .flatten()
        .next()
        .map_or(0, |need| need.replicas);
    let first = recorded(past.first).or(recorded(past.counted.start));
    let mut world = World::new(policy, loads, past);
    world.resize(
        first.unwrap_or(policy.bounds.clamp(Replicas::new(needed))),
        Timestamp::UNIX_EPOCH,
    )?;
    let (mut history, every) = (History::default(), grid.steps_in(policy.interval.duration()));
    for (step, size) in sizes.iter_mut().enumerate().skip(past.first) {
        let (now, from) = (grid.time(step), world.observation.replicas);
        let mut to = from;
        if (step - past.first).is_multiple_of(every) {
            world.observe(step, now);
            let decision = decide_with(policy, &world.observation, &world.details, &history, now);
            (to, history) = (decision.desired, decision.history);
        }
        let to = recorded(step).filter(|_| step < past.counted.start).unwrap_or(to);
        if to != from {
            world.resize(to, now)?;
            history.record_change(
                Change {
                    from,
                    to,
                    at: now,
                    cause: ChangeCause::Ours,
                },
                policy,
            );
        }
        *size = Some(Size {
            replicas: to.get(),
            ready: world.start_pods(now).get(),
        });
    }
    Ok(sizes)
}

/// What the operator would have seen. It is changed in place: a month has 170,000 decisions.
struct World<'a> {
    past: &'a Past,
    metrics: Vec<(&'a MetricPolicy, &'a Load)>,
    observation: Observation,
    details: Details,
    /// The first so many of the pods, which are the oldest.
    ready: usize,
}

impl<'a> World<'a> {
    fn new(policy: &'a Policy, loads: &'a Loads, past: &'a Past) -> Self {
        let metrics: Vec<_> = policy
            .metrics
            .iter()
            .filter_map(|metric| Some((metric, loads.get(&metric.name)?)))
            .collect();
        let unread = |(metric, load): &(&MetricPolicy, &Load)| MetricReading {
            pods: (load.sharing == Sharing::PerPod).then(PodSamples::new),
            ..MetricReading::one(&metric.name, Reading::Missing { source_proven: false })
        };
        let observation = Observation {
            replicas: Replicas::ZERO,
            ready: None,
            pods: Some(Vec::new()),
            rollout: None,
            readings: metrics.iter().map(unread).collect(),
            clock_skew: None,
            standing: Standing::Acts,
        };
        let details = Details {
            would_wake: Some(true),
            ..Details::default()
        };
        Self {
            past,
            metrics,
            observation,
            details,
            ready: 0,
        }
    }

    /// The youngest pods go first.
    fn resize(&mut self, replicas: Replicas, now: Timestamp) -> Result<()> {
        ensure!(
            replicas.get() <= MOST_REPLICAS,
            "at most {MOST_REPLICAS} replicas can be replayed, and these settings lead to {replicas}"
        );
        let (pods, count) = (
            self.observation.pods.get_or_insert_default(),
            usize::try_from(replicas.get())?,
        );
        for gone in pods.drain(count.min(pods.len())..) {
            for samples in self
                .observation
                .readings
                .iter_mut()
                .filter_map(|metric| metric.pods.as_mut())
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

    /// Returns how many are ready.
    fn start_pods(&mut self, now: Timestamp) -> Replicas {
        let after = self.past.ready_after;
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
                .readings
                .iter_mut()
                .filter_map(|metric| metric.pods.as_mut())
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
        self.details.infinite.clear();
        for ((metric, load), read) in self.metrics.iter().zip(&mut self.observation.readings) {
            let total = load.totals[step];
            let share = |total: Quantity| total.shared_by(ready.max(Replicas::new(1)));
            let sample = if load.sharing == Sharing::Mean {
                total.map(|total| Some(share(total)))
            } else {
                total
            };
            let has_range =
                !load.spans.is_zero() && metric.target.is_some_and(|target| target.source() == Source::Query);
            let would_know = || !load.is_checked || self.past.would_know(step, metric.look_back);
            read.reading = reading(sample, has_range && load.is_checked, would_know);
            self.details
                .infinite
                .extend((sample == Sample::Infinite).then(|| metric.name.clone()));
            if let (Sharing::PerPod, Some(samples)) = (load.sharing, &mut read.pods) {
                let (value, since) = (share(total.number().unwrap_or_default()), now - load.spans);
                for sample in samples.values_mut() {
                    *sample = PodSample { value, since };
                }
            }
        }
    }
}

/// No probe can be sent into the past. After a gap, a range is taken to read low until it is full again, as for a query that cannot be probed (R2).
fn reading(sample: Sample, has_range: bool, would_know: impl Fn() -> bool) -> Reading {
    let evidence = if has_range {
        Evidence::Unprobeable
    } else {
        Evidence::Probed
    };
    match sample {
        Sample::Number(value) => Reading::Fresh { value, evidence },
        Sample::Partial(value) => Reading::Partial {
            value,
            cause: PartialCause::Warning { evidence },
        },
        Sample::NotANumber => Reading::NotANumber {
            source_proven: would_know(),
        },
        Sample::Infinite => Reading::NotANumber { source_proven: false },
        Sample::Missing => Reading::Missing {
            source_proven: would_know(),
        },
        Sample::Unknown => Reading::Failed(Failure::of(FailureClass::Unavailable)),
        Sample::Several => Reading::TooMany { series: 2, pod: None },
    }
}
