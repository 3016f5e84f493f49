//! The parser of scenario files. It is strict, and rejects unknown input with its line number.
//!
//! `[x]` is optional, `a|b` is a choice, `...` repeats, and capitals stand for a value. `?` stands for one of a few
//! words: write `?`, and the error message lists them. `tests/scenarios/README.md` has an example, and the order of
//! statements.
//!
//! ```text
//! policy                                          # omitted settings have the defaults of the CRD
//!     bounds MIN MAX [idle TIME]                  # `idle` is cooldown.scaleToZeroSeconds
//!     interval TIME
//!     metric NAME value|averageValue N of QUERY [orZero] [lookBack TIME] [maxSampleAge TIME] [perPod] [FIELD VALUE]...
//!     scaleUp|scaleDown [window TIME] [tolerance N] [select VALUE] [pods|percent N per TIME]...
//!     cooldown [up TIME] [down TIME]
//!     fallback after TIME minReplicas N
//!     schedule NAME min|max N from TIME until TIME
//!     forecast NAME readyAfter TIME usually N [then N at TIME]...   # for one metric, with the load of every earlier day
//!     cap QUERY                                   # maxReplicasFrom
//!     FIELD VALUE                                 # any other field of the CRD, such as `mode DryRun`
//!     FIELD FIELD VALUE...                        # an object, such as `busyPods query jobs maxWaitSeconds 60`
//! load TIME                                       # the time between two samples
//!     NAME{LABEL="VALUE"} SAMPLE...               # as promtool writes them: 5  5x3  0+10x3  _  _x3  stale
//! event TIME replicas N                           # the user sets spec.replicas
//! event TIME recreated N                          # the target is deleted and recreated with N replicas
//! event TIME ready N|unknown|at-once|after TIME   # how many replicas are ready, or when new ones become ready
//! event TIME rollout N of N [until TIME]          # updated replicas, all replicas, and when it counts as stuck
//! event TIME rollout unobserved|over              # the newest spec is not observed yet, or the rollout has ended
//! event TIME pods ? web-0...                      # the state of these pods
//! event TIME source answers|warns|? [for NAME]    # how Prometheus responds, for one query or for all
//! event TIME skew [-]TIME                         # between the clocks of the operator and the API server
//! event TIME clock [-]TIME                        # how far ahead the clock of the next operator is
//! event TIME status ?                             # whether the API server accepts a status
//! event TIME policy SETTING                       # replaces a setting; all but interval and forecast
//! event TIME restart graceful|crash for TIME      # how the operator ends, and how long no other one runs
//! at TIME N [-> N] [wants N] because WORD... [next TIME|never]
//!     summary [not] "TEXT"                        # the summary contains TEXT; " ... " in it matches any text
//! at TIME N [-> N]                                # in `status/`, with any number of the following lines
//!     FIELD [not] ["TEXT"]                        # a field of the stored status, or one of its items
//!     TYPE STATUS REASON [not] ["TEXT"]           # a condition, with its message
//!     Normal|Warning REASON [not] ["TEXT"]        # an event since the last `at`; every Warning must be named
//! ```
//!
//! - **Evaluations** run at zero, at every multiple of the interval, at once after `policy`, and at the end of a
//!   `restart`. An `at` at another time is an error. So let schedules start and end at such times.
//! - **Queries** are a selector, its `rate`, or the `sum` of either. `orZero` appends `or vector(0)`.
//! - **The target** is the StatefulSet `web` in the namespace `default`, with one pod for each replica. A metric with
//!   `perPod` reads series such as `load{namespace="default",pod="web-0"}`. Pods that exist at 0s are a day old.
//! - **Counts**: `4` means that the replicas stay at four, and `4 -> 6` that they change. `wants` is the largest
//!   proposal before any limit, if it differs. `next` is the earliest time of a change that is held back.
//! - **`because`** lists all reasons that apply, in the order of the decision. `reasons.rs` explains each. With several
//!   metrics, prefix the metric's name: `load:above-target`. `crates/core/src/reading.rs` explains the states of a
//!   reading and their reasons.

mod policy;
mod series;
#[cfg(test)]
mod tests;
mod timeline;

use crate::scenario::{At, Entry, Event, Scenario, TimelineEvent};
use crate::text::{self, Found, Kind, Mark, ParseError, Statement, Written, misplaced};

const VERBS: [&str; 5] = ["scenario", "policy", "load", "event", "at"];

/// Parses all scenarios of a file, in order.
pub fn parse(text: &str) -> Result<Vec<Scenario>, ParseError> {
    text::scenarios(text, &VERBS)?.into_iter().map(scenario).collect()
}

fn scenario(written: Written<'_>) -> Result<Scenario, ParseError> {
    let Written { line, title, parts } = written;
    let mut parts = parts.into_iter().peekable();
    let Some(policy) = parts.next_if(|part| part.verb == "policy") else {
        return Err(misplaced(line, "the policy first", parts.next()));
    };
    let spec = policy::spec(policy)?;
    let series = match parts.next_if(|part| part.verb == "load") {
        Some(load) => series::load(load)?,
        None => Vec::new(),
    };
    let scenario = Scenario {
        title,
        line,
        spec,
        series,
        timeline: text::timeline(line, parts, |part| entry(line, part))?,
    };
    check_events(&scenario)?;
    Ok(scenario)
}

fn entry(title: usize, part: Statement<'_>) -> Result<(Mark, Entry), ParseError> {
    match part.verb {
        "event" => {
            let event = timeline::event(part)?;
            let kind = match event.happening {
                TimelineEvent::Replicas(_) => Kind::Replicas,
                _ => Kind::Event,
            };
            let Event { line, time, .. } = event;
            Ok((Mark { line, time, kind }, Entry::Event(event)))
        }
        "at" => {
            let at = timeline::at(part)?;
            let (At { line, time, .. }, kind) = (&at, Kind::At);
            let mark = Mark {
                line: *line,
                time: *time,
                kind,
            };
            Ok((mark, Entry::At(at)))
        }
        _ => {
            let expected = "one policy, then at most one load, then events and ats";
            Err(misplaced(title, expected, Some(part)))
        }
    }
}

/// Checks that every edit leaves a valid spec, and that every `source ... for NAME` names one of its queries.
fn check_events(scenario: &Scenario) -> Result<(), ParseError> {
    let mut spec = scenario.spec.clone();
    for entry in &scenario.timeline {
        let Entry::Event(Event { line, happening, .. }) = entry else {
            continue;
        };
        match happening {
            TimelineEvent::Policy(setting) => {
                spec = spec.with(setting).map_err(|error| policy::invalid(*line, &error))?;
            }
            TimelineEvent::Source { metric: Some(name), .. } if spec.metric(name).is_none() => {
                return Err(ParseError::new(
                    *line,
                    "a metric of the policy",
                    Found::Text(name.clone()),
                ));
            }
            _ => {}
        }
    }
    Ok(())
}
