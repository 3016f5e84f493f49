//! The data checks on the monitoring that users have: shared stores, relays and static scrape targets (R2, R25).
//!
//! Each set-up runs with a fault and without one, on a real Prometheus with backfilled series. A StatefulSet `web` has
//! ten replicas, and each replica serves a load of 100.

use std::time::Duration;

use autoscaler_testkit::prometheus::PrometheusOptions;
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{Operator, TestEnv};

const SCRAPE: Duration = Duration::from_secs(15);
const ALL_ALONG: (u64, u64) = (40, 0);
const UNTIL_RECENTLY: (u64, u64) = (40, 10);

/// The series of a set-up. Times are in minutes ago.
#[derive(Default)]
struct Store(PrometheusOptions);

impl Store {
    fn add(&mut self, series: &str, (from, to): (u64, u64), value: f64) {
        let lived = (Duration::from_mins(from), Duration::from_mins(to));
        self.0 = std::mem::take(&mut self.0).with_history_until(series, lived, SCRAPE, move |_| value);
    }

    /// Adds a scrape target with the gauge `load`, which has ended if the scrapes fail.
    fn target(&mut self, labels: &str, load: f64, fails: bool) {
        self.add(&format!("up{{{labels}}}"), ALL_ALONG, f64::from(!fails));
        let lived = if fails { UNTIL_RECENTLY } else { ALL_ALONG };
        self.add(&format!("load{{{labels}}}"), lived, load);
    }

    async fn start(self, query: &str, more: Value) -> (TestEnv, Operator) {
        let env = TestEnv::with_prometheus("suppliers", self.0).await;
        env.workload("StatefulSet", "web", 10).await;
        let operator = env.operator().await;
        let metric = json!({"name": "load", "prometheus": {"query": query}, "target": {"averageValue": 100}});
        let mut spec = json!({"metrics": [metric]});
        json_patch::merge(&mut spec, &more);
        env.create(&env.beta("StatefulSet", "web", spec)).await;
        (env, operator)
    }
}

/// Each set-up returns its query. With the fault the load needs 10 replicas, and without it 3.
type SetUp = fn(&mut Store, bool) -> &'static str;

const fn load_of_a_pod(has_fault: bool) -> f64 {
    if has_fault { 100.0 } else { 30.0 }
}

/// Adds a kubelet as kube-prometheus scrapes it, and the series of these pods.
fn kubelet(store: &mut Store, node: &str, pods: std::ops::Range<u32>, load: f64, fails: bool) {
    let target = |path| format!(r#"job="kubelet",instance="{node}",metrics_path="{path}""#);
    store.add(&format!("up{{{}}}", target("/metrics")), ALL_ALONG, 1.0);
    store.add(&format!("up{{{}}}", target("/cadvisor")), ALL_ALONG, f64::from(!fails));
    for pod in pods {
        let lived = if fails { UNTIL_RECENTLY } else { ALL_ALONG };
        store.add(
            &format!(r#"load{{{},pod="web-{pod}"}}"#, target("/cadvisor")),
            lived,
            load,
        );
    }
}

fn one_path_of_a_kubelet(store: &mut Store, has_fault: bool) -> &'static str {
    kubelet(store, "one", 0..5, load_of_a_pod(has_fault), false);
    kubelet(store, "two", 5..10, load_of_a_pod(has_fault), has_fault);
    "sum(load)"
}

/// Without the fault, the pods of the dead node run on another one.
fn dead_node(store: &mut Store, has_fault: bool) -> &'static str {
    kubelet(store, "one", 0..5, load_of_a_pod(has_fault), false);
    kubelet(store, "dead", 5..10, 100.0, true);
    for pod in (5..10).filter(|_| !has_fault) {
        let labels = format!(r#"job="kubelet",instance="one",metrics_path="/cadvisor",pod="web-{pod}""#);
        store.add(&format!("load{{{labels}}}"), (6, 0), 30.0);
    }
    "sum(load)"
}

/// Each gateway has half of each pod's load, so every pod keeps a series. The first was added later.
fn two_gateways(store: &mut Store, has_fault: bool) -> &'static str {
    let load = load_of_a_pod(has_fault) / 2.0;
    for pod in 0..10 {
        store.add(
            &format!(r#"load{{job="gateway",instance="one",pod="web-{pod}"}}"#),
            (18, 0),
            load,
        );
    }
    kubelet(store, "two", 0..10, load, has_fault);
    "sum(load)"
}

/// The query selects one pod, and an evicted pod stays in `up`. With the fault, seven more are not scraped.
fn leader_beside_an_evicted_pod(store: &mut Store, has_fault: bool) -> &'static str {
    for pod in 0..11 {
        let role = if pod == 0 { "leader" } else { "follower" };
        let labels = format!(r#"job="web",instance="a-{pod}:80",pod="web-{pod}",role="{role}""#);
        store.target(&labels, 300.0, pod == 10 || has_fault && pod > 2);
    }
    r#"sum(load{role="leader"})"#
}

/// Without the fault, the brokers of the other namespace fail.
fn brokers_of_two_namespaces(store: &mut Store, has_fault: bool) -> &'static str {
    for broker in 0..3 {
        let labels = |namespace| format!(r#"job="mq",instance="mq-{broker}:80",namespace="{namespace}""#);
        store.target(&labels("a"), load_of_a_pod(has_fault) * 3.3, has_fault && broker > 0);
        store.target(&labels("b"), 1.0, !has_fault && broker > 0);
    }
    r#"sum(load{namespace="a"})"#
}

/// Without the fault, the pods of the other cluster fail.
fn two_clusters(store: &mut Store, has_fault: bool) -> &'static str {
    for pod in 0..10 {
        let labels = |cluster| format!(r#"job="web",instance="{cluster}-{pod}:80",pod="web-{pod}",site="{cluster}""#);
        store.target(&labels("a"), load_of_a_pod(has_fault), has_fault && pod > 1);
        store.target(&labels("b"), 1.0, !has_fault && pod > 1);
    }
    r#"sum(load{site=~"a|c"})"#
}

/// The query selects one pod of its cluster. With the fault, eight pods are no longer scrape targets.
fn leader_in_two_clusters(store: &mut Store, has_fault: bool) -> &'static str {
    for pod in 0..10 {
        let role = if pod == 0 { "leader" } else { "follower" };
        let labels = |cluster| {
            format!(r#"job="web",instance="{cluster}-{pod}:80",pod="web-{pod}",cluster="{cluster}",role="{role}""#)
        };
        store.target(&labels("b"), 1.0, false);
        if !has_fault || pod < 2 {
            store.target(&labels("a"), if has_fault { 200.0 } else { 300.0 }, false);
        }
    }
    r#"sum(load{cluster="a",role="leader"})"#
}

#[rstest]
#[case::one_path_of_a_kubelet(one_path_of_a_kubelet, "is down, so 5")]
#[case::dead_node(dead_node, "is down, so 5")]
#[case::two_gateways(two_gateways, "is down")]
#[case::brokers_of_two_namespaces(brokers_of_two_namespaces, "is down")]
#[case::leader_beside_an_evicted_pod(leader_beside_an_evicted_pod, "7 of the target's pods")]
#[case::two_clusters(two_clusters, "8 of the target's pods")]
#[case::leader_in_two_clusters(leader_in_two_clusters, "8 of the target's pods")]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_failed_scrapes_keep_the_replicas(
    #[case] set_up: SetUp,
    #[case] cause: &str,
    #[values(true, false)] has_fault: bool,
) {
    let mut store = Store::default();
    let query = set_up(&mut store, has_fault);
    let (env, operator) = store.start(query, json!({})).await;
    if has_fault {
        env.wait_summary_mentions("web", &[cause]).await;
        operator.wait_evaluations(3).await;
        assert_eq!(env.replicas("StatefulSet", "web").await, 10);
    } else {
        scales_quietly_to(&env, &operator, 3).await;
    }
}

async fn scales_quietly_to(env: &TestEnv, operator: &Operator, replicas: u32) {
    env.wait_wanted("StatefulSet", "web", replicas).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, replicas);
    let warnings = "get events --field-selector=type=Warning,involvedObject.kind=MetricAutoscaler -o name";
    assert_eq!(env.typed(warnings, "").await.unwrap(), "");
}

/// Returns the patch that turns a pod unready, as if it had been Ready for a minute. Otherwise it would be starting.
pub(crate) fn failing_status() -> Value {
    let since = jiff::Timestamp::now() + Duration::from_mins(1);
    json!({"status": {"conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": since}]}})
}

/// Makes the first pods with the label `app: web` unready.
pub(crate) async fn turn_unready(env: &TestEnv, count: usize) {
    let pods = env.typed("get pods -l app=web -o name", "").await.unwrap();
    let status = failing_status();
    for pod in pods.lines().take(count) {
        let command = format!("patch {pod} --subresource=status -p {status}");
        env.typed(&command, "").await.unwrap();
    }
}

/// In each case, `#` stands for the number of a pod or a broker. The load needs 3 replicas.
#[rstest]
#[case::relayed(r#"instance="gpu",pod="exporter-a",exported_pod="web-#""#, 10, true)]
#[case::relayed_in_another_label(r#"instance="gateway",source="web-#""#, 10, true)]
#[case::own_without_a_pod_label(r#"instance="10.0.0.#:80""#, 10, true)]
#[case::own_behind_a_collector(r#"instance="otel:8889",exported_instance="10.0.0.#:80""#, 10, true)]
#[case::collector_with_its_own_pod(r#"instance="otel:8889",pod="otel-0",exported_instance="id-#""#, 10, true)]
#[case::collector_on_each_node(r#"instance="otel-#:8889",pod="otel-#",exported_instance="id-#""#, 10, true)]
#[case::broker_behind_a_collector(r#"instance="otel:8889",pod="otel-0",exported_instance="mq-#""#, 3, false)]
#[case::recording_rule(r#"shard="a""#, 1, true)]
#[case::relayed_for_another_workload(r#"instance="gpu",pod="exporter-a",exported_pod="db-#""#, 10, false)]
#[case::broker_outside_the_cluster(r#"instance="mq-#:80""#, 1, false)]
#[case::three_such_brokers(r#"instance="mq-#:80""#, 3, false)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_unready_pods_keep_the_replicas_unless_another_workload_supplies_the_series(
    #[case] labels: &str,
    #[case] count: u32,
    #[case] may_be_own: bool,
    #[values(8, 0)] unready: usize,
) {
    let mut store = Store::default();
    for number in 0..count {
        let labels = format!(r#"job="any",{}"#, labels.replace('#', &number.to_string()));
        store.add(&format!("up{{{labels}}}"), ALL_ALONG, 1.0);
        store.add(&format!("load{{{labels}}}"), ALL_ALONG, 300.0 / f64::from(count));
    }
    let (env, operator) = store.start("sum(load)", json!({"minReplicas": 10})).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    turn_unready(&env, unready).await;
    if unready > 0 {
        env.wait_summary_mentions("web", &["2 of 10"]).await;
    }
    env.edit("web", json!({"spec": {"minReplicas": 1}})).await;
    if may_be_own && unready > 0 {
        env.wait_summary_mentions("web", &["10 replicas stay"]).await;
        assert_eq!(env.replicas("StatefulSet", "web").await, 10);
    } else {
        scales_quietly_to(&env, &operator, 3).await;
    }
}

/// Mimir evaluates recording rules a minute late.
#[rstest]
#[case::guide(json!({"lookBackSeconds": 60}), 15)]
#[case::own_limit(json!({"lookBackSeconds": 60, "maxSampleAgeSeconds": 60}), 10)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r1_look_back_of_a_recording_rule_does_not_make_its_late_samples_stale(
    #[case] mut prometheus: Value,
    #[case] expected: u32,
) {
    let mut store = Store::default();
    store.add("job:requests:rate1m", (40, 1), 1500.0);
    prometheus["query"] = json!("sum(job:requests:rate1m)");
    let metric = json!({"name": "load", "prometheus": prometheus, "target": {"averageValue": 100}});
    let (env, _operator) = store.start("", json!({"maxReplicas": 20, "metrics": [metric]})).await;
    if expected == 10 {
        env.wait_condition("web", "ScalingActive", "False", "MetricStale").await;
    }
    env.wait_wanted("StatefulSet", "web", expected).await;
}
