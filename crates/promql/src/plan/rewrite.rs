//! Prints a parsed query with some parts replaced, to evaluate it at another time or without some series.
//!
//! The parser prints the syntax tree, and the placeholders are then replaced with the user's own strings. A query is
//! not rewritten if its printed form would parse differently.

use jiff::SignedDuration;
use promql_parser::parser::{
    AggregateExpr, AtModifier, BinaryExpr, Call, Expr, MatrixSelector, ParenExpr, SubqueryExpr, UnaryExpr,
    VectorSelector,
};

use super::durations::offset_of;
use super::literals::MaskedQuery;
use super::offset_text;

/// The delimiter around the index of a replaced part. Identifiers cannot contain it.
const MARK: char = '\u{E001}';

/// Prints `expression`, and substitutes each part for which `replace` returns a text. Outer parts are visited first.
/// The subexpressions of a replaced part are not visited.
pub(super) fn rewritten(
    expression: &Expr,
    query: &MaskedQuery<'_>,
    replace: &mut dyn FnMut(&Expr) -> Option<String>,
) -> Option<String> {
    if sorted(promql_parser::parser::parse(&expression.to_string()).ok()?) != sorted(expression.clone()) {
        return None;
    }
    let (mut rest, mut texts) = (expression.clone(), Vec::new());
    take_out(&mut rest, &mut texts, replace);
    let printed = rest.to_string();
    let text: String = printed
        .split(MARK)
        .enumerate()
        .map(|(index, part)| match part.parse::<usize>() {
            // Splitting at `MARK` puts the index of a replaced part at every odd position.
            Ok(number) if index % 2 == 1 => texts[number].as_str(),
            Ok(_) | Err(_) => part,
        })
        .collect();
    Some(query.restored(&text))
}

/// Sorts the matchers of every selector, as the parser does when it prints them.
fn sorted(mut expression: Expr) -> Expr {
    visit(&mut expression, |part| {
        if let Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) = part {
            vs.matchers.matchers.sort_by_cached_key(ToString::to_string);
        }
    });
    expression
}

fn take_out(part: &mut Expr, texts: &mut Vec<String>, replace: &mut dyn FnMut(&Expr) -> Option<String>) {
    if let Some(text) = replace(part) {
        let placeholder = format!("{MARK}{}{MARK}", texts.len());
        *part = Expr::VectorSelector(VectorSelector::from(placeholder));
        texts.push(text);
        return;
    }
    for part in parts(part) {
        take_out(part, texts, replace);
    }
}

/// Calls `each` for an expression and all its subexpressions.
pub(super) fn visit(expression: &mut Expr, mut each: impl FnMut(&mut Expr)) {
    let mut left = vec![expression];
    while let Some(part) = left.pop() {
        each(part);
        left.extend(parts(part));
    }
}

/// Returns the direct subexpressions, in the order in which they appear.
pub(super) fn parts(expression: &mut Expr) -> Vec<&mut Expr> {
    match expression {
        Expr::Aggregate(AggregateExpr { expr, param, .. }) => {
            param.iter_mut().chain([expr]).map(AsMut::as_mut).collect()
        }
        Expr::Binary(BinaryExpr { lhs, rhs, .. }) => vec![lhs, rhs],
        Expr::Unary(UnaryExpr { expr })
        | Expr::Paren(ParenExpr { expr })
        | Expr::Subquery(SubqueryExpr { expr, .. }) => {
            vec![expr]
        }
        Expr::Call(Call { args, .. }) => args.args.iter_mut().map(AsMut::as_mut).collect(),
        Expr::VectorSelector(_)
        | Expr::MatrixSelector(_)
        | Expr::NumberLiteral(_)
        | Expr::StringLiteral(_)
        | Expr::Extension(_) => Vec::new(),
    }
}

/// An expression that can be printed with any additional offset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Shiftable {
    /// For each place where an offset can be inserted: the text before that place, and the offset that the expression
    /// had there.
    parts: Vec<(String, SignedDuration)>,
    rest: String,
}

impl Shiftable {
    pub(super) fn new(expression: &Expr, query: &MaskedQuery<'_>) -> Option<Self> {
        let mut offsets = Vec::new();
        let mut is_planned = true;
        let text = rewritten(expression, query, &mut |part| {
            let mut part = part.clone();
            // The offset of a subquery also shifts the selectors inside it.
            let (Expr::VectorSelector(VectorSelector { offset, at, .. })
            | Expr::MatrixSelector(MatrixSelector {
                vs: VectorSelector { offset, at, .. },
                ..
            })
            | Expr::Subquery(SubqueryExpr { offset, at, .. })) = &mut part
            else {
                return None;
            };
            if let Some(AtModifier::At(_)) = at {
                return Some(part.to_string());
            }
            let known = offset_of(offset.take().as_ref());
            is_planned &= known.is_ok();
            offsets.push(known.unwrap_or_default());
            Some(format!("{part}{MARK}"))
        })?;
        let mut texts = text.split(MARK).map(str::to_owned);
        let parts = offsets
            .into_iter()
            .map(|offset| Some((texts.next()?, offset)))
            .collect::<Option<_>>()?;
        let rest = texts.next()?;
        is_planned.then_some(Self { parts, rest })
    }

    /// Returns the expression shifted into the past by `ago`.
    pub(super) fn at(&self, ago: SignedDuration) -> String {
        let parts = self
            .parts
            .iter()
            .map(|(text, offset)| format!("{text}{}", offset_text(*offset + ago)));
        parts.chain([self.rest.clone()]).collect()
    }
}
