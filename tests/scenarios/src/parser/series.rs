//! Parses series in promtool's notation (`series_values` in `promql/parser/generated_parser.y`). Samples start at time
//! zero, one per step.

use jiff::SignedDuration;

use crate::query::parse;
use crate::series::{Point, Series};
use crate::text::{Found, Line, ParseError, Statement, whole};
use crate::time;

/// The maximum length of a series, so that a mistyped count cannot exhaust memory.
const MOST_POINTS: usize = 100_000;

const ITEM: &str = "a value such as 5, 5x3, 0+10x3, _, _x3 or stale";

/// Parses the series of a `load` statement.
pub(super) fn load(statement: Statement<'_>) -> Result<Vec<Series>, ParseError> {
    let Statement {
        verb: _,
        mut words,
        block,
    } = statement;
    let line = words.line;
    let step = words.read("the time between two samples, above zero", |word| {
        time::parse(word).filter(|step| !step.is_zero())
    })?;
    words.end()?;
    if block.is_empty() {
        return Err(ParseError::new(line, "a series on an indented line", Found::EndOfLine));
    }
    let mut all: Vec<Series> = Vec::with_capacity(block.len());
    for line in &block {
        let read = series(line, step)?;
        if all.iter().any(|other| other.labels == read.labels) {
            return Err(line.words().unexpected("a series that is not there yet"));
        }
        all.push(read);
    }
    Ok(all)
}

fn series(line: &Line<'_>, step: SignedDuration) -> Result<Series, ParseError> {
    let mut words = line.words();
    let labels = words.read("a series such as load or load{pod=\"web-0\"}", parse::series)?;
    let mut items: Vec<Option<Point>> = Vec::new();
    loop {
        let word = words.next(ITEM)?;
        let reject = |expected: &str| ParseError::new(line.number, expected, Found::Text(word.to_owned()));
        let item = Item::parse(word).ok_or_else(|| reject(ITEM))?;
        if item.count() > MOST_POINTS - items.len() {
            return Err(reject(&format!("at most {MOST_POINTS} samples in a series")));
        }
        items.extend(item.points());
        if words.peek().is_none() {
            break;
        }
    }
    let times = (0..).map(|number: i32| step.saturating_mul(number));
    let points: Vec<_> = times
        .zip(items)
        .filter_map(|(time, point)| Some((time, point?)))
        .collect();
    match points.last() {
        Some((last, _)) if *last > time::LONGEST => {
            let expected = format!("a series that ends within {}", time::text(time::LONGEST));
            Err(ParseError::new(line.number, expected, Found::Text(time::text(*last))))
        }
        _ => Ok(Series { labels, points }),
    }
}

/// One item of the series notation, such as `5x3`, `_` or `stale`.
enum Item {
    Gap { count: u32 },
    Stale,
    Values { first: f64, step: f64, more: u32 },
}

impl Item {
    fn parse(word: &str) -> Option<Self> {
        if word == "stale" {
            return Some(Self::Stale);
        }
        let (values, count) = match word.rsplit_once('x') {
            Some((values, count)) => (values, Some(whole(count)?)),
            None => (word, None),
        };
        if values == "_" {
            return Some(Self::Gap {
                count: count.unwrap_or(1),
            });
        }
        let (first, step) = match (sign_within(values), count) {
            (Some(sign), Some(_)) => {
                let (first, step) = values.split_at(sign);
                (number(first)?, number(step).filter(|step| step.is_finite())?)
            }
            (Some(_), None) => return None,
            (None, _) => (number(values)?, 0.0),
        };
        let more = count.unwrap_or(0);
        Some(Self::Values { first, step, more })
    }

    fn count(&self) -> usize {
        let count = match self {
            Self::Gap { count } => *count,
            Self::Stale => 1,
            Self::Values { more, .. } => more.saturating_add(1),
        };
        usize::try_from(count).unwrap_or(usize::MAX)
    }

    /// Expands the item. As in promtool, `5x3` gives four values, but `_x3` gives three gaps.
    fn points(&self) -> Vec<Option<Point>> {
        match self {
            Self::Gap { .. } => vec![None; self.count()],
            Self::Stale => vec![Some(Point::Stale)],
            Self::Values { first, step, more } => (0..=*more)
                .map(|number| Some(Point::Value(first + step * f64::from(number))))
                .collect(),
        }
    }
}

/// Returns where the step of an item such as `3-1x2` begins: at a sign that starts neither the number nor its exponent.
fn sign_within(values: &str) -> Option<usize> {
    let bytes = values.as_bytes();
    (1..bytes.len()).find(|at| matches!(bytes[*at], b'+' | b'-') && !matches!(bytes[at - 1], b'e' | b'E'))
}

fn number(text: &str) -> Option<f64> {
    match text {
        "NaN" => return Some(f64::NAN),
        "Inf" | "+Inf" => return Some(f64::INFINITY),
        "-Inf" => return Some(f64::NEG_INFINITY),
        _ => {}
    }
    let plain = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'.' | b'e' | b'E' | b'+' | b'-');
    let number: f64 = text.parse().ok().filter(|_| text.bytes().all(plain))?;
    number.is_finite().then_some(number)
}
