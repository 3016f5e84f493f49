//! One randomly generated case: a spec for both the HPA and the operator, its metric series, and its pods' behavior.

use std::time::Duration;

use autoscaler_api::Spec;
use autoscaler_core::{Policy, Seconds};
use serde_json::{Value, json};

use crate::suites::side_by_side::pods::{self, PodBehavior, PodLoad, PodState};
use crate::suites::side_by_side::random::Random;
use crate::suites::side_by_side::series::{self, Flaws, Sample, Shape};

/// The value of `--horizontal-pod-autoscaler-downscale-stabilization`, which is the window if `behavior` sets none.
pub(crate) const DOWNSCALE_STABILIZATION: u32 = 10;

/// The target of every metric. Loads are expressed in thousandths of it.
const UNIT: i64 = 100;

/// The target type of a case's metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Value,
    AverageValue,
    /// One series for each pod, with an `averageValue` target.
    Pods,
}

/// The HPA metric type of a single-value metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    External,
    /// A metric of the target itself.
    Object,
}

/// The inputs that the HPA and the core both get.
#[derive(Debug, Clone)]
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) source: Source,
    pub(crate) min: u32,
    pub(crate) max: u32,
    /// The initial replica count.
    pub(crate) start: u32,
    /// The `behavior` field of both resources, if set.
    pub(crate) behavior: Option<Value>,
    /// The series of each metric.
    pub(crate) metrics: Vec<Vec<Sample>>,
    /// The load of each pod at each sample of the only metric. Empty unless the kind is `Pods`.
    pub(crate) loads: Vec<Vec<PodLoad>>,
    pub(crate) pod_behavior: PodBehavior,
    /// The delay until the status and the pods follow a change of `spec.replicas`.
    pub(crate) lag: Duration,
    /// The interval between manual replica changes, if there are any.
    pub(crate) manual_scaling: Option<Duration>,
    /// The generator for the time and amount of manual changes.
    pub(crate) random: Random,
}

impl Case {
    /// Generates case number `index`.
    pub(crate) fn draw(random: &mut Random, index: usize) -> Self {
        let kind = if index.is_multiple_of(5) {
            Kind::Pods
        } else if random.percent(25) {
            Kind::Value
        } else {
            Kind::AverageValue
        };
        let max = match kind {
            Kind::Value => random.between(5, 12),
            Kind::Pods => random.between(4, 10),
            // Use round numbers, because floating-point percentages of them expose rounding errors.
            Kind::AverageValue => 10 * random.between(1, 15),
        };
        let min = random.pick(&[1, 1, 2, 3]);
        let tolerances = (random.pick(&TOLERANCES), random.pick(&TOLERANCES));
        let behavior = (!random.percent(8)).then(|| behavior(random, tolerances));
        let tolerances = behavior.as_ref().map_or((100, 100), |_| tolerances);
        let lagging = random.percent(if kind == Kind::AverageValue { 25 } else { 60 });
        let lag = if lagging {
            400 + 1000 * random.between(1, 3)
        } else {
            150
        };
        let manual_scaling = random.percent(8).then(|| random.between(4, 12));
        let (max, metrics) = (narrow(max), metrics(random, kind, max, tolerances));
        let loads = match kind {
            Kind::Value | Kind::AverageValue => Vec::new(),
            Kind::Pods => pods::draw(random, &metrics[0], max),
        };
        Self {
            name: format!("case-{index}"),
            kind,
            source: random.pick(&[Source::External, Source::External, Source::External, Source::Object]),
            min: narrow(min),
            max,
            start: narrow(random.between(min, max.into())),
            behavior,
            metrics,
            loads,
            pod_behavior: PodBehavior::draw(random),
            lag: Duration::from_millis(u64::from(narrow(lag))),
            manual_scaling: manual_scaling.map(|seconds| Duration::from_secs(u64::from(narrow(seconds)))),
            random: random.fork(),
        }
    }

    /// Returns the name of the metric with this index.
    pub(crate) fn metric(&self, index: usize) -> String {
        format!("{}-metric-{index}", self.name)
    }

    /// Converts a load to the value that the metrics API serves, in thousandths.
    pub(crate) const fn quantity(load: i64) -> i64 {
        load * UNIT
    }

    /// Returns the load of each pod at the n-th reading. The last sample repeats forever.
    pub(crate) fn loads(&self, reading: usize) -> &[PodLoad] {
        self.loads.get(reading).or(self.loads.last()).map_or(&[], Vec::as_slice)
    }

    /// Returns the initial state of the pod with this index.
    pub(crate) const fn first_state(&self, index: u32) -> PodState {
        if index < self.start {
            PodState::Running
        } else {
            PodState::Failed
        }
    }

    fn target(&self) -> Value {
        match self.kind {
            Kind::Value => json!({"value": UNIT}),
            Kind::AverageValue | Kind::Pods => json!({"averageValue": UNIT}),
        }
    }

    /// Returns the spec of the `HorizontalPodAutoscaler`.
    pub(crate) fn hpa(&self, workload: &Value) -> Value {
        let metric = |index| {
            let mut target = self.target();
            target["type"] = match self.kind {
                Kind::Value => json!("Value"),
                Kind::AverageValue | Kind::Pods => json!("AverageValue"),
            };
            let metric = json!({"name": self.metric(index)});
            match self.source {
                _ if self.kind == Kind::Pods => json!({"type": "Pods", "pods": {"metric": metric, "target": target}}),
                Source::External => json!({"type": "External", "external": {"metric": metric, "target": target}}),
                Source::Object => json!({
                    "type": "Object", "object": {"metric": metric, "target": target, "describedObject": workload},
                }),
            }
        };
        let mut spec = json!({
            "scaleTargetRef": workload, "minReplicas": self.min, "maxReplicas": self.max,
            "metrics": (0..self.metrics.len()).map(metric).collect::<Vec<_>>(),
        });
        if let Some(behavior) = &self.behavior {
            spec["behavior"] = behavior.clone();
        }
        spec
    }

    /// Returns the spec of the equivalent `MetricAutoscaler`.
    pub(crate) fn autoscaler(&self, target: &Value) -> Value {
        let metric = |index| {
            let query = self.metric(index).replace('-', "_");
            let mut prometheus = json!({"query": query});
            if self.kind == Kind::Pods {
                prometheus["perPod"] = json!({});
            }
            json!({"name": self.metric(index), "prometheus": prometheus, "target": self.target()})
        };
        let mut spec = json!({
            "scaleTargetRef": target, "minReplicas": self.min, "maxReplicas": self.max, "intervalSeconds": 1,
            "metrics": (0..self.metrics.len()).map(metric).collect::<Vec<_>>(),
        });
        if let Some(behavior) = &self.behavior {
            spec["behavior"] = behavior.clone();
        }
        spec
    }

    /// Returns the core's policy for the equivalent `MetricAutoscaler`.
    pub(crate) fn policy(&self) -> Policy {
        let spec = self.autoscaler(&json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": self.name}));
        let spec: Spec = serde_json::from_value(spec).expect("the spec matches the CRD");
        let mut policy = spec.policy(|_| Seconds::new(60)).expect("the spec is valid");
        if self.behavior.is_none() {
            policy.scale_down.window = Seconds::new(DOWNSCALE_STABILIZATION);
        }
        policy
    }
}

const SHAPES: [Shape; 6] = [
    Shape::Steps,
    Shape::Ramps,
    Shape::Walk,
    Shape::Walk,
    Shape::Walk,
    Shape::Threshold,
];

/// The tolerances to choose from, in thousandths.
const TOLERANCES: [i64; 7] = [100, 100, 100, 0, 0, 50, 300];

const SELECT: [&str; 8] = ["Max", "Max", "Max", "Max", "Min", "Min", "Min", "Disabled"];

fn metrics(random: &mut Random, kind: Kind, max: i64, tolerances: (i64, i64)) -> Vec<Vec<Sample>> {
    let flaws = Flaws {
        gaps: if random.percent(20) { 8 } else { 0 },
        doubts: if random.percent(8) { 8 } else { 0 },
        negative: if random.percent(4) { 4 } else { 0 },
    };
    let (loads, count) = match kind {
        // The load is a ratio whose mean is near 1, because otherwise every case would end at a bound. Use only one
        // metric, because the HPA counts Ready pods per metric and could see two different counts in one evaluation.
        Kind::Value | Kind::Pods => ((350, 1800), 1),
        Kind::AverageValue => ((0, max * 1150), random.pick(&[1, 1, 1, 2])),
    };
    let metrics = (0..count).map(|_| {
        let shape = random.pick(&SHAPES);
        series::draw(random, shape, loads, tolerances, flaws)
    });
    metrics.collect()
}

const FREE: (bool, bool) = (false, false);

/// Generates a `behavior`. Most cases are unrestricted, and the rest have windows, rate policies, or both.
fn behavior(random: &mut Random, (down, up): (i64, i64)) -> Value {
    let (windows, policies) = random.pick(&[FREE, FREE, FREE, FREE, (true, false), (false, true), (true, true)]);
    json!({
        "scaleUp": rules(random, up, windows.then_some(&[0, 0, 2, 4, 8]), policies),
        "scaleDown": rules(random, down, windows.then_some(&[2, 3, 5, 12, 25]), policies),
    })
}

fn rules(random: &mut Random, tolerance: i64, windows: Option<&[i64; 5]>, limited: bool) -> Value {
    let policies = if limited {
        (0..random.between(1, 2)).map(|_| rate(random)).collect()
    } else {
        vec![json!({"type": "Pods", "value": 1000, "periodSeconds": 1})]
    };
    json!({
        "stabilizationWindowSeconds": windows.map_or(0, |windows| random.pick(windows)), "policies": policies,
        "tolerance": format!("{tolerance}m"),
        "selectPolicy": if limited { random.pick(&SELECT) } else { "Max" },
    })
}

fn rate(random: &mut Random) -> Value {
    let period = random.pick(&[1, 1, 1, 3, 6, 12]);
    if random.percent(50) {
        json!({"type": "Pods", "value": random.between(1, 20), "periodSeconds": period})
    } else {
        json!({"type": "Percent", "value": random.pick(&[10, 20, 30, 50, 80, 80, 90, 100, 200]), "periodSeconds": period})
    }
}

fn narrow(number: i64) -> u32 {
    u32::try_from(number).expect("a small number that is not negative")
}
