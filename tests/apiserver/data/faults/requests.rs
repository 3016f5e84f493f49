//! The headers and parameters that the operator sends with each query.

use std::fs;

use autoscaler_testkit::fault_proxy::Recorded;
use autoscaler_testkit::wait::eventually;

use super::workload::{HIGH_LOAD, LOW_LOAD, STEADY_LOAD, SteadyWorkload, shared};
use crate::test_env::{DEADLINE, TestEnv};

#[tokio::test]
async fn r5_queries_never_have_a_time_parameter() {
    let workload = SteadyWorkload::shared("timeless").await;
    workload.begin(workload.spec()).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
    // The proxy has also recorded the queries, probes and proofs of the other tests that have used this operator.
    let requests = shared().await.0.proxy.requests();
    let probes = |request: &&Recorded| request.query().is_some_and(|query| query.contains("timestamp("));
    assert!(requests.iter().filter(probes).count() >= 2);
    for request in requests {
        assert_eq!(request.parameter("time"), None, "{request:?}");
        assert_eq!(request.path, "/api/v1/query");
    }
}

#[tokio::test]
async fn every_request_carries_the_current_token_headers_and_parameters() {
    let env = TestEnv::new("tenant").await;
    let token = env.directory.join("token");
    fs::write(&token, "first-token\n").unwrap();
    let flags = [
        "--prometheus-bearer-token-file",
        &token.display().to_string(),
        "--prometheus-header",
        "X-Scope-OrgID=shop",
        "--prometheus-query-parameter",
        "dedup=true",
    ];
    let operator = env.operator_with("operator", &flags).await;
    let workload = SteadyWorkload::in_env(env, "tenant");
    workload.begin(workload.spec()).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;

    // Replace the file atomically, as the kubelet does.
    let next = workload.env.directory.join("next-token");
    fs::write(&next, "second-token\n").unwrap();
    fs::rename(&next, &token).unwrap();
    let carried = |token: &'static str| {
        let bearer = format!("Bearer {token}");
        move |request: &Recorded| request.header("authorization") == Some(&bearer)
    };
    let latest = || workload.env.proxy.requests().into_iter().next_back();
    eventually("the second token", DEADLINE, async || {
        latest().is_some_and(|request| carried("second-token")(&request))
    })
    .await;
    workload.set_load(STEADY_LOAD).await;
    workload.wait_replicas(3).await;

    let requests = workload.env.proxy.requests();
    let (first, second) = requests.split_at(requests.partition_point(carried("first-token")));
    assert!(
        !first.is_empty() && second.iter().all(carried("second-token")),
        "{requests:#?}"
    );
    for request in requests {
        assert_eq!(request.header("x-scope-orgid"), Some("shop"), "{request:?}");
        assert_eq!(request.parameter("dedup"), Some("true"), "{request:?}");
    }
    let log = fs::read_to_string(operator.process.log_path()).unwrap();
    assert!(!log.contains("first-token") && !log.contains("second-token"), "{log}");
}
