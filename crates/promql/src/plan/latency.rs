//! Recognizes a query for the quantile or the mean of a histogram, and shortens its ranges (R40).

use std::time::Duration;

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{BinaryExpr, Expr, MatrixSelector, Offset, SubqueryExpr, VectorSelector, parse};

use super::LOOKBACK_DELTA;
use super::literals::MaskedQuery;
use super::rewrite::{parts, rewritten};
use super::selector::Selector;
use super::shape::any_part;

/// The samples that one series must have in a shortened range. The range then spans two scrape intervals, so that every
/// series has the two samples that `rate` needs.
const ENOUGH_SAMPLES: u32 = 3;

/// Returns how far back the ranges of a latency query reach. Returns `None` for any other query.
pub(super) fn range(expression: &Expr, query: &MaskedQuery<'_>) -> Option<Duration> {
    let expression = &mut expression.clone();
    let range = reach(expression);
    (!range.is_zero() && is_latency(expression, query)).then_some(range)
}

/// Returns the query with ranges that reach back by at most `period`. Its result is empty until they have enough
/// samples.
pub(super) fn shortened(text: &str, period: Duration) -> Option<String> {
    let query = MaskedQuery::new(text);
    let mut expression = parse(&query.text).ok()?;
    let mut selectors = Vec::new();
    shorten(&mut expression, period, &mut selectors)?;
    let mut text = rewritten(&expression, &query, &mut |_| None)?;
    if expression.value_type() == ValueType::Scalar {
        text = format!("vector({text})");
    }
    let selector = query.restored(&selectors.first()?.to_string());
    Some(format!(
        "({text}) and on () (max(count_over_time({selector})) >= {ENOUGH_SAMPLES})"
    ))
}

fn is_latency(expression: &mut Expr, query: &MaskedQuery<'_>) -> bool {
    match expression {
        Expr::Call(call)
            if ["histogram_quantile", "histogram_quantiles", "histogram_avg"].contains(&call.func.name) =>
        {
            true
        }
        Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) => match op.to_string().as_str() {
            "/" if reads(lhs, "_sum", query) && reads(rhs, "_count", query) => true,
            "and" | "unless" | "or" => is_latency(lhs, query),
            // A latency stays one if it is combined with a number, a gauge or a comparison, but not with a rate.
            _ => match (is_latency(lhs, query), is_latency(rhs, query)) {
                (true, true) => true,
                (true, false) => is_factor(rhs),
                (false, true) => is_factor(lhs),
                (false, false) => false,
            },
        },
        _ => parts(expression).into_iter().any(|part| is_latency(part, query)),
    }
}

fn is_factor(expression: &mut Expr) -> bool {
    match expression {
        Expr::Paren(inner) => is_factor(&mut inner.expr),
        Expr::Binary(binary) if binary.return_bool() => true,
        _ => reach(expression).is_zero(),
    }
}

/// Returns whether an expression reads the `_sum` or the `_count` of a classic or a native histogram.
fn reads(expression: &Expr, suffix: &str, query: &MaskedQuery<'_>) -> bool {
    any_part(expression, |part| {
        let Expr::Call(call) = part else { return false };
        match call.args.args.first().map(AsRef::as_ref) {
            // A gauge's name can end in `_count` too.
            Some(Expr::MatrixSelector(MatrixSelector { vs, .. })) if !call.func.name.ends_with("_over_time") => {
                Selector::new(vs, query).is_ok_and(|selector| selector.metric_name().ends_with(suffix))
            }
            _ => call.func.name.strip_prefix("histogram") == Some(suffix),
        }
    })
}

/// Returns the range and the offset of a range selector or a subquery.
fn times(part: &mut Expr) -> Option<(&mut Duration, Duration)> {
    let (Expr::MatrixSelector(MatrixSelector {
        range,
        vs: VectorSelector { offset, .. },
    })
    | Expr::Subquery(SubqueryExpr { range, offset, .. })) = part
    else {
        return None;
    };
    match offset {
        Some(Offset::Pos(offset)) => Some((range, *offset)),
        Some(Offset::Neg(_)) | None => Some((range, Duration::ZERO)),
    }
}

/// Returns whether an offset selects a baseline, such as yesterday's latency. A shorter one allows for late samples.
fn is_baseline(offset: Duration) -> bool {
    offset > LOOKBACK_DELTA.unsigned_abs()
}

fn reach(part: &mut Expr) -> Duration {
    let own = match times(part) {
        Some((_, offset)) if is_baseline(offset) => return Duration::ZERO,
        Some((range, offset)) => range.saturating_add(offset),
        None => Duration::ZERO,
    };
    own.saturating_add(parts(part).into_iter().map(reach).max().unwrap_or_default())
}

/// Shortens the ranges, and collects their selectors. Returns `None` if a range would be less than a second.
fn shorten(part: &mut Expr, mut period: Duration, selectors: &mut Vec<MatrixSelector>) -> Option<()> {
    // A subquery leaves half of the period to the ranges inside it.
    let shares = if matches!(part, Expr::Subquery(_)) { 2 } else { 1 };
    if let Some((range, offset)) = times(part) {
        if is_baseline(offset) {
            return Some(());
        }
        let seconds = period.checked_sub(offset)?.as_secs() / shares;
        if seconds == 0 {
            return None;
        }
        *range = Duration::from_secs(seconds).min(*range);
        period = period.saturating_sub(offset + *range);
    }
    if let Expr::MatrixSelector(selector) = part {
        selectors.push(selector.clone());
    }
    parts(part)
        .into_iter()
        .try_for_each(|part| shorten(part, period, selectors))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::plan::QueryPlan;

    #[rstest]
    #[case("histogram_quantile(0.95, sum by (le) (rate(a_bucket[5m])))", Some(300))]
    #[case(
        "1000 * max(histogram_quantile(0.9, rate(a[2m] offset 1m)) > 0) OR vector(0)",
        Some(180)
    )]
    #[case("avg_over_time(histogram_quantile(0.9, rate(a[1m]))[5m:15s])", Some(360))]
    #[case("histogram_quantile(0.9, rate(a[1m])) / on () max(objective)", Some(60))]
    #[case("histogram_avg(rate(a[1m])) / histogram_avg(rate(a[1h] offset 1d))", Some(60))]
    #[case("histogram_avg(rate(a[1m])) and on () sum(rate(b[1m])) > 1", Some(60))]
    #[case(
        "1000 * sum(increase(a_sum[1m])) / clamp_min(sum(increase(a_count[1m])), 1)",
        Some(60)
    )]
    #[case(r#"avg(rate({"a.b_sum"}[1m]) / rate({__name__="a.b_count"}[1m]))"#, Some(60))]
    #[case("histogram_sum(rate(a[1m])) / histogram_count(rate(a[1m]))", Some(60))]
    #[case("histogram_quantile(0.95, job:a_bucket:rate5m)", None)]
    #[case("sum(rate(a_count[5m])) / count(up)", None)]
    #[case("sum(rate(a_sum[5m])) / sum(avg_over_time(worker_count[5m]))", None)]
    #[case("histogram_avg(rate(a[1m])) * (sum(rate(b[1m])) > bool 1)", Some(60))]
    #[case(r#"sum(rate(a_count{code="500"}[5m])) / sum(rate(a_count[5m]))"#, None)]
    #[case("histogram_avg(rate(a[1m])) * sum(rate(b[1m]))", None)]
    #[case("sum(rate(b[1m])) and histogram_avg(rate(a[1m])) > 1", None)]
    fn r40_only_a_quantile_or_a_mean_over_a_range_is_a_latency(#[case] query: &str, #[case] seconds: Option<u64>) {
        let range = QueryPlan::new(query).unwrap().latency_range;
        assert_eq!(range.map(|range| range.unsigned_abs().as_secs()), seconds);
    }

    #[rstest]
    #[case("rate(a{b='[5m]'}[5m]) / rate(c[30s])", Some(("rate(a{b='[5m]'}[50s]) / rate(c[30s])", "a{b='[5m]'}[50s]")))]
    #[case("rate(a[5m] offset 20s)", Some(("rate(a[30s] offset 20s)", "a[30s] offset 20s")))]
    #[case("rate(a[5m] offset 1d) / rate(a[5m])", Some(("rate(a[5m] offset 1d) / rate(a[50s])", "a[50s]")))]
    #[case("max_over_time(rate(a[1m])[5m:5s])", Some(("max_over_time(rate(a[25s])[25s:5s])", "a[25s]")))]
    #[case("scalar(rate(a[1m]))", Some(("vector(scalar(rate(a[50s])))", "a[50s]")))]
    #[case("rate(a[5m] offset 50s)", None)]
    fn r40_shortened_query_reads_no_older_sample(#[case] query: &str, #[case] expected: Option<(&str, &str)>) {
        let expected =
            expected.map(|(query, selector)| format!("({query}) and on () (max(count_over_time({selector})) >= 3)"));
        assert_eq!(shortened(query, Duration::from_millis(50_700)), expected);
    }
}
