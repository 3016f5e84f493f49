//! The stored format of an operation: space-separated words, with times in milliseconds since the Unix epoch and
//! percent-encoded names.
//!
//! ```text
//! 1                          version
//! leave:draining:1:committed kind and phase
//! id=4f2a                    operation ID
//! epoch=7                    the last leader term that handled the operation
//! target=<uid>               the target's UID
//! size=5>4>3                 replicas before and after, and the goal
//! floor=2                    minReplicas at the start
//! member=4/<uid>/<name>      ordinal, pod UID (empty if the pod does not exist yet), member name
//! with=<uid>                 another pod of the cluster, one word for each
//! with=<uid>/<generation>    a claim to delete, one word for each; a version that deletes none takes it for a pod
//! reached=1                  number of drain steps that may have been sent; in a join, 1 if the member had joined
//! digest=<digest>            digest of the profile
//! step=hard/cr               a drain step: commits (c), repeatable (r), has an undo (u), ends with the pod (p)
//! began=1795348773500        start of the operation
//! since=1795348773500        start of the current phase
//! sent=1795348773500         time when the last action was stored
//! attempt=2@1795348773500=expected   last attempt in this phase: number, time, and response if any
//! progress=17@1795348773500  last progress value, and when it last changed
//! turned=1                   consecutive decisions against the operation
//! undone=1795348773500       every check since then found that the commit had no effect
//! drained=1795348773500      every check since then found the member drained
//! ```
//!
//! An unknown word is an error, so that an operator that was rolled back leaves a newer operation untouched (M9).

use std::fmt::Write as _;

use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::operation::{
    AbortCause, Attempt, Claim, Join, Leave, Looks, Member, Operation, Plan, Progress, Reply, Work,
};
use super::profile::{DrainStep, Undo};
use crate::Replicas;

const VERSION: &str = "1";
/// Every variant of [`Reply`].
const REPLIES: [Reply; 3] = [Reply::Expected, Reply::Refused, Reply::Unclear];

/// The error for a stored operation that this version cannot parse. The operator leaves it untouched (M9).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("failed to read the stored operation at {word:?}")]
pub struct DecodeOperationError {
    /// The first invalid word.
    pub word: String,
}

impl Operation {
    /// Encodes the operation for `status.operation.record`. Times have millisecond precision.
    pub fn encode(&self) -> String {
        let Self {
            id,
            epoch,
            target,
            goal,
            from,
            to,
            floor,
            member,
            survivors,
            claims,
            reached,
            plan: Plan { digest, steps },
            work,
            started,
            since,
            sent,
            attempt,
            progress,
            looks,
        } = self;
        let mut text = format!(
            "{VERSION} {} id={} epoch={epoch} target={} size={from}>{to}>{goal} floor={floor} member={}",
            encoded_work(*work),
            escaped(id),
            escaped(target),
            encoded_member(member)
        );
        for survivor in survivors {
            word(&mut text, "with", &escaped(survivor));
        }
        for Claim { uid, generation } in claims {
            word(&mut text, "with", &format!("{}/{generation}", escaped(uid)));
        }
        word(&mut text, "reached", &reached.to_string());
        word(&mut text, "digest", &escaped(digest));
        for step in steps {
            word(&mut text, "step", &encoded_step(step));
        }
        word(&mut text, "began", &encoded_time(*started));
        word(&mut text, "since", &encoded_time(*since));
        let more = [
            ("sent", sent.map(encoded_time)),
            ("attempt", attempt.map(encoded_attempt)),
            ("progress", progress.map(encoded_progress)),
        ];
        for (key, value) in more.into_iter().chain(encoded_looks(*looks)) {
            if let Some(value) = value {
                word(&mut text, key, &value);
            }
        }
        text
    }

    /// Parses a stored operation.
    pub fn decode(text: &str) -> Result<Self, DecodeOperationError> {
        decoded_operation(text).map_err(|word| DecodeOperationError {
            word: word.chars().take(64).collect(),
        })
    }
}

/// Parses an operation. The error is the first invalid or repeated word, or the whole text if a word is missing.
fn decoded_operation(text: &str) -> Result<Operation, &str> {
    let mut words = text.split_ascii_whitespace();
    match words.next() {
        Some(VERSION) => {}
        other => return Err(other.unwrap_or_default()),
    }
    let first = words.next().unwrap_or_default();
    let work = decoded_work(first).ok_or(first)?;
    let mut parts = Parts::default();
    for word in words {
        parts.take(word).ok_or(word)?;
    }
    parts.finish(work).ok_or(text)
}

/// The fields of an operation that have been parsed so far.
#[derive(Default)]
struct Parts {
    id: Option<String>,
    epoch: Option<u64>,
    target: Option<String>,
    size: Option<(Replicas, Replicas, Replicas)>,
    floor: Option<Replicas>,
    member: Option<Member>,
    survivors: Vec<String>,
    claims: Vec<Claim>,
    reached: Option<usize>,
    digest: Option<String>,
    steps: Vec<DrainStep>,
    started: Option<Timestamp>,
    since: Option<Timestamp>,
    sent: Option<Timestamp>,
    attempt: Option<Attempt>,
    progress: Option<Progress>,
    turned: Option<u8>,
    undone: Option<Timestamp>,
    drained: Option<Timestamp>,
}

impl Parts {
    fn take(&mut self, word: &str) -> Option<()> {
        let (key, value) = word.split_once('=')?;
        match key {
            "id" => once(&mut self.id, unescaped(value)?),
            "epoch" => once(&mut self.epoch, value.parse().ok()?),
            "target" => once(&mut self.target, unescaped(value)?),
            "size" => once(&mut self.size, decoded_size(value)?),
            "floor" => once(&mut self.floor, decoded_count(value)?),
            "member" => once(&mut self.member, decoded_member(value)?),
            "with" if let Some((uid, generation)) = value.split_once('/') => {
                let (uid, generation) = (unescaped(uid)?, generation.parse().ok()?);
                self.claims.push(Claim { uid, generation });
                Some(())
            }
            "with" => {
                self.survivors.push(unescaped(value)?);
                Some(())
            }
            "reached" => once(&mut self.reached, value.parse().ok()?),
            "digest" => once(&mut self.digest, unescaped(value)?),
            "step" => {
                self.steps.push(decoded_step(value)?);
                Some(())
            }
            "began" => once(&mut self.started, decoded_time(value)?),
            "since" => once(&mut self.since, decoded_time(value)?),
            "sent" => once(&mut self.sent, decoded_time(value)?),
            "attempt" => once(&mut self.attempt, decoded_attempt(value)?),
            "progress" => once(&mut self.progress, decoded_progress(value)?),
            "turned" => once(&mut self.turned, value.parse().ok()?),
            "undone" => once(&mut self.undone, decoded_time(value)?),
            "drained" => once(&mut self.drained, decoded_time(value)?),
            _ => None,
        }
    }

    fn finish(self, work: Work) -> Option<Operation> {
        let (from, to, goal) = self.size?;
        Some(Operation {
            id: self.id?,
            epoch: self.epoch?,
            target: self.target?,
            goal,
            from,
            to,
            floor: self.floor?,
            member: self.member?,
            survivors: self.survivors,
            claims: self.claims,
            reached: self.reached?,
            plan: Plan {
                digest: self.digest?,
                steps: self.steps,
            },
            work,
            started: self.started?,
            since: self.since?,
            sent: self.sent,
            attempt: self.attempt,
            progress: self.progress,
            looks: Looks {
                turned: self.turned.unwrap_or_default(),
                undone: self.undone,
                drained: self.drained,
            },
        })
    }
}

fn once<T>(place: &mut Option<T>, value: T) -> Option<()> {
    place.replace(value).is_none().then_some(())
}

fn word(text: &mut String, key: &str, value: &str) {
    write!(text, " {key}={value}").expect("writing to a String cannot fail");
}

fn encoded_work(work: Work) -> String {
    let committed = |committed: bool| if committed { ":committed" } else { "" };
    match work {
        Work::Leave(Leave::Gating) => "leave:gating".to_owned(),
        Work::Leave(Leave::Draining { step, committed: is }) => format!("leave:draining:{step}{}", committed(is)),
        Work::Leave(Leave::Drained { committed: is }) => format!("leave:drained{}", committed(is)),
        Work::Leave(Leave::Patched) => "leave:patched".to_owned(),
        Work::Leave(Leave::Gone) => "leave:gone".to_owned(),
        Work::Leave(Leave::Verifying) => "leave:verifying".to_owned(),
        Work::Leave(Leave::Aborting { left, cause }) => format!("leave:aborting:{left}:{}", cause.as_str()),
        Work::Join(Join::Gating) => "join:gating".to_owned(),
        Work::Join(Join::Patched) => "join:patched".to_owned(),
        Work::Join(Join::Settling) => "join:settling".to_owned(),
        Work::Join(Join::Withdrawing) => "join:withdrawing".to_owned(),
        Work::Forget => "forget".to_owned(),
    }
}

fn decoded_work(word: &str) -> Option<Work> {
    let parts: Vec<&str> = word.split(':').collect();
    Some(match *parts {
        ["leave", "gating"] => Work::Leave(Leave::Gating),
        ["leave", "draining", step] => Work::Leave(Leave::Draining {
            step: step.parse().ok()?,
            committed: false,
        }),
        ["leave", "draining", step, "committed"] => Work::Leave(Leave::Draining {
            step: step.parse().ok()?,
            committed: true,
        }),
        ["leave", "drained"] => Work::Leave(Leave::Drained { committed: false }),
        ["leave", "drained", "committed"] => Work::Leave(Leave::Drained { committed: true }),
        ["leave", "patched"] => Work::Leave(Leave::Patched),
        ["leave", "gone"] => Work::Leave(Leave::Gone),
        ["leave", "verifying"] => Work::Leave(Leave::Verifying),
        ["leave", "aborting", left, cause] => Work::Leave(Leave::Aborting {
            left: left.parse().ok()?,
            cause: AbortCause::ALL.into_iter().find(|known| known.as_str() == cause)?,
        }),
        ["join", "gating"] => Work::Join(Join::Gating),
        ["join", "patched"] => Work::Join(Join::Patched),
        ["join", "settling"] => Work::Join(Join::Settling),
        ["join", "withdrawing"] => Work::Join(Join::Withdrawing),
        ["forget"] => Work::Forget,
        _ => return None,
    })
}

fn encoded_member(Member { ordinal, uid, name }: &Member) -> String {
    let uid = uid.as_deref().map_or_default(escaped);
    format!("{ordinal}/{uid}/{}", escaped(name))
}

fn decoded_member(value: &str) -> Option<Member> {
    let (ordinal, rest) = value.split_once('/')?;
    let (uid, name) = rest.split_once('/')?;
    let uid = (!uid.is_empty()).then_some(uid);
    Some(Member {
        ordinal: ordinal.parse().ok()?,
        uid: match uid {
            Some(uid) => Some(unescaped(uid)?),
            None => None,
        },
        name: unescaped(name)?,
    })
}

fn encoded_step(step: &DrainStep) -> String {
    let DrainStep {
        name,
        commits,
        is_repeatable,
        undo,
    } = step;
    let flags = [
        ('c', *commits),
        ('r', *is_repeatable),
        ('u', undo.is_some()),
        ('p', undo.is_some_and(|Undo { ends_with_pod }| ends_with_pod)),
    ];
    let flags: String = flags
        .into_iter()
        .filter(|(_, set)| *set)
        .map(|(flag, _)| flag)
        .collect();
    format!("{}/{flags}", escaped(name))
}

fn decoded_step(value: &str) -> Option<DrainStep> {
    let (name, flags) = value.split_once('/')?;
    let has = |flag| flags.contains(flag);
    if flags.chars().any(|flag| !"crup".contains(flag)) || (has('p') && !has('u')) {
        return None;
    }
    Some(DrainStep {
        name: unescaped(name)?,
        commits: has('c'),
        is_repeatable: has('r'),
        undo: has('u').then_some(Undo {
            ends_with_pod: has('p'),
        }),
    })
}

fn encoded_attempt(Attempt { number, at, reply }: Attempt) -> String {
    let reply = reply.map_or_default(|reply| format!("={}", encoded_reply(reply)));
    format!("{number}@{}{reply}", encoded_time(at))
}

fn decoded_attempt(value: &str) -> Option<Attempt> {
    let (number, rest) = value.split_once('@')?;
    let (at, reply) = match rest.split_once('=') {
        Some((at, word)) => (at, Some(decoded_reply(word)?)),
        None => (rest, None),
    };
    Some(Attempt {
        number: number.parse().ok()?,
        at: decoded_time(at)?,
        reply,
    })
}

fn encoded_reply(reply: Reply) -> &'static str {
    match reply {
        Reply::Expected => "expected",
        Reply::Refused => "refused",
        Reply::Unclear => "unclear",
    }
}

fn decoded_reply(word: &str) -> Option<Reply> {
    REPLIES.into_iter().find(|known| encoded_reply(*known) == word)
}

fn encoded_progress(Progress { value, since }: Progress) -> String {
    format!("{value}@{}", encoded_time(since))
}

fn decoded_progress(value: &str) -> Option<Progress> {
    let (value, since) = value.split_once('@')?;
    Some(Progress {
        value: value.parse().ok()?,
        since: decoded_time(since)?,
    })
}

fn encoded_looks(looks: Looks) -> [(&'static str, Option<String>); 3] {
    let Looks {
        turned,
        undone,
        drained,
    } = looks;
    [
        ("turned", (turned > 0).then(|| turned.to_string())),
        ("undone", undone.map(encoded_time)),
        ("drained", drained.map(encoded_time)),
    ]
}

fn decoded_size(value: &str) -> Option<(Replicas, Replicas, Replicas)> {
    let mut counts = value.split('>').map(decoded_count);
    let size = (counts.next()??, counts.next()??, counts.next()??);
    counts.next().is_none().then_some(size)
}

fn decoded_count(text: &str) -> Option<Replicas> {
    text.parse::<i32>().ok().filter(|count| *count >= 0).map(Replicas::from)
}

fn encoded_time(at: Timestamp) -> String {
    at.as_millisecond().to_string()
}

fn decoded_time(text: &str) -> Option<Timestamp> {
    Timestamp::from_millisecond(text.parse().ok()?).ok()
}

/// Percent-encodes a name, so that it contains no spaces or separators.
fn escaped(name: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'_')
        .remove(b'.')
        .remove(b'@')
        .remove(b':');
    utf8_percent_encode(name, ENCODED).to_string()
}

fn unescaped(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8().ok()?.into_owned())
}

#[cfg(test)]
mod tests;
