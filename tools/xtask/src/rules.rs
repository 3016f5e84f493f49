//! Checks that every rule in `docs/reference/rules.md` has a test, and that every cited rule number exists.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::Path;

use anyhow::Result;

use crate::sources::{files, read, tests};

const PAGE: &str = "docs/reference/rules.md";

/// The files and directories that may cite a rule.
const PLACES: [&str; 7] = [
    "crates",
    "tools",
    "tests",
    "docs",
    "README.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
];

/// Returns one line for each rule without a test, and for each cited number without a rule.
pub(crate) fn violations(root: &Path) -> Result<Vec<String>> {
    let page = read(&root.join(PAGE))?;
    let mut named = Named::default();
    for place in PLACES {
        for file in files(&root.join(place))? {
            let path = file.strip_prefix(root).unwrap_or(&file).display().to_string();
            named.note(&path, &read(&file)?);
        }
    }
    Ok(named.violations(&titles(&page)))
}

/// The rule numbers found in the repository.
#[derive(Default)]
struct Named {
    /// Numbers in the names of tests.
    tested: BTreeSet<String>,
    /// Numbers cited anywhere, each with the first file that cites it.
    mentioned: BTreeMap<String, String>,
}

impl Named {
    fn note(&mut self, path: &str, text: &str) {
        let in_tests = match Path::new(path).extension().and_then(OsStr::to_str) {
            Some("rs") => tests(text).into_iter().flat_map(rules_of).collect(),
            Some("scale") => scenarios(text).flat_map(words).filter_map(rule).collect(),
            Some(_) | None => BTreeSet::new(),
        };
        for number in words(text).filter_map(rule).chain(in_tests.iter().cloned()) {
            self.mentioned.entry(number).or_insert_with(|| path.to_owned());
        }
        self.tested.extend(in_tests);
    }

    fn violations(&self, rules: &BTreeSet<String>) -> Vec<String> {
        let untested = rules.difference(&self.tested);
        let unknown = self.mentioned.iter().filter(|(number, _)| !rules.contains(*number));
        untested
            .map(|rule| format!("{rule} has no test that carries its number in its name"))
            .chain(unknown.map(|(number, path)| format!("{path} names {number}, which {PAGE} does not have")))
            .collect()
    }
}

/// Returns the numbers of headings such as `### R5a Query limits`.
fn titles(page: &str) -> BTreeSet<String> {
    page.lines()
        .filter_map(|line| line.strip_prefix("### "))
        .filter_map(|title| rule(title.split(' ').next()?))
        .collect()
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !c.is_alphanumeric() && c != '_')
}

/// Returns `word` if it is a rule number such as `R5a` or `M14b`.
fn rule(word: &str) -> Option<String> {
    let digits = word
        .strip_prefix(['R', 'M'])?
        .trim_end_matches(|c: char| c.is_ascii_lowercase());
    let is_number = (1..=2).contains(&digits.len()) && digits.bytes().all(|digit| digit.is_ascii_digit());
    (is_number && word.len() <= digits.len() + 2).then(|| word.to_owned())
}

/// The titles of the scenarios of a file.
fn scenarios(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter_map(|line| line.trim_start().strip_prefix("scenario "))
}

/// Returns the rules that a test's name begins with: R17 and R18 for `r17_r18_…`, R13 for `case_r13_…`.
fn rules_of(function: &str) -> Vec<String> {
    let name = function.strip_prefix("case_").unwrap_or(function);
    let number = |part: &str| match part.split_at_checked(1)? {
        ("r", number) => rule(&format!("R{number}")),
        ("m", number) => rule(&format!("M{number}")),
        _ => None,
    };
    name.split('_').map_while(number).collect()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn named(path: &str, text: &str) -> Named {
        let mut named = Named::default();
        named.note(path, text);
        named
    }

    fn rules(numbers: &[&str]) -> BTreeSet<String> {
        numbers.iter().map(|number| (*number).to_owned()).collect()
    }

    #[test]
    fn every_rule_has_a_test_and_every_cited_rule_number_exists() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let violations = violations(&root).unwrap();
        assert!(violations.is_empty(), "{}", violations.join("\n"));
    }

    #[test]
    fn only_headings_of_the_rules_page_define_rules() {
        let page = "# The rules\n### R1 No probe\nSee R7.\n### R5a Limits\n- **R9**\n### Readings\n";
        assert_eq!(titles(page), rules(&["R1", "R5a"]));
    }

    #[test]
    fn rule_counts_as_tested_if_a_test_name_or_scenario_title_has_its_number() {
        let text = "#[test]\nfn r1_r2_a_test() {}\n\n#[rstest]\n#[case::one(1)]\nasync fn case_r3_row() {}\n";
        assert_eq!(named("a.rs", text).tested, rules(&["R1", "R2", "R3"]));
        let text = "#[test]\nfn m14a_r22_a_test_of_both() {}\n";
        assert_eq!(named("a.rs", text).tested, rules(&["M14a", "R22"]));
        let text = "# Not R1\nscenario R4 A title, and R5a\n";
        assert_eq!(named("a.scale", text).tested, rules(&["R4", "R5a"]));
    }

    #[rstest]
    #[case::a_comment("// R1 is only spoken of\nlet r2_value = 0;")]
    #[case::a_helper_function("#[test]\nfn a_test() {}\n\nfn r1_helper() {}\n")]
    #[case::a_function_in_a_text("#[test]\nlet text = \"fn r1_a_test() {}\";")]
    #[case::a_scenario_in_a_source("    scenario R4 A title")]
    fn comments_helpers_and_strings_do_not_count_as_tests(#[case] text: &str) {
        assert_eq!(named("a.rs", text).tested, rules(&[]));
    }

    #[test]
    fn untested_rules_and_unknown_rule_numbers_are_reported() {
        let unknown = format!("R{}", 77);
        let text = format!("#[test]\nfn r1_a_test() {{}} // {unknown}, R2, XR3, R123, RATE");
        assert_eq!(
            named("a.rs", &text).violations(&rules(&["R1", "R2"])),
            [
                "R2 has no test that carries its number in its name".to_owned(),
                format!("a.rs names {unknown}, which {PAGE} does not have"),
            ]
        );
    }
}
