//! The policy `who-may-query`: a query that an autoscaler does not have yet needs a grant.

use acceptance::docs::marked;
use autoscaler_api::schema::custom_resource_definition;
use autoscaler_testkit::wait::eventually;
use kube::api::DeleteParams;
use rstest::rstest;
use serde_json::{Value, json};

use super::{Installer, User, assert_refused, autoscaler, cpu, metric, run};
use crate::test_env::{DEADLINE, TestEnv};

pub(super) const POLICY: &str = "who-may-query";

const FOREIGN: &str = r#"sum(orders_total{namespace="bank"})"#;

const VERSIONS: [&str; 2] = ["v1alpha1", "v1beta1"];

/// Returns the JSON pointers of the fields below `schema` that hold PromQL, by their length limit or description.
fn query_fields(schema: &Value, pointer: &str) -> Vec<String> {
    let description = schema["description"].as_str().unwrap_or_default();
    if schema["type"] == "string" && (schema["maxLength"] == 4096 || description.starts_with("A PromQL")) {
        return vec![pointer.to_owned()];
    }
    let fields = schema["properties"].as_object().into_iter().flatten();
    let fields = fields.map(|(name, field)| (name.as_str(), field));
    let below = fields.chain(schema.get("items").map(|items| ("0", items)));
    below
        .flat_map(|(name, field)| query_fields(field, &format!("{pointer}/{name}")))
        .collect()
}

fn with_foreign_query(env: &TestEnv) -> Value {
    autoscaler(env, "web", json!({"metrics": [metric("load", FOREIGN)]}))
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn every_field_that_holds_a_query_needs_the_grant(#[case] installer: Installer) {
    let env = installer.env("fields").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    let limits = json!({
        "metrics": [metric("load", "a")], "busyPods": {"query": "b", "maxWaitSeconds": 0}, "maxReplicasFrom": {"query": "c"},
    });
    let running = json!({"waiting": "a", "running": "b", "completed": "c"});
    let arrivals = json!({"waiting": "a", "arrivals": "b", "jobSeconds": 1, "jobSecondsFrom": "c"});
    let stored = [
        ("limits", limits),
        ("running", json!({"metrics": [metric("load", "d")], "queue": running})),
        ("arrivals", json!({"metrics": [metric("load", "d")], "queue": arrivals})),
    ];
    for (name, spec) in &stored {
        env.create(&autoscaler(&env, name, spec.clone()).to_string()).await;
    }
    for version in custom_resource_definition()["spec"]["versions"].as_array().unwrap() {
        let fields = query_fields(&version["schema"]["openAPIV3Schema"]["properties"]["spec"], "");
        assert!(fields.len() >= 8, "{fields:?}");
        let version = version["name"].as_str().unwrap();
        for field in fields {
            let found = stored.iter().find(|(_, spec)| spec.pointer(&field).is_some());
            let (name, mut spec) = found
                .cloned()
                .expect("add the new field to the policy and to this test");
            *spec.pointer_mut(&field).unwrap() = json!(FOREIGN);
            let case = json!([version, field]);
            assert_refused(&ann.patch(name, version, &json!({"spec": spec})).await, POLICY, &case);
            let mut new = autoscaler(&env, "new", spec);
            new["apiVersion"] = json!(format!("metricautoscaler.dev/{version}"));
            assert_refused(&ann.create(&new).await, POLICY, &case);
        }
    }
    // Without a metric query, the other fields are the only ones that can cause the refusal.
    for alone in [
        json!({"queue": {"waiting": FOREIGN, "running": FOREIGN}, "metrics": null}),
        json!({"busyPods": {"query": FOREIGN, "maxWaitSeconds": 0}, "queue": null}),
        json!({"maxReplicasFrom": {"query": FOREIGN}, "metrics": cpu()["metrics"]}),
    ] {
        assert_refused(
            &ann.create(&autoscaler(&env, "new", alone.clone())).await,
            POLICY,
            &alone,
        );
    }
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn existing_query_needs_the_grant_to_read_other_series(#[case] installer: Installer) {
    let env = installer.env("series").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    let with = |more: Value| {
        let mut metric = metric("load", "load");
        json_patch::merge(&mut metric["prometheus"], &more);
        metric
    };
    let confined = with(json!({"source": "confined"}));
    let stored = json!({
        "one": {"metrics": [with(json!({"series": {"namespace": "shop"}}))]},
        "pods": {"metrics": [with(json!({"perPod": {}}))]},
        "capped": {"metrics": [confined, metric("open", "open")], "maxReplicasFrom": {"query": FOREIGN}},
        "queue": {"metrics": cpu()["metrics"], "queue": {"waiting": "a", "running": "b", "source": "confined"}},
        "busy": {"metrics": cpu()["metrics"], "busyPods": {"query": "load", "maxWaitSeconds": 0}},
    });
    for (name, spec) in stored.as_object().unwrap() {
        env.create(&autoscaler(&env, name, spec.clone()).to_string()).await;
    }
    let cases = json!([
        ["one", {"metrics": [with(json!({"series": {"namespace": "bank"}}))]}],
        ["one", {"metrics": [with(json!({"series": {}}))]}],
        ["one", {"metrics": [with(json!({}))]}],
        ["one", {"metrics": [with(json!({"series": {"namespace": "shop"}, "source": "other"}))]}],
        ["one", {"maxReplicasFrom": {"query": "load"}}],
        ["pods", {"metrics": [with(json!({"perPod": {"namespaceLabel": "team"}}))]}],
        ["pods", {"metrics": [with(json!({"perPod": {"podLabel": "instance"}}))]}],
        ["pods", {"metrics": [with(json!({}))]}],
        // The cap's query follows the first metric, here to the default source.
        ["capped", {"metrics": [metric("open", "open"), confined]}],
        ["capped", {"metrics": cpu()["metrics"]}],
        ["queue", {"queue": {"source": null}}],
        ["busy", {"metrics": [with(json!({}))]}],
    ]);
    for case in cases.as_array().unwrap() {
        for version in VERSIONS {
            let patch = json!({"spec": case[1]});
            assert_refused(
                &ann.patch(case[0].as_str().unwrap(), version, &patch).await,
                POLICY,
                case,
            );
        }
    }
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn team_without_the_grant_scales_on_cpu_and_pauses_tunes_or_removes_what_it_has(#[case] installer: Installer) {
    let env = installer.env("team").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    let nulls = json!({"metrics": null, "queue": null, "busyPods": null, "maxReplicasFrom": null});
    let mut beside_null = cpu();
    beside_null["metrics"][0]["prometheus"] = Value::Null;
    for spec in [cpu(), json!({}), json!({"metrics": []}), nulls, beside_null] {
        assert_eq!(
            ann.create(&autoscaler(&env, "new", spec.clone())).await,
            Ok(()),
            "{spec}"
        );
    }

    let (first, second) = (metric("first", "a"), metric("second", "b"));
    let spec = json!({
        "metrics": [first, second], "queue": {"waiting": "c", "running": "d", "completed": "e"},
        "busyPods": {"query": "f", "maxWaitSeconds": 0}, "maxReplicasFrom": {"query": "g"},
    });
    env.create(&autoscaler(&env, "web", spec).to_string()).await;
    let tuned = |prometheus: Value| json!({"name": "renamed", "prometheus": prometheus, "target": {"value": 5}});
    let patches = json!([
        {"spec": {"mode": "Paused"}},
        {"spec": {"minReplicas": 2, "maxReplicas": 20, "cooldown": {"scaleDownSeconds": 60}}},
        {"spec": {"metrics": [second, first]}},
        {"spec": {"metrics": [second]}},
        {"spec": {"metrics": [cpu()["metrics"][0], first, second]}},
        {"spec": {"metrics": [tuned(json!({"query": "a", "maxSampleAgeSeconds": 60}))]}},
        {"spec": {"metrics": [tuned(json!({"query": "a", "source": "default", "series": {}}))]}},
        {"spec": {"metrics": [tuned(json!({"query": "a", "series": null}))]}},
        {"spec": {"queue": {"drainSeconds": 120, "jobsPerReplica": 4}, "busyPods": {"maxWaitSeconds": 60}}},
        {"spec": {"queue": null}},
        {"spec": {"busyPods": null, "maxReplicasFrom": null}},
        {"metadata": {"labels": {"team": "shop"}, "finalizers": ["example.com/hold"]}},
        {"metadata": {"annotations": {"metricautoscaler.dev/paused-until": "2100-01-01T00:00:00Z"}}},
    ]);
    for patch in patches.as_array().unwrap() {
        for version in VERSIONS {
            assert_eq!(ann.patch("web", version, patch).await, Ok(()), "{version}: {patch}");
        }
    }
    // The garbage collector must remove this finalizer.
    let autoscalers = ann.autoscalers("v1beta1");
    autoscalers.delete("web", &DeleteParams::foreground()).await.unwrap();
    eventually("the autoscaler is gone", DEADLINE, || async {
        autoscalers.get_opt("web").await.unwrap().is_none()
    })
    .await;
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn command_in_the_refusal_grants_queries_to_that_user_only(#[case] installer: Installer) {
    let env = installer.env("command").await;
    let object = with_foreign_query(&env);
    let account = format!("system:serviceaccount:{}:deployer", env.namespace);
    for name in [
        "bob@example.com",
        &account,
        "https://issuer.example.com/#Pat O'Neil, 100% $HOME",
    ] {
        let user = User::with_role(&env, name, "edit").await;
        let message = user.create(&object).await.unwrap_err();
        run(&env.plane, &message[message.find("kubectl create").unwrap()..]).await;
        eventually("the query is admitted", DEADLINE, || user.create(&object)).await;
    }

    // Not even every permission within a namespace includes the grant.
    let adam = User::with_role(&env, "adam", "cluster-admin").await;
    let bind = "create rolebinding queries --clusterrole=metric-autoscaler-queries --user=adam --as=adam";
    env.typed(bind, "").await.unwrap();
    assert_refused(&adam.create(&object).await, POLICY, &object);
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn one_binding_or_chart_value_grants_queries_to_groups_and_service_accounts(#[case] installer: Installer) {
    let env = installer.env("grant").await;
    let object = with_foreign_query(&env);
    User::with_role(&env, "carol", "edit").await;
    let member = User::impersonate(&env, "carol", Some("shop-developers"));
    let account = User::with_role(&env, "system:serviceaccount:ci:deployer", "edit").await;
    for user in [&member, &account] {
        assert_refused(&user.create(&object).await, POLICY, &object);
    }
    let grant = match installer {
        Installer::Manifests => marked("grant-queries-kubectl"),
        Installer::Chart => marked("grant-queries-helm"),
    };
    run(&env.plane, &grant[0]).await;
    for user in [&member, &account] {
        eventually("the query is admitted", DEADLINE, || user.create(&object)).await;
    }
    let outside_the_group = User::impersonate(&env, "carol", None);
    assert_refused(&outside_the_group.create(&object).await, POLICY, &object);
}
