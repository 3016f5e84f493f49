//! The only operator stops, and a new one starts from the stored history.

use jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::shut_down;
use crate::plugin::viewer;
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
async fn unreadable_history_blocks_scale_down() {
    let env = TestEnv::new("garbled").await;
    let first = env.operator_with("first", &[]).await;
    env.settle_at_five().await;
    shut_down(first).await;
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
    shut_down(first).await;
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
