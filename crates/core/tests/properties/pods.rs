//! Generators for pods and their samples, for per-pod metrics (R10).

use autoscaler_core::per_pod::{Pod, PodPhase, PodReady, PodSample, PodSamples};
use autoscaler_core::{Quantity, Replicas, Seconds};
use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;
use proptest::sample::select;

use super::generators::{METRICS, any_load};

/// The maximum number of surge pods beyond `spec.replicas`.
pub(super) const SURGE: i64 = 5;

/// Generates the offset of the pod count, or of the Ready count, from `spec.replicas`.
pub(super) fn any_distance() -> impl Strategy<Value = i64> {
    prop_oneof![6 => Just(0), 2 => -3..0_i64, 1 => -40..0_i64, 3 => 1..=SURGE]
}

/// Adds a signed offset to a replica count.
pub(super) fn at_distance(replicas: Replicas, distance: i64) -> Replicas {
    Replicas::saturating(replicas.as_i128() + i128::from(distance))
}

/// A generated pod, with ages in milliseconds instead of timestamps.
#[derive(Debug, Clone)]
struct AnyPod {
    phase: PodPhase,
    terminating: bool,
    runs_for: Option<i64>,
    ready: Option<(Option<bool>, i64)>,
    request: Option<Quantity>,
    samples: [Option<Quantity>; METRICS],
}

/// Generates an optional sample, usually close to one replica's target value.
fn any_sample() -> impl Strategy<Value = Option<Quantity>> {
    let ordinary = (0_i64..=3_000).prop_map(Quantity::from_millis);
    prop::option::weighted(0.92, prop_oneof![4 => ordinary, 1 => any_load()])
}

prop_compose! {
    fn any_pod()(
        phase in prop_oneof![
            20 => Just(PodPhase::Running),
            4 => select(&[PodPhase::Pending, PodPhase::Succeeded, PodPhase::Failed, PodPhase::Unknown][..]),
        ],
        terminating in prop::bool::weighted(0.05),
        runs_for in prop_oneof![12 => Just(Some(600_000_i64)), 4 => (0_i64..90_000).prop_map(Some), 1 => Just(None)],
        ready in prop::option::weighted(0.95, (select(&[Some(true), Some(true), Some(false), None][..]), 0_i64..600_000)),
        request in prop_oneof![
            100 => (100_i64..=2_000).prop_map(|millis| Some(Quantity::from_millis(millis))),
            1 => select(&[None, Some(Quantity::ZERO)][..]),
        ],
        samples in prop::array::uniform(any_sample()),
    ) -> AnyPod {
        AnyPod { phase, terminating, runs_for, ready, request, samples }
    }
}

/// A target's generated pods, independent of the replica count.
#[derive(Debug, Clone)]
pub(super) struct Pods {
    /// The pod templates, which are used in rotation.
    kinds: Vec<AnyPod>,
    distance: i64,
}

prop_compose! {
    pub(super) fn any_pods()(kinds in prop::collection::vec(any_pod(), 1..=3), distance in any_distance()) -> Pods {
        Pods { kinds, distance }
    }
}

impl Pods {
    /// Returns one pod per replica, each of which has been Ready for a long time. Each requests one unit of the
    /// resource and has a sample for every metric.
    pub(super) fn alike() -> Self {
        let pod = AnyPod {
            phase: PodPhase::Running,
            terminating: false,
            runs_for: Some(600_000),
            ready: Some((Some(true), 600_000)),
            request: Some(Quantity::from_units(1)),
            samples: [Some(Quantity::ZERO); METRICS],
        };
        Self {
            kinds: vec![pod],
            distance: 0,
        }
    }

    /// Keeps only the first pod template, so that the average does not depend on the pod count.
    ///
    /// It also ensures at least one pod per replica. Without any pod the metric would be missing, and the fallback
    /// would scale up again.
    pub(super) fn all_alike(mut self) -> Self {
        self.kinds.truncate(1);
        self.distance = self.distance.max(0);
        self
    }

    /// Replaces one metric's samples with `to(request, sample)`, for all pod templates or only the one that `on`
    /// selects.
    pub(super) fn change(
        &mut self,
        metric: usize,
        on: Option<prop::sample::Index>,
        to: impl Fn(Quantity, Quantity) -> Quantity,
    ) {
        let on = on.map(|on| on.index(self.kinds.len()));
        let kinds = self.kinds.iter_mut().enumerate();
        for (_, pod) in kinds.filter(|(kind, _)| on.is_none_or(|on| on == *kind)) {
            let request = pod.request.unwrap_or_default();
            pod.samples[metric] = pod.samples[metric].map(|sample| to(request, sample));
        }
    }

    /// Returns the pods of a target with the given replica count.
    pub(super) fn list(&self, replicas: Replicas, now: Timestamp) -> Vec<Pod> {
        let ago = |age: i64| now - SignedDuration::from_millis(age);
        let pod = |(name, kind): (String, &AnyPod)| Pod {
            name,
            phase: kind.phase,
            terminating: kind.terminating,
            started: kind.runs_for.map(ago),
            ready: kind.ready.map(|(status, age)| PodReady {
                status,
                since: ago(age),
            }),
            request: kind.request,
        };
        self.named(replicas).map(pod).collect()
    }

    /// Returns one metric's samples for these pods, each covering the lookback.
    pub(super) fn samples(&self, metric: usize, look_back: Seconds, replicas: Replicas, now: Timestamp) -> PodSamples {
        let since = now - look_back.duration();
        let sample = |(name, kind): (String, &AnyPod)| {
            Some((name, kind.samples[metric].map(|value| PodSample { value, since })?))
        };
        self.named(replicas).filter_map(sample).collect()
    }

    fn named(&self, replicas: Replicas) -> impl Iterator<Item = (String, &AnyPod)> {
        let count = at_distance(replicas, self.distance).get();
        (0..count)
            .zip(self.kinds.iter().cycle())
            .map(|(index, kind)| (format!("pod-{index}"), kind))
    }
}
