//! An autoscaler that waits writes no status, although a value in its message keeps changing (R24). This covers the waits
//! with and without `spec.membership`.

use std::time::{Duration, Instant};

use autoscaler_api::conditions::reason;
use autoscaler_testkit::exporter::Shape;
use rstest::rstest;
use serde_json::{Value, json};

use crate::membership::crash_case::install_profile;
use crate::membership::member_cluster::MemberCluster;
use crate::test_env::{LOAD, Operator, TestEnv};

/// Asserts that the operator writes the status at most once a minute.
pub(crate) async fn assert_rests(env: &TestEnv, operator: &Operator) {
    // Let the writes at the start of the wait finish.
    operator.wait_evaluations(5).await;
    let (mark, began) = (env.mark(), Instant::now());
    operator.wait_evaluations(20).await;
    let requests = env.requests_since(mark).await;
    let writes = requests.iter().filter(|it| it.subresource == "status").count();
    let seconds = began.elapsed().as_secs();
    println!("{writes} status writes in {seconds} s");
    let summary = env.status("broker").await.summary.unwrap_or_default();
    assert!(
        writes as u64 <= 1 + seconds / 60,
        "{writes} writes in {seconds} s: {summary}"
    );
}

/// Makes a gauge move by a sixth around `middle`.
fn wobble(env: &TestEnv, series: &str, middle: f64) {
    let shape = Shape::Sinusoid {
        middle,
        amplitude: middle / 6.0,
        period: Duration::from_secs(7),
    };
    env.exporter.set_shape(series, shape);
}

enum Wait {
    /// A limit in the spec of an autoscaler with 3 replicas, and the load.
    Limit(Value, f64),
    Rollout,
    UnreadyPods,
    Gate,
    /// A leave that cannot begin, beside a changing `progress`.
    Progress,
}

fn hourly(direction: &str) -> Value {
    json!({"behavior": {direction: {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 1800}]}}})
}

fn query(name: &str) -> String {
    format!("sum({name}{{namespace='$NS'}})")
}

#[rstest]
#[case::window(Wait::Limit(json!({"behavior": {"scaleDown": {"stabilizationWindowSeconds": 3600}}}), 60.0))]
#[case::cooldown(Wait::Limit(json!({"cooldown": {"scaleDownSeconds": 3600}}), 60.0))]
#[case::policy_down(Wait::Limit(hourly("scaleDown"), 60.0))]
#[case::policy_up(Wait::Limit(hourly("scaleUp"), 740.0))]
#[case::maximum(Wait::Limit(json!({"maxReplicas": 3}), 740.0))]
#[case::cap(Wait::Limit(json!({"maxReplicasFrom": {"query": query("other")}}), 740.0))]
#[case::idle_time(Wait::Limit(json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 3600}}), 6.0))]
#[case::missing_metric(Wait::Limit(json!({"metrics": [metric("load"), metric("absent")]}), 60.0))]
#[case::rollout(Wait::Rollout)]
#[case::unready_pods(Wait::UnreadyPods)]
#[case::gate(Wait::Gate)]
#[case::progress(Wait::Progress)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn r24_waiting_autoscaler_does_not_write(#[case] wait: Wait) {
    let (more, load) = match &wait {
        Wait::Limit(more, load) => (more.clone(), *load),
        Wait::Rollout | Wait::UnreadyPods => (json!({}), 300.0),
        Wait::Gate | Wait::Progress => return leave_waits(matches!(wait, Wait::Progress)).await,
    };
    let env = TestEnv::with_profiles("resting").await;
    env.create(&env.workload_manifest("Deployment", "broker", 3)).await;
    env.wait_replicas("Deployment", "broker", 3).await;
    wobble(&env, "other", 2.5);
    env.set_load(load).await;
    let operator = env.operator().await;
    let mut spec = json!({"metrics": [metric("load")]});
    json_patch::merge(&mut spec, &more);
    env.create(&env.beta("Deployment", "broker", spec).replace("$NS", &env.namespace))
        .await;
    operator.wait_evaluations(3).await;
    match wait {
        Wait::Rollout => stall_rollout(&env).await,
        Wait::UnreadyPods => turn_unready(&env).await,
        _ => {}
    }
    wobble(&env, LOAD, if matches!(wait, Wait::Limit(..)) { load } else { 60.0 });
    env.wait_summary_mentions("broker", &["holding"]).await;
    assert_rests(&env, &operator).await;
}

fn metric(name: &str) -> Value {
    let target = json!({"averageValue": 100});
    json!({"name": name, "prometheus": {"query": query(name)}, "target": target, "activationValue": 10})
}

async fn stall_rollout(env: &TestEnv) {
    let patch = json!({"spec": {"template": {"spec": {"nodeSelector": {"nowhere": "to-be-found"}}}}});
    env.typed(&format!("patch deployment broker -p {patch}"), "")
        .await
        .unwrap();
}

async fn turn_unready(env: &TestEnv) {
    let status = json!({"status": {"conditions": [{"type": "Ready", "status": "False"}]}});
    for pod in env.typed("get pods -o name", "").await.unwrap().lines().take(2) {
        let command = format!("patch {pod} --subresource=status -p {status}");
        env.typed(&command, "").await.unwrap();
    }
}

/// The value of the netsplit gate is extrapolated, so it changes with every check.
async fn leave_waits(has_progress: bool) {
    let cluster = MemberCluster::new("resting", 2).await;
    let env = &cluster.env;
    install_profile(&cluster, 15).await;
    if has_progress {
        let promql = query("other").replace("$NS", &env.namespace);
        let progress = json!({"http": null, "promql": promql, "expr": "value"});
        cluster.edit_profile(json!({"progress": progress})).await;
    }
    wobble(env, "other", 600.0);
    cluster.close_gate().await;
    let operator = env.operator().await;
    cluster.autoscale_by(&env.namespace, 60.0).await;
    cluster.wait_stable("False", reason::GATE_CLOSED).await;
    wobble(env, LOAD, 60.0);
    assert_rests(env, &operator).await;
}
