//! The operator's request queue, when more scale changes are due than it can send at once (R28).

use acceptance::docs::marked;
use autoscaler_testkit::wait::eventually;
use futures::future::join_all;

use crate::gated::GatedEnv;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

/// The maximum number of API requests that the operator has in flight.
const SLOTS: usize = 16;

#[tokio::test]
async fn r28_autoscaler_whose_write_is_queued_writes_only_its_newest_replica_count() {
    let gated = GatedEnv::closed("queue").await;
    let names: Vec<_> = (0..SLOTS + 4).map(|number| format!("web{number}")).collect();
    let env = &gated.env;
    env.set_load(200.0).await;
    join_all(names.iter().map(|name| env.create_workload("StatefulSet", name, 1))).await;
    // The operator samples its queue once a second. Autoscalers that leave the queue once a second, to evaluate, could
    // be absent from every sample.
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3\n");
    join_all(
        names
            .iter()
            .map(|name| env.apply_autoscaler(name, "StatefulSet", name, &spec)),
    )
    .await;
    let mark = env.mark();
    let operator = env.operator().await;
    // Every slot holds a write at the gate. The operator logs the overload once, with the queue lengths as fields.
    let log = || std::fs::read_to_string(operator.process.log_path()).unwrap();
    let overloads = || {
        log()
            .lines()
            .filter(|line| line.contains("WARN") && line.contains("scale_up"))
            .count()
    };
    eventually("the overload is logged", DEADLINE, || async {
        let waiting = operator
            .metric("metric_autoscaler_api_queue_requests", "scale_up")
            .await;
        overloads() > 0 && waiting > 0.0
    })
    .await;
    env.set_load(300.0).await;
    eventually("the four queued autoscalers recommend 3", DEADLINE, || async {
        let (_, text) = operator.get("/metrics").await.unwrap();
        let wants_three = |line: &&str| line.starts_with("metric_autoscaler_desired_replicas") && line.ends_with(" 3");
        text.lines().filter(wants_three).count() == 4
    })
    .await;
    gated.open();
    join_all(names.iter().map(|name| env.wait_wanted("StatefulSet", name, 3))).await;

    let mut requests = env.requests_since(mark).await;
    requests.retain(|request| request.resource == "statefulsets" && !request.name.is_empty());
    let written = |size| {
        requests
            .iter()
            .filter(|it| (it.replicas, it.code) == (Some(size), 200))
            .count()
    };
    assert_eq!(
        (written(2), written(3)),
        (SLOTS, names.len()),
        "{requests:#?}\n{}",
        log()
    );
    let patches = requests.iter().filter(|request| request.verb == "patch");
    assert_eq!(patches.count(), SLOTS + names.len(), "{requests:#?}");
    assert_eq!(overloads(), 1, "{}", log());
    assert!(
        operator.metric("metric_autoscaler_scale_writes_total", "failed").await < 1.0,
        "{}",
        log()
    );
}

#[tokio::test]
async fn r20_scaling_a_target_needs_only_one_api_request() {
    let env = TestEnv::new("one-request").await;
    env.set_load(300.0).await;
    env.workload("StatefulSet", "web", 1).await;
    let _operator = env.operator().await;
    let mark = env.mark();
    // Allow only one evaluation, because a later one would read the target if the watch is behind.
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n");
    env.apply_autoscaler("web", "StatefulSet", "web", &spec).await;
    env.wait_condition("web", "AbleToScale", "True", "SucceededRescale")
        .await;
    let requests = env.requests_since(mark).await;
    let of_the_target = requests
        .iter()
        .filter(|it| it.resource == "statefulsets" && !it.name.is_empty());
    assert_eq!(of_the_target.map(|it| it.verb.as_str()).collect::<Vec<_>>(), ["patch"]);
}

/// The API server reports the priority level of each request in a response header.
#[tokio::test]
async fn r28_only_lease_requests_get_the_leader_election_priority_level() {
    let env = TestEnv::new("flow").await;
    let schema = include_str!("../../../config/priority/flow_schema.yaml")
        .replacen(
            "name: metric-autoscaler\n",
            &format!("name: {}\n", env.cluster_name()),
            1,
        )
        .replace("namespace: metric-autoscaler", &format!("namespace: {}", env.namespace));
    env.plane.apply(&schema).await.unwrap();
    let level = "get prioritylevelconfiguration leader-election -ojsonpath={.metadata.uid}";
    let level = env.typed(level, "").await.unwrap();
    let token =
        env.plane
            .service_account_token(&env.namespace, "metric-autoscaler", std::time::Duration::from_hours(1));
    let client = env.plane.client_for_token(&token.await.unwrap());
    let is_on_the_level = async |group: &str, object: &str| {
        let path = format!("/apis/{group}/v1/namespaces/{}/{object}", env.namespace);
        let request = axum::http::Request::get(path).body(Vec::new().into()).unwrap();
        client.send(request).await.unwrap().headers()["x-kubernetes-pf-prioritylevel-uid"] == level
    };
    let lease = || is_on_the_level("coordination.k8s.io", "leases/metric-autoscaler");
    eventually("the lease has the level of leader election", DEADLINE, lease).await;
    assert!(!is_on_the_level("apps", "deployments/web").await);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn quota_of_the_guide_limits_the_autoscalers_of_a_namespace() {
    let env = TestEnv::new("quota").await;
    let command = marked("autoscaler-quota").remove(0);
    env.shell(&command.replace("shop", &env.namespace).replace("=100", "=1"))
        .await;
    let manifest = |name| env.autoscaler_manifest(name, "Deployment", name, &env.default_spec(""));
    let (first, second) = (manifest("first"), manifest("second"));
    // The quota controller finds a new CRD within 30 s, and the API server rejects its objects until then.
    eventually("the quota has a status", DEADLINE, || env.typed("create -f -", &first)).await;
    let refusal = env.typed("create -f -", &second).await.unwrap_err();
    assert_mentions(&refusal, &["exceeded quota"]);
}
