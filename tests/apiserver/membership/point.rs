//! The points of the crash walk. A point is an effect of the operation, and the side of it at which the leader is
//! interrupted.

use std::fmt;

use autoscaler_testkit::recorder::{Call, Side};
use serde_json::Value;

/// The status write just before the hard leave. After it, the leave cannot be aborted (M1).
pub(crate) const COMMIT: &str = "intend leave:draining:1:committed";
pub(crate) const SOFT: &str = "send the soft leave";
/// The irreversible leave request that follows [`COMMIT`].
pub(crate) const HARD: &str = "send the hard leave";
/// The patch that adds or removes one replica.
pub(crate) const RESIZE: &str = "change the replicas";
/// The status write just before [`DELETE`].
pub(crate) const INTEND_DELETE: &str = "intend leave:gone";
pub(crate) const DELETE: &str = "delete the claim";
/// The request that undoes [`SOFT`].
pub(crate) const REOPEN: &str = "open a listener again";

/// The request that makes a survivor forget a member that was removed without a drain.
pub(crate) const FORGET: &str = "send the forget request";
pub(crate) const END: &str = "store the end";
const FINALIZER: &str = "take the finalizer";
const RELEASE: &str = "release the finalizer";

/// The effects of one leave, in order. "Intend" marks the status write just before an act.
pub(crate) const EFFECTS: [&str; 18] = [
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
    INTEND_DELETE,
    DELETE,
    "store leave:verifying",
    END,
    RELEASE,
];

/// A place at which the leader is interrupted: just before or just after an effect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Point {
    pub(crate) effect: &'static str,
    pub(crate) side: Side,
}

impl Point {
    pub(crate) fn both(effect: &'static str) -> [Self; 2] {
        [Side::Before, Side::After].map(|side| Self { effect, side })
    }
}

/// Returns the effects at which the leader is interrupted. With `CRASH_WALK=short`, these are only the acts, the
/// finalizer changes, the commit and the end.
pub(crate) fn walked() -> Vec<&'static str> {
    let is_key = |effect: &str| is_act(effect) || [FINALIZER, COMMIT, END, RELEASE].contains(&effect);
    let walked = EFFECTS.into_iter().filter(|effect| !is_short() || is_key(effect));
    walked.collect()
}

/// Returns whether to run a case of an operation other than a leave. `CRASH_WALK=short` keeps only the cases that
/// interrupt a call to a member or the target, because the walk of a leave already covers status writes.
pub(crate) fn is_walked(points: &[Point]) -> bool {
    !is_short()
        || points
            .iter()
            .any(|point| is_act(point.effect) || point.effect == REOPEN)
}

fn is_short() -> bool {
    std::env::var_os("CRASH_WALK").is_some_and(|length| length == "short")
}

/// Groups both sides of each effect into pairs: one point from the first half, and one from the second.
pub(crate) fn operations(effects: &[&'static str]) -> Vec<Vec<Point>> {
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

/// Returns whether the effect is a call to a member, the target or a claim that a new leader must assume may still arrive.
pub(crate) fn is_act(effect: &str) -> bool {
    effect.starts_with("send ") || [RESIZE, DELETE].contains(&effect)
}

/// Returns whether the effect is a status write.
pub(crate) fn is_stored(effect: &str) -> bool {
    effect.starts_with("store ") || effect.starts_with("intend ")
}

/// Returns the name of a call's effect, or `None` if the call changes nothing.
pub(crate) fn effect(call: &Call) -> Option<String> {
    if call.callee.pod == "kube-apiserver" {
        stored(call)
    } else {
        sent(call)
    }
}

/// Returns the distinct effects in the order of their first occurrence.
pub(crate) fn first_effects(calls: &[Call]) -> Vec<String> {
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
    if call.method == "DELETE" && call.path.contains("/persistentvolumeclaims/") {
        return Some(DELETE.to_owned());
    }
    if call.method != "PATCH" || call.path.contains("dryRun=") {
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
