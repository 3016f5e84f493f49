//! Benchmarks one decision with three metrics (one of them for 100 pods), ten rate policies and a full history.
//!
//! The goal is 20 us, so that 10,000 autoscalers take 0.2 s of one core. `docs/benchmarks.md` has the measured time. No
//! test enforces the goal, because the result depends on the machine.

use autoscaler_core::per_pod::{Pod, PodPhase, PodReady, PodSample, PodSamples, WarmUp};
use autoscaler_core::policy::GROWTH_SETTLE;
use autoscaler_core::{
    Bounds, Change, ChangeCause, Cooldown, Decision, Evidence, History, Measured, MetricPolicy, Observation, Policy,
    Quantity, RatePolicy, Reading, Replicas, ScalingRules, Seconds, Target, TargetKind, WhenMissing, WhenNan, decide,
    explain,
};
use divan::Bencher;
use jiff::{SignedDuration, Timestamp};

fn main() {
    divan::main();
}

/// The number of replicas and pods.
const REPLICAS: u32 = 100;

/// Measures a decision that keeps the replica count, which is the most common case.
#[divan::bench]
fn hold(bencher: Bencher<'_, '_>) {
    run(bencher, &Case::new(100));
}

/// Measures a decision to scale up.
#[divan::bench]
fn scale_up(bencher: Bencher<'_, '_>) {
    run(bencher, &Case::new(160));
}

/// Measures a scale-down that the stabilization window and the rate policies hold back.
#[divan::bench]
fn scale_down(bencher: Bencher<'_, '_>) {
    run(bencher, &Case::new(40));
}

/// Measures formatting the summary of a decision.
#[divan::bench]
fn explain(bencher: Bencher<'_, '_>) {
    let decision = Case::new(40).decide();
    bencher.bench(|| explain::summary(divan::black_box(&decision)));
}

/// Measures encoding and decoding the history.
#[divan::bench]
fn store_and_load(bencher: Bencher<'_, '_>) {
    let history = Case::new(100).history;
    bencher.bench(|| History::decode(&divan::black_box(&history).encode()));
}

fn run(bencher: Bencher<'_, '_>, case: &Case) {
    bencher.bench(|| divan::black_box(case).decide());
}

struct Case {
    policy: Policy,
    observation: Observation,
    history: History,
}

impl Case {
    /// Creates a case in which the load is `percent` percent of the target value.
    fn new(percent: i64) -> Self {
        let policy = policy();
        let history = history(&policy);
        Self {
            observation: observation(percent),
            policy,
            history,
        }
    }

    fn decide(&self) -> Decision {
        decide(&self.policy, &self.observation, &self.history, at(0))
    }
}

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(1_795_348_800 + seconds).expect("the timestamp is in range")
}

/// Returns a policy with a stabilization window and five rate policies in each direction.
fn policy() -> Policy {
    let policies = || {
        (1..=5)
            .map(|number| RatePolicy::pods(20 * number, 60 * number))
            .collect()
    };
    let rules = |rules: ScalingRules| ScalingRules {
        window: Seconds::new(300),
        policies: policies(),
        ..rules
    };
    let metrics = [TargetKind::Value, TargetKind::AverageValue, TargetKind::AverageValue];
    let metric = |(number, kind): (usize, TargetKind)| {
        let name = format!("metric-{number}");
        MetricPolicy {
            target: Some(Target::new(&name, kind, Quantity::from_units(100)).expect("the target value is positive")),
            name,
            when_missing: WhenMissing::Hold,
            when_nan: WhenNan::Hold,
            look_back: Seconds::new(60),
            warm_up: WarmUp::Sample,
        }
    };
    Policy {
        bounds: Bounds::new(Replicas::new(1), Replicas::new(1_000)).expect("min is below max"),
        metrics: metrics.into_iter().enumerate().map(metric).collect(),
        scale_up: rules(ScalingRules::default_scale_up()),
        scale_down: rules(ScalingRules::default_scale_down()),
        cooldown: Cooldown {
            up: Seconds::new(30),
            down: Seconds::new(300),
        },
        fallback: None,
        interval: Seconds::new(15),
        growth_settle: GROWTH_SETTLE,
        queue: None,
    }
}

fn observation(percent: i64) -> Observation {
    let names: Vec<String> = (0..REPLICAS).map(|number| format!("web-{number}")).collect();
    let pod = |name: &String| Pod {
        name: name.clone(),
        phase: PodPhase::Running,
        terminating: false,
        started: Some(at(-3_600)),
        ready: Some(PodReady {
            status: Some(true),
            since: at(-3_590),
        }),
        request: None,
    };
    let sample = |name: &String| {
        let value = Quantity::from_units(percent);
        (name.clone(), PodSample { value, since: at(-60) })
    };
    let samples: PodSamples = names.iter().map(sample).collect();
    let fresh = |value: i64| Reading::Fresh {
        value: Quantity::from_units(value),
        evidence: Evidence::Probed,
    };
    let total = percent * i64::from(REPLICAS);
    Observation {
        replicas: Replicas::new(REPLICAS),
        ready: Some(Replicas::new(REPLICAS)),
        pods: Some(names.iter().map(pod).collect()),
        metrics: vec![
            Measured::new(fresh(percent)),
            Measured::new(fresh(total)),
            Measured {
                samples: Some(samples),
                ..Measured::new(fresh(total))
            },
        ],
        ..Observation::default()
    }
}

/// Returns a history with 30 scale-ups, 30 scale-downs and full stabilization windows.
fn history(policy: &Policy) -> History {
    let mut history = History::default();
    history.last_replicas = Some(Replicas::new(REPLICAS));
    history.acting = true;
    for number in 0..60_u32 {
        let (from, to) = if number % 2 == 0 { (99, 100) } else { (100, 99) };
        let change = Change {
            from: Replicas::new(from),
            to: Replicas::new(to),
            at: at(0) - SignedDuration::from_secs(i64::from(60 - number) * 5),
            cause: ChangeCause::Ours,
        };
        history.record_change(change, policy);
        let recommended = Replicas::new(95 + number % 7);
        history.shrink.record(recommended, change.at, policy.scale_down.window);
        history.growth.record(recommended, change.at, policy.scale_up.window);
    }
    history
}
