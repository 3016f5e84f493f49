//! What an engineer on call does and sees: a pause that expires (R38), and the state of the operator itself.

use acceptance::docs::marked;
use autoscaler_api::annotations::PAUSED_UNTIL;
use autoscaler_testkit::wait::eventually;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use crate::operator::SHORT_LEASE;
use crate::plugin::{as_admin, viewer};
use crate::scaling::schedules::schedule;
use crate::targets::writers::rival;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions, mentions};

async fn pause_until(env: &TestEnv, text: &str) {
    env.edit("web", json!({"metadata": {"annotations": {PAUSED_UNTIL: text}}}))
        .await;
}

/// Waits until `kubectl get mas` shows this mode.
async fn wait_mode(env: &TestEnv, mode: &str) {
    eventually(&format!("MODE is {mode}"), DEADLINE, || async {
        let row = env.typed("get mas web --no-headers", "").await?;
        mentions(&row, &[mode]).then_some(()).ok_or(row)
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r38_guides_override_gives_replicas_under_a_scheduled_maximum_until_it_expires() {
    let env = TestEnv::new("override").await;
    env.workload("Deployment", "web", 1).await;
    let night = [schedule("night", "maxReplicas", 0, 0)];
    let fields = json!({"intervalSeconds": 3600, "timeZone": "Asia/Kathmandu", "schedules": night});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 0).await;
    assert_mentions(
        &env.wait_summary("web", "ScalingLimited", "True", "Scheduled").await,
        &[PAUSED_UNTIL],
    );
    wait_mode(&env, "Active").await;

    env.shell(&format!(
        "MAS=web TARGET=Deployment/web REPLICAS=2\n{}",
        marked("override")[0]
    ))
    .await;
    wait_mode(&env, "Paused").await;
    env.crash(operator).await;
    let operator = env.operator().await;
    operator.wait_leads(true).await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "True", "Paused").await,
        &[PAUSED_UNTIL],
    );
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.status("web").await.current_replicas, None);

    // The interval is an hour, so only the end of the pause can cause the evaluation that scales down.
    let until = Timestamp::now() + SignedDuration::from_secs(5);
    pause_until(&env, &until.to_string()).await;
    env.wait_wanted("Deployment", "web", 0).await;
    assert!(Timestamp::now() >= until);
    wait_mode(&env, "Active").await;
}

#[tokio::test]
async fn r38_only_a_later_time_pauses_and_a_malformed_one_gives_one_warning() {
    let env = TestEnv::new("override-forms").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let operator = env.operator().await;
    for (text, replicas) in [("2099-01-01T18:00:00", 3), ("2020-01-01T00:00:00Z", 4), ("2h", 5)] {
        pause_until(&env, text).await;
        env.set_load(100.0 * f64::from(replicas)).await;
        env.wait_wanted("Deployment", "web", replicas).await;
    }
    env.wait_summary_mentions("web", &["2h", "RFC 3339"]).await;
    operator.wait_evaluations(3).await;
    let events = env.events("web", "InvalidAnnotation").await;
    assert_eq!(
        events.iter().map(|it| it.type_.as_deref()).collect::<Vec<_>>(),
        [Some("Warning"); 2]
    );
    // The user wanted the replicas to stay.
    env.set_load(400.0).await;
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "ScaleDownLimit")
        .await;
    assert!(message.contains("paused-until"), "{message}");
    assert_eq!(env.replicas("Deployment", "web").await, 5);
    pause_until(&env, "").await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "web", 5).await;

    for (text, shown) in [
        (" 2099-01-01 18:00+01:00\n", "2099-01-01T17:00:00Z"),
        ("2099-01-02t18:00:00z", "2099-01-02T18:00:00Z"),
    ] {
        pause_until(&env, text).await;
        env.wait_status("web", "the pause has its end", |status| {
            status.summary.as_ref()?.contains(shown).then_some(())
        })
        .await;
    }
    env.set_load(100.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
    env.shell(&format!("kubectl annotate mas web {PAUSED_UNTIL}-")).await;
    env.wait_wanted("Deployment", "web", 1).await;
}

#[tokio::test]
async fn r38_mode_column_shows_the_operators_limit_even_if_the_target_is_missing() {
    let env = TestEnv::new("max-mode").await;
    env.autoscale("web", "Deployment", "web", "").await;
    for (flag, mode) in [("active", "Active"), ("dryrun", "DryRun"), ("paused", "Paused")] {
        let operator = env.operator_with("operator", &["--max-mode", flag]).await;
        wait_mode(&env, mode).await;
        assert_mentions(&as_admin(&env, "list -o wide").await.1, &[mode]);
        operator.process.terminate(DEADLINE).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn plugin_says_that_no_operator_is_running_or_that_it_may_not_check() {
    let env = TestEnv::new("no-leader").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let wait_problem = async |terms: &[&str]| {
        eventually("the plugin reports the operator", DEADLINE, || async {
            let (_, why, _) = as_admin(&env, "why web").await;
            (why.starts_with("NoLeader") && mentions(&why, terms))
                .then_some(())
                .ok_or(why)
        })
        .await;
        assert_mentions(&as_admin(&env, "list --problems").await.1, &["web", "NoLeader"]);
    };
    let operator = env.operator_with("operator", SHORT_LEASE).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(
        as_admin(&env, "list --problems").await,
        (0, String::new(), String::new())
    );

    // A crash leaves the Lease to expire, and an uninstall deletes it.
    drop(operator);
    wait_problem(&[&format!("{}/metric-autoscaler", env.namespace), "renewed"]).await;
    let (code, problems, warning) = viewer(&env).await("list --problems").await;
    assert_eq!((code, problems.as_str(), warning.as_str()), (0, "", ""));
    env.typed("delete lease metric-autoscaler", "").await.unwrap();
    wait_problem(&["does not exist"]).await;
}

#[tokio::test]
async fn r22_why_shows_an_unusable_metric_beside_a_conflict() {
    let env = TestEnv::new("conflict-metric").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 2).await;
    env.create(&rival(&env, "HorizontalPodAutoscaler")).await;
    let metric =
        |name, query: &str| json!({"name": name, "prometheus": {"query": query}, "target": {"averageValue": 100}});
    let (good, mut typo) = (metric("good", &env.load()), metric("typo", "sum(laod)"));
    env.create(&env.beta("Deployment", "web", json!({"metrics": [good, typo]})))
        .await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    let (_, why, _) = as_admin(&env, "why web").await;
    assert_mentions(&why, &["TargetConflict", "theirs", "metric typo", "no series"]);
    assert!(!why.contains("good"), "{why}");

    typo["whenMissing"] = json!("Ignore");
    env.edit("web", json!({"spec": {"metrics": [good, typo]}})).await;
    env.wait_status("web", "only the conflict is reported", |status| {
        (!status.summary.as_ref()?.contains("typo")).then_some(())
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
}
