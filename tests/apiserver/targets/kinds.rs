//! Any namespaced kind with a scale subresource can be a target. Other kinds are reported with the cause.

use autoscaler_testkit::audit::Request;
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::{eventually, eventually_slowly};
use kube::api::{ListParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use super::rollout::set_node_selector;
use crate::data::suppliers::turn_unready;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions, mentions};

#[tokio::test]
async fn custom_resource_is_scaled_once_the_user_applies_the_role_that_the_status_suggests() {
    let env = TestEnv::new("custom").await;
    env.rights_are_missing();
    // The suggested role is granted to the operators of all tests, so no other test may use this kind.
    define(&env, "Asteroid", "Namespaced", with_scale()).await;
    let metadata = json!({"name": "one", "namespace": env.namespace});
    let object =
        json!({"apiVersion": "example.net/v1", "kind": "Asteroid", "metadata": metadata, "spec": {"replicas": 1}});
    env.create(&object.to_string()).await;
    env.set_load(300.0).await;
    let operator = env.operator().await;
    env.autoscale("one", "Asteroid", "one", "").await;

    let message = env.wait_condition("one", "Ready", "False", "Forbidden").await;
    env.wait_condition("one", "AbleToScale", "False", "Forbidden").await;
    assert_mentions(&message, &[r#"list resource "asteroids" in API group "example.net""#]);
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("Asteroid", "one").await, 1);

    apply_suggested_role(&env, &message).await;
    env.wait_wanted("Asteroid", "one", 3).await;
    env.wait_condition("one", "Ready", "True", "ValidMetricFound").await;
    env.set_load(100.0).await;
    env.wait_wanted("Asteroid", "one", 1).await;
}

/// Applies the JSON manifest at the end of a message about a missing permission.
async fn apply_suggested_role(env: &TestEnv, message: &str) {
    let role = &message[message.find('{').unwrap()..];
    env.plane.apply(role).await.unwrap();
}

/// Applies a CRD for `kind` in the group `example.net`, and waits until it is served.
async fn define(env: &TestEnv, kind: &str, scope: &str, subresources: Value) {
    let (plural, group) = (format!("{}s", kind.to_lowercase()), "example.net");
    let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group, "scope": scope, "names": {"kind": kind, "plural": plural, "singular": kind.to_lowercase()},
            "versions": [{
                "name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema},
                "subresources": subresources,
            }],
        },
    });
    env.plane.apply(&definition.to_string()).await.unwrap();
    let resource = format!("{plural}.{group}");
    eventually(&format!("{resource} are served"), DEADLINE, || async {
        let listed = env.plane.kubectl(&["get", &resource]).await.unwrap();
        listed.success.then_some(()).ok_or(listed.stderr)
    })
    .await;
}

fn with_scale() -> Value {
    json!({"scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}})
}

#[tokio::test]
async fn cluster_scoped_kind_is_reported_as_not_namespaced() {
    let env = TestEnv::new("no-namespace").await;
    define(&env, "Planet", "Cluster", with_scale()).await;
    let _operator = env.operator().await;
    env.autoscale("odd", "Planet", "odd", "").await;
    let message = env.wait_summary("odd", "Ready", "False", "TargetHasNoScale").await;
    assert_mentions(&message, &["Planet", "example.net/v1", "namespaced"]);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn removed_scale_subresource_is_not_reported_as_a_missing_target() {
    let env = TestEnv::new("scale-lost").await;
    create_custom_target(&env, "Moon").await;
    env.set_load(300.0).await;
    let _operator = env.operator().await;
    env.autoscale("one", "Moon", "one", "").await;
    env.wait_wanted("Moon", "one", 3).await;

    define(&env, "Moon", "Namespaced", json!({})).await;
    eventually("the scale subresource is gone", DEADLINE, || async {
        env.api("Moon").get_scale("one").await.is_err()
    })
    .await;
    // The next scale-up needs the scale subresource.
    env.set_load(500.0).await;
    let summary = env
        .wait_summary("one", "AbleToScale", "False", "TargetHasNoScale")
        .await;
    assert_mentions(&summary, &["Moon", "example.net/v1", "subresource"]);
}

/// Defines a kind that the operator may scale.
async fn define_target(env: &TestEnv, kind: &str, subresources: Value) {
    define(env, kind, "Namespaced", subresources).await;
    let (namespace, plural) = (&env.namespace, format!("{}s", kind.to_lowercase()));
    for command in [
        format!("create role custom --verb=get,list,watch,patch --resource={plural},{plural}/scale"),
        format!("create rolebinding custom --role=custom --serviceaccount={namespace}:metric-autoscaler"),
    ] {
        env.typed(&command, "").await.unwrap();
    }
    env.wait_for_rights(&[Right::new("example.net", &plural, "list")]).await;
}

/// Defines a kind that the operator may scale, and creates an object of it with the name `one`.
async fn create_custom_target(env: &TestEnv, kind: &str) {
    define_target(env, kind, with_scale()).await;
    let metadata = json!({"name": "one", "namespace": env.namespace});
    let object = json!({"apiVersion": "example.net/v1", "kind": kind, "metadata": metadata, "spec": {"replicas": 1}});
    env.create(&object.to_string()).await;
}

/// Creates an object `web` of a kind without `status.readyReplicas`. As with an `OpenTelemetryCollector`, it owns a
/// Deployment, whose replicas the test sets.
async fn create_collector(env: &TestEnv, kind: &str, replicas: u32) {
    let mut subresources = with_scale();
    subresources["scale"]["labelSelectorPath"] = json!(".status.selector");
    define_target(env, kind, subresources).await;
    let object = json!({
        "apiVersion": "example.net/v1", "kind": kind, "metadata": {"name": "web", "namespace": env.namespace},
        "spec": {"replicas": replicas}, "status": {"selector": "app=web"},
    });
    env.create(&object.to_string()).await;
    let uid = env.api(kind).get("web").await.unwrap().metadata.uid;
    let owner = json!({"apiVersion": "example.net/v1", "kind": kind, "name": "web", "uid": uid, "controller": true});
    let mut deployment: Value = serde_saphyr::from_str(&env.workload_manifest("Deployment", "web", replicas)).unwrap();
    deployment["metadata"]["ownerReferences"] = json!([owner]);
    env.create(&deployment.to_string()).await;
    env.wait_replicas("Deployment", "web", replicas).await;
}

#[rstest]
#[case::outage("Collector", 8, 10)]
#[case::healthy("Forwarder", 0, 3)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_kind_without_ready_replicas_gets_the_lock_from_its_pods(
    #[case] kind: &str,
    #[case] unready: usize,
    #[case] expected: u32,
) {
    let env = TestEnv::new("counted").await;
    create_collector(&env, kind, 10).await;
    env.set_load(1000.0).await;
    let operator = env.operator().await;
    // The operator cannot tell who supplies this query's series.
    let query = format!(
        r#"query: 'sum({{__name__=~"load|none",namespace="{}"}})', lookBackSeconds: 1"#,
        env.namespace
    );
    env.apply_autoscaler("web", kind, "web", &TestEnv::spec_of("load", &query))
        .await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    turn_unready(&env, unready).await;
    if unready > 0 {
        env.wait_summary_mentions("web", &["2 of 10"]).await;
    }
    env.set_load(300.0).await;
    operator.wait_evaluations(5).await;
    env.wait_wanted(kind, "web", expected).await;
    let reason = env.status("web").await.current_metrics.remove(0).reason;
    assert!(!reason.unwrap_or_default().contains("readyReplicas"));
}

/// A `LeaderWorkerSet` omits `status.readyReplicas` at 0, so a new operator has never seen that field.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_woken_kind_without_ready_replicas_keeps_its_starting_pod() {
    let env = TestEnv::new("woken").await;
    create_collector(&env, "Group", 0).await;
    set_node_selector(&env, "Deployment", json!({"nowhere": "to-be-found"})).await;
    env.scale_by_hand("Deployment", "web", 1).await;
    env.set_load(100.0).await;
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let spec = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": [metric]});
    env.create(&env.beta("Group", "web", spec)).await;
    env.wait_wanted("Group", "web", 1).await;
    env.set_load(0.0).await;
    operator.wait_evaluations(6).await;
    assert_eq!(env.replicas("Group", "web").await, 1);
    set_node_selector(&env, "Deployment", Value::Null).await;
    env.wait_wanted("Group", "web", 0).await;
}

#[tokio::test]
async fn r2_status_says_without_a_warning_that_a_kind_without_a_selector_has_no_lock() {
    let env = TestEnv::new("no-lock").await;
    create_custom_target(&env, "Quasar").await;
    env.set_load(100.0).await;
    let _operator = env.operator().await;
    env.autoscale("one", "Quasar", "one", "").await;
    env.wait_condition("one", "Ready", "True", "ValidMetricFound").await;
    let reason = env.status("one").await.current_metrics.remove(0).reason.unwrap();
    assert_mentions(&reason, &["unready", "status.readyReplicas", "selector"]);
    assert_eq!(
        env.typed("get events --field-selector=type=Warning -o name", "")
            .await
            .unwrap(),
        ""
    );
}

/// A `PrometheusAgent` has `spec.replicas` too, but its scale is `spec.shards`.
#[rstest]
#[case::another_path("Agent", "shards", 0)]
#[case::the_usual_path("Pool", "replicas", 1)]
#[tokio::test]
async fn r22_owner_of_spec_replicas_counts_only_if_that_field_is_the_scale(
    #[case] kind: &str,
    #[case] field: &str,
    #[case] warnings: usize,
) {
    let env = TestEnv::new("scale-path").await;
    let scale = json!({"specReplicasPath": format!(".spec.{field}"), "statusReplicasPath": ".status.replicas"});
    define_target(&env, kind, json!({"scale": scale})).await;
    let object = |spec: Value| {
        json!({"apiVersion": "example.net/v1", "kind": kind, "metadata": {"name": "one"}, "spec": spec}).to_string()
    };
    env.typed("create -f -", &object(json!({"shards": 1}))).await.unwrap();
    let apply = "apply --server-side --field-manager=argocd -f -";
    env.typed(apply, &object(json!({"replicas": 2}))).await.unwrap();
    let operator = env.operator().await;
    env.autoscale("one", kind, "one", "").await;
    // With two shards, both fields have the same value.
    for replicas in [4, 2, 1] {
        env.set_load(100.0 * f64::from(replicas)).await;
        env.wait_wanted(kind, "one", replicas).await;
        operator.wait_evaluations(2).await;
        let summary = env.wait_summary("one", "Ready", "True", "ValidMetricFound").await;
        assert!(!summary.contains("argocd"), "{summary}");
    }
    assert_eq!(env.events("one", "ReplicasTakenOver").await.len(), warnings);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r44_watch_of_a_kind_ends_when_its_last_autoscaler_is_paused_or_deleted() {
    let env = TestEnv::new("unused-kind").await;
    create_custom_target(&env, "Star").await;
    env.set_load(300.0).await;
    let operator = env.operator().await;
    let has_ended = || async {
        let count = |requests: Vec<Request>| {
            requests
                .iter()
                .filter(|it| it.verb == "watch" && it.resource == "stars")
                .count()
        };
        // Read the ends first, so that a watch that resumes counts as open.
        let ended = count(env.watches_ended_since(env.began));
        ended > 0 && ended == count(env.all_requests_since(env.began).await)
    };
    env.autoscale("first", "Star", "one", "").await;
    env.wait_wanted("Star", "one", 3).await;
    env.typed("delete mas first", "").await.unwrap();
    eventually_slowly("the watch ends after the deletion", DEADLINE, has_ended).await;

    env.set_load(500.0).await;
    env.autoscale("second", "Star", "one", "").await;
    env.wait_wanted("Star", "one", 5).await;
    operator.wait_evaluations(2).await;
    assert!(!has_ended().await);
    env.edit("second", json!({"spec": {"mode": "Paused"}})).await;
    eventually_slowly("the watch ends after the pause", DEADLINE, has_ended).await;
}

#[tokio::test]
async fn r44_api_versions_that_are_not_served_share_one_watch_and_add_no_metric_label() {
    let env = TestEnv::new("spellings").await;
    env.set_load(200.0).await;
    let operator = env.operator().await;
    let autoscale = async |name: &str, api_version: &str| {
        env.create_workload("Deployment", name, 1).await;
        let manifest = env.autoscaler_manifest(name, "Deployment", name, &env.default_spec(""));
        env.create(&manifest.replace("apps/v1", api_version)).await;
    };
    for version in ["v2", "v1", "v3", "v1beta9"] {
        autoscale(version, &format!("apps/{version}")).await;
        env.wait_wanted("Deployment", version, 2).await;
    }
    let count = |requests: Vec<Request>| {
        let is_watch = |it: &&Request| it.verb == "watch" && it.resource == "deployments";
        requests.iter().filter(is_watch).count()
    };
    eventually_slowly("one watch is open", DEADLINE, || async {
        let ended = count(env.watches_ended_since(env.began));
        count(env.all_requests_since(env.began).await) == ended + 1
    })
    .await;

    // The watch outlives the autoscaler that started it.
    env.typed("delete mas v2", "").await.unwrap();
    env.scale_by_hand("Deployment", "v3", 5).await;
    env.wait_wanted("Deployment", "v3", 2).await;

    autoscale("invented", "invented.metrics.k8s.io/v1").await;
    env.wait_condition("invented", "Ready", "False", "TargetHasNoScale")
        .await;
    let requests = "metric_autoscaler_api_requests_total";
    assert!(operator.metric(requests, "discovery").await > 0.0);
    assert!(operator.metric(requests, "invented").await < 1.0);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r44_scaling_continues_when_the_api_version_of_the_target_is_retired() {
    let env = TestEnv::new("retired").await;
    create_custom_target(&env, "Comet").await;
    let follows = async |replicas: i32| {
        env.set_load(100.0 * f64::from(replicas)).await;
        env.wait_status("one", "the replicas follow the load", |status| {
            (status.last_replicas == Some(replicas)).then_some(())
        })
        .await;
    };
    let operator = env.operator().await;
    env.autoscale("one", "Comet", "one", "").await;
    follows(2).await;

    // The preferred version becomes v3, which has no scale subresource.
    let upgrade = json!([
        {"op": "copy", "from": "/spec/versions/0", "path": "/spec/versions/1"},
        {"op": "replace", "path": "/spec/versions/1/name", "value": "v2"},
        {"op": "replace", "path": "/spec/versions/0/storage", "value": false},
        {"op": "copy", "from": "/spec/versions/0", "path": "/spec/versions/2"},
        {"op": "replace", "path": "/spec/versions/2/name", "value": "v3"},
        {"op": "remove", "path": "/spec/versions/2/subresources"},
        {"op": "replace", "path": "/spec/versions/0/served", "value": false},
    ]);
    env.typed(&format!("patch crd comets.example.net --type=json -p {upgrade}"), "")
        .await
        .unwrap();
    eventually("v1 is retired", DEADLINE, || async {
        env.api("Comet").get("one").await.is_err()
    })
    .await;
    follows(3).await;

    operator.process.terminate(DEADLINE).await.unwrap();
    let _operator = env.operator().await;
    follows(4).await;

    env.edit(
        "one",
        json!({"spec": {"scaleTargetRef": {"apiVersion": "example.net/v2"}}}),
    )
    .await;
    follows(5).await;
    let replicas = env
        .typed("get comets.v2.example.net one -o jsonpath={.spec.replicas}", "")
        .await;
    assert_eq!(replicas.unwrap(), "5");
    assert_mentions(&env.status("one").await.decisions.join(" "), &["1 -> 2", "4 -> 5"]);
}

#[rstest]
#[case::job("Job", "batch/v1", true)]
#[case::daemon_set("DaemonSet", "apps/v1", true)]
#[case::unknown_kind("Gizmo", "apps/v1", false)]
#[case::unknown_group("Dragon", "unknown.example.net/v1", false)]
#[tokio::test]
async fn status_names_a_target_kind_that_is_unknown_or_cannot_be_scaled(
    #[case] kind: &str,
    #[case] api_version: &str,
    #[case] is_served: bool,
) {
    let env = TestEnv::new("no-scale").await;
    let _operator = env.operator().await;
    env.autoscale("odd", kind, "odd", "").await;
    for condition in ["Ready", "ScalingActive", "AbleToScale"] {
        let summary = env.wait_summary("odd", condition, "False", "TargetHasNoScale").await;
        assert_mentions(&summary, &[kind, api_version]);
        assert_eq!(mentions(&summary, &["subresource"]), is_served, "{summary}");
    }
}

/// The AWX operator owns a Deployment but leaves its replicas to others if `web_manage_replicas` is false.
#[tokio::test]
async fn r22_deployment_owned_by_another_controller_is_scaled_once_a_user_has_scaled_it() {
    let env = TestEnv::new("left").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "owner", 1).await;
    env.workload("Deployment", "web", 2).await;
    let deployments = env.api("Deployment");
    let uid = deployments.get("owner").await.unwrap().metadata.uid;
    let owner = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "owner", "uid": uid, "controller": true});
    let reference = Patch::Merge(json!({"metadata": {"ownerReferences": [owner]}}));
    deployments
        .patch("web", &PatchParams::default(), &reference)
        .await
        .unwrap();
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "False", "TargetManaged").await;
    assert_mentions(&message, &["Deployment owner", "spec.ownerCheck"]);
    env.scale_by_hand("Deployment", "web", 3).await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn replica_set_owned_by_a_deployment_is_not_scaled() {
    let env = TestEnv::new("owned").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let owned = env.api("ReplicaSet").list(&ListParams::default()).await.unwrap();
    let name = owned.items[0].metadata.name.clone().unwrap();
    let operator = env.operator().await;
    env.autoscale("web", "ReplicaSet", &name, "").await;
    let message = env.wait_summary("web", "Ready", "False", "TargetManaged").await;
    assert_mentions(&message, &[&format!("ReplicaSet {name}"), "Deployment web"]);
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("ReplicaSet", &name).await, 2);

    // A dry run writes nothing, so it may evaluate a managed target.
    env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
    env.wait_condition("web", "Ready", "True", "DryRun").await;
    assert_eq!(env.status("web").await.desired_replicas, Some(5));
    assert_eq!(env.replicas("ReplicaSet", &name).await, 2);
}

/// The controller of a `LeaderWorkerSet` does that. The operator cannot tell the pods of such a kind by their names.
#[tokio::test]
async fn r2_outage_does_not_shrink_a_custom_resource_that_then_omits_its_ready_replicas() {
    let env = TestEnv::new("omitted").await;
    create_custom_target(&env, "Nebula").await;
    let report = async |patch: Value| {
        let (objects, patch) = (env.api("Nebula"), Patch::Merge(patch));
        objects.patch("one", &PatchParams::default(), &patch).await.unwrap();
    };
    report(json!({"spec": {"replicas": 10}, "status": {"replicas": 10, "readyReplicas": 10}})).await;
    env.set_load(1000.0).await;
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": env.load(), "lookBackSeconds": 5}, "target": {"averageValue": 100}});
    env.create(&env.beta("Nebula", "one", json!({"metrics": [metric]})))
        .await;
    env.wait_condition("one", "Ready", "True", "ValidMetricFound").await;

    report(json!({"status": {"readyReplicas": null}})).await;
    let stored = || env.typed("get mas one -o jsonpath={.status.readinessLoss}", "");
    eventually("the loss is stored", DEADLINE, || async {
        stored().await.unwrap() == "10 10"
    })
    .await;
    env.set_load(0.0).await;
    env.wait_summary_mentions("one", &["10 replicas stay", "fewer than half"])
        .await;
    env.crash(operator).await;
    let operator = env.operator().await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Nebula", "one").await, 10);

    env.set_load(200.0).await;
    report(json!({"status": {"readyReplicas": 10}})).await;
    env.wait_wanted("Nebula", "one", 2).await;
}
