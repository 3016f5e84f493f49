//! What the series of a selector are matched with (`and`, arithmetic, `group_left`).
//!
//! Only series that find a partner are in the answer. So only they can be lacking: a query that is joined with
//! `kube_pod_status_ready` reads a series for every pod of the namespace, and loses nothing with those of others.

use std::borrow::Cow;
use std::collections::BTreeSet;

use jiff::SignedDuration;
use promql_parser::parser::value::ValueType;
use promql_parser::parser::{BinModifier, BinaryExpr, Call, Expr, LabelModifier, VectorMatchCardinality, parse};

use super::literals::Lifted;
use super::rewritten::Timed;

/// The most text of partners: it stands in a probe as often as the selector. Without them more series are looked at.
const LONGEST: usize = 512;

/// As many matches around a selector are followed, the innermost ones.
const MOST: usize = 3;

/// What the series of a selector are matched with, as text.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Partners(Vec<Partner>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Partner {
    key: Key,
    vector: Timed,
    /// How far into the past the match itself is shifted.
    offset: SignedDuration,
}

/// The labels by which series are matched, as the selector has them.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Key {
    On(BTreeSet<String>),
    Ignoring(BTreeSet<String>),
}

/// The matches around a part of a query, the outermost first.
#[derive(Debug, Clone, Default)]
pub(super) struct Matches<'a>(Vec<Match<'a>>);

#[derive(Debug, Clone)]
struct Match<'a> {
    key: Key,
    /// The other side.
    other: Cow<'a, Expr>,
    offset: SignedDuration,
}

/// What a binary operation does with series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Matching {
    /// One side is a number, or no series needs a partner (`or`).
    None,
    /// The left side stays as it is if it has a partner.
    And,
    /// It stays if it has none.
    Unless,
    /// Arithmetic, or a comparison.
    Both,
}

impl Partners {
    /// Returns the same partners, shifted further into the past.
    pub(super) fn delayed(&self, delay: SignedDuration) -> Self {
        let mut delayed = self.clone();
        for partner in &mut delayed.0 {
            partner.offset += delay;
        }
        delayed
    }

    /// Of an expression with the labels of the selector the series that have their partners, so long ago.
    pub(super) fn matched(&self, expression: String, ago: SignedDuration) -> String {
        let partners = self.0.iter().map(|partner| {
            let Partner { key, vector, offset } = partner;
            format!(" and {}({})", key.text(), vector.at(*offset + ago))
        });
        let partners: String = partners.collect();
        if partners.is_empty() {
            expression
        } else {
            format!("({expression}{partners})")
        }
    }
}

impl<'a> Matches<'a> {
    /// The matches around both sides; none for a side whose series are not in the answer.
    pub(super) fn around_sides(&self, binary: &'a BinaryExpr, offset: SignedDuration) -> [Option<Self>; 2] {
        let BinaryExpr { lhs, rhs, modifier, .. } = binary;
        let modifier = modifier.clone().unwrap_or_default();
        let with = |Self(mut matches): Self, other: &'a Expr| {
            let (key, other) = (Key::of(modifier.matching.as_ref()), Cow::Borrowed(other));
            matches.push(Match { key, other, offset });
            let surplus = matches.len().saturating_sub(MOST);
            matches.drain(..surplus);
            Some(Self(matches))
        };
        match Matching::of(binary) {
            Matching::None => [Some(self.clone()), Some(self.clone())],
            Matching::And => {
                let [_, right] = self.through(&modifier);
                [with(self.clone(), rhs), with(right, lhs)]
            }
            // What a series must not have takes away nothing that could be lacking.
            Matching::Unless => [Some(self.clone()), None],
            Matching::Both => {
                let [left, right] = self.through(&modifier);
                [with(left, rhs), with(right, lhs)]
            }
        }
    }

    /// The same for the two sides of arithmetic, whose result has not all of their labels.
    fn through(&self, modifier: &BinModifier) -> [Self; 2] {
        let none = LabelModifier::exclude(Vec::new());
        let kept = self.keeping(modifier.matching.as_ref().unwrap_or(&none));
        match &modifier.card {
            VectorMatchCardinality::OneToOne | VectorMatchCardinality::ManyToMany => [kept.clone(), kept],
            VectorMatchCardinality::ManyToOne(added) => [self.without(&added.labels), kept],
            VectorMatchCardinality::OneToMany(added) => [kept, self.without(&added.labels)],
        }
    }

    /// The same for what an aggregation sums up. `topk` and its like choose series, and leave them as they are.
    pub(super) fn through_aggregation(&self, operator: &str, modifier: Option<&LabelModifier>) -> Self {
        match operator {
            "topk" | "bottomk" | "limitk" | "limit_ratio" => self.clone(),
            "count_values" => Self::default(),
            _ => self.keeping(modifier.unwrap_or(&LabelModifier::include(Vec::new()))),
        }
    }

    /// The same for the arguments of a function.
    pub(super) fn through_call(&self, call: &Call, query: &Lifted<'_>) -> Self {
        match call.func.name {
            "histogram_quantile" => self.keeping(&LabelModifier::exclude(vec!["le"])),
            "label_replace" | "label_join" => self.before_relabelling(call, query).unwrap_or_default(),
            // Series get other labels.
            "info" | "absent" | "absent_over_time" | "histogram_quantiles" => Self::default(),
            _ => self.clone(),
        }
    }

    /// The same for series that get another label: those have a partner that have one with it.
    fn before_relabelling(&self, call: &Call, query: &Lifted<'_>) -> Option<Self> {
        let Expr::StringLiteral(label) = call.args.args.get(1)?.as_ref() else {
            return None;
        };
        let label = query.literal(&label.val)?.trim_matches(['"', '\'', '`']).to_owned();
        let before = |found: &Match<'a>| {
            let Match { key, other, offset } = found;
            if !key.reads(&label) {
                return Some(found.clone());
            }
            let matched = format!("{call} and {}({other})", key.text());
            Some(Match {
                key: Key::Ignoring(BTreeSet::from([label.clone()])),
                other: Cow::Owned(parse(&matched).ok().filter(|_| key.is_plain())?),
                offset: *offset,
            })
        };
        Some(Self(self.0.iter().filter_map(before).collect()))
    }

    fn keeping(&self, labels: &LabelModifier) -> Self {
        let keeping = |found: &Match<'a>| Match {
            key: found.key.keeping(labels),
            ..found.clone()
        };
        Self(self.0.iter().map(keeping).collect())
    }

    /// Those that are found without these labels, which come from the other side.
    fn without(&self, added: &[String]) -> Self {
        let is_free = |found: &&Match<'a>| !added.iter().any(|label| found.key.reads(label));
        Self(self.0.iter().filter(is_free).cloned().collect())
    }

    /// The partners of a selector in the midst of them.
    pub(super) fn partners(&self, query: &Lifted<'_>) -> Partners {
        let mut room = LONGEST;
        let partners = self.0.iter().rev().filter_map(|found| {
            let Match { key, other, offset } = found;
            room = room.checked_sub(other.to_string().len())?;
            let vector = Timed::of(other, query).filter(|_| key.is_plain())?;
            Some(Partner {
                key: key.clone(),
                vector,
                offset: *offset,
            })
        });
        Partners(partners.collect())
    }
}

impl Matching {
    fn of(binary: &BinaryExpr) -> Self {
        let is_vector = |side: &Expr| side.value_type() == ValueType::Vector;
        if !is_vector(&binary.lhs) || !is_vector(&binary.rhs) {
            return Self::None;
        }
        match binary.op.to_string().as_str() {
            "or" => Self::None,
            "and" => Self::And,
            "unless" => Self::Unless,
            _ => Self::Both,
        }
    }
}

impl Key {
    fn of(matching: Option<&LabelModifier>) -> Self {
        match matching {
            Some(LabelModifier::Include(labels)) => Self::On(labels.labels.iter().cloned().collect()),
            Some(LabelModifier::Exclude(labels)) => Self::Ignoring(labels.labels.iter().cloned().collect()),
            None => Self::Ignoring(BTreeSet::new()),
        }
    }

    /// Whether it tells series apart (two totals have no label in common), by labels that can be written without quotes.
    fn is_plain(&self) -> bool {
        let (Self::On(labels) | Self::Ignoring(labels)) = self;
        if let Self::On(labels) = self
            && labels.is_empty()
        {
            return false;
        }
        let is_plain = |character: char| character.is_ascii_alphanumeric() || character == '_';
        labels.iter().all(|label| label.chars().all(is_plain))
    }

    /// Whether series are told apart by this label.
    fn reads(&self, label: &str) -> bool {
        match self {
            Self::On(labels) => labels.contains(label),
            Self::Ignoring(labels) => !labels.contains(label),
        }
    }

    /// The same where only some labels reach the match.
    fn keeping(&self, labels: &LabelModifier) -> Self {
        match (self, Self::of(Some(labels))) {
            (Self::On(key), Self::On(kept)) => Self::On(key & &kept),
            (Self::On(key), Self::Ignoring(dropped)) => Self::On(key - &dropped),
            (Self::Ignoring(key), Self::On(kept)) => Self::On(&kept - key),
            (Self::Ignoring(key), Self::Ignoring(dropped)) => Self::Ignoring(key | &dropped),
        }
    }

    /// Before the other side of a set operation.
    fn text(&self) -> String {
        let list = |labels: &BTreeSet<String>| labels.iter().cloned().collect::<Vec<_>>().join(", ");
        match self {
            Self::On(labels) => format!("on ({}) ", list(labels)),
            Self::Ignoring(labels) if labels.is_empty() => String::new(),
            Self::Ignoring(labels) => format!("ignoring ({}) ", list(labels)),
        }
    }
}
