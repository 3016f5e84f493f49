//! When the operator watches pods, and with how many watches (R24), according to the API server's audit log.

use autoscaler_testkit::audit::Mark;
use autoscaler_testkit::wait::eventually;
use kube::api::DeleteParams;
use rstest::rstest;
use serde_json::json;

use super::{LOAD, autoscale, set};
use crate::test_env::{DEADLINE, TestEnv};

/// Returns the verbs of the operator's requests for pods since `mark`.
async fn pod_verbs(env: &TestEnv, mark: Mark) -> Vec<String> {
    let mut requests = env.all_requests_since(mark).await;
    requests.retain(|request| request.resource == "pods");
    requests.into_iter().map(|request| request.verb).collect()
}

/// Waits until the autoscaler has evaluated the per-pod metric of its current spec. The reading is `Failed` as long as
/// the pods are unknown.
async fn knows_pods(env: &TestEnv, name: &str) {
    let generation = env
        .api(autoscaler_api::KIND)
        .get(name)
        .await
        .unwrap()
        .metadata
        .generation;
    env.wait_status(name, "the per-pod metric is evaluated", |status| {
        let metric = status.current_metrics.first()?;
        (status.observed_generation == generation && metric.reading != "Failed").then_some(())
    })
    .await;
}

/// Returns how many of the pod watches that were opened since `mark` are still open.
async fn open_watches(env: &TestEnv, mark: Mark) -> usize {
    let ended = env.watches_ended_since(mark);
    let ended = ended.iter().filter(|request| request.resource == "pods").count();
    let begun = pod_verbs(env, mark).await;
    begun.iter().filter(|verb| *verb == "watch").count() - ended
}

async fn wait_open_watches(env: &TestEnv, mark: Mark, count: usize) {
    eventually(&format!("{count} watches of pods"), DEADLINE, || async {
        let open = open_watches(env, mark).await;
        (open == count).then_some(()).ok_or(open)
    })
    .await;
}

#[tokio::test]
async fn r24_pods_are_not_watched_without_a_per_pod_metric() {
    let env = TestEnv::new("pods").await;
    env.set_load(200.0).await;
    env.workload("StatefulSet", "web", 2).await;
    set(&env, "web-0", 100.0).await;
    let mark = env.mark();
    let _operator = env.operator().await;
    env.autoscale("web", "StatefulSet", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(pod_verbs(&env, mark).await, Vec::<String>::new());

    let per_pod = json!({"spec": {"metrics": [{
        "name": "load",
        "prometheus": {"query": LOAD, "perPod": {}},
        "target": {"averageValue": 100},
    }]}});
    env.edit("web", per_pod).await;
    knows_pods(&env, "web").await;
    let verbs = pod_verbs(&env, mark).await;
    assert!(verbs.contains(&"list".to_owned()), "{verbs:?}");
}

/// A reason why an autoscaler no longer needs to watch pods.
#[derive(Debug)]
enum End {
    Edit,
    Pause,
    Deletion,
}

#[rstest]
#[case(End::Edit)]
#[case(End::Pause)]
#[case(End::Deletion)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r24_pod_watch_ends_when_no_autoscaler_needs_it(#[case] end: End) {
    let env = TestEnv::new("pods").await;
    for name in ["other", "web"] {
        env.workload("Deployment", name, 1).await;
    }
    let mark = env.mark();
    let operator = env.operator().await;
    for name in ["other", "web"] {
        autoscale(&env, "Deployment", name, "").await;
        knows_pods(&env, name).await;
    }
    env.autoscalers()
        .delete("other", &DeleteParams::default())
        .await
        .unwrap();
    operator.wait_evaluations(3).await;
    wait_open_watches(&env, mark, 1).await;

    match end {
        End::Edit => {
            let metrics = json!({"spec": {"metrics": [{
                "name": "load",
                "prometheus": {"query": env.load()},
                "target": {"averageValue": 100},
            }]}});
            env.edit("web", metrics).await;
        }
        End::Pause => env.edit("web", json!({"spec": {"mode": "Paused"}})).await,
        End::Deletion => drop(env.autoscalers().delete("web", &DeleteParams::default()).await.unwrap()),
    }
    wait_open_watches(&env, mark, 0).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r24_autoscalers_in_one_namespace_share_one_pod_watch() {
    const MANY: u32 = 10;
    let env = TestEnv::new("pods").await;
    let names: Vec<String> = (0..MANY).map(|number| format!("web-{number}")).collect();
    for name in &names {
        env.create_workload("StatefulSet", name, 1).await;
        let series = format!("{LOAD}{{namespace=\"{}\",pod=\"{name}-0\"}}", env.namespace);
        env.exporter.set(&series, 100.0);
    }
    for name in &names {
        env.wait_replicas("StatefulSet", name, 1).await;
        set(&env, &format!("{name}-0"), 100.0).await;
    }
    let mark = env.mark();
    let operator = env.operator().await;
    for name in &names {
        autoscale(&env, "StatefulSet", name, "").await;
    }
    for name in &names {
        knows_pods(&env, name).await;
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
    }
    operator.wait_evaluations(2 * MANY).await;
    let settled = env.mark();
    operator.wait_evaluations(3 * MANY).await;
    assert_eq!(env.requests_since(settled).await, []);
    wait_open_watches(&env, mark, 1).await;
    let verbs = pod_verbs(&env, mark).await;
    let times = |verb: &str| verbs.iter().filter(|seen| *seen == verb).count();
    let (lists, watches) = (times("list"), times("watch"));
    assert!((1..=names.len()).contains(&lists), "{lists} lists");
    assert!(watches <= lists + 2, "{watches} watches after {lists} lists");
}
