//! The recipes of `docs/guide/gitops.md`, with real Flagger and real Argo Rollouts.

use std::time::Duration;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::delivery::{argo_rollouts, flagger};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{counts_until, on_own_plane};
use crate::brokers;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

/// The series that the recipes read. A replica serves 50.
const REQUESTS: &str = "requests_in_flight";

const ROLLOUT_RULE: &str =
    "{apiGroups: [argoproj.io], resources: [rollouts, rollouts/scale], verbs: [get, list, watch, patch]}";

async fn wait_phase(env: &TestEnv, kind: &str, phase: &str) {
    eventually(&format!("the {kind} is {phase}"), Duration::from_mins(3), || async {
        let status = env.api(kind).get("web").await.unwrap().data["status"].take();
        (status["phase"] == phase).then_some(()).ok_or(status.to_string())
    })
    .await;
}

/// Runs a release under a load for 6 replicas, and then raises and lowers the load. Returns the primary's counts.
async fn release_with_flagger(env: &TestEnv, has_autoscaler_ref: bool) -> String {
    env.exporter.set(REQUESTS, 290.0);
    env.workload("Deployment", "web", 2).await;
    let recipe = marked("flagger")[0].replace("shop", &env.namespace);
    let [hpa, mut canary, mut ours]: [Value; 3] = serde_saphyr::from_multiple(&recipe).unwrap().try_into().unwrap();
    if has_autoscaler_ref {
        env.typed("create -f -", &hpa.to_string()).await.unwrap();
    } else {
        canary["spec"]["autoscalerRef"].take();
    }
    env.typed("create -f -", &canary.to_string()).await.unwrap();
    wait_phase(env, "Canary", "Initialized").await;
    let operator = env.operator().await;
    let opt_out = ours["spec"].as_object_mut().unwrap().remove("ownerCheck");
    env.create(&env.beta("Deployment", "web", ours["spec"].take())).await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "False", "TargetManaged").await,
        &["Canary web", "ownerCheck"],
    );
    env.edit("web", json!({"spec": {"ownerCheck": opt_out}})).await;
    env.wait_replicas("Deployment", "web-primary", 6).await;

    // As a deployment tool does, the second form also applies the manifest's replica count.
    let replicas = if has_autoscaler_ref { 0 } else { 2 };
    let containers = json!([{"name": "main", "image": "next"}]);
    let patch = json!({"spec": {"replicas": replicas, "template": {"spec": {"containers": containers}}}});
    env.shell(&format!("kubectl patch deployment web -p '{patch}'")).await;
    wait_phase(env, "Canary", "Succeeded").await;
    let image = env
        .shell("kubectl get deployment web-primary -o jsonpath={..image}")
        .await;
    assert_eq!(image, "next");
    operator.wait_evaluations(2).await;
    env.exporter.set(REQUESTS, 440.0);
    env.wait_replicas("Deployment", "web-primary", 9).await;
    env.exporter.set(REQUESTS, 140.0);
    counts_until(env, "web", 3).await
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_flaggers_primary_follows_its_load_through_a_promotion() {
    let recipe = on_own_plane("flagger").await;
    let plain = TestEnv::on(&recipe.plane, "flagger-plain").await;
    let _flagger = flagger(&recipe.plane, &recipe.prometheus.url()).await.unwrap();
    let counts = tokio::join!(release_with_flagger(&recipe, true), release_with_flagger(&plain, false));
    assert_eq!(counts.0, "2 6 9 3");
    // Without the HPA, the promotion copies the canary's count, and the operator corrects it.
    assert_eq!(counts.1, "2 6 [2] 6 9 3");
    assert_mentions(
        plain.events("web", "ReplicasReset").await[0].message.as_ref().unwrap(),
        &["flagger", "6 to 2"],
    );
}

/// Waits until the Rollout's `ReplicaSet`s have these Ready pods, the oldest first.
async fn wait_split(env: &TestEnv, expected: &str) {
    let command = "get replicasets --sort-by=.metadata.annotations.rollout\\.argoproj\\.io/revision -o jsonpath={.items[*].status.readyReplicas}";
    eventually(
        &format!("the versions have {expected} pods"),
        Duration::from_mins(1),
        || async {
            let split = env.typed(command, "").await?;
            (split == expected).then_some(()).ok_or(split)
        },
    )
    .await;
    println!("{}: the versions have {expected} pods", env.namespace);
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn argo_rollout_follows_its_load_through_a_canary_release() {
    let env = on_own_plane("argo").await;
    let _argo = argo_rollouts(&env.plane).await.unwrap();
    brokers::grant(&env, &[ROLLOUT_RULE]).await;
    let mut rollout: Value = serde_saphyr::from_str(&env.workload_manifest("Deployment", "web", 1)).unwrap();
    let spec = json!({"replicas": null, "strategy": {"canary": {"steps": [{"setWeight": 25}, {"pause": {}}]}}});
    json_patch::merge(
        &mut rollout,
        &json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "spec": spec}),
    );
    env.create(&rollout.to_string()).await;
    wait_split(&env, "1").await;
    env.exporter.set(REQUESTS, 200.0);
    env.prometheus
        .wait_for(&format!("{REQUESTS}{{namespace='{}'}}", env.namespace), |_| true)
        .await;
    let _operator = env.operator().await;
    let mut spec = spec_of(&marked("argo-rollouts"), &env.namespace);
    let at_once = json!({"policies": [{"type": "Pods", "value": 20, "periodSeconds": 1}]});
    spec["behavior"] = json!({"scaleUp": at_once, "scaleDown": {"stabilizationWindowSeconds": 0}});
    env.create(&env.beta("Rollout", "web", spec)).await;
    wait_split(&env, "4").await;

    let release = r#"[{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "next"}]"#;
    env.shell(&format!("kubectl patch rollout web --type=json -p '{release}'"))
        .await;
    wait_phase(&env, "Rollout", "Paused").await;
    wait_split(&env, "3 1").await;
    for (requests, split) in [(400.0, "6 2"), (600.0, "9 3"), (400.0, "6 2")] {
        env.exporter.set(REQUESTS, requests);
        wait_split(&env, split).await;
    }
    // This is what `kubectl argo rollouts promote` sends.
    env.shell(
        r#"kubectl patch rollout web --subresource=status --type=merge -p '{"status": {"pauseConditions": null}}'"#,
    )
    .await;
    wait_phase(&env, "Rollout", "Healthy").await;
    wait_split(&env, "8").await;
    assert_eq!(counts_until(&env, "web", 8).await, "1 4 8 12 8");
}

/// A Rollout of ten pods, each of which is scraped, under the autoscaler of the guide without its window.
struct TenPods {
    env: TestEnv,
    pods: Vec<(String, Exporter)>,
    operator: Operator,
}

impl TenPods {
    async fn start(beside: &TestEnv, name: &str, strategy: Value) -> Self {
        let env = TestEnv::on(&beside.plane, name).await;
        brokers::grant(&env, &[ROLLOUT_RULE]).await;
        let mut rollout: Value = serde_saphyr::from_str(&env.workload_manifest("Deployment", "web", 10)).unwrap();
        env.typed("create service clusterip web --tcp=80", "").await.unwrap();
        let patch = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "spec": {"strategy": strategy}});
        json_patch::merge(&mut rollout, &patch);
        env.create(&rollout.to_string()).await;
        wait_ready_replicas(&env, "10").await;
        let pods = scrape_new_pods(&env, &[], 48.0).await;
        let total = format!("sum({REQUESTS}{{namespace='{}'}})", env.namespace);
        env.prometheus.wait_for(&total, |total| total > 470.0).await;
        let operator = env.operator().await;
        env.create(&env.beta("Rollout", "web", spec_of(&marked("argo-rollouts"), &env.namespace)))
            .await;
        env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
        Self { env, pods, operator }
    }

    /// Makes the first pods unready, and waits until the Rollout and the operator have noticed.
    async fn turn_unready(&self, count: usize, reported: &str) {
        let status = crate::data::suppliers::failing_status();
        for (pod, _) in &self.pods[..count] {
            let command = format!("patch pod {pod} --subresource=status -p {status}");
            self.env.typed(&command, "").await.unwrap();
        }
        wait_ready_replicas(&self.env, reported).await;
        self.operator.wait_evaluations(2).await;
    }
}

/// Starts an exporter with this load for each pod that is not among `known`.
async fn scrape_new_pods(env: &TestEnv, known: &[(String, Exporter)], load: f64) -> Vec<(String, Exporter)> {
    let names = env
        .typed("get pods -o jsonpath={.items[*].metadata.name}", "")
        .await
        .unwrap();
    let mut pods = Vec::new();
    for pod in names.split(' ').filter(|pod| known.iter().all(|(name, _)| name != pod)) {
        let (exporter, labels) = (Exporter::start(), [("namespace", env.namespace.as_str()), ("pod", pod)]);
        exporter.set(REQUESTS, load);
        let job = format!("{}-web", env.namespace);
        env.prometheus.add_target(&job, exporter.address(), &labels).unwrap();
        pods.push((pod.to_owned(), exporter));
    }
    pods
}

async fn wait_ready_replicas(env: &TestEnv, expected: &str) {
    eventually(&format!("readyReplicas is {expected:?}"), DEADLINE, || async {
        let ready = env
            .typed("get rollout web -o jsonpath={.status.readyReplicas}", "")
            .await?;
        (ready == expected).then_some(()).ok_or(ready)
    })
    .await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r2_outage_does_not_shrink_an_argo_rollout_and_one_crashed_pod_does_not_hold_it() {
    let env = on_own_plane("argo-outage").await;
    let _argo = argo_rollouts(&env.plane).await.unwrap();
    // Argo Rollouts omits `readyReplicas` when it is 0.
    for (name, unready, reported) in [("most", 8, "2"), ("all", 10, "")] {
        let web = TenPods::start(&env, name, json!({"canary": {}})).await;
        web.turn_unready(unready, reported).await;
        for (_, exporter) in &web.pods[..unready] {
            exporter.set(REQUESTS, 0.0);
        }
        let terms = ["instead of", "10 replicas stay", "fewer than half"];
        web.env.wait_summary_mentions("web", &terms).await;
        web.operator.wait_evaluations(5).await;
        assert_eq!(counts_until(&web.env, "web", 10).await, "10");
    }

    let web = TenPods::start(&env, "crashed", json!({"canary": {}})).await;
    web.pods[0].1.fail(true);
    web.turn_unready(1, "9").await;
    for (_, exporter) in &web.pods {
        exporter.set(REQUESTS, 10.0);
    }
    // As in a Deployment, the crashed pod counts as one more replica until it is removed.
    eventually("a scale-down", DEADLINE, || async {
        web.env.replicas("Rollout", "web").await <= 3
    })
    .await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r2_pods_of_a_blue_green_preview_do_not_hide_failed_scrapes() {
    let env = on_own_plane("argo-preview").await;
    let _argo = argo_rollouts(&env.plane).await.unwrap();
    let strategy = json!({"blueGreen": {"activeService": "web", "autoPromotionEnabled": false}});
    let web = TenPods::start(&env, "preview", strategy).await;
    let release = r#"[{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "next"}]"#;
    web.env
        .shell(&format!("kubectl patch rollout web --type=json -p '{release}'"))
        .await;
    wait_split(&web.env, "10 10").await;
    let preview = scrape_new_pods(&web.env, &web.pods, 0.0).await;
    let series = format!("count({REQUESTS}{{namespace='{}'}})", web.env.namespace);
    web.env.prometheus.wait_for(&series, |count| count > 19.0).await;

    for (_, exporter) in &web.pods[..8] {
        exporter.fail(true);
    }
    web.env.wait_summary_mentions("web", &["8 of the target's pods"]).await;
    web.operator.wait_evaluations(5).await;
    assert_eq!(counts_until(&web.env, "web", 10).await, "10");

    // Failed scrapes of the preview hold nothing.
    for (_, exporter) in &preview {
        exporter.fail(true);
    }
    for (_, exporter) in &web.pods {
        exporter.set(REQUESTS, 14.0);
        exporter.fail(false);
    }
    web.env.wait_wanted("Rollout", "web", 3).await;
}
