//! `docs/reference/hpa-differences.md` says what the tests say: its examples are among the differences.

use super::differences::{Difference, TOPICS};

const GUIDE: &str = include_str!("../../../../docs/reference/hpa-differences.md");

/// A chapter by its heading, up to the next heading of the same level or above.
pub(super) fn chapter(heading: &str) -> impl Iterator<Item = &'static str> {
    let level = heading.split(' ').next().expect("a heading begins with its level");
    let mut lines = GUIDE.lines();
    assert!(lines.any(|line| line == heading), "the guide has no {heading:?}");
    lines.take_while(move |line| !(line.starts_with('#') && line.split(' ').next().is_some_and(|it| it <= level)))
}

fn line(difference: &Difference) -> String {
    let Difference { id, given, hpa, ours } = difference;
    format!("| {id} | {given} | {hpa} | {ours} |")
}

#[test]
fn every_reason_has_a_chapter_and_an_example_that_a_test_bears_out() {
    let table = GUIDE.lines().filter(|line| line.starts_with('|'));
    let examples: Vec<&str> = table.skip(2).collect();
    assert_eq!(examples.len(), TOPICS.len());
    for (topic, example) in TOPICS.iter().zip(examples) {
        let heading = topic.heading;
        assert_ne!(chapter(&format!("## {heading}")).count(), 0);
        let is_known = topic.differences.iter().any(|difference| line(difference) == example);
        assert!(is_known, "no test of {heading:?} bears out\n{example}");
    }
}
