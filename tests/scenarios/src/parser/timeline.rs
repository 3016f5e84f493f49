//! Parses the `event` and `at` statements of a scenario.

use autoscaler_api::Status;
use autoscaler_core::{FailureClass, Replicas};
use jiff::SignedDuration;
use serde_json::json;
use strum::VariantArray;

use super::policy;
use crate::reasons;
use crate::scenario::{Answers, At, Check, Event, Next, PodState, Readiness, RolloutSeen, TimelineEvent};
use crate::spec::STATEFUL_SET;
use crate::text::{Found, Line, ParseError, Statement, Words, whole};
use crate::time;

/// The description of a valid pod name in error messages.
const POD: &str = "a pod such as web-0";

/// Parses an `event` statement.
pub(super) fn event(statement: Statement<'_>) -> Result<Event, ParseError> {
    let Statement {
        verb: _,
        mut words,
        block,
    } = statement;
    if let Some(line) = block.first() {
        return Err(line.words().unexpected("no indented line below an event"));
    }
    let line = words.line;
    let time = words.duration()?;
    let read = words.one_of::<fn(&mut Words<'_>) -> Result<TimelineEvent, ParseError>>(&[
        ("replicas", |words| words.count().map(TimelineEvent::Replicas)),
        ("recreated", |words| words.count().map(TimelineEvent::Recreated)),
        ("ready", ready),
        ("rollout", rollout),
        ("pods", pods),
        ("source", source),
        ("skew", |words| signed(words).map(TimelineEvent::Skew)),
        ("clock", |words| signed(words).map(TimelineEvent::Clock)),
        ("policy", edit),
        ("status", status),
        ("restart", restart),
    ])?;
    let happening = read(&mut words)?;
    words.end()?;
    Ok(Event { line, time, happening })
}

fn ready(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    if let Some(delay) = words.after_keyword("after", Words::duration)? {
        return Ok(TimelineEvent::Ready(Readiness::After(delay)));
    }
    let readiness = words.read("a count, unknown, at-once or after", |word| match word {
        "unknown" => Some(Readiness::Unknown),
        "at-once" => Some(Readiness::After(SignedDuration::ZERO)),
        word => whole(word).map(|count| Readiness::Fixed(Replicas::new(count))),
    })?;
    Ok(TimelineEvent::Ready(readiness))
}

fn rollout(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    if words.take("over") {
        return Ok(TimelineEvent::Rollout(None));
    }
    if words.take("unobserved") {
        return Ok(TimelineEvent::Rollout(Some(RolloutSeen::Unobserved)));
    }
    let updated = words.read("a count, unobserved or over", whole).map(Replicas::new)?;
    words.keyword("of")?;
    let replicas = words.count()?;
    if updated >= replicas {
        let found = Found::Text(format!("{updated} of {replicas}"));
        return Err(ParseError::new(
            words.line,
            "fewer updated replicas than replicas",
            found,
        ));
    }
    let until = words.after_keyword("until", Words::duration)?;
    Ok(TimelineEvent::Rollout(Some(RolloutSeen::Updating {
        updated,
        replicas,
        until,
    })))
}

fn pods(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    let state = words.one_of(&[
        ("pending", PodState::Pending),
        ("running", PodState::Running),
        ("terminating", PodState::Terminating),
        ("failed", PodState::Failed),
        ("succeeded", PodState::Succeeded),
        ("gone", PodState::Gone),
    ])?;
    let mut ordinals = vec![words.read(POD, ordinal)?];
    while words.peek().is_some() {
        ordinals.push(words.read(POD, ordinal)?);
    }
    Ok(TimelineEvent::Pods { state, ordinals })
}

/// Parses the name of one of the target's pods, and returns its ordinal.
fn ordinal(word: &str) -> Option<u32> {
    whole(word.strip_prefix(STATEFUL_SET)?.strip_prefix('-')?)
}

fn source(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    let failures = FailureClass::VARIANTS
        .iter()
        .copied()
        .map(|class| (reasons::failure_word(class), Answers::Fails(class)));
    let well = [("answers", Answers::Well), ("warns", Answers::WithWarning)];
    let answers = words.one_of(&[&well[..], &failures.collect::<Vec<_>>()[..]].concat())?;
    let metric = words.after_keyword("for", |words| words.next("the name of a metric").map(str::to_owned))?;
    Ok(TimelineEvent::Source { answers, metric })
}

fn signed(words: &mut Words<'_>) -> Result<SignedDuration, ParseError> {
    words.read("a duration such as 20s or -20s", |word| match word.strip_prefix('-') {
        Some(after_keyword) => time::parse(after_keyword).map(|skew| -skew),
        None => time::parse(word),
    })
}

fn edit(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    if let Some(fixed @ ("interval" | "forecast")) = words.peek() {
        return Err(words.unexpected(&format!("a setting other than {fixed}")));
    }
    policy::setting(words).map(TimelineEvent::Policy)
}

fn status(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    let accepted = words.one_of(&[("accepted", true), ("refused", false)])?;
    Ok(TimelineEvent::Status { accepted })
}

fn restart(words: &mut Words<'_>) -> Result<TimelineEvent, ParseError> {
    let graceful = words.one_of(&[("graceful", true), ("crash", false)])?;
    words.keyword("for")?;
    let down = words.duration()?;
    Ok(TimelineEvent::Restart { graceful, down })
}

/// Parses an `at` statement.
pub(super) fn at(statement: Statement<'_>) -> Result<At, ParseError> {
    let Statement {
        verb: _,
        mut words,
        block,
    } = statement;
    let line = words.line;
    let below = block.iter().map(|line| format!("\n    {}", line.words().joined()));
    let text = format!("at {}{}", words.joined(), below.collect::<String>());
    let time = words.duration()?;
    let from = words.count()?;
    let other = |count: Replicas| move |word| whole(word).map(Replicas::new).filter(|read| *read != count);
    let to = words
        .after_keyword("->", |words| words.read("another count", other(from)))?
        .unwrap_or(from);
    let expected = "a count other than the one decided";
    let wants = words.after_keyword("wants", |words| words.read(expected, other(to)))?;
    let mut because =
        Vec::from_iter(words.after_keyword("because", |words| words.read("a word of src/reasons.rs", reason))?);
    while !because.is_empty() && words.peek().is_some_and(|word| word != "next") {
        because.push(words.read("a word of src/reasons.rs, or next", reason)?);
    }
    let next = words.after_keyword("next", next)?;
    words.end()?;
    Ok(At {
        line,
        text,
        time,
        from,
        to,
        wants,
        because,
        next,
        checks: block.iter().map(check).collect::<Result<_, _>>()?,
    })
}

/// Parses a line below an `at`.
fn check(line: &Line<'_>) -> Result<Check, ParseError> {
    let mut words = line.words();
    // Parsing ignores an unknown field, and rejects this value for any other. A misspelling would pass with `not`.
    let is_field = |word: &str| serde_json::from_value::<Status>(json!({word: [[true]]})).is_err();
    let is_known = |word: &&str| word.starts_with(char::is_uppercase) || is_field(word);
    let mut key = vec![words.read("a field of the status, a condition or an event", |word| {
        Some(word).filter(is_known)
    })?];
    while words.peek().is_some_and(|word| word != "not" && !word.starts_with('"')) {
        key.push(words.next("a fact")?);
    }
    let is_negated = words.take("not");
    let pattern = words.peek().map(|_| words.string()).transpose()?;
    words.end()?;
    Ok(Check {
        key: key.join(" "),
        pattern: pattern.unwrap_or_default(),
        is_negated,
    })
}

/// Validates a reason from `reasons::WORDS`, which may have a metric name as a prefix.
fn reason(word: &str) -> Option<String> {
    let plain = word.split_once(':').map_or(word, |(_, plain)| plain);
    let is_known = reasons::WORDS.iter().any(|(known, _)| known.contains(&plain));
    is_known.then(|| word.to_owned())
}

fn next(words: &mut Words<'_>) -> Result<Next, ParseError> {
    if words.take("never") {
        return Ok(Next::Never);
    }
    words.duration().map(Next::At)
}
