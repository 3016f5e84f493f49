//! Tests of valid input and of the parser's error messages.

mod settings;
mod timeline;

use proptest::prelude::*;

use super::*;
use crate::{Form, run};

/// A minimal valid scenario, which the tests below modify.
const MINIMAL: &str = "\
scenario A sentence
policy
    bounds 1 10
    metric load averageValue 100 of sum(load)
load 15s
    load 300x20
event 0s replicas 3
at 0s 3 because within-tolerance
";

#[test]
fn minimal_scenario_parses() {
    let scenarios = parse(MINIMAL).unwrap();
    let [scenario] = scenarios.as_slice() else {
        panic!("{} scenarios", scenarios.len());
    };
    assert_eq!((scenario.title.as_str(), scenario.line), ("A sentence", 1));
    assert_eq!((scenario.series[0].points.len(), scenario.timeline.len()), (21, 2));
}

#[test]
fn readme_example_parses_and_passes() {
    let readme = include_str!("../../README.md");
    let example = readme.split("```").nth(1).unwrap();
    let scenarios = parse(example).unwrap();
    assert_eq!(scenarios.len(), 1);
    assert_eq!(run(&scenarios[0], Form::Uninterrupted), []);
}

#[test]
fn empty_file_has_no_scenarios() {
    assert!(parse("\n  # nothing\n").unwrap().is_empty());
}

/// Asserts that the minimal scenario with one line replaced fails with this error.
#[track_caller]
fn assert_rejected(line: usize, text: &str, error: &str) {
    let mut lines: Vec<&str> = MINIMAL.lines().collect();
    lines[line - 1] = text;
    let found = parse(&lines.join("\n")).expect_err(text).to_string();
    assert_eq!(found, error, "{text:?}");
}

#[test]
fn malformed_scenario_structure_is_rejected() {
    assert_rejected(
        1,
        "scenario",
        "line 1: expected a title, which is a sentence, found the end of the line",
    );
    assert_rejected(
        1,
        "",
        "line 2: expected a scenario before anything else, found \"policy\"",
    );
    assert_rejected(
        1,
        "  scenario A",
        "line 1: expected a verb at the beginning of the line, found \"scenario\"",
    );
    assert_rejected(
        1,
        "Scenario A",
        "line 1: expected one of the verbs scenario, policy, load, event and at, found \"Scenario\"",
    );
    assert_rejected(
        2,
        "",
        "line 3: expected no indented line below a scenario, found \"bounds\"",
    );
    assert_rejected(2, "load 15s", "line 2: expected the policy first, found \"load\"");
    assert_rejected(
        5,
        "policy",
        "line 5: expected one policy, then at most one load, then events and ats, found \"policy\"",
    );
    assert_rejected(
        7,
        "",
        "line 8: expected \"event 0s replicas <count>\" first, found \"something at 0s\"",
    );
    assert_rejected(
        8,
        "",
        "line 7: expected an at after the last event, found the end of the scenario",
    );
    let twice = format!("{MINIMAL}{MINIMAL}");
    let found = parse(&twice).unwrap_err().to_string();
    assert_eq!(found, "line 9: expected a title of its own, found \"A sentence\"");
}

proptest! {
    #[test]
    fn random_text_never_panics_the_parser(text in ".{0,200}") {
        drop(parse(&text));
    }

    #[test]
    fn corrupted_scenario_never_panics_the_parser(
        at in 0_usize..MINIMAL.len(),
        length in 0_usize..8,
        text in "[a-z0-9{}()\\[\\]\"#=,:x+_ \n-]{0,12}",
    ) {
        let mut broken = MINIMAL.to_owned();
        broken.replace_range(at..(at + length).min(MINIMAL.len()), &text);
        drop(parse(&broken));
    }

    #[test]
    fn random_keywords_never_panic_the_parser(
        words in prop::collection::vec(prop::sample::select(WORDS.to_vec()), 0..40),
    ) {
        drop(parse(&format!("{MINIMAL}{}", words.join(""))));
    }
}

/// Tokens of the language, each with its trailing space.
const WORDS: [&str; 36] = [
    "scenario ",
    "policy ",
    "load ",
    "event ",
    "at ",
    "\n",
    "\n    ",
    "bounds ",
    "metric ",
    "scaleUp ",
    "window ",
    "pods ",
    "per ",
    "value ",
    "of ",
    "sum(load) ",
    "0s ",
    "1h ",
    "99999h ",
    "3 ",
    "4294967295 ",
    "-> ",
    "wants ",
    "because ",
    "missing ",
    "next ",
    "never ",
    "summary ",
    "\"x\" ",
    "replicas ",
    "ready ",
    "rollout ",
    "0+1x3 ",
    "1x99999999 ",
    "_x2 ",
    "stale ",
];
