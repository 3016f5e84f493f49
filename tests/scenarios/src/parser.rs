//! From text to scenarios. Strict: what the language of `README.md` does not know is refused, with its line.

mod policy;
mod promql;
mod series;
#[cfg(test)]
mod tests;
mod timeline;

use crate::scenario::{At, Entry, Event, Scenario, TimelineEvent};
use crate::text::{self, Found, Kind, Mark, ParseError, Statement, Written, misplaced};

const VERBS: [&str; 5] = ["scenario", "policy", "load", "event", "at"];

/// Reads all scenarios of a file, in their order.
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
    names_of_sources(&scenario)?;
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

/// A source fails for a metric that there is.
fn names_of_sources(scenario: &Scenario) -> Result<(), ParseError> {
    let mut spec = scenario.spec.clone();
    for entry in &scenario.timeline {
        let Entry::Event(Event { line, happening, .. }) = entry else {
            continue;
        };
        match happening {
            TimelineEvent::Policy(setting) => spec.set(setting.clone()),
            TimelineEvent::Source {
                metric: Some(metric), ..
            } if spec.metrics.iter().all(|known| known.policy.name != *metric) => {
                return Err(ParseError::new(
                    *line,
                    "a metric of the policy",
                    Found::Text(metric.clone()),
                ));
            }
            _ => {}
        }
    }
    Ok(())
}
