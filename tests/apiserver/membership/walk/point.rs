//! The points of the walk by name: an effect of the operation, and the side of it at which the operator is cut off.

use std::fmt;

use autoscaler_testkit::recorder::{Call, Side};
use serde_json::Value;

/// Stored just before it is made to leave for good: from then on there is only forward (M1).
pub(in super::super) const COMMIT: &str = "intend leave:draining:1:committed";
pub(in super::super) const SOFT: &str = "make it leave softly";
/// The act of [`COMMIT`].
pub(in super::super) const HARD: &str = "make it leave for good";
/// One member less, or one more.
pub(in super::super) const RESIZE: &str = "change the replicas";
/// The undo of [`SOFT`].
pub(in super::super) const REOPEN: &str = "open a listener again";

/// Of a member that left without a drain, told to another one.
pub(in super::super) const FORGET: &str = "make it forgotten";
pub(super) const END: &str = "store the end";
const FINALIZER: &str = "take the finalizer";
const RELEASE: &str = "release the finalizer";

/// What is stored and done while one member leaves, in order. "Intend" is what is stored just before an act.
pub(in super::super) const EFFECTS: [&str; 16] = [
    "store leave:gating",
    "store leave:draining:0",
    FINALIZER,
    "intend leave:draining:0",
    SOFT,
    "store leave:draining:1",
    COMMIT,
    HARD,
    "store leave:draining:2:committed",
    "store leave:drained:committed",
    "intend leave:patched",
    RESIZE,
    "store leave:gone",
    "store leave:verifying",
    END,
    RELEASE,
];

/// See the module.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Point {
    pub(super) effect: &'static str,
    pub(super) side: Side,
}

impl Point {
    pub(super) fn both(effect: &'static str) -> [Self; 2] {
        [Side::Before, Side::After].map(|side| Self { effect, side })
    }
}

/// The effects at which the operator is cut off: all, or with `CRASH_WALK=short` what is sent to the member or to the target, and of
/// what is stored the finalizer, the commit and the end.
pub(super) fn walked() -> Vec<&'static str> {
    let is_key = |effect: &str| is_act(effect) || [FINALIZER, COMMIT, END, RELEASE].contains(&effect);
    let walked = EFFECTS.into_iter().filter(|effect| !is_short() || is_key(effect));
    walked.collect()
}

/// Whether a case of other work than a leave is walked: each, or with `CRASH_WALK=short` those that are cut off where something is
/// sent to a member or to the target. What is stored is stored as in a leave.
pub(super) fn is_walked(points: &[Point]) -> bool {
    !is_short()
        || points
            .iter()
            .any(|point| is_act(point.effect) || point.effect == REOPEN)
}

fn is_short() -> bool {
    std::env::var_os("CRASH_WALK").is_some_and(|length| length == "short")
}

/// Both sides of each of these effects, two to an operation: one of the earlier half, and one of the later.
pub(super) fn operations(effects: &[&'static str]) -> Vec<Vec<Point>> {
    let points: Vec<Point> = effects.iter().copied().flat_map(Point::both).collect();
    let (early, late) = points.split_at(points.len() / 2);
    early
        .iter()
        .zip(late)
        .map(|(early, late)| vec![*early, *late])
        .collect()
}

impl fmt::Display for Point {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let side = match self.side {
            Side::Before => "before it is sent",
            Side::After => "after it, with the reply swallowed",
        };
        write!(formatter, "{}, {side}", self.effect)
    }
}

impl fmt::Debug for Point {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// Sent to a member or to the target: whoever takes over has to count on it.
pub(super) fn is_act(effect: &str) -> bool {
    effect.starts_with("make it ") || effect == RESIZE
}

/// Stored, whatever it is for.
pub(super) fn is_stored(effect: &str) -> bool {
    effect.starts_with("store ") || effect.starts_with("intend ")
}

/// What a call does, if it does anything that outlives it.
pub(in super::super) fn effect(call: &Call) -> Option<String> {
    if call.callee.pod == "kube-apiserver" {
        stored(call)
    } else {
        sent(call)
    }
}

/// Each effect once, in the order in which they came first.
pub(super) fn first_effects(calls: &[Call]) -> Vec<String> {
    let mut effects: Vec<String> = Vec::new();
    for effect in calls.iter().filter_map(effect) {
        if !effects.contains(&effect) {
            effects.push(effect);
        }
    }
    effects
}

fn sent(call: &Call) -> Option<String> {
    if call.path.starts_with("/api/v1/cluster/leave") {
        let is_own = call.path.contains(&call.callee.pod);
        let is_hard = call.path.contains("--kill_sessions");
        let leave = if is_hard { HARD } else { SOFT };
        return Some(if is_own { leave } else { FORGET }.to_owned());
    }
    let reopens = call.path.starts_with("/api/v1/listener/restart");
    reopens.then(|| REOPEN.to_owned())
}

fn stored(call: &Call) -> Option<String> {
    if call.method != "PATCH" {
        return None;
    }
    if call.path.contains("/scale") {
        return Some(RESIZE.to_owned());
    }
    if !call.path.contains("/metricautoscalers/") {
        return None;
    }
    let sent: Value = serde_json::from_str(&call.sent).unwrap_or_default();
    if !call.path.contains("/status") {
        let holds = sent["metadata"]["finalizers"]
            .as_array()
            .is_some_and(|all| !all.is_empty());
        return Some(if holds { FINALIZER } else { RELEASE }.to_owned());
    }
    let Some(record) = sent["status"]["operation"]["record"].as_str() else {
        let has_ended = sent["status"]["membership"]["lastId"].is_string();
        return has_ended.then(|| END.to_owned());
    };
    let work = record.split(' ').nth(1).unwrap_or_default();
    let verb = if record.contains(" attempt=") {
        "intend"
    } else {
        "store"
    };
    Some(format!("{verb} {work}"))
}
