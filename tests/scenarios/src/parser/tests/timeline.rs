use rstest::rstest;

use super::*;

#[rstest]
#[case(
    "event",
    "line 8: expected a duration such as 0s, 90s or 1h30m, found the end of the line"
)]
#[case("event 5", "line 8: expected a duration such as 0s, 90s or 1h30m, found \"5\"")]
#[case(
    "event 5s explodes",
    "line 8: expected one of replicas, recreated, ready, rollout, pods, source, skew, clock, policy, status, restart, found \"explodes\""
)]
#[case(
    "event 5s ready soon",
    "line 8: expected a count, unknown, at-once or after, found \"soon\""
)]
#[case(
    "event 5s rollout 4 of 4",
    "line 8: expected fewer updated replicas than replicas, found \"4 of 4\""
)]
#[case(
    "event 5s pods web-0",
    "line 8: expected one of pending, running, terminating, failed, succeeded, gone, found \"web-0\""
)]
#[case(
    "event 5s pods pending",
    "line 8: expected a pod such as web-0, found the end of the line"
)]
#[case(
    "event 5s pods pending web-0 api-0",
    "line 8: expected a pod such as web-0, found \"api-0\""
)]
#[case("event 5s pods pending web-", "line 8: expected a pod such as web-0, found \"web-\"")]
#[case(
    "event 5s source timeout for lod",
    "line 8: expected a metric of the policy, found \"lod\""
)]
#[case(
    "event 5s skew soon",
    "line 8: expected a duration such as 20s or -20s, found \"soon\""
)]
#[case(
    "event 5s clock soon",
    "line 8: expected a duration such as 20s or -20s, found \"soon\""
)]
#[case(
    "event 5s policy interval 1s",
    "line 8: expected a setting other than interval, found \"interval\""
)]
#[case("event 5s restart now", "line 8: expected one of graceful, crash, found \"now\"")]
#[case("event 5s restart crash 5s", "line 8: expected \"for\", found \"5s\"")]
#[case(
    "event 5s replicas 3\n    summary \"x\"",
    "line 9: expected no indented line below an event, found \"summary\""
)]
#[case(
    "event 2m replicas 3",
    "line 9: expected a time not before 2m, the event above, found \"1m\""
)]
fn invalid_event_is_rejected(#[case] event: &str, #[case] error: &str) {
    let text = MINIMAL.replace("at 0s", &format!("{event}\nat 1m"));
    assert_eq!(parse(&text).expect_err(event).to_string(), error);
}

#[rstest]
#[case(
    7,
    "event 15s replicas 3",
    "line 7: expected \"event 0s replicas <count>\" first, found \"something at 15s\""
)]
#[case(
    7,
    "event 0s policy mode DryRun",
    "line 7: expected \"event 0s replicas <count>\" first, found \"something at 0s\""
)]
fn first_event_must_set_the_replicas_at_time_zero(#[case] line: usize, #[case] text: &str, #[case] error: &str) {
    assert_rejected(line, text, error);
}

#[rstest]
#[case(
    "at 0s",
    "line 8: expected a whole number from 0 to 2147483647, found the end of the line"
)]
#[case(
    "at 0s 3 because",
    "line 8: expected a word of src/reasons.rs, found the end of the line"
)]
#[case(
    "at 0s 3 because bellow-target",
    "line 8: expected a word of src/reasons.rs, found \"bellow-target\""
)]
#[case(
    "at 0s 3 because missing hold",
    "line 8: expected a word of src/reasons.rs, or next, found \"hold\""
)]
#[case("at 0s 3 -> 3 because missing", "line 8: expected another count, found \"3\"")]
#[case(
    "at 0s 3 wants 3 because missing",
    "line 8: expected a count other than the one decided, found \"3\""
)]
#[case(
    "at 0s 3 because missing next",
    "line 8: expected a duration such as 0s, 90s or 1h30m, found the end of the line"
)]
#[case(
    "at 0s 3 because missing next 5m summary \"x\"",
    "line 8: expected the end of the line, found \"summary\""
)]
#[case(
    "at 0s 3\n    sumary not \"x\"",
    "line 9: expected a field of the status, a condition or an event, found \"sumary\""
)]
#[case(
    "at 0s 3 because missing\nevent 0s replicas 4",
    "line 9: expected a time after 0s, the at above, found \"0s\""
)]
fn invalid_at_statement_is_rejected(#[case] at: &str, #[case] error: &str) {
    assert_rejected(8, at, error);
}
