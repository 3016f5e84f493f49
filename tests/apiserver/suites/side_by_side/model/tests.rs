//! Differences that the experiment in real time finds only occasionally.

use std::time::Duration;

use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::suites::side_by_side::case::{Kind, Source};
use crate::suites::side_by_side::pods::{PodBehavior, PodLoad, PodState};
use crate::suites::side_by_side::random::Random;
use crate::suites::side_by_side::replay::Replay;
use crate::suites::side_by_side::series::Sample;
use crate::suites::side_by_side::verdict::Verdict;

/// Returns an evaluation at `seconds` after the start, in which the HPA scaled from `spec` to `result`.
fn evaluation(seconds: i64, spec: u32, load: i64, result: u32) -> Evaluation {
    let at = Timestamp::from_second(1_795_348_000 + seconds).expect("a time of this century");
    Evaluation {
        began: at,
        at,
        spec,
        status: spec,
        pods: vec![Pods::ready(spec)],
        samples: vec![Sample::Whole(load)],
        loads: Vec::new(),
        asked: true,
        proposed: None,
        result,
        changed: (spec != result).then_some(at),
    }
}

fn case(kind: Kind, behavior: Value) -> Case {
    Case {
        name: "written".to_owned(),
        kind,
        source: Source::External,
        min: 1,
        max: 20,
        start: 10,
        behavior: Some(behavior),
        metrics: vec![Vec::new()],
        loads: Vec::new(),
        pod_behavior: PodBehavior::draw(&mut Random::new(0)),
        lag: Duration::ZERO,
        manual_scaling: None,
        random: Random::new(0),
    }
}

#[test]
fn hpa_forgets_an_earlier_scale_up_that_the_operator_counts_in_its_scale_down_policy() {
    let behavior = json!({
        "scaleUp": {"policies": [{"type": "Pods", "value": 10, "periodSeconds": 1}]},
        "scaleDown": {
            "stabilizationWindowSeconds": 0, "policies": [{"type": "Pods", "value": 4, "periodSeconds": 60}],
        },
    });
    let case = case(Kind::AverageValue, behavior);
    let policy = case.policy();
    let mut hpa = Model::new(&case, &policy, Differences::NONE);
    let mut keeping = Model::new(&case, &policy, Differences::NONE.and(Difference::ChangesAreKept));
    let mut ours = Replay::new(&case, &policy);

    // A minute ago there were 10 replicas. The scale-up to 17 overwrites the one to 14, which is over a second old.
    let evaluations = [
        evaluation(0, 10, 14_000, 14),
        evaluation(25, 14, 17_000, 17),
        evaluation(30, 17, 2_000, 17),
    ];
    let decided = evaluations.each_ref().map(|evaluation| {
        let counts = (
            hpa.decide(evaluation, &evaluation.pods[0]),
            keeping.decide(evaluation, &evaluation.pods[0]),
            ours.decide(evaluation, &evaluation.pods[0]),
        );
        (counts.0, counts.1, i64::from(counts.2))
    });
    assert_eq!(decided, [(14, 14, 14), (17, 17, 17), (10, 6, 6)]);
}

const PENDING: PodState = PodState::Pending;
const RUNNING: PodState = PodState::Running;
const SUCCEEDED: PodState = PodState::Succeeded;

/// Each load is in thousandths of the target value. A negative sign marks the load of a recently started pod.
#[rstest]
#[case::no_difference(4, &[RUNNING; 4], &[1500; 4], 6, None, 6)]
#[case::missing_below_the_target(4, &[RUNNING; 4], &[200, 200], 3, None, 3)]
#[case::missing_above_the_target(4, &[RUNNING; 4], &[3000, 3000], 6, None, 6)]
#[case::at_the_target_nothing_is_filled_in(4, &[RUNNING; 4], &[1000, 1000], 4, None, 4)]
#[case::pending_below_the_target(4, &[RUNNING, RUNNING, PENDING, PENDING], &[500; 4], 1, None, 1)]
#[case::a_surge_below_the_target(4, &[RUNNING; 6], &[800; 6], 5, Some(Difference::PodsShrinkFromSpec), 4)]
#[case::one_listed_above_the_target(4, &[RUNNING], &[2000], 2, Some(Difference::PodsGrowFromSpec), 4)]
#[case::sample_of_a_foreign_pod(2, &[RUNNING; 2], &[1000, 1000, 7000], 6, Some(Difference::ForeignSamples), 2)]
#[case::succeeded(2, &[RUNNING, RUNNING, SUCCEEDED, SUCCEEDED], &[2000, 2000], 2, Some(Difference::SucceededPods), 4)]
#[case::young(4, &[RUNNING; 4], &[200, 200, -10, -10], 1, Some(Difference::YoungPods), 3)]
fn at_most_one_rule_explains_each_difference_from_the_hpa_on_a_pods_metric(
    #[case] spec: u32,
    #[case] states: &[PodState],
    #[case] loads: &[i64],
    #[case] hpa: i64,
    #[case] rule: Option<Difference>,
    #[case] ours: i64,
) {
    let free =
        json!({"stabilizationWindowSeconds": 0, "policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]});
    let case = case(Kind::Pods, json!({"scaleUp": free, "scaleDown": free}));
    let policy = case.policy();
    let loads = (0..).zip(loads).map(|(pod, load)| PodLoad {
        pod,
        load: load.abs(),
        young: *load < 0,
    });
    let evaluation = Evaluation {
        loads: loads.collect(),
        ..evaluation(0, spec, 1000, spec)
    };
    let pods = Pods::each(states);
    let decide = |differences| Model::new(&case, &policy, differences).decide(&evaluation, &pods);
    let with_rule = rule.map_or(Differences::NONE, |rule| Differences::NONE.and(rule));
    let core = Replay::new(&case, &policy).decide(&evaluation, &pods);
    let decided = (
        decide(Differences::NONE),
        decide(with_rule),
        decide(Differences::all()),
        i64::from(core),
    );
    assert_eq!(decided, (hpa, ours, ours, ours));
}

/// Returns the evaluations of a case in which the model stands in for the HPA. Pods follow within a few seconds.
fn modeled_evaluations(case: &Case, random: &mut Random) -> Vec<Evaluation> {
    let policy = case.policy();
    let mut hpa = Model::new(case, &policy, Differences::NONE);
    let (mut spec, mut running) = (case.start, case.start);
    let mut evaluations = Vec::new();
    for (reading, seconds) in (0..100).enumerate() {
        if random.percent(50) {
            running = spec;
        }
        let state = |pod| match (pod < running, pod < spec) {
            (true, _) => RUNNING,
            (false, true) => PENDING,
            (false, false) => case.pod_behavior.ending,
        };
        let pods = match case.kind {
            Kind::Pods => Pods::each(&(0..case.max).map(state).collect::<Vec<_>>()),
            Kind::Value | Kind::AverageValue => Pods::ready(running),
        };
        let mut next = Evaluation {
            pods: vec![pods.clone()],
            samples: case.metrics.iter().map(|series| series[reading]).collect(),
            loads: case.loads(reading).to_vec(),
            ..evaluation(seconds, spec, 0, spec)
        };
        next.proposed = hpa.proposal(&next, &pods);
        next.result = u32::try_from(hpa.clone().decide(&next, &pods)).unwrap();
        next.changed = (next.result != spec).then_some(next.at);
        hpa.decide(&next, &pods);
        spec = next.result;
        evaluations.push(next);
    }
    evaluations
}

/// The experiment's inputs depend on timing, so it can miss a rule that the core has and the model lacks.
#[test]
fn model_has_every_rule_in_which_the_core_differs_from_the_hpa() {
    let mut random = Random::new(1);
    let mut verdict = Verdict::default();
    for index in 0..600 {
        let case = Case::draw(&mut random, index);
        verdict.check_case(&case, &modeled_evaluations(&case, &mut random));
    }
    assert!(verdict.model_mismatches.is_empty(), "{verdict}");
    assert!(
        verdict.unexplained.is_empty() && verdict.inexact.is_empty(),
        "{verdict}"
    );
}
