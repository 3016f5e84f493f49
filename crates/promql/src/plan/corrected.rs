//! Rewrites a query so that late samples count in full (R2), and no load counts twice (R2a).

use jiff::SignedDuration;
use promql_parser::parser::{Call, Expr, MatrixSelector, SubqueryExpr, VectorSelector};

use super::durations::offset_of;
use super::leaves::{fades, followed};
use super::literals::MaskedQuery;
use super::rewrite::{Shiftable, rewritten};
use super::selector::Selector;
use super::{AND_SAME_SERIES, Leaf, offset_text};

/// The changes with which a query is rewritten to correct its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Correction<'a> {
    /// The changes to each selector.
    pub selectors: Vec<Adjustment<'a>>,
    /// The time by which to shift the whole query into the past. In the shifted query, a series counts as alive if it
    /// has a sample after that past time.
    pub ago: SignedDuration,
    /// Whether to replace `rate(m[r])` by `increase(m[r]) / r`, in which a series counts only for as long as it
    /// existed.
    pub fades_rates: bool,
}

/// The changes to one selector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Adjustment<'a> {
    /// The selector.
    pub leaf: &'a Leaf,
    /// The time to add to the selector's offset.
    pub delay: SignedDuration,
    /// If set, the window in which a series must have a sample to be included.
    pub living_within: Option<SignedDuration>,
}

impl Correction<'_> {
    /// Returns the corrected query, or `None` if printing the parsed query would change its meaning.
    pub(super) fn apply(&self, query: &str) -> Option<String> {
        let mut text = query.to_owned();
        if self.selectors.iter().any(|it| it.living_within.is_some()) {
            text = rewrite(&text, |part, query| self.without_ended(part, query))?;
        }
        if self.selectors.iter().any(|it| !it.delay.is_zero()) {
            text = rewrite(&text, |part, query| self.delayed(part, query))?;
        }
        if self.fades_rates {
            text = rewrite(&text, |part, _| as_increase(part))?;
        }
        if self.ago.is_zero() {
            return Some(text);
        }
        let query = MaskedQuery::new(&text);
        Some(Shiftable::new(&promql_parser::parser::parse(&query.text).ok()?, &query)?.at(self.ago))
    }

    /// Finds the adjustments of a selector. One selector may occur with several offsets and ranges.
    fn adjustments(&self, selector: &VectorSelector, query: &MaskedQuery<'_>) -> Vec<Adjustment<'_>> {
        let (own, offset) = (
            Selector::new(selector, query).ok(),
            offset_of(selector.offset.as_ref()).ok(),
        );
        let mut same = self.selectors.clone();
        same.retain(|known| Some(&known.leaf.selector) == own.as_ref());
        if same.iter().any(|known| Some(known.leaf.offset) == offset) {
            same.retain(|known| Some(known.leaf.offset) == offset);
        }
        same
    }

    fn without_ended(&self, part: &Expr, query: &MaskedQuery<'_>) -> Option<String> {
        let selector = match part {
            Expr::VectorSelector(selector) => selector,
            // Leave the selector in a call such as `timestamp(m)` unchanged. For any argument other than a plain
            // selector, `timestamp()` returns the evaluation time.
            Expr::Call(Call { func, args }) if fades(func.name) => {
                let is_of_selector = args.args.iter().any(|it| matches!(**it, Expr::VectorSelector(_)));
                return is_of_selector.then(|| part.to_string());
            }
            Expr::Call(_) => followed(part)?,
            _ => return None,
        };
        let within = self
            .adjustments(selector, query)
            .iter()
            .find_map(|it| it.living_within)?;
        let range = if self.ago.is_zero() { within } else { self.ago };
        let since = offset_text(offset_of(selector.offset.as_ref()).ok()? - self.ago);
        let recent = MatrixSelector {
            vs: VectorSelector {
                offset: None,
                ..selector.clone()
            },
            range: range.try_into().ok()?,
        };
        Some(format!("({part} {AND_SAME_SERIES} last_over_time({recent}{since}))"))
    }

    /// Shifts a selector by its delay.
    fn delayed(&self, part: &Expr, query: &MaskedQuery<'_>) -> Option<String> {
        let mut part = part.clone();
        let (selector, has_range) = match &mut part {
            Expr::MatrixSelector(matrix) => (&mut matrix.vs, true),
            Expr::VectorSelector(selector) => (selector, false),
            _ => return None,
        };
        let adjustments = self.adjustments(selector, query).into_iter();
        let same_kind = adjustments.filter(|adjustment| adjustment.leaf.range.is_some() == has_range);
        let delay = same_kind.map(|adjustment| adjustment.delay).max()?;
        let offset = offset_of(selector.offset.take().as_ref()).ok()?;
        Some(format!("{part}{}", offset_text(offset + delay)))
    }
}

fn as_increase(part: &Expr) -> Option<String> {
    let Expr::Call(Call { func, args }) = part else {
        return None;
    };
    let argument = args.args.first().filter(|_| func.name == "rate")?;
    let (Expr::MatrixSelector(MatrixSelector { range, .. }) | Expr::Subquery(SubqueryExpr { range, .. })) = &**argument
    else {
        return None;
    };
    Some(format!("(increase({argument}) / {})", range.as_secs_f64()))
}

fn rewrite(query: &str, replace: impl Fn(&Expr, &MaskedQuery<'_>) -> Option<String>) -> Option<String> {
    let query = MaskedQuery::new(query);
    let parsed = promql_parser::parser::parse(&query.text).ok()?;
    rewritten(&parsed, &query, &mut |part| replace(part, &query))
}
