//! Generators for policies, observations and histories. Histories come from real decisions, so each one can occur in
//! practice.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::{
    Bounds, Change, ChangeCause, Cooldown, Evidence, Failure, FailureClass, Fallback, History, Measured, MetricPolicy,
    Observation, Policy, Quantity, RatePolicy, Reading, Replicas, Rollout, ScalingRules, Seconds, SelectPolicy,
    Standing, Target, TargetKind, WhenMissing, WhenNan, decide,
};
use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{FileFailurePersistence, RngAlgorithm, TestRng, TestRunner};

use super::pods::{Pods, any_distance, any_pods, at_distance};

/// Returns the time `milliseconds` after the start of a test.
pub(super) fn at(milliseconds: i64) -> Timestamp {
    const BEGINNING: i64 = 1_795_348_000_000;
    Timestamp::from_millisecond(BEGINNING + milliseconds).expect("the timestamp is in range")
}

/// Returns a proptest configuration that runs at least `cases` cases. `PROPTEST_CASES` can raise that number. The seeds
/// of failures are stored next to the source.
pub(super) fn cases(cases: u32) -> ProptestConfig {
    let requested = std::env::var("PROPTEST_CASES").ok();
    let requested = requested.and_then(|cases| cases.parse().ok()).unwrap_or(0);
    ProptestConfig {
        cases: cases.max(requested),
        // The default generator is slow in debug builds.
        rng_algorithm: RngAlgorithm::XorShift,
        failure_persistence: Some(Box::new(FileFailurePersistence::WithSource("regressions"))),
        ..ProptestConfig::default()
    }
}

/// Returns a runner with a fixed seed, for tests that count the generated cases.
pub(super) fn sampler() -> TestRunner {
    let rng = TestRng::from_seed(RngAlgorithm::XorShift, b"always the same!");
    TestRunner::new_with_rng(ProptestConfig::default(), rng)
}

fn any_seconds(choices: &'static [u32]) -> impl Strategy<Value = Seconds> {
    select(choices).prop_map(Seconds::new)
}

fn any_rate_policy() -> impl Strategy<Value = RatePolicy> {
    let period = select(&[15_u32, 60, 180][..]);
    prop_oneof![
        (1_u32..=8, period.clone()).prop_map(|(value, period)| RatePolicy::pods(value, period)),
        (select(&[1_u32, 10, 50, 100, 900][..]), period).prop_map(|(value, period)| RatePolicy::percent(value, period)),
    ]
}

prop_compose! {
    fn any_rules()(
        window in any_seconds(&[0, 0, 15, 30, 60, 120, 300]),
        select in prop_oneof![
            12 => Just(SelectPolicy::Max),
            3 => Just(SelectPolicy::Min),
            1 => Just(SelectPolicy::Disabled),
        ],
        policies in prop::collection::vec(any_rate_policy(), 1..=3),
        tolerance in select(&[0_i64, 50, 100, 300, 1_200][..]),
    ) -> ScalingRules {
        ScalingRules { window, select, policies, tolerance: Quantity::from_millis(tolerance) }
    }
}

/// Whether a metric has one total or one value per pod.
#[derive(Debug, Clone, Copy)]
enum Subject {
    Whole,
    EachPod,
}

/// Returns whether a generated metric is per pod, which its name shows.
pub(super) fn is_per_pod(metric: &MetricPolicy) -> bool {
    metric.name.starts_with("pods")
}

/// Generates a target value. Percentages are multiples of 20, so that noise within the tolerance is still within it
/// after rounding to whole percent.
fn any_target() -> impl Strategy<Value = (Subject, TargetKind, Quantity)> {
    use Subject::{EachPod, Whole};
    use TargetKind::{AverageValue, Utilization, Value};
    let amount = (500_i64..=4_000).prop_map(Quantity::from_millis);
    let percent = (1_i64..=7).prop_map(|fifths| Quantity::from_units(20 * fifths));
    prop_oneof![
        3 => (select(&[(Whole, Value), (Whole, AverageValue), (EachPod, AverageValue)][..]), amount)
            .prop_map(|((subject, kind), amount)| (subject, kind, amount)),
        1 => percent.prop_map(|percent| (EachPod, Utilization, percent)),
    ]
}

fn any_warm_up() -> impl Strategy<Value = WarmUp> {
    let (initialization, readiness_delay) = (Seconds::new(300), Seconds::new(30));
    prop_oneof![
        Just(WarmUp::Sample),
        Just(WarmUp::Ready {
            lasting: Seconds::new(60)
        }),
        Just(WarmUp::Cpu {
            initialization,
            readiness_delay
        })
    ]
}

prop_compose! {
    fn any_metric(index: usize)(
        (subject, kind, amount) in any_target(),
        when_missing in select(&[WhenMissing::Hold, WhenMissing::Zero, WhenMissing::Ignore][..]),
        when_nan in select(&[WhenNan::Hold, WhenNan::Zero][..]),
        look_back in any_seconds(&[15, 60]),
        warm_up in any_warm_up(),
    ) -> MetricPolicy {
        let name = match subject {
            Subject::Whole => format!("metric-{index}"),
            Subject::EachPod => format!("pods-{index}"),
        };
        let target = Target::new(&name, kind, amount).expect("the target value is positive");
        MetricPolicy { name, target: Some(target), when_missing, when_nan, look_back, warm_up }
    }
}

/// The maximum number of metrics in a generated policy.
pub(super) const METRICS: usize = 3;

/// Generates one to three metrics, named `metric-1`, `pods-2` and so on.
fn any_metrics() -> impl Strategy<Value = Vec<MetricPolicy>> {
    select(&[1_usize, 1, 2, 3][..]).prop_flat_map(|count| {
        let metrics: Vec<_> = (1..=count).map(any_metric).collect();
        metrics
    })
}

prop_compose! {
    /// Generates a policy with every kind of limit.
    pub(super) fn any_limited_policy()(
        min in 1_u32..=6,
        room in 0_u32..=30,
        metrics in any_metrics(),
        scale_up in any_rules(),
        scale_down in any_rules(),
        cooldown in (any_seconds(&[0, 0, 30, 90]), any_seconds(&[0, 0, 60, 300])),
        fallback in prop::option::weighted(0.3, (any_seconds(&[20, 90]), 1_u32..=6)),
        growth_settle in any_seconds(&[0, 60]),
    ) -> Policy {
        Policy {
            bounds: Bounds::new(Replicas::new(min), Replicas::new(min + room)).expect("min is not above max"),
            metrics,
            scale_up,
            scale_down,
            cooldown: Cooldown { up: cooldown.0, down: cooldown.1 },
            fallback: fallback.map(|(after, floor)| Fallback { after, min_replicas: Replicas::new(floor.min(min + room)) }),
            interval: Seconds::new(15),
            growth_settle,
            queue: None,
        }
    }
}

/// Removes the rate limits, the cooldowns and the minimum, so that mostly the windows limit a decision.
pub(super) fn with_windows_alone(mut policy: Policy) -> Policy {
    policy.cooldown = Cooldown::default();
    policy.bounds = Bounds::new(Replicas::new(1), policy.bounds.max()).expect("min is not above max");
    for rules in [&mut policy.scale_up, &mut policy.scale_down] {
        rules.policies = vec![RatePolicy::pods(100, 15)];
        rules.select = SelectPolicy::Max;
    }
    policy
}

/// Generates a policy. Half of them have no limits, so that the recommendation becomes the decision.
pub(super) fn any_policy() -> impl Strategy<Value = Policy> {
    let free = any_limited_policy().prop_map(|policy| {
        let mut policy = with_windows_alone(policy);
        (policy.scale_up.window, policy.scale_down.window) = (Seconds::ZERO, Seconds::ZERO);
        policy
    });
    prop_oneof![any_limited_policy(), free]
}

/// Generates a policy with `whenMissing: Hold` and `whenNaN: Hold` on every metric.
pub(super) fn any_holding_policy() -> impl Strategy<Value = Policy> {
    any_policy().prop_map(|mut policy| {
        for metric in &mut policy.metrics {
            (metric.when_missing, metric.when_nan) = (WhenMissing::Hold, WhenNan::Hold);
        }
        policy
    })
}

/// Generates a load that needs 0 to about 40 replicas, or occasionally an extreme value.
pub(super) fn any_load() -> impl Strategy<Value = Quantity> {
    prop_oneof![
        12 => (0_i64..=40_000).prop_map(Quantity::from_millis),
        4 => (0_i64..=6_000).prop_map(Quantity::from_millis),
        1 => select(vec![Quantity::ZERO, Quantity::MAX, Quantity::MIN, Quantity::from_millis(-700)]),
    ]
}

pub(super) fn probed(value: Quantity) -> Reading {
    let evidence = Evidence::Probed;
    Reading::Fresh { value, evidence }
}

/// Generates a Fresh reading that may cause a scale-down.
pub(super) fn any_fresh() -> impl Strategy<Value = Reading> {
    let evidence = select(&[Evidence::Probed, Evidence::Probed, Evidence::Unprobeable][..]);
    (any_load(), evidence).prop_map(|(value, evidence)| Reading::Fresh { value, evidence })
}

/// Generates a reading that is not Fresh.
pub(super) fn any_not_fresh() -> impl Strategy<Value = Reading> {
    let (age, limit) = (SignedDuration::from_secs(90), SignedDuration::from_secs(60));
    let warnings = [Some(Evidence::Probed), Some(Evidence::Unprobed), None, None, None];
    prop_oneof![
        Just(Reading::Stale { age, limit }),
        any::<bool>().prop_map(|source_proven| Reading::Missing { source_proven }),
        any::<bool>().prop_map(|source_proven| Reading::NotANumber { source_proven }),
        Just(Reading::TooMany { series: 2, pod: None }),
        (any_load(), select(warnings.to_vec())).prop_map(|(value, warning)| Reading::Partial { value, warning }),
        Just(Reading::Failed(Failure::of(FailureClass::Timeout))),
    ]
}

/// Generates any reading. One in eight is not Fresh, and one in eight is unprobed.
pub(super) fn any_reading() -> impl Strategy<Value = Reading> {
    let evidence = Evidence::Unprobed;
    prop_oneof![
        6 => any_fresh(),
        1 => any_load().prop_map(move |value| Reading::Fresh { value, evidence }),
        1 => any_not_fresh(),
    ]
}

/// Generates a rollout, a clock skew or, in most cases, neither.
fn any_lock() -> impl Strategy<Value = (Option<Rollout>, Option<SignedDuration>)> {
    let updating = Rollout::Updating {
        updated: Replicas::new(1),
        replicas: Replicas::new(3),
        until: None,
    };
    prop_oneof![
        12 => Just((None, None)),
        1 => Just((Some(Rollout::GenerationLags), None)),
        1 => Just((Some(updating), None)),
        1 => Just((None, Some(SignedDuration::from_secs(20)))),
    ]
}

prop_compose! {
    /// Generates the inputs of one evaluation. They always have three readings, and a policy uses one for each of its
    /// metrics.
    pub(super) fn any_inputs(reading: BoxedStrategy<Reading>)(
        readings in prop::array::uniform(reading),
        ready in prop_oneof![4 => Just(None), 6 => any_distance().prop_map(Some)],
        pods in prop::option::weighted(0.95, any_pods()),
        (rollout, clock_skew) in any_lock(),
    ) -> Inputs {
        Inputs { readings, ready, pods, rollout, clock_skew, standing: Standing::Acts }
    }
}

/// The inputs of one evaluation, independent of the replica count.
#[derive(Debug, Clone)]
pub(super) struct Inputs {
    /// The readings. For a per-pod metric, only the reading's quality is used, such as Fresh.
    pub(super) readings: [Reading; METRICS],
    /// The number of Ready replicas, as an offset from `spec.replicas`.
    ready: Option<i64>,
    pub(super) pods: Option<Pods>,
    pub(super) rollout: Option<Rollout>,
    pub(super) clock_skew: Option<SignedDuration>,
    pub(super) standing: Standing,
}

impl Inputs {
    /// Creates inputs with all replicas Ready, no rollout and no clock skew.
    pub(super) const fn plain(readings: [Reading; METRICS], pods: Pods) -> Self {
        Self {
            readings,
            ready: Some(0),
            pods: Some(pods),
            rollout: None,
            clock_skew: None,
            standing: Standing::Acts,
        }
    }

    /// Returns the observation of a target with the given replica count.
    pub(super) fn observe(&self, policy: &Policy, replicas: Replicas, now: Timestamp) -> Observation {
        let to_reading = |(index, metric): (usize, &MetricPolicy)| Measured {
            samples: (self.pods.as_ref())
                .filter(|_| is_per_pod(metric))
                .map(|pods| pods.samples(index, metric.look_back, replicas, now)),
            ..Measured::new(self.reading(index, metric))
        };
        Observation {
            replicas,
            ready: self.ready.map(|distance| at_distance(replicas, distance)),
            pods: (self.pods.as_ref())
                .filter(|_| policy.metrics.iter().any(is_per_pod))
                .map(|pods| pods.list(replicas, now)),
            rollout: self.rollout,
            metrics: policy.metrics.iter().enumerate().map(to_reading).collect(),
            clock_skew: self.clock_skew,
            standing: self.standing,
            ..Observation::default()
        }
    }

    /// Returns a metric's reading. A per-pod metric fails if the pods are unknown.
    fn reading(&self, index: usize, metric: &MetricPolicy) -> Reading {
        if is_per_pod(metric) && self.pods.is_none() {
            return Reading::Failed(Failure::of(FailureClass::PodsUnknown));
        }
        self.readings[index].clone()
    }
}

/// One earlier evaluation: the milliseconds since the previous one, its inputs, and any externally set replica count.
pub(super) type Step = (i64, Inputs, Option<u32>);

pub(super) fn any_step(reading: BoxedStrategy<Reading>) -> impl Strategy<Value = Step> {
    let later = prop_oneof![6 => Just(15_000_i64), 1 => 1_000_i64..=400_000];
    let foreign = prop::option::weighted(0.08, 0_u32..=40);
    (later, any_inputs(reading), foreign)
}

/// A sequence of earlier evaluations that produces a history.
#[derive(Debug, Clone)]
pub(super) struct Past {
    replicas: u32,
    steps: Vec<Step>,
    /// Seconds from the last evaluation to the present.
    pause: i64,
}

pub(super) fn any_past() -> impl Strategy<Value = Past> {
    let steps = prop::collection::vec(any_step(any_reading().boxed()), 0..10);
    let pause = select(&[15_i64, 15, 60, 400][..]);
    (1_u32..=36, steps, pause).prop_map(|(replicas, steps, pause)| Past { replicas, steps, pause })
}

/// The state that results from replaying a [`Past`].
#[derive(Debug, Clone)]
pub(super) struct Present {
    pub(super) history: History,
    pub(super) replicas: Replicas,
    pub(super) now: Timestamp,
}

impl Past {
    /// Returns the time of the last evaluation, if there was one.
    pub(super) fn last_evaluation(&self) -> Option<Timestamp> {
        let later = self.steps.iter().map(|(later, _, _)| later);
        (!self.steps.is_empty()).then(|| at(later.sum()))
    }

    /// Evaluates each step and applies its decision.
    pub(super) fn replay(&self, policy: &Policy) -> Present {
        let mut present = Present {
            history: History::default(),
            replicas: Replicas::new(self.replicas),
            now: at(0),
        };
        for (later, inputs, foreign) in &self.steps {
            present.now += SignedDuration::from_millis(*later);
            present.replicas = foreign.map_or(present.replicas, Replicas::new);
            present.evaluate(policy, inputs);
        }
        present.now += SignedDuration::from_secs(self.pause);
        present
    }
}

impl Present {
    /// Runs one evaluation and applies its decision.
    pub(super) fn evaluate(&mut self, policy: &Policy, inputs: &Inputs) -> autoscaler_core::Decision {
        let observation = inputs.observe(policy, self.replicas, self.now);
        let decision = decide(policy, &observation, &self.history, self.now);
        self.history = decision.history.clone();
        if let Some((from, to)) = decision.change() {
            let (at, cause) = (self.now, ChangeCause::Ours);
            self.history.record_change(Change { from, to, at, cause }, policy);
            self.replicas = to;
        }
        decision
    }
}
