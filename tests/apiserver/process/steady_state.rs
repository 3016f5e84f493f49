//! In a steady state, the operator sends no API requests except for the Lease and its watches (R24).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use autoscaler_api::Autoscaler;
use autoscaler_testkit::exporter::Shape;
use autoscaler_testkit::wait::eventually;
use kube::api::ListParams;

use crate::operator::SHORT_LEASE;
use crate::test_env::{DEADLINE, LOAD, TestEnv};

/// The number of evaluations for which a test observes the steady state.
const MANY: usize = 24;

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn constant_metric_causes_no_api_requests_except_lease_renewals() {
    let env = TestEnv::new("constant").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    env.workload("StatefulSet", "db", 2).await;
    let _operator = env.operator_with("operator", SHORT_LEASE).await;
    let windowed = env
        .default_spec("  cooldown: {scaleUpSeconds: 5, scaleDownSeconds: 5}\n")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 10");
    env.apply_autoscaler("web", "Deployment", "web", &windowed).await;
    env.apply_autoscaler("db", "StatefulSet", "db", &windowed).await;
    env.wait_replicas("Deployment", "web", 3).await;
    env.wait_replicas("StatefulSet", "db", 3).await;
    // Let the writes that follow the scale-up finish.
    env.wait_evaluations(MANY).await;

    let mark = env.mark();
    env.wait_evaluations(MANY).await;
    assert_eq!(env.requests_since(mark).await, []);
    eventually("the lease is renewed", DEADLINE, || async {
        let kept = env.all_requests_since(mark).await;
        let is_renewed = kept.iter().any(|request| request.verb == "update");
        is_renewed.then_some(()).ok_or(format!("{kept:?}"))
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn noise_within_the_tolerance_causes_only_a_few_status_writes() {
    const WINDOW: u64 = 60;
    let env = TestEnv::new("noise").await;
    env.set_load(400.0).await;
    env.workload("Deployment", "web", 4).await;
    let _operator = env.operator().await;
    let spec = env
        .default_spec("")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 60");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    let noise = Shape::Sinusoid {
        middle: 400.0,
        amplitude: 20.0,
        period: Duration::from_secs(7),
    };
    env.exporter.set_shape(LOAD, noise);
    env.prometheus
        .wait_for(&env.load(), |seen| (seen - 400.0).abs() > 10.0)
        .await;

    let (mark, began) = (env.mark(), Instant::now());
    env.wait_evaluations(MANY).await;
    let took = began.elapsed().as_secs();
    let requests = env.requests_since(mark).await;
    let (statuses, others): (Vec<_>, Vec<_>) = requests
        .into_iter()
        .partition(|request| request.subresource == "status");
    assert_eq!(others, []);
    let allowed = usize::try_from(took / (WINDOW / 10)).unwrap() + 1;
    assert!(statuses.len() <= allowed, "{} statuses in {took} s", statuses.len());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn api_requests_in_a_steady_state_do_not_grow_with_the_number_of_autoscalers() {
    let env = TestEnv::new("many").await;
    env.set_load(100.0).await;
    let (mark, began) = (env.mark(), Instant::now());
    let operator = env.operator().await;

    let mut steady = Vec::new();
    for numbers in [0..3, 3..30] {
        let count = numbers.end;
        for number in numbers {
            let name = format!("web-{number}");
            env.create_workload("Deployment", &name, 1).await;
            env.apply_autoscaler(&name, "Deployment", &name, &env.default_spec(""))
                .await;
        }
        wait_all_ready(&env, count).await;
        // Wait for several evaluations of each autoscaler, so that the writes after the first one have finished.
        operator.wait_evaluations(8 * count).await;
        let settled = env.mark();
        operator.wait_evaluations(12 * count).await;
        steady.push(env.requests_since(settled).await);
    }
    assert_eq!(steady, [Vec::new(), Vec::new()]);

    // There is one watch per kind, however many objects exist. The API server may end a watch early, for example if its
    // cache is behind the list, so allow two restarts beside the regular one every 40 s (R43).
    let mut watches = BTreeMap::new();
    let requests = env.all_requests_since(mark).await;
    let allowed = 3 + began.elapsed().as_secs() / 40;
    for request in requests.into_iter().filter(|request| request.verb == "watch") {
        *watches.entry(request.resource).or_insert(0) += 1;
    }
    assert!(watches.contains_key("deployments"), "{watches:?}");
    assert!(watches.values().all(|count| *count <= allowed), "{watches:?}");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn rapid_edits_are_evaluated_at_most_once_per_min_interval() {
    const ALLOWED: u64 = 20;
    const EDITS: u64 = 20;
    let env = TestEnv::new("edits").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 3).await;
    let (began, interval) = (Instant::now(), ALLOWED.to_string());
    let _operator = env.operator_with("operator", &["--min-interval", &interval]).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    for edit in 0..EDITS {
        env.edit("web", serde_json::json!({"spec": {"maxReplicas": 10 + edit}}))
            .await;
    }
    env.wait_status("web", "the last edit is seen", |status| {
        (status.observed_generation == Some(1 + i64::try_from(EDITS - 1).unwrap())).then_some(())
    })
    .await;
    let sent = env.proxy.queries().len();
    let allowed = usize::try_from(2 + began.elapsed().as_secs() / ALLOWED).unwrap();
    assert!(sent <= allowed, "{sent} queries, {allowed} allowed");
}

async fn wait_all_ready(env: &TestEnv, count: u32) {
    let count = usize::try_from(count).unwrap();
    eventually(&format!("{count} autoscalers are ready"), DEADLINE, || async {
        let listed = env.autoscalers().list(&ListParams::default()).await.unwrap();
        let ready = listed.items.iter().filter(|autoscaler| is_ready(autoscaler)).count();
        (ready == count).then_some(()).ok_or(ready)
    })
    .await;
}

fn is_ready(autoscaler: &Autoscaler) -> bool {
    let conditions = autoscaler.status.iter().flat_map(|status| &status.conditions);
    conditions.into_iter().any(|condition| {
        condition.type_ == "Ready" && condition.status == "True" && condition.reason != "NoUsableMetric"
    })
}
