//! Parts of a query as text again, some of them replaced: to ask for them at another time, or without some series.
//!
//! The parser prints what it has read, and the user's own strings take the place of the placeholders that it was shown. What it
//! prints otherwise than it reads it is not rewritten.

use jiff::SignedDuration;
use promql_parser::parser::{
    AggregateExpr, AtModifier, BinaryExpr, Call, Expr, MatrixSelector, ParenExpr, SubqueryExpr, UnaryExpr,
    VectorSelector,
};

use super::leaves::offset_of;
use super::literals::Lifted;
use super::offset_text;

/// Stands around the number of a part that is replaced. No identifier may hold it.
const MARK: char = '\u{E001}';

/// An expression whose parts that `replace` gives another text for have that text. It sees the outer parts first, and nothing
/// of what it has replaced.
pub(super) fn rewritten(
    expression: &Expr,
    query: &Lifted<'_>,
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
            // Every other one is the number of a part.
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

/// Calls `each` for an expression and for everything in it.
pub(super) fn visit(expression: &mut Expr, mut each: impl FnMut(&mut Expr)) {
    let mut left = vec![expression];
    while let Some(part) = left.pop() {
        each(part);
        left.extend(parts(part));
    }
}

/// What an expression consists of, in the order of the text.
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

/// An expression that can be asked for as it was.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Timed {
    /// What stands before each offset, and that offset.
    parts: Vec<(String, SignedDuration)>,
    rest: String,
}

impl Timed {
    pub(super) fn of(expression: &Expr, query: &Lifted<'_>) -> Option<Self> {
        let mut offsets = Vec::new();
        let mut is_planned = true;
        let text = rewritten(expression, query, &mut |part| {
            let mut part = part.clone();
            // What is in a subquery is shifted with it.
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

    /// The expression as it was so long ago.
    pub(super) fn at(&self, ago: SignedDuration) -> String {
        let parts = self
            .parts
            .iter()
            .map(|(text, offset)| format!("{text}{}", offset_text(*offset + ago)));
        parts.chain([self.rest.clone()]).collect()
    }
}
