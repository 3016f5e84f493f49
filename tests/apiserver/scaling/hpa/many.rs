//! The operator requests pod metrics once per namespace and interval, however many autoscalers use CPU. The HPA sends
//! one request for each autoscaler. Set `AUTOSCALERS=1000` and `RUST_TEST_NOCAPTURE=1` to measure a large cluster.

use std::time::{Duration, Instant};

use autoscaler_testkit::metrics_api::Answer;
use autoscaler_testkit::process::ProcessSpec;
use autoscaler_testkit::wait::eventually_slowly;
use futures::future::join_all;
use serde_json::json;

use super::{cpu, pod_usage};
use crate::second_plane::SecondPlane;
use crate::shared::operator_binary;
use crate::test_env::{Operator, TestEnv};

const NAMESPACES: u32 = 10;
const ROUNDS: u32 = 4;
const TIMEOUT: Duration = Duration::from_mins(10);

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r26_autoscalers_in_one_namespace_share_one_request_for_cpu_usage() {
    let count: u32 = std::env::var("AUTOSCALERS").map_or(50, |count| count.parse().unwrap());
    let interval = (count / 25).clamp(2, 15);
    // The test needs its own control plane, because this operator watches all namespaces.
    let SecondPlane { plane, metrics, .. } = &Box::pin(SecondPlane::start()).await;
    let fill = async |_| {
        let env = TestEnv::on(plane, "many").await;
        let mut usage = Vec::new();
        for name in (0..count / NAMESPACES).map(|number| format!("web{number}")) {
            let mut fields = cpu();
            fields["intervalSeconds"] = json!(interval);
            env.create_set_with_requests(&name, 1, &["app"]).await;
            env.create(&env.beta("StatefulSet", &name, fields)).await;
            usage.extend(pod_usage(&name, 1, &["app"], ["500m", "1Mi"]));
        }
        env.serve(move |_| Answer::Usage(usage.clone()));
    };
    join_all((0..NAMESPACES).map(fill)).await;
    let spec = ProcessSpec::new("operator", operator_binary(), plane.directory().join("operator.log"))
        .args(["--kubeconfig", &plane.kubeconfig_path().display().to_string()])
        .args(["--lease-namespace=default", "--min-interval=1"]);
    let operator = Operator::spawn(spec).unwrap();
    eventually_slowly("all are measured", TIMEOUT, || async {
        let ready = r#"type="Ready",status="True",reason="ValidMetricFound""#;
        operator.metric("metric_autoscaler_condition", ready).await >= f64::from(count)
    })
    .await;

    let (began, before) = (Instant::now(), metrics.count(|_| true));
    for _ in 0..ROUNDS {
        operator.wait_evaluations(count).await;
    }
    let requests = f64::from(u32::try_from(metrics.count(|_| true) - before).unwrap());
    let intervals = began.elapsed().as_secs_f64() / f64::from(interval);
    println!(
        "{count} autoscalers in {NAMESPACES} namespaces: {requests} requests in {intervals:.1} intervals of {interval} s"
    );
    // A response is cached for 90% of an interval, and one request may already have been in flight.
    assert!(requests > 0.0 && requests <= f64::from(NAMESPACES) * (intervals / 0.9 + 2.0));
}
