//! Accounts for each of the 288 cases that we took from the HPA's unit tests in kubernetes/kubernetes
//! (`pkg/controller/podautoscaler`, `pkg/apis/autoscaling`), and numbered A1 to K45. Each is a case in this suite, a
//! test elsewhere, a documented difference, or not applicable.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::{differences, guide};

/// The number of HPA test cases, in sections A to K.
const ROWS: usize = 288;

/// Additional cases for differences that no HPA test shows.
const OWN: [&str; 9] = ["D6.cross", "K17", "K27", "R8", "R10", "R13", "R14", "R14.budget", "R18"];

/// Cases that do not apply to the core, each with the reason.
const NOT_APPLICABLE: [(&str, &[&str]); 4] = [
    (
        "the aggregated metrics APIs, which the core does not read",
        &[
            "G16", "H1", "H2", "H3", "H5", "H7", "H8", "H9", "H10", "H11", "H12", "H13",
        ],
    ),
    (
        "summing the requests of a pod's containers: the core gets the request as one number",
        &["G1", "G3", "G4", "G5", "G6", "G7", "G8", "G9", "G10"],
    ),
    (
        "a pod without a request inside `GetResourceUtilizationRatio`: the HPA's controller never gets there, because \
         `calculatePodRequests` fails before, as the operator does",
        &["G12"],
    ),
    (
        "validation of Resource metrics, which is not the core's job",
        &["J20", "J21", "J23"],
    ),
];

/// Cases that other suites cover, as (file, test name, cases).
const TESTED_THERE: [(&str, &str, &[&str]); 19] = [
    (
        "crates/api/src/convert/tests.rs",
        "i2_i6_scaling_rules_with_all_fields_set_are_converted_unchanged",
        &["I2", "I6"],
    ),
    (
        "crates/api/src/convert/tests.rs",
        "i7_i8_i10_i11_omitted_scale_up_fields_get_their_defaults",
        &["I7", "I8", "I10", "I11"],
    ),
    (
        "crates/api/src/convert/tests.rs",
        "i12_missing_or_empty_behavior_gets_the_defaults",
        &["I12"],
    ),
    (
        "crates/api/src/convert/tests.rs",
        "i14_i15_fields_omitted_from_behavior_keep_their_defaults",
        &["I14", "I15"],
    ),
    (
        "crates/api/src/convert/tests.rs",
        "i16_min_replicas_defaults_to_one",
        &["I16"],
    ),
    (
        "tests/apiserver/install/admission/behavior.rs",
        "behavior_without_rules_is_accepted_like_in_an_hpa",
        &["J2"],
    ),
    (
        "tests/apiserver/install/admission/behavior.rs",
        "scaling_rules_valid_in_an_hpa_are_accepted",
        &["J3", "J4", "J11"],
    ),
    (
        "tests/apiserver/install/admission/behavior.rs",
        "scaling_rules_invalid_in_an_hpa_are_rejected",
        &["J5", "J6", "J7", "J8", "J9", "J10", "J13"],
    ),
    (
        "tests/apiserver/install/admission/fields.rs",
        "malformed_scale_target_ref_is_rejected",
        &["J14", "J16"],
    ),
    (
        "tests/apiserver/install/admission/fields.rs",
        "j15_api_version_needs_a_group_except_for_replication_controllers",
        &["J15"],
    ),
    (
        "tests/apiserver/install/admission/fields.rs",
        "j24_per_pod_metric_requires_an_average_value_target",
        &["J24"],
    ),
    (
        "tests/apiserver/install/admission/quantities.rs",
        "j25_j26_metric_must_set_either_value_or_average_value",
        &["J25", "J26"],
    ),
    (
        "tests/apiserver/install/admission/fields.rs",
        "j29_j31_minimum_of_zero_is_rejected_with_only_a_pod_metric",
        &["J29", "J31"],
    ),
    (
        "crates/operator/src/workload/conflicts/tests.rs",
        "r22_e78_hpa_of_another_target_is_not_a_conflict",
        &["E78"],
    ),
    (
        "crates/operator/src/evaluate/observe/tests.rs",
        "e83_unreadable_scale_is_reported_as_failed_get_scale",
        &["E83"],
    ),
    (
        "tests/apiserver/targets/writers/policies.rs",
        "e84_status_shows_the_message_of_an_admission_policy_that_denies_the_scale_write",
        &["E84"],
    ),
    (
        "tests/apiserver/targets/writers/races.rs",
        "r20_e96_concurrent_changes_to_other_fields_do_not_prevent_a_scale_write",
        &["E96"],
    ),
    (
        "crates/operator/src/own_metrics/tests.rs",
        "e97_e98_evaluation_duration_is_recorded_for_success_and_failure",
        &["E97", "E98"],
    ),
    (
        "crates/operator/src/own_metrics/tests.rs",
        "e100_deleting_an_autoscaler_removes_all_its_series",
        &["E100"],
    ),
];

/// Cases that differ in something other than the replica count, with the marker of the section that documents them.
const DIFFERENT: [(&str, &[&str]); 2] = [("scale-to-zero", &["J30"]), ("other-pods", &["E79", "E80"])];

/// The modules that have cases.
const SOURCES: [&str; 10] = [
    include_str!("arithmetic.rs"),
    include_str!("formula.rs"),
    include_str!("limits.rs"),
    include_str!("memory.rs"),
    include_str!("per_pod.rs"),
    include_str!("pod_decisions.rs"),
    include_str!("policies.rs"),
    include_str!("several.rs"),
    include_str!("tolerance.rs"),
    include_str!("windows.rs"),
];
const ZERO: &str = include_str!("zero.rs");

/// Returns the IDs of all cases, and checks that each test's name begins with its ID.
fn cases() -> BTreeSet<&'static str> {
    let mut ids = BTreeSet::new();
    let mut name = "";
    for line in SOURCES.into_iter().chain([ZERO]).flat_map(str::lines) {
        if let Some(function) = line.strip_prefix("fn case_") {
            name = function;
        }
        let id = match line.strip_prefix("#[case::") {
            Some(case) => {
                name = case;
                case.split('"').nth(1)
            }
            None => line.split("judge(\"").nth(1).and_then(|rest| rest.split('"').next()),
        };
        let Some(id) = id else { continue };
        let slug = format!("{}_", id.to_lowercase().replace('.', "_"));
        assert!(name.starts_with(&slug), "the case of {id} is called {name:?}");
        assert!(ids.insert(id), "{id} is a case twice");
    }
    ids
}

/// Returns the HPA test case that an ID belongs to: `K8.2` is a part of K8, but `D3.2` is a case of its own.
fn row(id: &'static str) -> &'static str {
    match id.split_once('.') {
        Some((row, _)) if !id.starts_with('D') => row,
        _ => id,
    }
}

#[test]
fn every_hpa_test_case_is_accounted_for_exactly_once() {
    let cases = cases();
    let own = |id: &&str| OWN.contains(id);
    assert_eq!(cases.iter().copied().filter(own).count(), OWN.len());
    let covered: BTreeSet<&str> = cases.iter().copied().filter(|id| !own(id)).map(row).collect();
    let not_applicable = NOT_APPLICABLE.iter().map(|(_, ids)| *ids);
    let tested_there = TESTED_THERE.iter().map(|(_, _, ids)| *ids);
    let different = DIFFERENT.iter().map(|(_, ids)| *ids);
    let listed: Vec<&str> = not_applicable
        .chain(tested_there)
        .chain(different)
        .flatten()
        .copied()
        .collect();
    let elsewhere: BTreeSet<&str> = listed.iter().copied().collect();

    assert_eq!(listed.len(), elsewhere.len(), "a case is in several lists");
    assert_eq!((covered.len(), elsewhere.len()), (224, 64));
    assert_eq!(covered.len() + elsewhere.len(), ROWS);
    assert!(covered.is_disjoint(&elsewhere));
}

#[test]
fn every_test_that_the_index_names_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    for (file, test, _) in TESTED_THERE {
        let text = fs::read_to_string(root.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        assert!(is_test(&text, test), "{file} has no test {test}");
    }
}

/// Returns whether `text` contains a test function of this name.
fn is_test(text: &str, name: &str) -> bool {
    let lines: Vec<&str> = text.lines().map(str::trim_start).collect();
    let begins = |line: &&str| {
        let function = line.strip_prefix("async ").unwrap_or(line).strip_prefix("fn ");
        function
            .and_then(|rest| rest.strip_prefix(name))
            .is_some_and(|rest| rest.starts_with('('))
    };
    lines.iter().position(begins).is_some_and(|at| {
        let mut attributes = lines[..at].iter().rev().take_while(|line| line.ends_with(']'));
        attributes.any(|line| line.ends_with("test]") || line.starts_with("#[tokio::test("))
    })
}

#[test]
fn is_test_ignores_functions_without_a_test_attribute() {
    let text = "#[test]\nfn one() {}\n\nfn two() {}\n#[tokio::test(start_paused = true)]\nasync fn three() {}\n";
    let tests = ["one", "two", "three", "four", "on"].map(|name| is_test(text, name));
    assert_eq!(tests, [true, false, true, false, false]);
}

#[test]
fn every_non_numeric_difference_is_documented() {
    for (marker, ids) in DIFFERENT {
        for id in ids {
            let is_documented = words(guide::section(marker)).any(|word| word == *id);
            assert!(is_documented, "the section {marker} does not mention {id}");
        }
    }
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !c.is_alphanumeric())
}

#[test]
fn every_listed_difference_has_a_test_case() {
    let cases = cases();
    for difference in differences::all() {
        assert!(cases.contains(difference.id), "{} has no case", difference.id);
    }
}
