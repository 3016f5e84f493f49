//! The selectors of a parsed query, each with how far back the query looks through it.
//!
//! The walk is our own: the parser's visitor never enters the parameter of an aggregation
//! (`topk(scalar(secret), up)` shows it only `up`).

use std::time::Duration;

use jiff::SignedDuration;
use promql_parser::parser::value::ValueType;
use promql_parser::parser::{
    AggregateExpr, AtModifier, Expr, MatrixSelector, Offset, ParenExpr, SubqueryExpr, UnaryExpr, VectorSelector,
};

use super::literals::Lifted;
use super::partners::{Matches, Partners};
use super::selector::Selector;
use super::{LOOKBACK_DELTA, Leaf, MAX_LEAVES, MAX_LOOK_BACK, PlanError};

/// All distinct leaves of a tree, in the order of the text.
pub(super) fn of(expression: &Expr, query: &Lifted<'_>) -> Result<Vec<Leaf>, PlanError> {
    let mut leaves = Leaves {
        query,
        found: Vec::new(),
        at_a_fixed_time: false,
    };
    leaves.walk(expression, Frame::default(), &Matches::default())?;
    leaves.found.shrink_to_fit();
    match leaves.found.len() {
        0 if leaves.at_a_fixed_time => Err(PlanError::FixedTime),
        0 => Err(PlanError::NoSeries),
        count if count > MAX_LEAVES => Err(PlanError::TooManySelectors { count }),
        _ => Ok(leaves.found),
    }
}

#[derive(Debug)]
struct Leaves<'a> {
    query: &'a Lifted<'a>,
    found: Vec<Leaf>,
    at_a_fixed_time: bool,
}

/// What the subqueries around an expression add to it.
#[derive(Debug, Clone, Copy, Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "independent properties of a position in the query"
)]
struct Frame {
    /// Ranges of the enclosing subqueries, summed: the outermost evaluates the inner ones at its oldest step too.
    look_back: SignedDuration,
    /// Offsets of the enclosing subqueries, summed.
    offset: SignedDuration,
    /// An enclosing `@ <time>`.
    fixed: bool,
    /// A series that has ended is not in it in full.
    fades: bool,
    /// A function around it keeps what each series once was, whether or not that fades.
    is_kept: bool,
    /// The innermost function around it is `rate`.
    is_in_rate: bool,
}

/// Of these a series that has ended gets no more than it lived for, or they say something else of it than a value. Not so `irate()` and
/// its like: the last samples in the range tell as much as if there were more to come.
const FADING: [&str; 11] = [
    "rate",
    "increase",
    "delta",
    "changes",
    "resets",
    "sum_over_time",
    "count_over_time",
    "timestamp",
    "absent",
    "absent_over_time",
    "present_over_time",
];

/// Whether a series that has ended fades from the answer of a function.
pub(super) fn fades(function: &str) -> bool {
    FADING.contains(&function)
}

/// The selector whose series an expression follows over time, one by one: `m` of `max_over_time(rate(m[1m])[5m:])`.
pub(super) fn followed(expression: &Expr) -> Option<&VectorSelector> {
    match expression {
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => Some(vs),
        Expr::Paren(ParenExpr { expr })
        | Expr::Subquery(SubqueryExpr {
            expr,
            offset: None,
            at: None,
            ..
        }) => followed(expr),
        Expr::Call(call) if call.func.name != "absent_over_time" => {
            let mut arguments = call.args.args.iter();
            followed(arguments.find(|argument| argument.value_type() == ValueType::Matrix)?)
        }
        _ => None,
    }
}

impl Leaves<'_> {
    fn walk(&mut self, expression: &Expr, frame: Frame, matches: &Matches<'_>) -> Result<(), PlanError> {
        match expression {
            Expr::Aggregate(AggregateExpr {
                op,
                expr,
                param,
                modifier,
            }) => {
                if let Some(parameter) = param {
                    self.walk(parameter, frame, &Matches::default())?;
                }
                let matches = matches.through_aggregation(&op.to_string(), modifier.as_ref());
                self.walk(expr, frame, &matches)
            }
            Expr::Unary(UnaryExpr { expr }) | Expr::Paren(ParenExpr { expr }) => self.walk(expr, frame, matches),
            Expr::Binary(binary) => {
                let sides = [&binary.lhs, &binary.rhs];
                let around = matches.around_sides(binary, frame.offset);
                let mut judged = sides
                    .into_iter()
                    .zip(around)
                    .filter_map(|(side, around)| Some((side, around?)));
                judged.try_for_each(|(side, around)| self.walk(side, frame, &around))
            }
            Expr::Subquery(SubqueryExpr {
                expr,
                offset,
                at,
                range,
                step: _,
            }) => {
                let frame = frame.within(offset.as_ref(), at.as_ref())?;
                let frame = Frame {
                    look_back: bounded(frame.look_back, duration(range)?)?,
                    fades: false,
                    ..frame
                };
                self.walk(expr, frame, matches)
            }
            Expr::Call(call) => {
                let matches = matches.through_call(call, self.query);
                let fades = fades(call.func.name) && !frame.is_kept;
                let is_kept = !fades && followed(expression).is_some();
                let frame = Frame {
                    fades,
                    is_kept,
                    is_in_rate: call.func.name == "rate",
                    ..frame
                };
                let mut arguments = call.args.args.iter();
                arguments.try_for_each(|argument| self.walk(argument, frame, &matches))
            }
            Expr::VectorSelector(selector) => self.leaf(selector, None, frame, matches),
            Expr::MatrixSelector(MatrixSelector { vs, range }) => self.leaf(vs, Some(duration(range)?), frame, matches),
            Expr::NumberLiteral(_) | Expr::StringLiteral(_) => Ok(()),
            Expr::Extension(_) => Err(PlanError::NotUnderstood),
        }
    }

    fn leaf(
        &mut self,
        selector: &VectorSelector,
        range: Option<SignedDuration>,
        frame: Frame,
        matches: &Matches<'_>,
    ) -> Result<(), PlanError> {
        let outer = frame.look_back;
        let frame = frame.within(selector.offset.as_ref(), selector.at.as_ref())?;
        if frame.fixed {
            self.at_a_fixed_time = true;
            return Ok(());
        }
        let leaf = Leaf {
            selector: Selector::of(selector, self.query)?,
            range,
            look_back: bounded(outer, range.unwrap_or(LOOKBACK_DELTA))?,
            over_time: range.is_some() || !outer.is_zero(),
            offset: frame.offset,
            lingers: !frame.fades,
            is_in_rate: frame.is_in_rate,
            is_declared: false,
            partners: matches.partners(self.query),
        };
        match self.found.iter_mut().find(|found| found.selects_as(&leaf)) {
            None => self.found.push(leaf),
            Some(found) => {
                found.lingers |= leaf.lingers;
                found.is_in_rate |= leaf.is_in_rate;
                if found.partners != leaf.partners {
                    found.partners = Partners::default();
                }
            }
        }
        Ok(())
    }
}

impl Frame {
    fn within(self, offset: Option<&Offset>, at: Option<&AtModifier>) -> Result<Self, PlanError> {
        let offset = offset_of(offset)?;
        // A fixed time replaces what stands around it. The start and the end of an instant query are its own time.
        match at {
            Some(AtModifier::At(_)) => Ok(Self { fixed: true, ..self }),
            Some(AtModifier::Start | AtModifier::End) => Ok(Self {
                offset,
                fixed: false,
                ..self
            }),
            None => Ok(Self {
                offset: bounded(self.offset, offset)?,
                ..self
            }),
        }
    }
}

/// How far into the past an offset shifts.
pub(super) fn offset_of(offset: Option<&Offset>) -> Result<SignedDuration, PlanError> {
    match offset {
        None => Ok(SignedDuration::ZERO),
        Some(Offset::Pos(offset)) => duration(offset),
        Some(Offset::Neg(offset)) => duration(offset).map(|offset| -offset),
    }
}

/// A duration of the text in Prometheus' resolution; one below a millisecond is taken as one.
fn duration(duration: &Duration) -> Result<SignedDuration, PlanError> {
    let millis = i64::try_from(duration.as_millis()).map_err(|_| PlanError::LooksBackTooFar)?;
    bounded(SignedDuration::ZERO, SignedDuration::from_millis(millis.max(1)))
}

fn bounded(a: SignedDuration, b: SignedDuration) -> Result<SignedDuration, PlanError> {
    a.checked_add(b)
        .filter(|sum| sum.abs() <= MAX_LOOK_BACK)
        .ok_or(PlanError::LooksBackTooFar)
}
