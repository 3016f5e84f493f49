//! Sorts pods into categories. The first matching rule wins, as in the HPA's `groupPods` in `replica_calculator.go`.

use jiff::{SignedDuration, Timestamp};

use super::{Pod, PodCounts, PodMetric, PodMetricError, PodPhase, PodReady, PodSample, PodTarget, Share, WarmUp};
use crate::{Quantity, Startup};

/// The target's pods by category, without terminating and terminated pods.
#[derive(Debug, Default)]
pub(super) struct Groups {
    /// The pods with a complete sample.
    pub(super) measured: Vec<Share>,
    /// The pods that started within the range that their sample covers.
    pub(super) young: Vec<Share>,
    /// The resource requests of pods that have not started or are not Ready.
    pub(super) unready: Vec<Quantity>,
    /// The number of pods in `unready` that are running.
    pub(super) warming_up: i128,
    /// The resource requests of pods without a sample.
    pub(super) missing: Vec<Quantity>,
}

enum Group {
    Ended,
    Pending,
    WarmingUp,
    Missing,
    Young(PodSample),
    Measured(PodSample),
}

impl Groups {
    pub(super) fn new(metric: &PodMetric<'_>) -> Result<Self, PodMetricError> {
        let mut groups = Self::default();
        for pod in metric.pods {
            // As in the HPA, one pod without a resource request fails the metric, even if that pod is terminating.
            let base = base(metric.target, pod)?;
            let share = |sample: PodSample| Share {
                usage: sample.value.or_zero_if_negative(),
                base,
            };
            match group(metric, pod) {
                Group::Ended => {}
                Group::Pending => groups.unready.push(base),
                Group::WarmingUp => {
                    groups.unready.push(base);
                    groups.warming_up += 1;
                }
                Group::Missing => groups.missing.push(base),
                Group::Young(sample) => groups.young.push(share(sample)),
                Group::Measured(sample) => groups.measured.push(share(sample)),
            }
        }
        Ok(groups)
    }

    pub(super) fn counts(&self) -> PodCounts {
        let Self {
            measured,
            young,
            unready,
            missing,
            ..
        } = self;
        PodCounts {
            measured: measured.len(),
            young: young.len(),
            unready: unready.len(),
            missing: missing.len(),
        }
    }
}

fn base(target: PodTarget, pod: &Pod) -> Result<Quantity, PodMetricError> {
    match target {
        PodTarget::AverageValue(_) => Ok(Quantity::from_units(1)),
        PodTarget::Utilization { .. } => pod
            .request
            .filter(|request| *request > Quantity::ZERO)
            .ok_or_else(|| PodMetricError::NoRequest { pod: pod.name.clone() }),
    }
}

fn group(metric: &PodMetric<'_>, pod: &Pod) -> Group {
    let ended = match pod.phase {
        PodPhase::Succeeded | PodPhase::Failed => true,
        PodPhase::Pending | PodPhase::Running | PodPhase::Unknown => pod.terminating,
    };
    if ended {
        return Group::Ended;
    }
    if pod.phase == PodPhase::Pending {
        return Group::Pending;
    }
    let Some(sample) = metric.samples.get(&pod.name).copied() else {
        return Group::Missing;
    };
    let is_young = pod.started.is_none_or(|started| started > sample.since);
    match metric.warm_up {
        WarmUp::Sample if is_young => Group::Young(sample),
        WarmUp::Ready { lasting } if is_young || !has_been_ready(pod, sample, metric.now, lasting.duration()) => {
            Group::Young(sample)
        }
        WarmUp::Cpu {
            initialization,
            readiness_delay,
        } if is_warming_up(
            pod,
            sample,
            metric.now,
            (initialization.duration(), readiness_delay.duration()),
        ) =>
        {
            Group::WarmingUp
        }
        WarmUp::Sample | WarmUp::Ready { .. } | WarmUp::Cpu { .. } => Group::Measured(sample),
    }
}

/// Returns whether a pod has been Ready for `lasting`. Without a `Ready` condition, its start time counts.
///
/// A pod that has just started up must have been Ready throughout its sample, because the pod that it replaced served
/// its share before, and is not part of the result.
fn has_been_ready(pod: &Pod, sample: PodSample, now: Timestamp, lasting: SignedDuration) -> bool {
    let since = match pod.ready {
        Some(PodReady { status, since }) => (status == Some(true)).then_some(since),
        None => pod.started,
    };
    let Some((since, started)) = since.zip(pod.started) else {
        return false;
    };
    let is_startup = since.duration_since(started) < Startup::PROGRESS_DEADLINE;
    now.duration_since(since) >= lasting && !(is_startup && since > sample.since)
}

/// Returns whether the HPA would ignore this pod's CPU sample, because CPU usage is high while a process starts.
///
/// All comparisons are strict, and a `Ready` status of `Unknown` does not count as `False`.
fn is_warming_up(
    pod: &Pod,
    sample: PodSample,
    now: Timestamp,
    (initialization, readiness_delay): (SignedDuration, SignedDuration),
) -> bool {
    let (Some(ready), Some(started)) = (pod.ready, pod.started) else {
        return true;
    };
    let is_false = ready.status == Some(false);
    if now.duration_since(started) < initialization {
        // The sample began before the `Ready` condition last changed.
        is_false || sample.since < ready.since
    } else {
        // The pod was never Ready, because the condition has not changed since shortly after its start.
        is_false && ready.since.duration_since(started) < readiness_delay
    }
}

#[cfg(test)]
mod tests {
    use super::super::PodSamples;
    use super::*;
    use crate::{Replicas, Seconds};

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_000 + second).unwrap()
    }

    fn pod(started: i64, ready: (bool, i64)) -> Pod {
        Pod {
            name: "pod-0".to_owned(),
            phase: PodPhase::Running,
            terminating: false,
            started: Some(at(started)),
            ready: Some(PodReady {
                status: Some(ready.0),
                since: at(ready.1),
            }),
            request: None,
        }
    }

    /// Returns whether the pod counts as fully measured, given a sample that covers the last minute.
    fn is_measured(pod: Pod, warm_up: WarmUp) -> bool {
        let (value, since) = (Quantity::from_units(1), at(-60));
        let groups = Groups::new(&PodMetric {
            target: PodTarget::AverageValue(Quantity::from_units(1)),
            tolerance: (Quantity::ZERO, Quantity::ZERO),
            warm_up,
            current: Replicas::new(1),
            samples: &PodSamples::from([(pod.name.clone(), PodSample { value, since })]),
            pods: &[pod],
            removed: None,
            now: at(0),
        });
        groups.unwrap().measured.len() == 1
    }

    #[test]
    fn r10_pod_is_not_fully_measured_if_it_started_within_the_range_of_its_sample() {
        assert!(is_measured(pod(-60, (true, -60)), WarmUp::Sample));
        assert!(!is_measured(pod(-59, (true, -59)), WarmUp::Sample));
    }

    #[test]
    fn r10_pod_is_fully_measured_once_it_has_been_ready_for_the_warm_up_time() {
        let warm_up = WarmUp::Ready {
            lasting: Seconds::new(60),
        };
        assert!(is_measured(pod(-300, (true, -60)), warm_up));
        assert!(!is_measured(pod(-300, (true, -59)), warm_up));
        assert!(!is_measured(pod(-300, (false, -300)), warm_up));
        assert!(!is_measured(pod(-59, (true, -59)), warm_up));
    }

    #[test]
    fn cpu_warm_up_ends_exactly_at_the_initialization_period_and_readiness_delay() {
        let warm_up = WarmUp::Cpu {
            initialization: Seconds::new(300),
            readiness_delay: Seconds::new(30),
        };
        let measured = |started, ready| is_measured(pod(started, ready), warm_up);
        // During the initialization period, a pod counts if it was Ready when its sample began.
        assert!(measured(-299, (true, -60)));
        assert!(!measured(-299, (true, -59)));
        assert!(!measured(-299, (false, -200)));
        // After the initialization period, a pod counts if it was ever Ready. The sign is that its `Ready` condition
        // changed after the readiness delay.
        assert!(measured(-300, (true, -59)));
        assert!(measured(-300, (false, -270)));
        assert!(!measured(-300, (false, -271)));
    }

    #[test]
    fn resource_request_of_zero_counts_as_missing() {
        let mut idle = pod(-600, (true, -600));
        for (request, is_valid) in [(Quantity::ZERO, false), (Quantity::from_millis(1), true)] {
            idle.request = Some(request);
            let found = base(PodTarget::Utilization { percent: 50 }, &idle);
            assert_eq!(found.is_ok(), is_valid, "{request}");
        }
    }
}
