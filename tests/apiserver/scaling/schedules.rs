//! Schedules (R32) with the real operator. `crates/core` tests their times and their precedence.

use acceptance::docs::{marked, spec_of};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_mentions};

/// Returns a schedule that began an hour ago, or begins `hours` from now, and lasts for two hours.
pub(crate) fn schedule(name: &str, field: &str, replicas: u32, hours: i64) -> Value {
    let zone = jiff::tz::TimeZone::get("Asia/Kathmandu").unwrap();
    let at = |hours| (Timestamp::now() + SignedDuration::from_hours(hours)).to_zoned(zone.clone());
    let [from, until] = [hours - 1, hours + 1].map(|hours| at(hours).strftime("%H:%M").to_string());
    json!({"name": name, field: replicas, "from": from, "until": until})
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r32_target_on_cpu_alone_is_off_during_a_schedule_and_returns_after_a_restart() {
    let env = TestEnv::new("schedule-off").await;
    env.workload("Deployment", "web", 3).await;
    let schedules = [
        schedule("night", "maxReplicas", 0, 0),
        schedule("office", "minReplicas", 5, 6),
    ];
    let fields =
        json!({"minReplicas": 2, "intervalSeconds": 3600, "timeZone": "Asia/Kathmandu", "schedules": schedules});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 0).await;
    assert_mentions(
        &env.wait_condition("web", "ScalingLimited", "True", "Scheduled").await,
        &["night"],
    );
    let status = env.status("web").await;
    assert_mentions(&status.active_schedules.concat(), &["night", "maxReplicas 0"]);
    assert_mentions(&status.next_schedule.unwrap(), &["office", "minReplicas 5"]);
    assert!(status.asleep_since.is_some());

    env.crash(operator).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    // The interval is an hour, so only the end of the period can cause the next evaluation.
    let [from, until] = [-3_600, 5].map(|seconds| Timestamp::now() + SignedDuration::from_secs(seconds));
    let ending = json!({"name": "night", "maxReplicas": 0, "from": from, "until": until});
    env.edit("web", json!({"spec": {"schedules": [ending]}})).await;
    env.wait_wanted("Deployment", "web", 2).await;
}

#[tokio::test]
async fn r32_api_server_rejects_schedules_whose_replica_counts_cannot_work() {
    let env = TestEnv::new("schedule-admission").await;
    let with = |schedule: Value| json!({"timeZone": "UTC", "schedules": [schedule]});
    let mut with_members = with(schedule("a", "maxReplicas", 0, 0));
    with_members["membership"] = json!({"profile": "vernemq"});
    for (fields, expected) in [
        (json!({"schedules": [schedule("a", "minReplicas", 2, 0)]}), "timeZone"),
        (with(schedule("a", "minReplicas", 11, 0)), "spec.maxReplicas"),
        (
            with(json!({"name": "a", "from": "08:00", "until": "18:00"})),
            "minReplicas, maxReplicas or both",
        ),
        (with_members, "membership"),
        (
            json!({"minReplicas": 0, "timeZone": "UTC", "schedules": [schedule("a", "maxReplicas", 0, 0)]}),
            "a schedule must have a minReplicas",
        ),
        (json!({"forecast": {"readyAfterSeconds": 3601}}), "readyAfterSeconds"),
    ] {
        let manifest = env.beta("StatefulSet", "web", fields);
        let error = env.typed("create --dry-run=server -f -", &manifest).await.unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test]
async fn r32_guides_schedules_are_valid() {
    let env = TestEnv::new("schedule-guide").await;
    let mut guide: Value = serde_saphyr::from_str(&marked("schedules")[0]).unwrap();
    env.create(&env.beta("Deployment", "web", guide["spec"].take())).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "SchedulesValid", "True", "ValidSchedules")
        .await;
}

#[tokio::test]
async fn r32_guides_target_without_metrics_needs_no_source() {
    let mut env = TestEnv::new("schedule-only").await;
    env.source = None;
    env.workload("Deployment", "web", 1).await;
    let mut spec = spec_of(&marked("schedule-only"), "shop");
    spec["timeZone"] = json!("Asia/Kathmandu");
    spec["schedules"] = json!([schedule("office", "minReplicas", 3, 6)]);
    env.create(&env.beta("Deployment", "web", spec)).await;
    let _operator = env.operator().await;
    let summary = env.wait_summary("web", "Ready", "True", "Asleep").await;
    assert_mentions(&summary, &["off until", "paused-until"]);
    assert!(summary.contains("+05:45"), "{summary}");

    let schedules = [schedule("office", "minReplicas", 3, 0)];
    env.edit("web", json!({"spec": {"schedules": schedules}})).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("web", "Ready", "True", "Scheduled").await;
    assert_eq!(env.events("web", "MetricMissing").await, []);
}

#[tokio::test]
async fn r32_day_of_the_month_applies_and_a_minimum_without_effect_is_reported() {
    let env = TestEnv::new("schedule-month").await;
    env.set_load(10.0).await;
    env.workload("Deployment", "web", 3).await;
    let today = Timestamp::now().in_tz("UTC").unwrap().date();
    let days = [today, today.tomorrow().unwrap()].map(|date| format!("{}th", date.day()));
    let closing = json!({"name": "closing", "minReplicas": 6, "days": days, "from": "00:00", "until": "00:00"});
    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 50}}]);
    let schedules = [closing, schedule("evening", "minReplicas", 1, 0)];
    let fields = json!({"minReplicas": 3, "metrics": metrics, "timeZone": "UTC", "schedules": schedules});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 6).await;
    let message = env
        .wait_condition("web", "SchedulesValid", "False", "InvalidSchedule")
        .await;
    assert_mentions(&message, &["spec.schedules[1].minReplicas", "no effect"]);
    let (code, findings, _) = as_admin(&env, "lint").await;
    assert_eq!(code, 0);
    assert_mentions(&findings, &["warning", "no effect", "set spec.minReplicas to 1"]);
    let range_queries = operator.metric("metric_autoscaler_queries_total", "kind=\"history\"");
    assert!(range_queries.await < 1.0, "only a forecast needs them");
}
