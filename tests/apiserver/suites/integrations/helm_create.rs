//! The README's autoscaler on a workload from the chart of `helm create`, whose `replicas` Helm 4 owns (R22).

use acceptance::docs::marked;
use autoscaler_api::KIND;
use rstest::rstest;
use serde_json::{Value, json};

use super::{counts_until, on_own_plane};
use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_mentions};

/// Installs the unchanged chart as the release `web`, and waits for its pods.
async fn install(name: &str, values: &str, replicas: u32) -> TestEnv {
    let env = on_own_plane(name).await;
    set_load_of(&env, replicas.max(1));
    env.shell(&format!(
        "helm create web; mv web chart; helm install web ./chart --set {values}"
    ))
    .await;
    env.wait_replicas("Deployment", "web", replicas).await;
    env
}

fn set_load_of(env: &TestEnv, replicas: u32) {
    env.exporter
        .set_rate(r#"http_requests_total{app="web"}"#, f64::from(replicas) * 50.0 - 20.0);
}

/// Creates the README's autoscaler with a shorter range and interval.
async fn autoscale(env: &TestEnv) {
    let text = marked("readme-autoscaler")[0]
        .replace("default", &env.namespace)
        .replace("[2m]", "[20s]");
    let mut manifest: Value = serde_saphyr::from_str(&text).unwrap();
    manifest["spec"]["intervalSeconds"] = json!(1);
    env.typed("apply -f -", &manifest.to_string()).await.unwrap();
}

/// Sets the scale-down window and cooldown.
async fn delay_scale_down(env: &TestEnv, seconds: u32) {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": seconds}});
    env.edit(
        "web",
        json!({"spec": {"behavior": behavior, "cooldown": {"scaleDownSeconds": seconds}}}),
    )
    .await;
    let generation = env.api(KIND).get("web").await.unwrap().metadata.generation;
    env.wait_status("web", "the edit is evaluated", |status| {
        (status.observed_generation == generation).then_some(())
    })
    .await;
}

/// Runs a script, and asserts that it changes neither the count nor the pods, and leaves the autoscaler Ready.
async fn assert_keeps_pods(env: &TestEnv, script: &str) {
    let show = r"kubectl get deployment web -o jsonpath={.spec.replicas}
        kubectl get pods -o go-template='{{range .items}}{{if not .metadata.deletionTimestamp}} {{.metadata.name}}{{end}}{{end}}'";
    let before = env.shell(show).await;
    env.shell(script).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(env.shell(show).await, before);
}

/// Follows the guide's steps for Helm.
async fn hand_over(env: &TestEnv) {
    let replicas = env.replicas("Deployment", "web").await + 1;
    env.scale_by_hand("Deployment", "web", replicas).await;
    env.wait_replicas("Deployment", "web", replicas).await;
    let upgrade =
        "sed -i '/ replicas:/d' chart/templates/deployment.yaml; helm upgrade web ./chart --reuse-values --wait";
    assert_keeps_pods(env, upgrade).await;
    counts_until(env, "web", replicas.try_into().unwrap()).await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_workload_follows_a_rise_and_a_fall_and_upgrades_after_the_remedy() {
    let env = install("rise", "replicaCount=1", 1).await;
    let _operator = env.operator().await;
    autoscale(&env).await;
    env.wait_summary_mentions("web", &["helm", "gitops.md"]).await;
    delay_scale_down(&env, 0).await;
    for replicas in [4, 2] {
        set_load_of(&env, replicas);
        env.wait_replicas("Deployment", "web", replicas).await;
    }
    let events = env.events("web", "ReplicasTakenOver").await;
    assert_eq!(events.len(), 1);
    assert_mentions(events[0].message.as_ref().unwrap(), &["helm", "conflict"]);
    assert_mentions(&env.shell("! helm upgrade web ./chart 2>&1").await, &["conflict"]);
    delay_scale_down(&env, 600).await;
    hand_over(&env).await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_remedy_keeps_every_pod_before_the_first_write() {
    let env = install("remedy", "replicaCount=4", 4).await;
    let _operator = env.operator().await;
    autoscale(&env).await;
    let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&summary, &["helm", "gitops.md"]);
    hand_over(&env).await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_release_that_adds_an_autoscaler_passes_and_scales_down_with_replicas_in_the_chart() {
    let env = install("owned", "replicaCount=5", 5).await;
    env.set_load(200.0).await;
    let operator = env.operator().await;
    let spec = env
        .default_spec("")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 600");
    let autoscaler = env.autoscaler_manifest("web", "Deployment", "web", &spec);
    std::fs::write(env.directory.join("chart/templates/autoscaler.yaml"), autoscaler).unwrap();
    assert_keeps_pods(&env, "helm upgrade web ./chart --reuse-values --wait").await;
    env.wait_summary_mentions("web", &["helm", "gitops.md"]).await;

    delay_scale_down(&env, 0).await;
    assert_eq!(counts_until(&env, "web", 2).await, "5 2");
    operator.wait_evaluations(2).await;
    assert_eq!(env.events("web", "ReplicasTakenOver").await.len(), 1);
    assert_eq!(env.events("web", "Contended").await.len(), 0);
}

#[rstest]
#[case::client_side("zero-client", "--server-side=false")]
#[case::server_side("zero-server", "--server-side=true --force-conflicts")]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r25_upgrade_of_a_chart_with_zero_replicas_gets_a_warning_whose_remedy_works(
    #[case] name: &str,
    #[case] flags: &str,
) {
    let env = install(name, &format!("replicaCount=0 {flags}"), 0).await;
    env.set_load(600.0).await;
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    env.create(&env.beta("Deployment", "web", json!({"minReplicas": 0, "metrics": [metric]})))
        .await;
    env.wait_replicas("Deployment", "web", 6).await;

    let upgrade = format!("helm upgrade web ./chart --reuse-values {flags}");
    env.shell(&upgrade).await;
    env.wait_condition("web", "ScalingLimited", "True", "ZeroReplicasApplied")
        .await;
    operator.wait_evaluations(2).await;
    let events = env.events("web", "ZeroReplicasApplied").await;
    assert_eq!(events[0].type_.as_deref(), Some("Warning"));
    assert_mentions(events[0].message.as_ref().unwrap(), &["helm", "remove replicas"]);
    assert_mentions(&as_admin(&env, "list --problems").await.1, &["ZeroReplicasApplied"]);

    env.shell(&format!(
        "sed -i '/ replicas:/d' chart/templates/deployment.yaml; {upgrade}"
    ))
    .await;
    env.wait_replicas("Deployment", "web", 6).await;
    assert_keeps_pods(&env, &upgrade).await;
}

const WITH_HPA: &str = "autoscaling.enabled=true,autoscaling.minReplicas=4";

#[rstest]
#[case::own_chart("own-chart", "rm chart/templates/hpa.yaml", marked("helm-switch-over"))]
#[case::third_party_chart("third-party", "true", marked("helm-disable-hpa"))]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn switch_over_from_the_charts_hpa_keeps_every_pod(
    #[case] name: &str,
    #[case] edit: &str,
    #[case] steps: Vec<String>,
) {
    let env = install(name, WITH_HPA, 4).await;
    let _operator = env.operator().await;
    autoscale(&env).await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    let upgrade = steps.concat();
    assert_keeps_pods(&env, &format!("{edit}; {upgrade}")).await;
    set_load_of(&env, 5);
    env.wait_replicas("Deployment", "web", 5).await;
    assert_keeps_pods(&env, &upgrade).await;
    assert_eq!(counts_until(&env, "web", 5).await, "4 5");
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_workload_regains_its_replicas_after_the_charts_hpa_is_disabled() {
    let env = install("disabled", WITH_HPA, 4).await;
    let _operator = env.operator().await;
    autoscale(&env).await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.shell("helm upgrade web ./chart --reuse-values --set autoscaling.enabled=false")
        .await;
    env.wait_replicas("Deployment", "web", 4).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&counts_until(&env, "web", 4).await, &["1"]);
}
