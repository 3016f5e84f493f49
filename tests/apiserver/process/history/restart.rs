//! The only operator stops, and a new one starts from the stored history.

use autoscaler_core::history::Changes;
use autoscaler_core::{ChangeCause, History, Replicas};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::{Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use super::Stop;
use crate::plugin::viewer;
use crate::test_env::{TestEnv, assert_mentions};

#[rstest]
#[case(Stop::Terminated)]
#[case(Stop::Killed)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn cooldown_survives_a_restart(#[case] stop: Stop) {
    let env = TestEnv::new("cooldown").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let first = env.operator_with("first", &[]).await;
    let cooldown = "  cooldown: {scaleDownSeconds: 600}\n";
    env.autoscale("web", "Deployment", "web", cooldown).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.set_load(100.0).await;
    let (until, changes) = cooling_down(&env).await;
    stop.apply(&env, first).await;

    let mark = env.mark();
    let second = env.operator_with("second", &[]).await;
    second.wait_evaluations(4).await;
    assert_eq!(cooling_down(&env).await, (until, changes));
    assert_eq!(env.scale_writes_since(mark).await, []);
}

/// Waits for a cooldown, and returns its end time and the recorded changes.
async fn cooling_down(env: &TestEnv) -> (Time, Changes) {
    env.wait_status("web", "a cooldown is active", |status| {
        let limited = status
            .conditions
            .iter()
            .find(|condition| condition.type_ == "ScalingLimited")?;
        let until = status
            .next_change_time
            .clone()
            .filter(|_| limited.reason == "CoolingDown")?;
        let history = History::decode(status.history.as_ref()?).ok()?;
        Some((until, history.changes))
    })
    .await
}

#[tokio::test]
async fn scale_down_waits_for_a_cooldown_that_began_before_a_restart() {
    const SECONDS: u32 = 10;
    let env = TestEnv::new("short").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let first = env.operator_with("first", &[]).await;
    let cooldown = format!("  cooldown: {{scaleDownSeconds: {SECONDS}}}\n");
    env.autoscale("web", "Deployment", "web", &cooldown).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.crash(first).await;
    env.set_load(100.0).await;
    let _second = env.operator_with("second", &[]).await;
    env.wait_wanted("Deployment", "web", 1).await;
    env.wait_status("web", "the scale-down is recorded", |status| {
        (status.last_replicas == Some(1)).then_some(())
    })
    .await;
    let changes = env.history("web").await.changes;
    let last = |to: u32| {
        let made = changes.as_slice().iter().rfind(|change| change.to == Replicas::new(to));
        made.unwrap().at
    };
    let waited = last(1).duration_since(last(3));
    assert!(waited >= SignedDuration::from_secs(SECONDS.into()), "{changes:?}");
}

#[rstest]
#[case(Stop::Terminated)]
#[case(Stop::Killed)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn manual_scale_up_while_the_operator_is_down_is_kept_for_one_stabilization_window(#[case] stop: Stop) {
    let env = TestEnv::new("absent").await;
    let first = env.operator_with("first", &[]).await;
    env.settle_at_five().await;
    stop.apply(&env, first).await;
    env.scale_by_hand("Deployment", "web", 8).await;

    let mark = env.mark();
    let second = env.operator_with("second", &[]).await;
    let status = env
        .wait_status("web", "the manual change is observed", |status| {
            (status.current_replicas == Some(8)).then(|| status.clone())
        })
        .await;
    assert_mentions(&status.decisions.join("\n"), &["5 -> 8", "kubectl"]);
    second.wait_evaluations(3).await;
    let foreign = env.history("web").await.changes.as_slice().last().copied().unwrap();
    assert_eq!(
        (foreign.from.get(), foreign.to.get(), foreign.cause),
        (5, 8, ChangeCause::Foreign)
    );
    assert_eq!(env.scale_writes_since(mark).await, []);
    assert_eq!(env.replicas("Deployment", "web").await, 8);
}

#[tokio::test]
async fn unreadable_history_blocks_scale_down() {
    let env = TestEnv::new("garbled").await;
    let first = env.operator_with("first", &[]).await;
    env.settle_at_five().await;
    Stop::Terminated.apply(&env, first).await;
    let garbled = Patch::Merge(json!({"status": {"history": "9 of a later version"}}));
    let parameters = PatchParams::default();
    let api = env.autoscalers();
    api.patch_status("web", &parameters, &garbled).await.unwrap();
    env.set_load(100.0).await;

    let mark = env.mark();
    let second = env.operator_with("second", &[]).await;
    env.wait_condition("web", "ScalingLimited", "True", "HistoryUncertain")
        .await;
    second.wait_evaluations(3).await;
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r17_history_with_future_timestamps_blocks_only_scale_down() {
    const TEN_YEARS: i64 = 10 * 365 * 86_400_000;
    let env = TestEnv::new("future").await;
    let first = env.operator_with("first", &[]).await;
    env.settle_at_five().await;
    env.set_load(600.0).await;
    env.wait_status("web", "the scale-up is recorded", |status| {
        (status.last_replicas == Some(6)).then_some(())
    })
    .await;
    Stop::Terminated.apply(&env, first).await;
    // Write the history that a leader with a clock ten years ahead would leave.
    let remembered = env.status("web").await.history.unwrap();
    let status = json!({"status": {"history": later(&remembered, TEN_YEARS)}});
    let (api, parameters) = (env.autoscalers(), PatchParams::default());
    api.patch_status("web", &parameters, &Patch::Merge(status))
        .await
        .unwrap();
    env.set_load(100.0).await;

    let _second = env.operator_with("second", &[]).await;
    env.wait_condition("web", "ScalingLimited", "True", "HistoryUncertain")
        .await;
    env.set_load(900.0).await;
    env.wait_wanted("Deployment", "web", 9).await;
    let status = env
        .wait_status("web", "the scale-up is reported", |status| {
            (status.last_replicas == Some(9)).then(|| status.clone())
        })
        .await;
    let ready = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == "Ready")
        .unwrap();
    assert_eq!(
        (ready.status.as_str(), ready.reason.as_str()),
        ("True", "ValidMetricFound")
    );
    let newest = env.history("web").await.newest_time().unwrap();
    assert!(newest <= Timestamp::now() + SignedDuration::from_secs(1), "{newest}");
}

/// Shifts all timestamps in an encoded history. They are its only 13-digit numbers.
pub(crate) fn later(history: &str, milliseconds: i64) -> String {
    let mut moved = String::new();
    for part in history.split_inclusive(|character: char| !character.is_ascii_digit()) {
        let digits = part.trim_end_matches(|character: char| !character.is_ascii_digit());
        match digits.parse::<i64>() {
            Ok(time) if digits.len() == 13 => moved += &(time + milliseconds).to_string(),
            _ => moved += digits,
        }
        moved += &part[digits.len()..];
    }
    assert_ne!(moved, history);
    moved
}

#[tokio::test]
async fn switching_from_dry_run_to_active_starts_a_cooldown() {
    let env = TestEnv::new("begins").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 3).await;
    let operator = env.operator().await;
    let dry = "  mode: DryRun\n  cooldown: {scaleDownSeconds: 600}\n";
    env.autoscale("web", "Deployment", "web", dry).await;
    env.wait_status("web", "the dry run recommends 1", |status| {
        (status.desired_replicas == Some(1)).then_some(())
    })
    .await;
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    env.wait_condition("web", "ScalingLimited", "True", "CoolingDown").await;
    operator.wait_evaluations(3).await;
    let activated = env.history("web").await.changes.as_slice().last().copied().unwrap();
    assert_eq!(activated.cause, ChangeCause::Activation);
    assert_eq!(env.replicas("Deployment", "web").await, 3);
}

#[tokio::test]
async fn scale_down_is_blocked_after_another_client_overwrites_the_history() {
    let env = TestEnv::new("meddled").await;
    let _operator = env.operator().await;
    env.settle_at_five().await;
    let meddled = Patch::Merge(json!({"status": {"history": "1 acting", "summary": "all is well"}}));
    let (api, parameters) = (env.autoscalers(), PatchParams::default());
    api.patch_status("web", &parameters, &meddled).await.unwrap();
    env.set_load(100.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "HistoryUncertain")
        .await;
    env.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
    assert_mentions(&env.status("web").await.summary.unwrap(), &["5", "1"]);
}

#[tokio::test]
async fn why_shows_a_read_only_user_all_changes_after_a_restart() {
    let env = TestEnv::new("change-log").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let follow = async |counts: &[u16]| {
        for count in counts {
            env.set_load(100.0 * f64::from(*count)).await;
            let is_stored =
                |status: &autoscaler_api::Status| (status.last_replicas == Some((*count).into())).then_some(());
            env.wait_status("web", "the change is stored", is_stored).await;
        }
    };
    let first = env.operator_with("first", &[]).await;
    follow(&[2, 3, 4, 5, 6]).await;
    Stop::Terminated.apply(&env, first).await;
    let second = env.operator_with("second", &[]).await;
    follow(&[7, 3]).await;
    second.wait_evaluations(3).await;
    let at_rest = env.status("web").await;
    second.wait_evaluations(3).await;
    assert_eq!(env.status("web").await, at_rest);

    let (code, output, errors) = viewer(&env).await("why web -o wide").await;
    assert_eq!((code, errors.as_str()), (0, ""));
    let rows = output.lines().skip_while(|line| !line.starts_with("TIME")).skip(1);
    let without_time = |row: &str| {
        let words: Vec<_> = row.split_whitespace().collect();
        assert!(words[0].parse::<Timestamp>().unwrap() <= Timestamp::now());
        words[1..].join(" ")
    };
    let expected = ["1 2", "2 3", "3 4", "4 5", "5 6", "6 7", "7 3"].map(|counts| format!("{counts} metric load"));
    assert_eq!(rows.map(without_time).collect::<Vec<_>>(), expected, "{output}");
}
