//! The parser of membership scenarios. It is strict, and rejects unknown input with its line number.
//!
//! `[x]` is optional, `a|b` is a choice, `...` repeats, and capitals stand for a value. `?` stands for one of a few
//! words: write `?`, and the error message lists them or points to `words.rs`. `tests/scenarios/README.md` has the
//! order of statements, and `scenarios/leaving.scale` has examples.
//!
//! ```text
//! policy                                # each setting may be left out
//!     bounds MIN MAX                    # default 1 5; there are never more than 5 members
//!     ordinals from N                   # spec.ordinals.start; default 0
//!     members leave|are-forgotten|are-shut-out   # as in VerneMQ (default), RabbitMQ, or Elasticsearch
//!     claims none|deleted|kept          # what happens to the claim of a removed pod; default none
//!     pods|sizes|quorum ?               # podManagementPolicy and two profile fields; default in-order, any, one
//! event TIME replicas N                 # the user sets spec.replicas
//! event TIME wish N [not-fresh]         # the replicas that the metrics recommend from now on
//! event TIME evict|crash N              # the pod of member N is deleted, or only its process ends
//! event TIME rejoin N                   # a member that has left joins again, with its old data
//! event TIME delete-claim N             # the claim of a pod that is gone
//! event TIME hold|release ? [N]         # pauses or resumes an activity, such as a leave, for one pod or all
//! event TIME act ?                      # the fate of the next request
//! event TIME forget|shut-out N          # the user sets this annotation, or puts the member on the exclude list
//! event TIME abort|retry op-N           # the user sets this annotation; the first operation is op-1
//! event TIME autoscaler|gate|target ?   # sets this object's state from now on
//! event TIME progress N|unknown         # the result of the profile's progress query
//! event TIME policy bounds|ordinals ... # edits this setting
//! event TIME profile|leader|status ?    # one of "profile edited", "leader another", "status wiped"
//! event TIME restart for TIME           # the operator is killed for this long
//! at TIME REPLICAS members N... [unready N...] [shut-out N...] [ended leave|join|forget N ?]... NOW
//!     summary "TEXT"                    # the status text of the current operation contains TEXT
//!     result "TEXT"                     # the last result contains TEXT; " ... " in TEXT matches any text
//! ```
//!
//! - **`ended`** names each operation that has ended since the `at` above. `NOW` is `idle ?`, `down` if no operator
//!   runs, or an operation with what it waits for or sends, such as `leave 2 Drained waits proof`.
//! - **Each second** the operator checks the cluster, and an `at` states the result. Then the operator's requests
//!   arrive, and everything advances unless it is on `hold`. The times of the profile are a few seconds
//!   (`environment.rs`).
//! - **Mistakes** of the operator, such as removing a pod before its member has left, make every later `at` fail.
//! - **Not simulated**: clocks, and the windows and cooldowns of decisions. There is one decision each second.
//! - `words.rs` explains each phase, each wait, and each reason why nothing begins.

mod sentence;

use autoscaler_core::membership::{Fact, Quorum, Sizes, Stop};
use autoscaler_core::{Replicas, Seconds};
use scenario::ParseError;
use scenario::text::{self, Found, Kind, Line, Mark, Statement, Words, Written, misplaced};

use super::{At, Entry, Event, Fate, Held, Natural, Scenario, ScriptEvent, Setting};
use crate::{Action, ORDINALS, Progress, Storage, System};

const VERBS: [&str; 4] = ["scenario", "policy", "event", "at"];

/// The maximum duration of a scenario, in seconds.
const LONGEST: u32 = 86_400;

/// Parses all scenarios of a file, in order.
pub fn parse(text: &str) -> Result<Vec<Scenario>, ParseError> {
    text::scenarios(text, &VERBS)?.into_iter().map(scenario).collect()
}

fn scenario(written: Written<'_>) -> Result<Scenario, ParseError> {
    let Written { line, title, parts } = written;
    let mut parts = parts.into_iter().peekable();
    let settings = match parts.next_if(|part| part.verb == "policy") {
        Some(policy) => settings(policy)?,
        None => Vec::new(),
    };
    let timeline = text::timeline(line, parts, entry)?;
    ordinals_fit(&settings, &timeline)?;
    Ok(Scenario {
        title,
        settings,
        timeline,
    })
}

/// Checks that every pod's ordinal stays below five, which is the model's limit.
fn ordinals_fit(settings: &[Setting], timeline: &[Entry]) -> Result<(), ParseError> {
    let mut first = 0;
    for setting in settings {
        if let Setting::Ordinals(from) = setting {
            first = *from;
        }
    }
    let mut replicas = 0;
    for entry in timeline {
        let Entry::Event(Event { line, happening, .. }) = entry else {
            continue;
        };
        match happening {
            ScriptEvent::Replicas(count) => replicas = *count,
            ScriptEvent::Policy(Setting::Ordinals(from)) => first = *from,
            _ => continue,
        }
        if usize::from(first + replicas) > ORDINALS {
            let found = Found::Text(format!("{replicas} pods from {first} on"));
            return Err(ParseError::new(*line, "pods with ordinals from 0 to 4", found));
        }
    }
    Ok(())
}

fn settings(policy: Statement<'_>) -> Result<Vec<Setting>, ParseError> {
    policy.words.end()?;
    let read = |line: &Line<'_>| {
        let mut words = line.words();
        let setting = words.one_of::<Read<Setting>>(&SETTINGS)?(&mut words)?;
        words.end()?;
        Ok(setting)
    };
    policy.block.iter().map(read).collect()
}

fn entry(part: Statement<'_>) -> Result<(Mark, Entry), ParseError> {
    let line = part.words.line;
    let mark = |time: Seconds, kind| Mark {
        line,
        time: time.duration(),
        kind,
    };
    match part.verb {
        "event" => {
            let event = event(part)?;
            let kind = match event.happening {
                ScriptEvent::Replicas(_) => Kind::Replicas,
                _ => Kind::Event,
            };
            Ok((mark(event.time, kind), Entry::Event(event)))
        }
        "at" => {
            let at = sentence::at(part)?;
            Ok((mark(at.time, Kind::At), Entry::At(at)))
        }
        _ => Err(misplaced(line, "at most one policy, then events and ats", Some(part))),
    }
}

fn time(words: &mut Words<'_>) -> Result<Seconds, ParseError> {
    words.seconds(0, LONGEST)
}

type Read<T> = fn(&mut Words<'_>) -> Result<T, ParseError>;

const BOUNDS: (&str, Read<Setting>) = ("bounds", bounds);
const ORDINALS_FROM: (&str, Read<Setting>) = ("ordinals", |words| {
    words.keyword("from")?;
    words.number(0, 4).map(narrow).map(Setting::Ordinals)
});

const SETTINGS: [(&str, Read<Setting>); 7] = [
    BOUNDS,
    ORDINALS_FROM,
    ("members", |words| {
        let systems = [
            ("leave", System::Leaves),
            ("are-forgotten", System::IsForgotten),
            ("are-shut-out", System::IsShutOut),
        ];
        words.one_of(&systems).map(Setting::Members)
    }),
    ("claims", |words| {
        let storages = [
            ("none", Storage::Pod),
            ("deleted", Storage::Deleted),
            ("kept", Storage::Kept),
        ];
        words.one_of(&storages).map(Setting::Claims)
    }),
    ("pods", |words| {
        let is_parallel = words.one_of(&[("in-order", false), ("parallel", true)])?;
        Ok(Setting::Pods { is_parallel })
    }),
    ("sizes", sizes),
    ("quorum", |words| {
        let majority = |down_to_one| Quorum::Majority { down_to_one };
        let quorums = [
            ("one", Quorum::One),
            ("majority", majority(false)),
            ("majority-or-one", majority(true)),
        ];
        words.one_of(&quorums).map(Setting::Quorum)
    }),
];

const EVENT_PARSERS: [(&str, Read<ScriptEvent>); 22] = [
    ("replicas", |words| count(words).map(ScriptEvent::Replicas)),
    ("wish", |words| {
        let desired = count(words)?;
        let is_fresh = !words.take("not-fresh");
        Ok(ScriptEvent::Wish { desired, is_fresh })
    }),
    ("evict", |words| disturbance(words, Action::Evict)),
    ("crash", |words| disturbance(words, Action::Crash)),
    ("rejoin", |words| disturbance(words, Action::Rejoin)),
    ("delete-claim", |words| disturbance(words, Action::Delete)),
    ("forget", |words| disturbance(words, Action::Allow)),
    ("shut-out", |words| ordinal(words).map(ScriptEvent::ShutOut)),
    ("abort", |words| id(words).map(ScriptEvent::Abort)),
    ("retry", |words| id(words).map(ScriptEvent::Retry)),
    ("hold", |words| held(words).map(ScriptEvent::Hold)),
    ("release", |words| held(words).map(ScriptEvent::Release)),
    ("act", act),
    ("leader", |words| {
        words.keyword("another")?;
        Ok(ScriptEvent::Disturbance(Action::Takeover))
    }),
    ("restart", |words| {
        words.keyword("for")?;
        words.seconds(1, LONGEST).map(ScriptEvent::Restart)
    }),
    ("status", |words| {
        words.keyword("wiped")?;
        Ok(ScriptEvent::Disturbance(Action::Wipe))
    }),
    ("autoscaler", autoscaler),
    ("policy", |words| {
        let setting = words.one_of(&[BOUNDS, ORDINALS_FROM])?;
        setting(words).map(ScriptEvent::Policy)
    }),
    ("profile", |words| {
        words.keyword("edited")?;
        Ok(ScriptEvent::Disturbance(Action::Edit))
    }),
    ("gate", |words| {
        let gates = [("open", Fact::Yes), ("shut", Fact::No), ("unknown", Fact::Unknown)];
        words.one_of(&gates).map(ScriptEvent::Gate)
    }),
    ("progress", |words| {
        if words.take("unknown") {
            return Ok(ScriptEvent::Progress(Progress::Unknown));
        }
        let number = words.number(0, u32::from(u8::MAX))?;
        Ok(ScriptEvent::Progress(Progress::Known(narrow(number))))
    }),
    ("target", target),
];

fn event(statement: Statement<'_>) -> Result<Event, ParseError> {
    let Statement { mut words, block, .. } = statement;
    if let Some(line) = block.first() {
        return Err(line.words().unexpected("no indented line below an event"));
    }
    let (line, text) = (words.line, words.rest());
    let time = time(&mut words)?;
    let read = words.one_of::<Read<ScriptEvent>>(&EVENT_PARSERS)?;
    let happening = read(&mut words)?;
    words.end()?;
    Ok(Event {
        line,
        time,
        happening,
        text: format!("event {text}"),
    })
}

/// Parses a member count from 0 to 5.
fn count(words: &mut Words<'_>) -> Result<u8, ParseError> {
    words.number(0, 5).map(narrow)
}

fn narrow(number: u32) -> u8 {
    u8::try_from(number).unwrap_or(u8::MAX)
}

fn ordinal(words: &mut Words<'_>) -> Result<usize, ParseError> {
    words.read("the ordinal of a pod, from 0 to 4", ordinal_of)
}

fn ordinal_of(word: &str) -> Option<usize> {
    let number = text::whole(word)?;
    usize::try_from(number).ok().filter(|at| *at < ORDINALS)
}

fn bounds(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let floor = count(words)?;
    let ceiling = words.number(u32::from(floor), 5).map(narrow)?;
    Ok(Setting::Bounds { floor, ceiling })
}

fn sizes(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    if words.take("any") {
        return Ok(Setting::Sizes(Sizes::Any));
    }
    if words.take("odd") {
        return Ok(Setting::Sizes(Sizes::Odd));
    }
    let expected = "any, odd, or counts in ascending order";
    let mut sizes: Vec<Replicas> = Vec::new();
    while sizes.is_empty() || words.peek().is_some() {
        let above = sizes.last().map_or(0, |last| last.get());
        let size = |word| text::whole(word).filter(|size| (above + 1..=5).contains(size));
        sizes.push(words.read(expected, size).map(Replicas::new)?);
    }
    Ok(Setting::Sizes(Sizes::List(sizes)))
}

fn disturbance(words: &mut Words<'_>, action: fn(usize) -> Action) -> Result<ScriptEvent, ParseError> {
    ordinal(words).map(action).map(ScriptEvent::Disturbance)
}

fn id(words: &mut Words<'_>) -> Result<String, ParseError> {
    let is_id = |word: &&str| word.strip_prefix("op-").and_then(text::whole).is_some();
    words.read("the id of an operation, such as op-1", |word| {
        Some(word).filter(is_id).map(str::to_owned)
    })
}

fn held(words: &mut Words<'_>) -> Result<Held, ParseError> {
    let what = words.one_of(&[
        ("controller", Natural::Controller),
        ("deletion", Natural::Deletion),
        ("start", Natural::Start),
        ("readiness", Natural::Readiness),
        ("join", Natural::Join),
        ("news", Natural::News),
        ("leave", Natural::Leave),
    ])?;
    let ordinal = match words.peek() {
        Some(_) => Some(ordinal(words)?),
        None => None,
    };
    Ok(Held { what, ordinal })
}

fn act(words: &mut Words<'_>) -> Result<ScriptEvent, ParseError> {
    let fates = [
        ("lost", Fate::Lost),
        ("late", Fate::Late),
        ("unanswered", Fate::Unanswered),
        ("refused", Fate::Refused),
    ];
    words.one_of(&fates).map(ScriptEvent::Act)
}

fn autoscaler(words: &mut Words<'_>) -> Result<ScriptEvent, ParseError> {
    let stops = [
        ("active", None),
        ("paused", Some(Stop::NotActive)),
        ("without-membership", Some(Stop::MembershipRemoved)),
        ("contended", Some(Stop::Contended)),
        ("deleted", Some(Stop::Deleted)),
    ];
    words.one_of(&stops).map(ScriptEvent::Autoscaler)
}

fn target(words: &mut Words<'_>) -> Result<ScriptEvent, ParseError> {
    let happening = words.one_of::<fn() -> ScriptEvent>(&[
        ("rolls-out", || ScriptEvent::Rollout { is_over: false }),
        ("settled", || ScriptEvent::Rollout { is_over: true }),
        ("recreated", || ScriptEvent::TargetRecreated),
        ("deleted", || ScriptEvent::TargetDeleted),
        ("node-cut-off", || ScriptEvent::Node { is_cut_off: true }),
        ("node-deleted", || ScriptEvent::Node { is_cut_off: false }),
    ])?;
    Ok(happening())
}
