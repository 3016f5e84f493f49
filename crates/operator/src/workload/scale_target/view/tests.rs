use kube::core::{ApiResource, GroupVersionKind};
use rstest::rstest;
use serde_json::json;

use super::*;

fn object(kind: &str, data: Value) -> DynamicObject {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", kind));
    let mut object = DynamicObject::new("web", &resource).data(data);
    object.metadata.uid = Some("u-1".to_owned());
    object.metadata.resource_version = Some("7".to_owned());
    object.metadata.generation = Some(2);
    object
}

fn view(kind: &str, data: Value) -> TargetView {
    TargetView::from_object(&object(kind, data), Shape::from_kind("apps", kind)).unwrap()
}

#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[case("ReplicaSet")]
fn built_in_workload_without_replica_fields_has_one_replica_and_none_ready(#[case] kind: &str) {
    let view = view(kind, json!({"spec": {}, "status": {"observedGeneration": 2}}));
    assert_eq!(
        (view.replicas, view.ready),
        (Some(Replicas::new(1)), Some(Replicas::ZERO))
    );
}

#[test]
fn r18_replica_fields_of_a_custom_resource_are_ignored() {
    let data = json!({"spec": {"replicas": 9}, "status": {"replicas": 9}});
    let view = TargetView::from_object(&object("Broker", data), Shape::from_kind("example.com", "Broker")).unwrap();
    assert_eq!((view.replicas, view.ready, view.rollout), (None, None, None));
}

#[test]
fn ready_replicas_of_a_custom_resource_are_used_if_present() {
    let data = json!({"status": {"readyReplicas": 2}});
    let view = TargetView::from_object(&object("Broker", data), Shape::Custom).unwrap();
    assert_eq!(view.ready, Some(Replicas::new(2)));
}

#[test]
fn r18_target_is_in_a_rollout_until_its_controller_has_observed_the_new_generation() {
    let view = view(
        "Deployment",
        json!({"spec": {"replicas": 1}, "status": {"observedGeneration": 1}}),
    );
    assert_eq!(view.rollout, Some(Rollout::GenerationLags));
}

#[test]
fn r18_deployment_rollout_lasts_until_its_progress_deadline() {
    let data = json!({
        "spec": {"replicas": 4, "progressDeadlineSeconds": 60},
        "status": {
            "observedGeneration": 2,
            "replicas": 4,
            "updatedReplicas": 1,
            "conditions": [{"type": "Progressing", "lastUpdateTime": "2026-11-22T12:00:00Z"}],
        },
    });
    let until: Timestamp = "2026-11-22T12:01:00Z".parse().unwrap();
    let rollout = Rollout::Updating {
        updated: Replicas::new(1),
        replicas: Replicas::new(4),
        until: Some(until),
    };
    assert_eq!(view("Deployment", data).rollout, Some(rollout));
}

#[rstest]
#[case("ProgressDeadlineExceeded", 60, None)]
#[case("ReplicaSetUpdated", 60, Some("2026-11-22T12:01:00Z"))]
#[case("ReplicaSetUpdated", 2_147_483_647, Some("2026-11-22T13:00:00Z"))] // no deadline
fn r18_stuck_rollout_is_ignored_after_its_progress_deadline(
    #[case] reason: &str,
    #[case] seconds: i64,
    #[case] expected: Option<&str>,
) {
    let progressing = json!({"type": "Progressing", "reason": reason, "lastUpdateTime": "2026-11-22T12:00:00Z"});
    let data = json!({
        "spec": {"replicas": 4, "progressDeadlineSeconds": seconds},
        "status": {"observedGeneration": 2, "replicas": 4, "updatedReplicas": 1, "conditions": [progressing]},
    });
    let until = match view("Deployment", data).rollout {
        Some(Rollout::Updating { until, .. }) => until,
        Some(Rollout::GenerationLags) | None => None,
    };
    assert_eq!(until, expected.map(|time| time.parse().unwrap()));
}

#[test]
fn r18_deployment_rollout_lasts_until_its_last_old_pod_is_gone() {
    let is_in_rollout = |pods: u32| {
        let status = json!({"observedGeneration": 2, "replicas": pods, "updatedReplicas": 4});
        view("Deployment", json!({"spec": {"replicas": 4}, "status": status}))
            .rollout
            .is_some()
    };
    assert_eq!([5, 4].map(is_in_rollout), [true, false]);
}

#[test]
fn r18_paused_deployment_is_not_in_a_rollout() {
    let is_in_rollout = |paused: bool| {
        let status = json!({"observedGeneration": 2, "replicas": 5, "updatedReplicas": 2});
        let data = json!({"spec": {"replicas": 4, "paused": paused}, "status": status});
        view("Deployment", data).rollout.is_some()
    };
    assert_eq!([false, true].map(is_in_rollout), [true, false]);
}

#[rstest]
#[case::blocked_by_a_quota(json!({"observedGeneration": 2, "replicas": 4, "updatedReplicas": 4}))]
#[case::scaled_up_from_zero(json!({"observedGeneration": 2}))]
fn r18_missing_pods_of_a_deployment_are_not_a_rollout(#[case] status: Value) {
    let data = json!({"spec": {"replicas": 8}, "status": status});
    assert_eq!(view("Deployment", data).rollout, None);
}

#[test]
fn r18_deployment_with_recreate_strategy_has_no_rollout() {
    let data = json!({
        "spec": {"replicas": 4, "strategy": {"type": "Recreate"}},
        "status": {"observedGeneration": 2, "replicas": 4, "updatedReplicas": 1},
    });
    assert_eq!(view("Deployment", data).rollout, None);
}

#[rstest]
#[case("one", "two", "RollingUpdate", true)]
#[case("one", "one", "RollingUpdate", false)] // only a scale-up
#[case("one", "two", "OnDelete", false)]
fn r18_stateful_set_is_in_a_rollout_only_if_it_has_two_revisions_and_uses_rolling_updates(
    #[case] current: &str,
    #[case] update: &str,
    #[case] strategy: &str,
    #[case] rolling: bool,
) {
    let data = json!({
        "spec": {"replicas": 4, "updateStrategy": {"type": strategy}},
        "status": {
            "observedGeneration": 2, "replicas": 4, "updatedReplicas": 1, "currentRevision": current, "updateRevision": update,
        },
    });
    assert_eq!(view("StatefulSet", data).rollout.is_some(), rolling);
}

#[test]
fn r18_rollout_without_a_deadline_gets_the_default_one() {
    let seen: Timestamp = "2026-11-22T12:00:00Z".parse().unwrap();
    let rollout = Rollout::Updating {
        updated: Replicas::ZERO,
        replicas: Replicas::new(1),
        until: None,
    };
    let Rollout::Updating { until, .. } = with_default_deadline(rollout, seen) else {
        panic!("expected an updating rollout")
    };
    assert_eq!(until, Some("2026-11-22T12:10:00Z".parse().unwrap()));
}

#[test]
fn r18_rollout_makes_progress_only_when_the_number_of_updated_replicas_changes() {
    let at = |minute: i64| Timestamp::UNIX_EPOCH + jiff::SignedDuration::from_mins(minute);
    let rollout = |updated| Rollout::Updating {
        updated: Replicas::new(updated),
        replicas: Replicas::new(20),
        until: None,
    };
    let first = last_progress(rollout(3), None, at(0));
    assert_eq!(first, (at(0), Replicas::new(3)));
    assert_eq!(last_progress(rollout(3), Some(first), at(9)), first);
    assert_eq!(last_progress(rollout(4), Some(first), at(9)), (at(9), Replicas::new(4)));
    // A new rollout starts, so the number of updated replicas drops.
    assert_eq!(last_progress(rollout(0), Some(first), at(9)), (at(9), Replicas::ZERO));
    let lags = last_progress(Rollout::GenerationLags, None, at(1));
    assert_eq!(lags, (at(1), Replicas::ZERO));
}

#[rstest]
#[case("11", Some(5), "10", false)] // the watch is ahead of the direct read
#[case("9", Some(5), "10", true)]
#[case("10", Some(5), "10", false)]
#[case("10", None, "10", true)] // only a direct read has a custom resource's replicas
#[case("not-a-number", Some(5), "10", true)]
fn older_state_of_a_target_never_replaces_a_newer_one_in_the_cache(
    #[case] known: &str,
    #[case] replicas: Option<u32>,
    #[case] read: &str,
    #[case] expected: bool,
) {
    let of_version = |version: &str, replicas: Option<u32>| TargetView {
        resource_version: version.to_owned(),
        replicas: replicas.map(Replicas::new),
        ..view("Deployment", json!({}))
    };
    let known = of_version(known, replicas);
    assert_eq!(of_version(read, Some(3)).supersedes(&known), expected);
}
