//! Tests the replay of an autoscaler that has never run.

use rstest::rstest;
use serde_json::{Value, json};

use super::{Case, choose, manifest};
use crate::replay::advice::diagnosis::Problem;
use crate::replay::render::conclusion::conclusion;
use crate::replay::timeline::ReplicaCount;

/// Some minutes of a record, with their replicas and their Ready pods.
type Part = (usize, u32, u32);

const FIXED: &[Part] = &[(240, 8, 8)];
const MOVING: &[Part] = &[(60, 8, 8), (60, 9, 9), (60, 8, 8), (60, 9, 9)];

/// Returns a file with a merge patch applied, and a load that rises from 12 to 72 and falls again in four hours.
fn file(patch: &Value, settings: &[&str], record: &[Part]) -> Case {
    let mut object = manifest("MetricAutoscaler", "web", &json!({})).object;
    json_patch::merge(&mut object, patch);
    let manifests = crate::manifest::parse("web.json", &object.to_string(), "shop", &mut Vec::new());
    let settings: Vec<_> = settings.iter().map(|text| text.parse().unwrap()).collect();
    let load: Vec<_> = (12..72).chain((13..=72).rev()).map(|load| (2, load)).collect();
    let steps = |&(minutes, replicas, ready): &Part| vec![Some(ReplicaCount { replicas, ready }); 4 * minutes];
    let mut case = Case::new(&json!({}), &[], &load).recorded(record.iter().flat_map(steps).collect());
    case.choice = choose(&manifests, None, &settings).unwrap();
    case.timeline.capacity = 110;
    case
}

#[rstest]
#[case::fixed(json!({}), FIXED, 9.0)]
#[case::too_few(json!({}), &[(240, 3, 3)], 24.0)]
#[case::rollout_at_the_peak(json!({}), &[(119, 8, 8), (3, 8, 1), (118, 8, 8)], 9.0)]
#[case::pods_are_pending(json!({}), &[(240, 8, 4)], 18.0)]
#[case::resized(json!({}), &[(30, 6, 6), (210, 8, 8)], 9.0)]
#[case::empty_status(json!({"status": {"currentMetrics": null, "desiredReplicas": 0}}), FIXED, 9.0)]
#[case::dry_run(json!({"spec": {"mode": "DryRun"}, "status": {"desiredReplicas": 3}}), &[(9, 8, 8), (9, 9, 9), (222, 8, 8)], 9.0)]
fn correct_first_autoscaler_is_healthy(#[case] patch: Value, #[case] record: &[Part], #[case] highest: f64) {
    let outcome = file(&patch, &[], record).outcome(false);
    assert!(outcome.has_never_run());
    assert_eq!(outcome.diagnosis.problem, Problem::Healthy);
    assert_eq!(json!(outcome.first_run)["highestLoads"][0]["perReadyPod"], highest);
}

#[rstest]
#[case::exported(json!({"status": {"desiredReplicas": 8}}), FIXED, false)]
#[case::replicas_move(json!({}), MOVING, false)]
#[case::hpa_is_recorded(json!({}), FIXED, true)]
fn file_that_seems_to_have_run_must_match_the_record(
    #[case] patch: Value,
    #[case] record: &[Part],
    #[case] is_hpa_recorded: bool,
) {
    let mut case = file(&patch, &[], record);
    case.timeline.is_hpa_recorded = is_hpa_recorded;
    assert_eq!(case.outcome(false).diagnosis.problem, Problem::Mismatch);
}

#[test]
fn maximum_of_a_first_autoscaler_is_too_low_although_the_record_never_reached_it() {
    let case = file(&json!({"spec": {"maxReplicas": 5}}), &[], &[(240, 3, 3)]);
    assert_eq!(case.outcome(false).diagnosis.changes, ["maxReplicas 5 → 9"]);
}

#[test]
fn conclusion_begins_with_the_record_and_warns_about_a_target_value_far_above_it() {
    let spec = |min: u32, query: &str, target: u32| {
        let metric = json!({"name": "load", "prometheus": {"query": query}, "target": {"averageValue": target}});
        json!({"spec": {"minReplicas": min, "metrics": [metric]}})
    };
    let texts = [
        ("right", spec(1, "load", 10), None),
        ("high minimum", spec(6, "load", 10), None),
        ("high target value", spec(1, "load", 60), None),
        ("the same, at the fixed size", spec(8, "load", 60), None),
        (
            "the same, by --set",
            spec(1, "load", 10),
            Some("metrics[0].target.averageValue=60"),
        ),
        ("queue", spec(1, "jobs_waiting", 60), None),
    ]
    .map(|(title, patch, setting)| {
        format!(
            "{title}: {}",
            conclusion(&file(&patch, setting.as_slice(), FIXED).outcome(false))
        )
    });
    insta::assert_snapshot!(texts.join("\n\n"));
}
