//! Scaling to and from zero (R25). The operator distinguishes its own zero from a manual pause, and never removes the
//! last replica if no metric could wake the target.

use std::time::{Duration, Instant};

use autoscaler_testkit::recorder::{CallLog, RecordedApi, Side};
use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;

use crate::targets::writers::rival;
use crate::test_env::{DEADLINE, TestEnv, assert_contains, assert_mentions};

const WAKES_AFTER: Duration = Duration::from_mins(5);

impl TestEnv {
    /// Creates an idle workload `web`, and an autoscaler that scales it to zero after one second.
    async fn idle(&self, kind: &str, replicas: u32, query: &str) {
        self.set_load(0.0).await;
        self.workload(kind, "web", replicas).await;
        let metric = json!({"name": "queue", "prometheus": {"query": query}, "target": {"averageValue": 100}});
        let fields = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": [metric]});
        self.create(&self.beta(kind, "web", fields)).await;
    }

    async fn wait_asleep(&self) -> String {
        self.wait_summary("web", "Ready", "True", "Asleep").await
    }

    async fn wakes(&self) {
        self.set_load(250.0).await;
        self.wait_wanted("Deployment", "web", 3).await;
    }
}

#[tokio::test]
async fn r25_target_at_zero_wakes_only_if_the_autoscaler_scaled_it_to_zero() {
    let env = TestEnv::new("sleep").await;
    env.idle("Deployment", 2, &env.load()).await;
    let operator = env.operator().await;
    assert_mentions(&env.wait_asleep().await, &["wakes the target"]);
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Asleep>");
    operator.wait_evaluations(3).await;
    let status = env.status("web").await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.status("web").await, status, "the status changed at zero replicas");
    assert!(!env.events("web", "Asleep").await.is_empty());
    assert!(operator.metric("metric_autoscaler_min_replicas", "").await < 1.0);

    env.edit("web", json!({"spec": {"mode": "Paused"}})).await;
    env.wait_condition("web", "Ready", "True", "Paused").await;
    env.set_load(250.0).await;
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    env.wakes().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Paused>");
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    assert_eq!(env.status("web").await.asleep_since, None);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_still_wakes_if_the_operator_crashed_while_scaling_it_to_zero() {
    let env = TestEnv::new("sleep-crash").await;
    env.idle("Deployment", 1, &env.load()).await;
    let log = CallLog::default();
    let mut held = log.hold(Side::After, |call| {
        call.method == "PATCH" && call.path.contains("/scale")
    });
    let api = RecordedApi::start(&env.plane, log);
    let first = env.start_operator_via(api.address(), "first", &[]).await;
    held.reached(DEADLINE).await.unwrap();
    env.crash(first).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    let _next = env.operator().await;
    env.wakes().await;
}

#[tokio::test]
async fn r25_new_autoscaler_treats_a_target_with_zero_replicas_as_asleep() {
    let env = TestEnv::new("sleep-new").await;
    env.idle("StatefulSet", 0, &env.load()).await;
    let _operator = env.operator().await;
    env.wait_asleep().await;
    env.edit("web", json!({"spec": {"minReplicas": 2}})).await;
    env.wait_wanted("StatefulSet", "web", 2).await;
}

#[rstest]
#[case::at_zero_before(0)]
#[case::scaled_to_zero_during_the_conflict(1)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_operator_wakes_a_target_that_keda_had_scaled_to_zero(#[case] replicas: u32) {
    let env = TestEnv::new("sleep-keda").await;
    env.create(&rival(&env, "ScaledObject")).await;
    env.idle("Deployment", replicas, &env.load()).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_status("web", "asleepSince is set", |status| status.asleep_since.clone())
        .await;
    env.typed("delete scaledobject theirs", "").await.unwrap();
    env.wakes().await;
}

#[rstest]
#[case::own_pod_series("pod", "OWN", false)]
#[case::own_pod_under_another_label("kubernetes_pod_name", "OWN", false)]
#[case::sum_needs_own_series("pod", "QUEUE + OWN", false)]
#[case::constant_zero_without_pods("pod", "OWN or vector(0)", false)]
#[case::sum_works_without_own_series("pod", "QUEUE + (OWN or vector(0))", true)]
#[case::schedule("pod", "hour() > bool 24", true)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_is_not_scaled_to_zero_if_its_query_depends_on_its_own_pods(
    #[case] label: &str,
    #[case] query: &str,
    #[case] sleeps: bool,
) {
    let env = TestEnv::new("sleep-own").await;
    env.exporter.set(&format!(r#"busy{{{label}="web-0"}}"#), 0.0);
    let own = format!(r#"sum(busy{{namespace="{}"}})"#, env.namespace);
    env.idle(
        "StatefulSet",
        1,
        &query.replace("OWN", &own).replace("QUEUE", &env.load()),
    )
    .await;
    let _operator = env.operator().await;
    if sleeps {
        env.wait_asleep().await;
    } else {
        env.wait_cannot_wake("web").await;
    }
    assert_eq!(env.replicas("StatefulSet", "web").await, u32::from(!sleeps));
}

#[tokio::test]
async fn r25_target_wakes_if_its_query_divides_a_positive_load_by_zero() {
    let env = TestEnv::new("sleep-infinite").await;
    env.exporter.set("consumers", 0.0);
    let query = format!("{} / {}", env.load(), env.load().replace("load", "consumers"));
    env.idle("Deployment", 0, &query).await;
    let operator = env.operator().await;
    operator.wait_evaluations(3).await;
    assert_eq!(
        env.replicas("Deployment", "web").await,
        0,
        "0 / 0 must not wake the target"
    );
    env.set_load(250.0).await;
    env.wait_wanted("Deployment", "web", 1).await;
    let decision = env
        .wait_status("web", "a decision is recorded", |status| {
            status.decisions.last().cloned()
        })
        .await;
    assert_mentions(&decision, &["0 -> 1", "queue", "+Inf"]);
}

/// The wait is real, because its start is not stored. `tests/scenarios/zero/no-series.scale` has the exact times.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_wakes_after_five_minutes_without_series_unless_that_means_no_work() {
    let env = TestEnv::new("sleep-unseen").await;
    let query = |name: &str| format!(r#"sum({name}{{namespace="{}"}})"#, env.namespace);
    let metric = |query: String, when_missing: Option<&str>| {
        let prometheus = json!({"query": query, "lookBackSeconds": 1});
        json!({"prometheus": prometheus, "target": {"averageValue": 100}, "whenMissing": when_missing})
    };
    let (lag, zero) = (metric(query("lag"), None), metric(query("lag"), Some("Zero")));
    let constant = metric(query("lag") + " or vector(0)", None);
    let (own, own_zero) = (metric(query("busy"), None), metric(query("busy"), Some("Zero")));
    let always = json!([{"name": "off", "from": "00:00", "until": "00:00", "maxReplicas": 0}]);
    let fallback = json!({"minReplicas": 4, "afterSeconds": 60});
    let rows = [
        ("zero", json!({"metrics": [zero], "fallback": fallback}), 0),
        ("constant", json!({"metrics": [constant], "fallback": fallback}), 0),
        ("other", json!({"metrics": [lag, metric(env.load(), None)]}), 0),
        ("own", json!({"metrics": [zero, own]}), 0),
        (
            "live",
            json!({"metrics": [lag, metric(env.load() + " or vector(0)", None)]}),
            0,
        ),
        ("constants", json!({"metrics": [lag, constant]}), 1),
        (
            "switched-off",
            json!({"metrics": [lag], "timeZone": "UTC", "schedules": always}),
            0,
        ),
        ("paused", json!({"metrics": [lag], "mode": "Paused"}), 0),
        ("web", json!({"metrics": [lag]}), 1),
        (
            "inner",
            json!({"metrics": [metric(format!("{} + ({} or vector(0))", query("lag"), query("busy")), None)]}),
            1,
        ),
        ("both", json!({"metrics": [lag, own_zero]}), 1),
        (
            "queue",
            json!({"queue": {"waiting": query("lag"), "running": query("busy")}}),
            1,
        ),
    ];
    env.exporter.set("lag", 0.0);
    env.exporter.set(r#"busy{pod="own-0"}"#, 0.0);
    env.set_load(0.0).await;
    let operator = env.operator().await;
    for (name, mut fields, _) in rows.clone() {
        fields["minReplicas"] = json!(0);
        fields["intervalSeconds"] = json!(3);
        fields["cooldown"] = json!({"scaleToZeroSeconds": 1});
        env.workload("StatefulSet", name, u32::from(name == "own")).await;
        env.create(&env.beta("StatefulSet", name, fields)).await;
    }
    env.wait_wanted("StatefulSet", "own", 0).await;
    // The next leader has not seen the wake check of `own`.
    operator.process.terminate(DEADLINE).await.unwrap();
    env.exporter.remove(r#"busy{pod="own-0"}"#);
    env.exporter.remove("lag");
    let ended = Instant::now();
    let _next = env.operator_with("next", &[]).await;
    env.wait_summary_mentions("web", &["asleep", "one replica starts"])
        .await;

    let is_awake = || async { env.replicas("StatefulSet", "web").await > 0 };
    eventually_slowly("the target wakes", WAKES_AFTER + DEADLINE, is_awake).await;
    assert!(ended.elapsed() >= WAKES_AFTER);
    env.wait_evaluations(4).await;
    for (name, _, replicas) in rows {
        env.wait_wanted("StatefulSet", name, replicas).await;
    }
    for name in ["zero", "constant"] {
        env.wait_condition(name, "Ready", "True", "Asleep").await;
        assert_eq!(env.status(name).await.decisions, [""; 0], "{name}");
    }
    assert_eq!(env.status("own").await.decisions.len(), 1);
    assert_mentions(&env.status("web").await.decisions[0], &["0 -> 1", "no series"]);
    env.exporter.set("lag", 250.0);
    env.wait_wanted("StatefulSet", "web", 3).await;
}
