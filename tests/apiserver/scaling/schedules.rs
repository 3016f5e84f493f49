//! Schedules (R32) with the real operator. `crates/core` tests their times and their precedence.

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::fault_proxy::Fault;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::plugin::as_admin;
use crate::scaling::per_pod;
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
#[ignore = "slow: make test-extended"]
async fn r32_metrics_go_on_scaling_while_a_time_zone_or_a_time_is_wrong() {
    let env = TestEnv::new("schedule-wrong").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 1).await;
    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let typo = json!({"name": "typo", "maxReplicas": 1, "from": "8am", "until": "18:00"});
    let schedules = [schedule("office", "minReplicas", 5, 0), typo];
    let fields = json!({"metrics": metrics, "timeZone": "Asia/Katmandoo", "schedules": schedules});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 2).await;
    let invalid = || env.wait_condition("web", "SchedulesValid", "False", "InvalidSchedule");
    assert_mentions(&invalid().await, &["spec.timeZone", "Asia/Katmandoo"]);

    env.edit("web", json!({"spec": {"timeZone": "asia/kathmandu"}})).await;
    env.wait_wanted("Deployment", "web", 5).await;
    env.wait_condition("web", "ScalingLimited", "True", "Scheduled").await;
    assert_mentions(&invalid().await, &["spec.schedules[1].from", "8am"]);
    env.set_load(700.0).await;
    env.wait_wanted("Deployment", "web", 7).await;
    assert!(!env.events("web", "InvalidSchedule").await.is_empty());
    assert!(
        operator
            .metric("metric_autoscaler_queries_total", "kind=\"history\"")
            .await
            < 1.0
    );
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r32_typo_lets_neither_a_metric_nor_a_cap_scale_down_below_the_schedules_minimum() {
    let env = TestEnv::new("schedule-kept").await;
    env.set_load(200.0).await;
    let operator = env.operator().await;
    for (name, zone, date) in [
        ("zone", "Asia/Katmandoo", "2020-01-01"),
        ("date", "Asia/Kathmandu", "2020-1-1"),
    ] {
        let mut office = schedule("office", "minReplicas", 8, 0);
        office["except"] = json!([date]);
        let fields = json!({
            "metrics": [{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}],
            "maxReplicasFrom": {"query": format!("{} / 200", env.load())},
            "behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}},
            "timeZone": zone, "schedules": [office],
        });
        env.workload("Deployment", name, 10).await;
        env.create(&env.beta("Deployment", name, fields)).await;
        env.wait_wanted("Deployment", name, 8).await;
        env.wait_summary_mentions(name, &["holding at 8", "SchedulesValid"])
            .await;
        operator.wait_evaluations(4).await;
        assert_eq!(env.replicas("Deployment", name).await, 8);
        env.edit(name, json!({"spec": {"schedules": null}})).await;
        env.wait_wanted("Deployment", name, 1).await;
    }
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
async fn r32_target_without_metrics_follows_its_schedules_and_is_off_outside_them() {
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

    let (office, peak) = (
        schedule("office", "minReplicas", 3, 0),
        schedule("peak", "minReplicas", 5, 0),
    );
    let typo = json!({"name": "office", "minReplicas": 3, "from": "8am", "until": "18:00"});
    let past = json!({"name": "launch", "minReplicas": 3, "from": "2026-01-01T08:00", "until": "2026-01-01T09:00"});
    for (schedules, replicas, reason) in [
        (json!([office, peak]), 5, "Scheduled"),
        (json!([office]), 3, "Scheduled"),
        (json!([past]), 0, "Asleep"),
        (json!([typo]), 1, "Scheduled"),
    ] {
        env.edit("web", json!({"spec": {"schedules": schedules}})).await;
        env.wait_replicas("Deployment", "web", replicas).await;
        env.wait_condition("web", "Ready", "True", reason).await;
        assert_eq!(env.status("web").await.current_metrics, []);
    }
    env.wait_summary_mentions("web", &["invalid", "one replica"]).await;
    assert_eq!(env.events("web", "MetricMissing").await, []);
}

#[tokio::test]
async fn r32_per_pod_metric_scales_within_a_period_and_lost_data_does_not_keep_the_target_on() {
    let env = TestEnv::new("schedule-per-pod").await;
    env.workload("StatefulSet", "web", 0).await;
    per_pod::set(&env, "web-0", 300.0).await;
    let metric = json!({"prometheus": {"query": "load_of_pod", "perPod": {}}, "target": {"averageValue": 100}});
    let on = [schedule("office", "minReplicas", 1, 0)];
    let fields = json!({"minReplicas": 0, "metrics": [metric], "timeZone": "Asia/Kathmandu", "schedules": on});
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let _operator = env.operator().await;
    env.wait_wanted("StatefulSet", "web", 3).await;
    env.proxy.inject(Fault::HangUp);
    let later = [schedule("office", "minReplicas", 1, 6)];
    env.edit("web", json!({"spec": {"schedules": later}})).await;
    env.wait_wanted("StatefulSet", "web", 0).await;
    assert_mentions(
        &env.wait_condition("web", "Ready", "True", "Asleep").await,
        &["not used"],
    );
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
    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 6).await;
    let message = env
        .wait_condition("web", "SchedulesValid", "False", "InvalidSchedule")
        .await;
    assert_mentions(&message, &["spec.schedules[1].minReplicas", "no effect"]);
    let (code, findings, _) = as_admin(&env, "lint").await;
    assert_eq!(code, 0);
    assert_mentions(&findings, &["warning", "no effect", "set spec.minReplicas to 1"]);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r32_typo_does_not_scale_down_a_target_without_metrics() {
    let env = TestEnv::new("schedule-typo").await;
    env.workload("Deployment", "web", 6).await;
    let mut typo = schedule("office", "minReplicas", 6, 0);
    typo["except"] = json!(["2027-1-1"]);
    let fields = json!({"minReplicas": 0, "timeZone": "Asia/Kathmandu", "schedules": [typo]});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    for (bound, count, replicas) in [
        ("minReplicas", 2, 6),
        ("minReplicas", 8, 8),
        ("maxReplicas", 3, 3),
        ("maxReplicas", 0, 0),
        ("minReplicas", 2, 2),
    ] {
        let schedules = json!([typo, schedule("valid", bound, count, 0)]);
        env.edit("web", json!({"spec": {"schedules": schedules}})).await;
        env.wait_wanted("Deployment", "web", replicas).await;
        operator.wait_evaluations(3).await;
        assert_eq!(env.replicas("Deployment", "web").await, replicas);
    }
    env.wait_summary_mentions("web", &["invalid", "SchedulesValid"]).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r32_target_that_is_restored_at_zero_wakes_only_with_a_recurring_maximum_of_zero() {
    let env = TestEnv::new("schedule-restored").await;
    env.set_load(0.0).await;
    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let night = schedule("night", "maxReplicas", 0, 12);
    let past = json!({"name": "move", "maxReplicas": 0, "from": "2026-01-01T08:00", "until": "2026-01-01T09:00"});
    for (name, min, schedule) in [("web", 2, &night), ("worker", 0, &night), ("stopped", 2, &past)] {
        env.workload("Deployment", name, 0).await;
        let fields =
            json!({"minReplicas": min, "metrics": metrics, "timeZone": "Asia/Kathmandu", "schedules": [schedule]});
        env.create(&env.beta("Deployment", name, fields)).await;
    }
    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 2).await;
    env.wait_wanted("Deployment", "worker", 1).await;
    env.wait_condition("stopped", "Ready", "True", "ScalingDisabled").await;

    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    assert_eq!(env.events("web", "SuccessfulRescale").await.len(), 1);
}
