//! A query without one of the mistakes that people often make. It is advice: the operator sends a query as it stands.

use std::time::Duration;

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{BinaryExpr, Call, Expr, MatrixSelector, NumberLiteral, ParenExpr, parse};
use promql_parser::util::display_duration;

use super::counter::counter;
use super::literals::Lifted;
use super::rewritten::parts;

/// What is mended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mend {
    /// Shorter ranges become this long.
    Ranges(Duration),
    /// The counter that it answers with becomes its rate over this range.
    Rate(Duration),
    /// An `or vector(0)` goes.
    Zero,
}

/// Functions whose answer grows with their range.
const GROWING: [&str; 6] = [
    "increase",
    "delta",
    "changes",
    "resets",
    "sum_over_time",
    "count_over_time",
];

pub(super) fn text(text: &str, mends: &[Mend]) -> Option<String> {
    let query = Lifted::of(text);
    let before = parse(&query.text).ok()?;
    let mut after = before.clone();
    for mend in mends {
        match *mend {
            Mend::Ranges(least) => lengthen(&mut after, least),
            Mend::Rate(range) if counter(&after).is_some() => take_rates(&mut after, range),
            Mend::Rate(_) => {}
            Mend::Zero => drop_zeros(&mut after),
        }
    }
    let printed = after.to_string();
    (after != before && parse(&printed).is_ok()).then(|| query.restored(&printed))
}

/// The answer keeps its unit, so that the target can stay.
fn lengthen(part: &mut Expr, least: Duration) {
    let grows = matches!(part, Expr::Call(call) if GROWING.contains(&call.func.name));
    let mut factor = None;
    for inner in parts(part) {
        match inner {
            Expr::MatrixSelector(MatrixSelector { range, .. }) if *range < least => {
                factor = Some(least.div_duration_f64(std::mem::replace(range, least)));
            }
            _ => lengthen(inner, least),
        }
    }
    if let Some(divided) = factor
        .filter(|_| grows)
        .and_then(|factor| parse(&format!("({part} / {factor:.3})")).ok())
    {
        *part = divided;
    }
}

fn take_rates(part: &mut Expr, range: Duration) {
    if let Expr::VectorSelector(selector) = &*part
        && counter(part).is_some()
        && let Ok(mut rate) = parse(&format!("rate(counter[{}])", display_duration(&range)))
        && let [Expr::MatrixSelector(MatrixSelector { vs, .. })] = parts(&mut rate).as_mut_slice()
    {
        *vs = selector.clone();
        *part = rate;
    } else {
        for inner in parts(part) {
            take_rates(inner, range);
        }
    }
}

/// Only where it stands for the whole answer. In `a + (b or vector(0))` it keeps a missing `b` from taking `a` with it.
fn drop_zeros(part: &mut Expr) {
    if let Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) = part {
        if op.to_string() == "or" && is_zero(rhs) {
            *part = Expr::clone(lhs);
            return drop_zeros(part);
        }
        if op.to_string() != "or" && [lhs, rhs].iter().all(|side| side.value_type() == ValueType::Vector) {
            return;
        }
    }
    parts(part).into_iter().for_each(drop_zeros);
}

fn is_zero(expression: &Expr) -> bool {
    match expression {
        Expr::Paren(ParenExpr { expr }) => is_zero(expr),
        Expr::Call(Call { func, args }) => func.name == "vector" && args.args.iter().all(|argument| is_zero(argument)),
        Expr::NumberLiteral(NumberLiteral { val }) => *val == 0.0,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_mins(2);

    #[test]
    fn only_the_mistake_is_mended_and_strings_stay_as_they_are() {
        for (mend, query, expected) in [
            (
                Mend::Ranges(LONG),
                "rate(a{b='[1m]'}[1m]) / rate(c[5m])",
                Some("rate(a{b='[1m]'}[2m]) / rate(c[5m])"),
            ),
            (Mend::Ranges(LONG), "rate(a[2m])", None),
            (
                Mend::Ranges(LONG),
                "sum(increase(a[30s]))",
                Some("sum((increase(a[2m]) / 4))"),
            ),
            (
                Mend::Rate(LONG),
                "sum(a_total) + sum(b_total)",
                Some("sum(rate(a_total[2m])) + sum(rate(b_total[2m]))"),
            ),
            (Mend::Zero, "(sum(a) or vector(0)) / sum(b)", None),
            (
                Mend::Rate(LONG),
                "sum(a_total{b=\"c\"} offset 1m) / 60",
                Some("sum(rate(a_total{b=\"c\"}[2m] offset 1m)) / 60"),
            ),
            (Mend::Rate(LONG), "sum(rate(a_total[1m]))", None),
            (Mend::Zero, "sum(a) OR on() vector(0)", Some("sum(a)")),
            (Mend::Zero, "sum(a or (vector(0))) * 2", Some("sum(a) * 2")),
            (Mend::Zero, "sum(a{b=\"or vector(0)\"}) or vector(1)", None),
        ] {
            assert_eq!(text(query, &[mend]).as_deref(), expected, "{query}");
        }
    }
}
