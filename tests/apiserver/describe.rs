//! `kubectl describe mas` alone tells a stranger what was measured, what was wanted, what limited it, and when it may act
//! next.

mod shortage;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::wait::eventually;

use crate::operator::Operator;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};
use crate::writers::rival;

impl TestEnv {
    /// What a stranger reads, line by line without the indentation.
    async fn describe(&self, name: &str) -> Description {
        let arguments = ["describe", "mas", name, "-n", &self.namespace];
        let output = self.plane.kubectl(&arguments).await.unwrap();
        assert!(output.success, "{output:?}");
        Description(output.stdout)
    }
}

struct Description(String);

impl Description {
    /// The line `key: value`, at the only or last place where it is.
    fn field(&self, key: &str) -> &str {
        let lines = self.0.lines().rev();
        let value = lines.filter_map(|line| line.trim().strip_prefix(key)?.strip_prefix(':'));
        value
            .map(str::trim)
            .next()
            .unwrap_or_else(|| panic!("no {key} in\n{}", self.0))
    }

    fn says(&self, part: &str) {
        assert_contains(&self.0, part);
    }
}

/// A Deployment of 3 replicas, for a load that asks for that, and its autoscaler.
async fn settled(env: &TestEnv, more: &str) -> Operator {
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 2).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", more).await;
    env.wait_replicas("Deployment", "web", 3).await;
    env.wait_status("web", "it is at rest", |status| {
        (status.current_replicas == Some(3)).then_some(())
    })
    .await;
    operator
}

#[tokio::test]
async fn a_steady_autoscaler_tells_what_it_measures_and_that_nothing_limits_it() {
    let env = TestEnv::new("steady").await;
    let _operator = settled(&env, "").await;
    let text = env.describe("web").await;
    // Measured.
    assert_eq!(text.field("Targets"), "100/100 (avg)");
    assert_eq!(text.field("Value"), "100");
    assert_eq!(text.field("Reading"), "Fresh");
    // Wanted, and why.
    assert_eq!(
        (text.field("Current Replicas"), text.field("Desired Replicas")),
        ("3", "3")
    );
    assert_eq!(
        text.field("Summary"),
        "holding at 3: metric load: 100 per replica, target 100, within tolerance"
    );
    text.says("2 -> 3: metric load: 150 per replica, target 100, asks for 3");
    // Nothing limits it.
    text.says("Message:               the metrics ask for 3, and nothing limits it");
    // The events say the same.
    text.says("New size: 3, was 2; reason: metric load: 150 per replica, target 100, asks for 3");
}

/// Several within one second too.
#[tokio::test]
async fn events_are_listed_in_the_order_in_which_they_happened() {
    let env = TestEnv::new("order").await;
    let _operator = settled(&env, "").await;
    for replicas in 4_u32..=6 {
        env.set_load(f64::from(replicas) * 100.0).await;
        env.wait_replicas("Deployment", "web", replicas).await;
    }
    let all = || async {
        let count = env.events("web", "SuccessfulRescale").await.len();
        if count == 4 { Ok(()) } else { Err(count) }
    };
    eventually("an event for each change", DEADLINE, all).await;
    let text = env.describe("web").await;
    let sizes = text.0.lines().filter_map(|line| line.split_once("New size: "));
    let sizes: Vec<&str> = sizes.filter_map(|(_, told)| told.split(',').next()).collect();
    assert_eq!(sizes, ["3", "4", "5", "6"], "{}", text.0);
}

#[tokio::test]
async fn a_cooldown_tells_what_is_wanted_and_when_it_may_be_had() {
    let env = TestEnv::new("cooling").await;
    let _operator = settled(&env, "  cooldown: {scaleDownSeconds: 600}\n").await;
    env.set_load(100.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "CoolingDown").await;
    let text = env.describe("web").await;
    let next = text.field("Next Change Time");
    let limit = format!("the scaleDown cooldown of 600 s holds 3 until {next}");
    assert_eq!(
        text.field("Summary"),
        format!("holding at 3, wants 1: metric load: 33.333 per replica, target 100, asks for 1; {limit}")
    );
    text.says(&format!("Message:               {limit}"));
    assert_eq!(text.field("Proposal"), "1");
}

#[tokio::test]
async fn a_metric_that_blocks_shrinking_is_named_with_the_time_since_when() {
    let env = TestEnv::new("blocked").await;
    let nobody_serves = format!(
        "  - name: queue\n    prometheus: {{query: 'sum(queue{{namespace=\"{}\"}})'}}\n    target: {{value: 10}}\n",
        env.namespace
    );
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 3).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", &nobody_serves).await;
    env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    let text = env.describe("web").await;
    let since = text.field("Since");
    text.says(&format!(
        "Message:               metric queue: no series, blocks scaling down since {since}"
    ));
    assert_eq!(
        text.field("Summary"),
        format!(
            "holding at 3, wants 1: metric load: 33.333 per replica, target 100, asks for 1; metric queue: no series, \
             blocks scaling down since {since}"
        )
    );
    assert_eq!(text.field("Targets"), "33.333/100 (avg), <Missing>/10");
    assert_eq!(text.field("Reading"), "Missing");
}

#[tokio::test]
async fn a_source_that_is_down_is_told_with_the_time_since_when() {
    let env = TestEnv::new("down").await;
    let _operator = settled(&env, "").await;
    env.proxy.inject(Fault::status(503));
    env.wait_condition("web", "Ready", "False", "SourceUnavailable").await;
    let text = env.describe("web").await;
    assert_contains(text.field("Summary"), "holding at 3: no metric has been usable since ");
    text.says("metric load: cannot be read: ");
}

#[tokio::test]
async fn a_conflict_names_the_other_autoscaler() {
    let env = TestEnv::new("conflict").await;
    let _operator = settled(&env, "").await;
    env.plane.apply(&rival(&env, "HorizontalPodAutoscaler")).await.unwrap();
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    let text = env.describe("web").await;
    assert_eq!(
        text.field("Summary"),
        "Deployment web is scaled by HorizontalPodAutoscaler theirs: this MetricAutoscaler writes nothing until one of the two autoscalers is deleted"
    );
    text.says("Reason:                TargetConflict");
    assert_eq!(text.field("Current Replicas"), "3");
}

#[tokio::test]
async fn what_a_query_can_hardly_mean_is_told() {
    let env = TestEnv::new("meant").await;
    let metric = |name: &str, query: &str| {
        format!("  - name: {name}\n    prometheus: {{query: '{query}'}}\n    target: {{averageValue: 100}}\n")
    };
    let mean = env.load().replacen("sum", "avg", 1);
    let more = metric("mean", &mean) + &metric("sent", "sum(mails_sent_total)");
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 3).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", &more).await;
    env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    let text = env.describe("web").await;
    text.says("the query answers with an average or a ratio, and averageValue divides it by the replicas once more: use value");
    text.says("the query of metric sent reads a counter, mails_sent_total, which only grows: read rate(mails_sent_total[5m]) instead");
}
