//! The syntax that both scenario languages share. A statement is one line that starts with a verb, and may have
//! indented lines below it. Every parse error has a line number, the expected text and the found text.

mod line;

use std::fmt;

use jiff::SignedDuration;

pub use line::{Line, Words, whole};

use crate::time;

/// A syntax error in a scenario file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: expected {expected}, found {found}")]
pub struct ParseError {
    /// The line number, counted from 1.
    pub line: usize,
    /// A description of the valid input.
    pub expected: String,
    /// The actual input.
    pub found: Found,
}

/// The input at the position of a parse error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    /// This text.
    Text(String),
    /// The end of the line.
    EndOfLine,
    /// The end of the scenario.
    EndOfScenario,
}

impl fmt::Display for Found {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => write!(formatter, "{text:?}"),
            Self::EndOfLine => formatter.write_str("the end of the line"),
            Self::EndOfScenario => formatter.write_str("the end of the scenario"),
        }
    }
}

impl ParseError {
    /// Creates an error for this line.
    pub fn new(line: usize, expected: impl Into<String>, found: Found) -> Self {
        Self {
            line,
            expected: expected.into(),
            found,
        }
    }
}

/// One statement, with the indented lines below it.
#[derive(Debug)]
pub struct Statement<'a> {
    /// The first word of the line.
    pub verb: &'a str,
    /// The remaining words of the line.
    pub words: Words<'a>,
    /// The indented lines.
    pub block: Vec<Line<'a>>,
}

/// One scenario, split into statements but not yet parsed.
#[derive(Debug)]
pub struct Written<'a> {
    /// The line of the title, counted from 1.
    pub line: usize,
    /// The title.
    pub title: String,
    /// The statements below the title.
    pub parts: Vec<Statement<'a>>,
}

/// Splits a file into scenarios. `verbs` are the verbs of the language, including `scenario`.
pub fn scenarios<'a>(text: &'a str, verbs: &[&str]) -> Result<Vec<Written<'a>>, ParseError> {
    let mut scenarios: Vec<Written<'_>> = Vec::new();
    for statement in statements(text, verbs)? {
        match scenarios.last_mut() {
            Some(scenario) if statement.verb != "scenario" => scenario.parts.push(statement),
            _ => {
                let (line, title) = title(&statement)?;
                if scenarios.iter().any(|other| other.title == title) {
                    return Err(ParseError::new(line, "a title of its own", Found::Text(title)));
                }
                let parts = Vec::new();
                scenarios.push(Written { line, title, parts });
            }
        }
    }
    Ok(scenarios)
}

fn statements<'a>(text: &'a str, verbs: &[&str]) -> Result<Vec<Statement<'a>>, ParseError> {
    let mut statements: Vec<Statement<'_>> = Vec::new();
    for (index, text) in text.lines().enumerate() {
        let Some(line) = Line::split(index + 1, text)? else {
            continue;
        };
        match (line.indented, statements.last_mut()) {
            (true, Some(statement)) => statement.block.push(line),
            (true, None) => return Err(line.words().unexpected("a verb at the beginning of the line")),
            (false, _) => {
                let mut words = line.words();
                let verb = words.next("a verb")?;
                if !verbs.contains(&verb) {
                    let (last, others) = verbs.split_last().unwrap_or((&"", &[]));
                    let expected = format!("one of the verbs {} and {last}", others.join(", "));
                    return Err(line.words().unexpected(&expected));
                }
                let block = Vec::new();
                statements.push(Statement { verb, words, block });
            }
        }
    }
    Ok(statements)
}

fn title(statement: &Statement<'_>) -> Result<(usize, String), ParseError> {
    let line = statement.words.line;
    if statement.verb != "scenario" {
        let found = Found::Text(statement.verb.to_owned());
        return Err(ParseError::new(line, "a scenario before anything else", found));
    }
    if let Some(indented) = statement.block.first() {
        return Err(indented.words().unexpected("no indented line below a scenario"));
    }
    match statement.words.rest() {
        "" => Err(ParseError::new(line, "a title, which is a sentence", Found::EndOfLine)),
        title => Ok((line, title.to_owned())),
    }
}

/// Returns whether `text` contains the parts of `pattern` in order. The parts are separated by ` ... `.
pub fn contains_parts(text: &str, pattern: &str) -> bool {
    let mut parts = pattern.split(" ... ");
    parts
        .try_fold(text, |rest, part| Some(rest.split_once(part)?.1))
        .is_some()
}

/// Returns the error for an unexpected statement, or for a missing one if `part` is `None`.
pub fn misplaced(line: usize, expected: &str, part: Option<Statement<'_>>) -> ParseError {
    match part {
        Some(part) => ParseError::new(part.words.line, expected, Found::Text(part.verb.to_owned())),
        None => ParseError::new(line, expected, Found::EndOfScenario),
    }
}

/// The position and kind of a timeline entry, for checking their order.
#[derive(Debug, Clone, Copy)]
pub struct Mark {
    /// The line number, counted from 1.
    pub line: usize,
    /// The entry's time.
    pub time: SignedDuration,
    /// The entry's kind.
    pub kind: Kind,
}

/// The kind of a timeline entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// An event that sets the replicas. Every timeline begins with one.
    Replicas,
    /// Any other event.
    Event,
    /// An expectation.
    At,
}

/// Parses a timeline. It must begin by setting the replicas, end with an `at`, and be ordered by time.
pub fn timeline<'a, Entry>(
    title: usize,
    parts: impl IntoIterator<Item = Statement<'a>>,
    read: impl Fn(Statement<'a>) -> Result<(Mark, Entry), ParseError>,
) -> Result<Vec<Entry>, ParseError> {
    let mut entries = Vec::new();
    let mut before: Option<Mark> = None;
    for part in parts {
        let (mark, entry) = read(part)?;
        in_order(before, mark)?;
        before = Some(mark);
        entries.push(entry);
    }
    match before {
        Some(Mark { kind: Kind::At, .. }) => Ok(entries),
        other => {
            let line = other.map_or(title, |mark| mark.line);
            let expected = "an at after the last event";
            Err(ParseError::new(line, expected, Found::EndOfScenario))
        }
    }
}

/// Checks the order of two consecutive entries. At equal times, events must come before the `at`.
fn in_order(before: Option<Mark>, mark: Mark) -> Result<(), ParseError> {
    let Mark { line, time, kind } = mark;
    let expected = match before {
        None if kind == Kind::Replicas && time.is_zero() => return Ok(()),
        None => {
            let found = Found::Text(format!("something at {}", time::text(time)));
            return Err(ParseError::new(line, "\"event 0s replicas <count>\" first", found));
        }
        Some(Mark {
            kind: Kind::At,
            time: at,
            ..
        }) if time <= at => {
            format!("a time after {}, the at above", time::text(at))
        }
        Some(Mark {
            kind: Kind::Replicas | Kind::Event,
            time: at,
            ..
        }) if time < at => {
            format!("a time not before {}, the event above", time::text(at))
        }
        Some(_) => return Ok(()),
    };
    Err(ParseError::new(line, expected, Found::Text(time::text(time))))
}
