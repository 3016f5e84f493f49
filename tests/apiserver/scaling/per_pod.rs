//! Per-pod metrics (R10), with pods that the real controllers create.

mod owners;
mod watches;

use std::time::Duration;

use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Api;
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use rstest::rstest;
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

const LOAD: &str = "load_of_pod";

/// Sets the load of one pod, and waits until Prometheus returns it.
pub(crate) async fn set(env: &TestEnv, pod: &str, value: f64) {
    let series = format!("{LOAD}{{namespace=\"{}\",pod=\"{pod}\"}}", env.namespace);
    env.exporter.set(&series, value);
    env.prometheus
        .wait_for(&series, |seen| (seen - value).abs() < 1e-9)
        .await;
}

/// Creates an autoscaler for 1 to 10 replicas with a per-pod target of 100. `more` adds fields under `prometheus`.
pub(crate) async fn autoscale(env: &TestEnv, kind: &str, target: &str, more: &str) {
    let spec = TestEnv::spec_of("load", &format!("query: {LOAD}, perPod: {{}}{more}"));
    env.apply_autoscaler(target, kind, target, &spec).await;
}

/// Waits until the workload has exactly `count` running pods, and returns their names.
pub(crate) async fn pods(env: &TestEnv, app: &str, count: usize) -> Vec<String> {
    let api: Api<Pod> = Api::namespaced(env.client.clone(), &env.namespace);
    let selected = ListParams::default().labels(&format!("app={app}"));
    eventually(&format!("{count} pods of {app} run"), DEADLINE, || async {
        let listed = api.list(&selected).await.map_err(|error| error.to_string())?;
        let running = listed.items.into_iter().filter(|pod| {
            let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
            phase == Some("Running") && pod.metadata.deletion_timestamp.is_none()
        });
        let names: Vec<String> = running.filter_map(|pod| pod.metadata.name).collect();
        if names.len() == count {
            Ok(names)
        } else {
            Err(format!("{names:?}"))
        }
    })
    .await
}

/// Makes the pods an hour old, because a pod counts as at the target value until it has been Ready for a minute.
async fn backdate(env: &TestEnv, pods: &[String]) {
    let api: Api<Pod> = Api::namespaced(env.client.clone(), &env.namespace);
    let since = Timestamp::now() - SignedDuration::from_hours(1);
    let status = json!({"startTime": since, "conditions": [{"type": "Ready", "lastTransitionTime": since}]});
    let patch = Patch::Strategic(json!({"status": status}));
    for pod in pods {
        api.patch_status(pod, &PatchParams::default(), &patch).await.unwrap();
    }
}

/// Creates a pod named `stranger` with the app's labels. It has another controller, so the workload does not adopt it.
async fn create_foreign_pod(env: &TestEnv, app: &str) {
    let owner: Api<ConfigMap> = Api::namespaced(env.client.clone(), &env.namespace);
    let named = ConfigMap {
        metadata: ObjectMeta {
            name: Some("owner".to_owned()),
            ..ObjectMeta::default()
        },
        ..ConfigMap::default()
    };
    let uid = owner
        .create(&PostParams::default(), &named)
        .await
        .unwrap()
        .metadata
        .uid
        .unwrap();
    env.create(&format!(
        "apiVersion: v1\nkind: Pod\nmetadata:\n  name: stranger\n  namespace: {}\n  labels: {{app: {app}}}\n  \
             ownerReferences: [{{apiVersion: v1, kind: ConfigMap, name: owner, uid: {uid}, controller: true}}]\nspec: \
             {{containers: [{{name: main, image: none}}]}}\n",
        env.namespace
    ))
    .await;
}

/// Returns the names of the workload's running pods, without the foreign pod.
async fn own_pods(env: &TestEnv, app: &str, count: usize) -> Vec<String> {
    let mut names = pods(env, app, count + 1).await;
    names.retain(|name| name != "stranger");
    names
}

#[rstest]
#[case("StatefulSet")]
#[case("Deployment")]
#[case("ReplicaSet")]
#[tokio::test]
async fn r10_target_scales_on_the_average_of_its_own_pods(#[case] kind: &str) {
    let env = TestEnv::new("pods").await;
    env.workload(kind, "web", 2).await;
    // Add series that must not count: two for a foreign pod with the target's labels, and pods of the same names in
    // another namespace.
    create_foreign_pod(&env, "web").await;
    for path in ["a", "b"] {
        let namespace = &env.namespace;
        env.exporter.set(
            &format!("{LOAD}{{namespace=\"{namespace}\",pod=\"stranger\",path=\"{path}\"}}"),
            9_000.0,
        );
    }
    for pod in own_pods(&env, "web", 2).await {
        env.exporter
            .set(&format!("{LOAD}{{namespace=\"elsewhere\",pod=\"{pod}\"}}"), 9_000.0);
        set(&env, &pod, 200.0).await;
    }
    let operator = env.operator().await;
    // The per-pod load does not rise when pods are removed, so two pods at 40 would scale to one without this minimum.
    let spec = TestEnv::spec_of("load", &format!("query: {LOAD}, perPod: {{}}"));
    let spec = spec.replacen("minReplicas: 1", "minReplicas: 2", 1);
    env.apply_autoscaler("web", kind, "web", &spec).await;
    env.wait_replicas(kind, "web", 4).await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "True", "ValidMetricFound").await,
        &["load"],
    );

    let pods = own_pods(&env, "web", 4).await;
    backdate(&env, &pods).await;
    operator.wait_evaluations(2).await;
    join_all(pods.iter().map(|pod| set(&env, pod, 40.0))).await;
    // If one scrape has seen only some of the new values, a second scale-down waits a minute for new samples.
    env.wait_wanted(kind, "web", 2).await;
    env.wait_replicas(kind, "web", 2).await;
    env.wait_status("web", "the average of the remaining pods", |status| {
        (status.targets.as_deref() == Some("40/100 (avg)")).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r10_status_asks_for_a_longer_range_if_some_pods_have_no_rate_and_that_range_scales_up() {
    // The range holds two samples of one pod, and only one of the other.
    let mut options = PrometheusOptions::default();
    for (pod, seconds) in [("web-0", 30), ("web-1", 60)] {
        let series = format!("cpu_seconds_total{{pod=\"{pod}\"}}");
        let (length, step) = (Duration::from_mins(30), Duration::from_secs(seconds));
        options = options.with_history(&series, length, step, |age| 140.0 * age.as_secs_f64());
    }
    let env = TestEnv::with_prometheus("pod-range", options).await;
    env.workload("StatefulSet", "web", 2).await;
    let _operator = env.operator().await;
    let apply = async |range| {
        let query = format!(
            r#"label_replace(rate(cpu_seconds_total[{range}]), "namespace", "{}", "", "")"#,
            env.namespace
        );
        let spec = TestEnv::spec_of("cpu", &format!("query: '{query}', perPod: {{}}"));
        env.plane
            .apply(&env.autoscaler_manifest("web", "StatefulSet", "web", &spec))
            .await
            .unwrap();
    };
    apply("59s").await;
    env.wait_summary_mentions(
        "web",
        &["1 without a value", "[59s] holds too few samples", "write [4m]"],
    )
    .await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 2);
    apply("4m").await;
    env.wait_wanted("StatefulSet", "web", 3).await;
}
