//! Tests the summary and the conditions together, as `kubectl describe` shows them.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::fixtures::decided_at;
use super::*;

const MISSING: Reading = Reading::Missing { source_proven: false };

fn unavailable() -> Reading {
    Reading::Failed(Failure::of(FailureClass::Unavailable).with_status(503))
}

/// Runs one evaluation for each step, which is a time in seconds and a reading of the metric `load`. Returns the last
/// status.
fn after_steps<const N: usize>(spec: &Value, steps: [(i64, Reading); N]) -> Status {
    let mut autoscaler = autoscaler(spec);
    let statuses = steps.into_iter().map(|(seconds, reading)| {
        let acted = held(decided(&mut autoscaler, reading, at(seconds)));
        after(&autoscaler, &acted, at(seconds))
    });
    statuses.reduce(|_, later| later).unwrap()
}

fn with_second_metric(queue: Reading) -> Status {
    let metric = |name| json!({"name": name, "prometheus": {"query": name}, "target": {"averageValue": 100}});
    let mut autoscaler = autoscaler(&json!({"metrics": [metric("load"), metric("queue")]}));
    let acted = held(decided_on(&mut autoscaler, [fresh("300"), queue], at(1)));
    after(&autoscaler, &acted, at(1))
}

/// Returns the status after the load has fallen while the history was incomplete (R16).
fn interrupted() -> Status {
    let mut autoscaler = autoscaler(&json!({}));
    let _ = decided(&mut autoscaler, fresh("300"), at(1));
    autoscaler.memory.history.uncertain_since = Some(at(16));
    let acted = held(decided(&mut autoscaler, fresh("100"), at(16)));
    after(&autoscaler, &acted, at(16))
}

fn scaled_up() -> Status {
    let mut autoscaler = autoscaler(&json!({}));
    let (from, to) = (Replicas::new(3), Replicas::new(6));
    let acted = Acted::Decided {
        decided: decided(&mut autoscaler, fresh("600"), at(1)),
        effect: Effect::Scaled { from, to },
    };
    after(&autoscaler, &acted, at(1))
}

/// Returns the status of a target without replicas. With `minReplicas: 0`, the operator has scaled it to zero.
fn at_zero(min_replicas: u32, reading: Reading) -> Status {
    let mut autoscaler = autoscaler(&json!({"minReplicas": min_replicas}));
    autoscaler.memory.history.last_replicas = Some(Replicas::ZERO);
    autoscaler.memory.history.sleep.since = (min_replicas == 0).then(|| at(0));
    let acted = held(decided_at(&mut autoscaler, 0, [reading], at(1)));
    after(&autoscaler, &acted, at(1))
}

fn blocked(reason: &'static str) -> Status {
    let blocked = Blocked::new(reason, "<cause and remedy>".to_owned(), at(1));
    after(&autoscaler(&json!({})), &Acted::Blocked(blocked), at(1))
}

fn typical_states() -> Vec<(&'static str, Status)> {
    let once = |spec, reading| after_steps(&spec, [(1, reading)]);
    let falling = |spec| after_steps(&spec, [(1, fresh("300")), (16, fresh("100"))]);
    let fallback = json!({"fallback": {"minReplicas": 4, "afterSeconds": 60}});
    vec![
        ("steady", once(json!({}), fresh("300"))),
        ("scaled up", scaled_up()),
        ("at maxReplicas", once(json!({"maxReplicas": 3}), fresh("900"))),
        ("stabilization window", falling(json!({}))),
        ("window before minReplicas", falling(json!({"minReplicas": 2}))),
        ("window after an interruption", interrupted()),
        ("two metrics", with_second_metric(fresh("100"))),
        ("one of two metrics fails", with_second_metric(unavailable())),
        ("source unavailable", once(json!({}), unavailable())),
        ("no series", once(json!({}), MISSING)),
        (
            "fallback",
            after_steps(&fallback, [1, 31, 61, 91].map(|seconds| (seconds, unavailable()))),
        ),
        ("dry run", once(json!({"mode": "DryRun"}), fresh("600"))),
        ("scaled to zero", at_zero(0, fresh("0"))),
        ("scaled to zero, source unavailable", at_zero(0, unavailable())),
        ("scaled to zero by the user", at_zero(1, fresh("0"))),
        ("paused", blocked(reason::PAUSED)),
        ("conflicting autoscaler", blocked(reason::TARGET_CONFLICT)),
        ("invalid spec", blocked(reason::INVALID_SPEC)),
        ("operator starting", blocked(reason::WAITING_FOR_CACHE)),
    ]
}

#[test]
fn summary_and_conditions_describe_each_typical_state() {
    let mut text = String::new();
    for (state, status) in typical_states() {
        writeln!(text, "# {state}\nsummary: {}", status.summary.unwrap()).unwrap();
        for Condition {
            type_,
            status,
            reason,
            message,
            ..
        } in status.conditions
        {
            writeln!(text, "{type_}={status} ({reason}): {message}").unwrap();
        }
        text.push('\n');
    }
    insta::assert_snapshot!(text);
}

#[test]
fn summary_and_conditions_never_share_a_message() {
    for (state, status) in typical_states() {
        let conditions = status.conditions.iter().map(|condition| &condition.message);
        let messages: Vec<&String> = conditions.chain(&status.summary).collect();
        assert_eq!(BTreeSet::from_iter(&messages).len(), 5, "{state}: {messages:#?}");
    }
}

#[test]
fn ready_condition_holds_the_full_explanation_if_the_summary_is_truncated() {
    let mut autoscaler = autoscaler(&json!({}));
    let mut decided = decided(&mut autoscaler, fresh("300"), at(1));
    let note = "x".repeat(MAX_SUMMARY);
    decided.seen.spec.notes.push(note.clone());
    let status = after(&autoscaler, &held(decided), at(1));
    assert!(!status.summary.unwrap().contains(&note));
    assert!(status.conditions[0].message.contains(&note));
}
