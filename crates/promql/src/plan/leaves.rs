//! Collects the selectors of a parsed query, each with its lookback.
//!
//! The visitor of `promql-parser` is not used, because it skips the parameter of an aggregation: in
//! `topk(scalar(secret), up)` it finds only `up`.

use jiff::SignedDuration;
use promql_parser::parser::value::ValueType;
use promql_parser::parser::{
    AggregateExpr, AtModifier, Expr, MatrixSelector, Offset, ParenExpr, SubqueryExpr, UnaryExpr, VectorSelector,
};

use super::durations::{bounded, duration, offset_of};
use super::joins::{Matches, Partners};
use super::literals::MaskedQuery;
use super::selector::Selector;
use super::{LOOKBACK_DELTA, Leaf, MAX_LEAVES, PlanError};

/// Returns the distinct selectors of an expression, in the order in which they appear.
pub(super) fn collect(expression: &Expr, query: &MaskedQuery<'_>) -> Result<Vec<Leaf>, PlanError> {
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
    query: &'a MaskedQuery<'a>,
    found: Vec<Leaf>,
    at_a_fixed_time: bool,
}

/// The context that enclosing subqueries and functions add to an expression.
#[derive(Debug, Clone, Copy, Default)]
struct Frame {
    /// The sum of the ranges of the enclosing subqueries. The ranges add up, because the inner subquery looks back from
    /// the oldest step of the outer one.
    look_back: SignedDuration,
    /// The sum of the offsets of the enclosing subqueries.
    offset: SignedDuration,
    /// Whether an enclosing subquery has `@ <time>`.
    fixed: bool,
    /// Whether an ended series counts with less than its full value here, as in `rate`.
    fades: bool,
    /// Whether an enclosing function, such as `max_over_time`, keeps the past values of each series, even of a rate.
    is_kept: bool,
    /// The name of the innermost enclosing function.
    function: &'static str,
}

/// The functions in which an ended series does not keep its full value. They count the series only for the time that it
/// existed, or do not return its value at all. `irate()` and similar functions are not listed: they use the last
/// samples in the range as if the series were still alive.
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

/// Returns whether an ended series fades out of the function's result, instead of keeping its full value.
pub(super) fn fades(function: &str) -> bool {
    FADING.contains(&function)
}

/// Returns the function with which a probe finds the series that have enough samples, if `function` needs two.
fn rate_function(function: &'static str) -> Option<&'static str> {
    match function {
        "rate" | "irate" | "increase" | "delta" | "idelta" | "deriv" => Some(function),
        // These return 0 for a single sample.
        "changes" | "resets" => Some("delta"),
        // These take further arguments.
        "predict_linear" | "holt_winters" | "double_exponential_smoothing" => Some("deriv"),
        _ => None,
    }
}

/// Returns the selector whose series an expression evaluates over time, without aggregating them first. For
/// `max_over_time(rate(m[1m])[5m:])`, that is `m`.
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
                let mut relevant = sides
                    .into_iter()
                    .zip(around)
                    .filter_map(|(side, around)| Some((side, around?)));
                relevant.try_for_each(|(side, around)| self.walk(side, frame, &around))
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
                    function: call.func.name,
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
            selector: Selector::new(selector, self.query)?,
            range,
            look_back: bounded(outer, range.unwrap_or(LOOKBACK_DELTA))?,
            over_time: range.is_some() || !outer.is_zero(),
            offset: frame.offset,
            lingers: !frame.fades,
            is_in_rate: frame.function == "rate",
            rate_function: range.and(rate_function(frame.function)),
            is_declared: false,
            partners: matches.partners(self.query),
        };
        match self.found.iter_mut().find(|found| found.selects_as(&leaf)) {
            None => self.found.push(leaf),
            Some(found) => {
                found.lingers |= leaf.lingers;
                found.is_in_rate |= leaf.is_in_rate;
                found.rate_function = found.rate_function.or(leaf.rate_function);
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
        // An `@` modifier overrides the enclosing offsets. In an instant query, `start()` and `end()` are the
        // evaluation time.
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
