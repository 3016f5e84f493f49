//! Compiles the part of a profile that the core's state machine needs: step names, allowed member counts, quorum, times
//! and digest.

use std::fmt::Write as _;

use autoscaler_api::ProfileSpec;
use autoscaler_api::limits::{MAX_ALLOWED_SIZES, MAX_DAY_SECONDS};
use autoscaler_api::profile::{AllowedSizes, ProfileStep, QuorumRule, SizeRule};
use autoscaler_core::membership::{DrainStep, Profile, Quorum, Sizes, Times, Undo};
use autoscaler_core::{Replicas, Seconds};
use ring::digest::{SHA256, digest};

use super::{ACT_SECONDS, Compiler};

pub(super) fn profile(compiler: &mut Compiler, spec: &ProfileSpec) -> Option<Profile> {
    let sizes = sizes(compiler, spec.sizes.as_ref());
    let times = times(compiler, spec);
    Some(Profile {
        digest: digest_of(spec),
        drain: spec.drain.iter().flatten().map(step).collect(),
        move_before: spec.move_clients.as_ref().map(|step| step.before.clone()),
        can_forget: spec.forget.is_some(),
        has_progress: spec.progress.is_some(),
        sizes: sizes?,
        quorum: match spec.quorum.unwrap_or_default() {
            QuorumRule::One => Quorum::One,
            QuorumRule::Majority => Quorum::Majority { down_to_one: false },
            QuorumRule::MajorityOrOne => Quorum::Majority { down_to_one: true },
        },
        times: times?,
    })
}

fn step(step: &ProfileStep) -> DrainStep {
    DrainStep {
        name: step.name.clone(),
        commits: step.commits.unwrap_or(false),
        is_repeatable: step.repeatable.unwrap_or(false),
        undo: step.undo.as_ref().map(|undo| Undo {
            ends_with_pod: undo.ends_with_pod.unwrap_or(false),
        }),
    }
}

fn sizes(compiler: &mut Compiler, rule: Option<&SizeRule>) -> Option<Sizes> {
    let field = "spec.sizes.list";
    let Some(rule) = rule else { return Some(Sizes::Any) };
    let list = rule.list.as_deref().unwrap_or_default();
    let is_list = rule.allowed == AllowedSizes::List;
    if is_list == list.is_empty() || list.len() > MAX_ALLOWED_SIZES {
        compiler.error(
            field,
            &format!("must have 1 to {MAX_ALLOWED_SIZES} sizes if `allowed` is List, and must be empty otherwise"),
        );
        return None;
    }
    match rule.allowed {
        AllowedSizes::Any => Some(Sizes::Any),
        AllowedSizes::Odd => Some(Sizes::Odd),
        AllowedSizes::List if list.is_sorted_by(|one, two| one < two) => {
            let size = |size: &i32| u32::try_from(*size).ok().filter(|size| *size > 0).map(Replicas::new);
            let sizes: Option<Vec<Replicas>> = list.iter().map(size).collect();
            compiler.note(
                field,
                sizes
                    .map(Sizes::List)
                    .ok_or_else(|| "each size must be at least 1".to_owned()),
            )
        }
        AllowedSizes::List => {
            compiler.error(field, "must be in ascending order");
            None
        }
    }
}

fn times(compiler: &mut Compiler, spec: &ProfileSpec) -> Option<Times> {
    let given = spec.times.clone().unwrap_or_default();
    let mut time = |name: &str, given: Option<i32>, default: i32, least: i32| {
        let value = given.unwrap_or(default);
        let seconds = u32::try_from(value)
            .ok()
            .filter(|_| (least..=MAX_DAY_SECONDS).contains(&value));
        let outcome = seconds
            .map(Seconds::new)
            .ok_or_else(|| format!("must be {least} to {MAX_DAY_SECONDS}"));
        compiler.note(&format!("spec.times.{name}"), outcome)
    };
    let times = Times {
        gossip: time("gossipSeconds", given.gossip_seconds, 30, 1)?,
        stall: time("stallSeconds", given.stall_seconds, 300, 1)?,
        total: time("totalSeconds", given.total_seconds, 3600, 1)?,
        retry: time("retrySeconds", given.retry_seconds, 30, 1)?,
        confirm: time("confirmSeconds", given.confirm_seconds, 0, 0)?,
        in_flight: time("inFlightSeconds", given.in_flight_seconds, 90, 1)?,
        settle: time("settleSeconds", given.settle_seconds, 30, 0)?,
    };
    let longest = longest_reply(spec);
    let least = longest.saturating_add(SENDING_SECONDS);
    if u32::try_from(least).is_ok_and(|least| times.in_flight < Seconds::new(least)) {
        compiler.error(
            "spec.times.inFlightSeconds",
            &format!(
                "must be at least {least}, {SENDING_SECONDS} more than the longest timeoutSeconds: an act is in flight \
                 from when it is stored in the status until its response arrives"
            ),
        );
    }
    Some(times)
}

/// The minimum time that `inFlightSeconds` must leave between storing an act in the status and sending it.
const SENDING_SECONDS: i32 = 5;

/// Returns the longest `timeoutSeconds` of the profile's acts.
fn longest_reply(spec: &ProfileSpec) -> i32 {
    let steps = spec.drain.iter().flatten();
    let acts = steps.flat_map(|step| [Some(&step.act), step.undo.as_ref().map(|undo| &undo.act)]);
    let acts = acts.chain([spec.forget.as_ref()]).flatten();
    acts.map(|act| act.timeout_seconds.unwrap_or(ACT_SECONDS))
        .max()
        .unwrap_or(0)
}

/// The version of the profile language, which is part of the digest. Increase it when a code change gives existing
/// profiles a different meaning.
const LANGUAGE: &str = "1";
/// The length of the digest in bytes (32 hexadecimal digits).
const DIGEST_LENGTH: usize = 16;

/// Returns a hash of the spec's content. An operation stores the hash to detect edits of its profile (M9).
/// The fields that move clients or recognize a workload do not count, because an edit of them must not abort a leave.
fn digest_of(spec: &ProfileSpec) -> String {
    let hashed = ProfileSpec {
        rebalance: None,
        move_clients: None,
        recognize: None,
        ..spec.clone()
    };
    let text = serde_json::to_string(&hashed).expect("a spec always serializes to JSON");
    let sum = digest(&SHA256, format!("{LANGUAGE}\n{text}").as_bytes());
    let mut text = String::new();
    for byte in sum.as_ref().iter().take(DIGEST_LENGTH) {
        write!(text, "{byte:02x}").expect("writing to a String cannot fail");
    }
    text
}
