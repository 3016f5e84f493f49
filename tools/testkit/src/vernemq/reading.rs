//! Interprets recorded VerneMQ calls: which ones remove a member, list the members, or show connected clients.

use std::collections::BTreeSet;

use k8s_openapi::jiff::SignedDuration;
use serde_json::Value;

use crate::recorder::{Call, Heard};
use crate::revisions::Reading;

/// Returns VerneMQ's call interpretation. A proof may be 2 s old, plus 3 s of slack for a busy machine.
pub fn reading() -> Reading {
    Reading {
        removes,
        serves,
        lists,
        proof: SignedDuration::from_secs(5),
        times: 1,
    }
}

/// Returns the pod that a `cluster leave --kill_sessions` call removes. A rejected call (4xx) removes no pod.
fn removes(call: &Call) -> Option<String> {
    if matches!(call.heard, Heard::Status(400..=499)) {
        return None;
    }
    let query = call.path.strip_prefix("/api/v1/cluster/leave?")?;
    let mut pairs = form_urlencoded::parse(query.as_bytes());
    let node = pairs.find(|(key, _)| key == "node")?.1;
    pairs.any(|(key, _)| key == "--kill_sessions").then(|| pod_of(&node))
}

fn serves(call: &Call) -> bool {
    let body: Value = serde_json::from_str(&call.said).unwrap_or_default();
    let has_clients = |row: &Value| {
        let is_mqtt = row["type"].as_str().is_some_and(|kind| kind.starts_with("mqtt"));
        is_mqtt && row["all_conns"].as_u64().is_some_and(|clients| clients > 0)
    };
    call.path.starts_with("/api/v1/listener/show") && body["table"].as_array().into_iter().flatten().any(has_clients)
}

fn lists(call: &Call) -> Option<BTreeSet<String>> {
    if !call.path.starts_with("/api/v1/cluster/show") {
        return None;
    }
    let body: Value = serde_json::from_str(&call.said).ok()?;
    let rows = body["table"].as_array()?;
    Some(rows.iter().filter_map(|row| row["Node"].as_str().map(pod_of)).collect())
}

/// Extracts the pod name from a node name of the form `VerneMQ@<pod>.<service>...`.
fn pod_of(node: &str) -> String {
    let host = node.split_once('@').map_or(node, |(_, host)| host);
    host.split('.').next().unwrap_or_default().to_owned()
}
