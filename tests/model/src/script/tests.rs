//! Tests of the parser's error messages and the runner's mismatch reports.

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::Idle;
use proptest::prelude::*;
use rstest::rstest;
use scenario::Form;

use super::*;

/// A minimal valid scenario, which the tests below modify.
const MINIMAL: &str = "\
scenario A sentence
policy
    bounds 1 4
event 0s replicas 3
at 1s 3 members 0 1 2 idle at-goal
";

#[rstest]
#[case(
    2,
    "load 15s",
    "line 2: expected one of the verbs scenario, policy, event and at, found \"load\""
)]
#[case(2, "policy 3", "line 2: expected the end of the line, found \"3\"")]
#[case(3, "    bounds 3 2", "line 3: expected a whole number from 3 to 5, found \"2\"")]
#[case(
    3,
    "    sizes 3 1",
    "line 3: expected any, odd, or counts in ascending order, found \"1\""
)]
#[case(
    3,
    "    members stay",
    "line 3: expected one of leave, are-forgotten, are-shut-out, found \"stay\""
)]
#[case(
    3,
    "    ordinals from 3",
    "line 4: expected pods with ordinals from 0 to 4, found \"3 pods from 3 on\""
)]
#[case(
    4,
    "event 0s evict 1",
    "line 4: expected \"event 0s replicas <count>\" first, found \"something at 0s\""
)]
#[case(4, "event 0s replicas 6", "line 4: expected a whole number from 0 to 5, found \"6\"")]
#[case(5, "", "line 4: expected an at after the last event, found the end of the scenario")]
#[case(
    5,
    "event 1s evict 5",
    "line 5: expected the ordinal of a pod, from 0 to 4, found \"5\""
)]
#[case(
    5,
    "event 1s abort 1",
    "line 5: expected the id of an operation, such as op-1, found \"1\""
)]
#[case(
    5,
    "event 1s hold acts",
    "line 5: expected one of controller, deletion, start, readiness, join, news, leave, found \"acts\""
)]
#[case(
    5,
    "event 1s policy sizes odd",
    "line 5: expected one of bounds, ordinals, found \"sizes\""
)]
#[case(
    5,
    "event 500ms wish 2",
    "line 5: expected a duration from 0s to 86400s, in whole seconds, found \"500ms\""
)]
#[case(5, "at 1s 3 0 1 2 idle at-goal", "line 5: expected \"members\", found \"0\"")]
#[case(
    5,
    "at 1s 3 members 0 1 2",
    "line 5: expected an ordinal, unready, shut-out, ended, idle, down, leave, join or forget, found the end of the line"
)]
#[case(
    5,
    "at 1s 3 members 0 idle",
    "line 5: expected an idle reason from src/script/words.rs, found the end of the line"
)]
#[case(
    5,
    "at 1s 3 members 0 leave 2 Leaving",
    "line 5: expected a phase from src/script/words.rs, found \"Leaving\""
)]
#[case(
    5,
    "at 1s 3 members 0 leave 2 Draining waits step",
    "line 5: expected one of soft, hard, found \"waits\""
)]
#[case(
    5,
    "at 1s 3 members 0 leave 2 Gating waits tea",
    "line 5: expected a wait from src/script/words.rs, found \"tea\""
)]
#[case(
    5,
    "at 1s 3 members 0 idle at-goal now",
    "line 5: expected the end of the line, found \"now\""
)]
#[case(
    5,
    "at 1s 3 members 0 idle at-goal\n    told \"x\"",
    "line 6: expected a summary, then a result, each at most once, found \"told\""
)]
fn syntax_error_is_reported_with_its_line_number(#[case] line: usize, #[case] text: &str, #[case] error: &str) {
    let mut lines: Vec<&str> = MINIMAL.lines().collect();
    lines[line - 1] = text;
    assert_eq!(parse(&lines.join("\n")).unwrap_err().to_string(), error);
}

/// Runs the minimal scenario with `end` in place of its last line, and returns the mismatches.
fn mismatches(end: &str) -> Vec<String> {
    let text = MINIMAL.replace("at 1s 3 members 0 1 2 idle at-goal\n", end);
    let scenarios = parse(&text).unwrap();
    let mismatches = run(&scenarios[0], Form::Uninterrupted);
    mismatches.iter().map(ToString::to_string).collect()
}

#[test]
fn unmet_expectation_is_reported_with_its_line_number() {
    let found = "\n     found: 3 members 0 1 2 idle at-goal";
    for wrong in [
        "2 members 0 1 2 idle at-goal",
        "3 members 0 1 idle at-goal",
        "3 members 0 1 2 unready 2 idle at-goal",
        "3 members 0 1 2 ended leave 2 done idle at-goal",
        "3 members 0 1 2 idle stopped",
    ] {
        assert_eq!(
            mismatches(&format!("at 1s {wrong}")),
            [format!("5\n  expected: {wrong}{found}")]
        );
    }
    let summary = "at 1s 3 members 0 1 2 idle at-goal\n    summary \"busy\"";
    let text = explain::idle(&Idle::AtGoal);
    let expected = "5\n  expected: 3 members 0 1 2 idle at-goal\n    summary \"busy\"";
    assert_eq!(
        mismatches(summary),
        [format!("{expected}{found}\n    summary {text:?}")]
    );
    let part = summary.replace("busy", &text[1..]);
    assert_eq!(mismatches(&part), Vec::<String>::new());
    let no_result = "at 1s 3 members 0 1 2 idle at-goal\n    result \"broker\"";
    assert_eq!(mismatches(no_result).len(), 1);
}

#[test]
fn impossible_event_is_reported_as_a_mismatch() {
    let end = "event 1s forget 2\nat 1s 3 members 0 1 2 idle at-goal";
    let report = "5\n  expected: event 1s forget 2\n     found: it cannot happen now: 3 members 0 1 2 idle at-goal";
    assert_eq!(mismatches(end), [report]);
}

proptest! {
    #[test]
    fn random_input_never_panics_the_parser_or_runner(
        words in prop::collection::vec(prop::sample::select(WORDS.to_vec()), 0..6),
        more in prop::collection::vec(prop::sample::select(EVENTS.to_vec()), 0..12),
    ) {
        drop(parse(&format!("{MINIMAL}{}", words.join(" "))));
        let events: Vec<String> = more.iter().zip(1..).map(|(event, at)| format!("event {at}s {event}\n")).collect();
        let text = MINIMAL.replace("at 1s", &format!("{}at 1m", events.concat()));
        for scenario in parse(&text).unwrap() {
            drop(run(&scenario, Form::ThroughText));
        }
    }
}

const WORDS: [&str; 16] = [
    "at 2s", "event 2s", "3", "members", "0", "unready", "ended", "leave 2", "idle", "hold", "news", "waits", "Gating",
    "aborted", "\n", "\"x\"",
];

const EVENTS: [&str; 24] = [
    "replicas 0",
    "replicas 2",
    "replicas 5",
    "wish 1",
    "wish 5",
    "evict 0",
    "crash 2",
    "forget 2",
    "abort op-1",
    "hold leave",
    "hold controller",
    "hold start",
    "release leave",
    "release start",
    "act lost",
    "act late",
    "act unanswered",
    "act refused",
    "leader another",
    "restart for 3s",
    "status wiped",
    "policy ordinals from 0",
    "target recreated",
    "profile edited",
];
