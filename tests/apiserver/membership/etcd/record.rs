//! Checks the recorded etcd calls against the replica counts of the StatefulSet.

use std::collections::BTreeMap;

use autoscaler_core::membership::safety::Wrong;
use autoscaler_testkit::recorder::Call;
use autoscaler_testkit::revisions::{Reading, Revision, broken_rules};
use jiff::SignedDuration;
use serde_json::Value;

const LIST: &str = "/v3/cluster/member/list";
pub(super) const REMOVE: &str = "/v3/cluster/member/remove";

/// Returns every violation of the scale-down rules, and every scale-up by more than one pod.
pub(super) fn violations(revisions: &[Revision], calls: &[Call]) -> Vec<String> {
    let reading = Reading {
        removes: |call| call.path.strip_prefix(REMOVE)?.strip_prefix('/').map(str::to_owned),
        serves: |_| false,
        lists: |call| (call.path == LIST).then(|| members(call).into_values().collect()),
        proof: SignedDuration::from_secs(5),
        // Repeating a removal is harmless.
        times: usize::MAX,
    };
    let mut violations = broken_rules("broker", 0, revisions, &with_names(calls), &reading);
    let leaps = revisions
        .windows(2)
        .filter(|pair| pair[1].replicas > pair[0].replicas + 1);
    violations.extend(leaps.map(|pair| format!("{}: {pair:?}", Wrong::SeveralAtOnce)));
    violations
}

/// Appends the member's name to the path of each removal, because the request contains only the member's ID.
fn with_names(calls: &[Call]) -> Vec<Call> {
    let mut names = BTreeMap::new();
    let renamed = calls.iter().cloned().map(|mut call| {
        names.extend(members(&call));
        if call.path == REMOVE {
            let sent: Value = serde_json::from_str(&call.sent).unwrap();
            call.path = format!("{REMOVE}/{}", names[sent["ID"].as_str().unwrap()]);
        }
        call
    });
    renamed.collect()
}

/// Returns the members that a response lists, as a map from ID to name.
fn members(call: &Call) -> BTreeMap<String, String> {
    let response: Value = serde_json::from_str(&call.said).unwrap_or_default();
    let rows = response["members"].as_array().into_iter().flatten();
    let row = |row: &Value| Some((row["ID"].as_str()?.to_owned(), row["name"].as_str()?.to_owned()));
    rows.filter_map(row).collect::<BTreeMap<_, _>>()
}

#[test]
fn checker_flags_a_pod_that_was_removed_before_its_etcd_member() {
    let at = jiff::Timestamp::UNIX_EPOCH;
    let revision = |revision: &str, replicas| Revision {
        revision: revision.to_owned(),
        at,
        replicas,
    };
    let violations = violations(&[revision("1", 3), revision("2", 2), revision("3", 4)], &[]);
    let has = |part: &str, rule: Wrong| {
        violations
            .iter()
            .any(|found| found.contains(part) && found.contains(&rule.to_string()))
    };
    assert!(has("broker-2", Wrong::OtherPod), "{violations:?}");
    assert!(has("replicas: 4", Wrong::SeveralAtOnce), "{violations:?}");
}
