//! Rejects safety conditions that are true merely because a list is empty. For example, both `json.all(...)` and
//! `!(name in json.names)` are true for an empty list. The code calls such a result vacuous.
//!
//! The analysis is static. For each list that the expression reads, it assumes that the list is empty and evaluates the
//! expression twice: once normally, and once without trusting any result that follows from the emptiness. If the first
//! evaluation can be true while the second is false, the expression is rejected.

use cel::IdedExpr;
use cel::common::ast::{CallExpr, Expr, LiteralValue, operators};

use super::grammar::{Macro, macro_of};

/// Returns an error if the expression can be true merely because a list is empty.
pub(super) fn check(expression: &IdedExpr) -> Result<(), String> {
    let mut lists = Vec::new();
    collect(expression, &mut lists);
    let vacuous = lists.into_iter().find(|list| outcomes(expression, list).is_vacuous());
    match vacuous {
        Some(_) => Err(
            "the expression is true even if the response has an empty list: also require size() > 0, as in \
             json.table.size() > 0 && json.table.all(row, row.Running)"
                .to_owned(),
        ),
        None => Ok(()),
    }
}

/// The possible results of an expression, as a bit set over [`PAIRS`]. The first value of a pair is the normal result.
/// The second is the result if nothing may be concluded from the list being empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Outcomes(u8);

const PAIRS: [(bool, bool); 4] = [(true, true), (true, false), (false, true), (false, false)];

impl Outcomes {
    /// An expression that does not depend on the list.
    const ANY: Self = Self(0b1001);
    /// An expression that is true only because the list is empty.
    const VACUOUS: Self = Self(0b0010);
    /// An expression that is false because the list is empty. Its negation is true only for that reason.
    const FALSE: Self = Self(0b1100);

    fn certain(holds: bool) -> Self {
        Self::from_pairs(std::iter::once((holds, holds)))
    }

    fn has(self, pair: usize) -> bool {
        self.0 & (1 << pair) != 0
    }

    fn pairs(self) -> impl Iterator<Item = (bool, bool)> {
        PAIRS
            .into_iter()
            .enumerate()
            .filter(move |(at, _)| self.has(*at))
            .map(|(_, pair)| pair)
    }

    fn from_pairs(pairs: impl Iterator<Item = (bool, bool)>) -> Self {
        let bit = |pair| PAIRS.iter().position(|other| *other == pair).map_or(0, |at| 1 << at);
        Self(pairs.fold(0, |bits, pair| bits | bit(pair)))
    }

    fn with(self, other: Self, join: impl Fn(bool, bool) -> bool) -> Self {
        let join = &join;
        Self::from_pairs(
            self.pairs()
                .flat_map(|one| other.pairs().map(move |two| (join(one.0, two.0), join(one.1, two.1)))),
        )
    }

    fn not(self) -> Self {
        Self::from_pairs(self.pairs().map(|(one, two)| (!one, !two)))
    }

    fn is_vacuous(self) -> bool {
        self.pairs().any(|pair| pair == (true, false))
    }
}

/// Returns the possible results of an expression if `list` is empty.
fn outcomes(expression: &IdedExpr, list: &IdedExpr) -> Outcomes {
    let of = |part| outcomes(part, list);
    match &expression.expr {
        Expr::Literal(LiteralValue::Boolean(holds)) => Outcomes::certain(*holds.inner()),
        Expr::Call(call) => match (call.func_name.as_str(), call.args.as_slice()) {
            (operators::LOGICAL_AND, [one, two]) => of(one).with(of(two), |one, two| one && two),
            (operators::LOGICAL_OR, [one, two]) => of(one).with(of(two), |one, two| one || two),
            (operators::LOGICAL_NOT, [one]) => of(one).not(),
            (operators::CONDITIONAL, [condition, one, two]) => {
                let then = of(condition).with(of(one), |condition, one| condition && one);
                let otherwise = of(condition).not().with(of(two), |condition, two| condition && two);
                then.with(otherwise, |one, two| one || two)
            }
            (operators::IN, [_, within]) if is_same(within, list) => Outcomes::FALSE,
            (comparison, [one, two]) => match (compared(comparison, one, two, list), comparison) {
                (Some(outcomes), _) => outcomes,
                // Booleans may be compared, as in `json.exists(…) == false`. Other operands do not depend on the list.
                (None, operators::EQUALS) => of(one).with(of(two), |one, two| one == two),
                (None, operators::NOT_EQUALS) => of(one).with(of(two), |one, two| one != two),
                (None, _) => Outcomes::ANY,
            },
            _ => Outcomes::ANY,
        },
        Expr::Comprehension(loops) if is_same(&loops.iter_range, list) => match macro_of(loops) {
            Some(Macro::All(_)) => Outcomes::VACUOUS,
            Some(Macro::Exists(_) | Macro::ExistsOne(_)) => Outcomes::FALSE,
            Some(Macro::List { .. }) | None => Outcomes::ANY,
        },
        _ => Outcomes::ANY,
    }
}

/// Evaluates a comparison such as `list.size() > 0` or `list == []` for an empty list. Returns `None` for other
/// comparisons.
fn compared(comparison: &str, one: &IdedExpr, two: &IdedExpr, list: &IdedExpr) -> Option<Outcomes> {
    let is_empty_literal = |side: &IdedExpr| matches!(&side.expr, Expr::List(literal) if literal.elements.is_empty());
    let holds = match (size_of(one), number(two), size_of(two), number(one)) {
        (Some(of), Some(number), ..) if is_same(of, list) => holds(comparison, 0, number),
        (.., Some(of), Some(number)) if is_same(of, list) => holds(comparison, number, 0),
        _ if is_same(one, list) && is_empty_literal(two) => holds(comparison, 0, 0),
        _ => None,
    };
    holds.map(|holds| if holds { Outcomes::VACUOUS } else { Outcomes::FALSE })
}

fn holds(comparison: &str, one: i64, two: i64) -> Option<bool> {
    Some(match comparison {
        operators::EQUALS => one == two,
        operators::NOT_EQUALS => one != two,
        operators::LESS => one < two,
        operators::LESS_EQUALS => one <= two,
        operators::GREATER => one > two,
        operators::GREATER_EQUALS => one >= two,
        _ => return None,
    })
}

/// Collects every list whose emptiness may affect the result. Skips `members`, which is never empty: an empty member
/// list is treated as a missing response.
fn collect<'a>(expression: &'a IdedExpr, lists: &mut Vec<&'a IdedExpr>) {
    let mut note = |list: &'a IdedExpr| {
        if !matches!(&list.expr, Expr::Ident(name) if name == "members") {
            lists.push(list);
        }
    };
    match &expression.expr {
        Expr::Call(call) => {
            if call.func_name == operators::IN
                && let [_, within] = call.args.as_slice()
            {
                note(within);
            }
            if let [one, _] = call.args.as_slice()
                && call.func_name == operators::EQUALS
            {
                note(one);
            }
            if let Some(of) = size_of(expression) {
                note(of);
            }
            parts(call).for_each(|part| collect(part, lists));
        }
        Expr::Comprehension(loops) => {
            note(&loops.iter_range);
            collect(&loops.iter_range, lists);
        }
        Expr::Select(select) => collect(&select.operand, lists),
        _ => {}
    }
}

fn parts(call: &CallExpr) -> impl Iterator<Item = &IdedExpr> {
    call.target.as_deref().into_iter().chain(&call.args)
}

/// Returns `x` if the expression is `x.size()` or `size(x)`.
fn size_of(expression: &IdedExpr) -> Option<&IdedExpr> {
    match &expression.expr {
        Expr::Call(call) if call.func_name == "size" => parts(call).next(),
        _ => None,
    }
}

fn number(expression: &IdedExpr) -> Option<i64> {
    match &expression.expr {
        Expr::Literal(LiteralValue::Int(number)) => Some(*number.inner()),
        Expr::Literal(LiteralValue::UInt(number)) => i64::try_from(*number.inner()).ok(),
        _ => None,
    }
}

/// Compares two expressions by structure, ignoring the node IDs that the parser assigns.
fn is_same(one: &IdedExpr, two: &IdedExpr) -> bool {
    let all = |one: &[IdedExpr], two: &[IdedExpr]| {
        one.len() == two.len() && one.iter().zip(two).all(|(one, two)| is_same(one, two))
    };
    match (&one.expr, &two.expr) {
        (Expr::Ident(one), Expr::Ident(two)) => one == two,
        (Expr::Literal(one), Expr::Literal(two)) => one == two,
        (Expr::Select(one), Expr::Select(two)) => {
            one.field == two.field && one.test == two.test && is_same(&one.operand, &two.operand)
        }
        (Expr::Call(one), Expr::Call(two)) => {
            let same_target = match (&one.target, &two.target) {
                (Some(one), Some(two)) => is_same(one, two),
                (None, None) => true,
                _ => false,
            };
            one.func_name == two.func_name && same_target && all(&one.args, &two.args)
        }
        (Expr::List(one), Expr::List(two)) => all(&one.elements, &two.elements),
        (Expr::Comprehension(one), Expr::Comprehension(two)) => {
            one.iter_var == two.iter_var
                && is_same(&one.iter_range, &two.iter_range)
                && is_same(&one.accu_init, &two.accu_init)
                && is_same(&one.loop_step, &two.loop_step)
        }
        _ => false,
    }
}
