//! Finds the expressions that a selector is joined with (`and`, arithmetic, `group_left`), called its partners.
//!
//! Only series that match a partner are in the result, so only those can be missing from it. For example, a query that
//! is joined with `kube_pod_status_ready` reads a series for every pod in the namespace, but loses nothing when another
//! workload's series end.

use std::borrow::Cow;
use std::collections::BTreeSet;

use jiff::SignedDuration;
use promql_parser::parser::value::ValueType;
use promql_parser::parser::{BinModifier, BinaryExpr, Call, Expr, LabelModifier, VectorMatchCardinality, parse};

use super::literals::MaskedQuery;
use super::rewrite::Shiftable;

/// The maximum total length of the expressions that a selector is joined with. It is limited because a probe repeats
/// them wherever it uses the selector. If one is omitted, the probe only checks more series than necessary.
const MAX_PARTNER_BYTES: usize = 512;

/// The labels that Prometheus' feature `type-and-unit-labels` adds. Functions drop them like the metric name, but
/// vector matching does not ignore them.
const METADATA_LABELS: [&str; 2] = ["__type__", "__unit__"];

/// The operator that matches a series with a function's result for it, despite [`METADATA_LABELS`].
pub(crate) const AND_SAME_SERIES: &str = "and ignoring (__type__, __unit__)";

/// The maximum number of joins that are tracked for a selector. The innermost ones are kept.
const MAX_JOINS: usize = 3;

/// The expressions that a selector's series are joined with, as PromQL text.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Partners(Vec<Partner>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Partner {
    key: Key,
    vector: Shiftable,
    /// The offset of the join itself, from enclosing subqueries.
    offset: SignedDuration,
}

/// The labels on which a join matches, translated to the label names that the selector's series have.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Key {
    On(BTreeSet<String>),
    Ignoring(BTreeSet<String>),
}

/// The joins that enclose a part of a query, outermost first.
#[derive(Debug, Clone, Default)]
pub(super) struct Matches<'a>(Vec<Match<'a>>);

#[derive(Debug, Clone)]
struct Match<'a> {
    key: Key,
    /// The other operand of the join.
    other: Cow<'a, Expr>,
    offset: SignedDuration,
}

/// The way in which a binary operation matches series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Matching {
    /// No matching: one operand is a scalar, or the operator is `or`.
    None,
    /// `and`: a left series is kept unchanged if it has a match.
    And,
    /// `unless`: a left series is kept if it has no match.
    Unless,
    /// Arithmetic or a comparison: the series of both operands need a match.
    Both,
}

impl Partners {
    /// Returns the same joined expressions, shifted into the past by `delay`.
    pub(super) fn delayed(&self, delay: SignedDuration) -> Self {
        let mut delayed = self.clone();
        for partner in &mut delayed.0 {
            partner.offset += delay;
        }
        delayed
    }

    /// Restricts `expression` to the series that had a match in every join as of `ago`. `expression` must have the
    /// selector's labels.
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
    /// Returns the joins that enclose each operand, or `None` for an operand whose series are not in the result.
    pub(super) fn around_sides(&self, binary: &'a BinaryExpr, offset: SignedDuration) -> [Option<Self>; 2] {
        let BinaryExpr { lhs, rhs, modifier, .. } = binary;
        let modifier = modifier.clone().unwrap_or_default();
        let with = |Self(mut matches): Self, other: &'a Expr| {
            let (key, other) = (Key::new(modifier.matching.as_ref()), Cow::Borrowed(other));
            matches.push(Match { key, other, offset });
            let surplus = matches.len().saturating_sub(MAX_JOINS);
            matches.drain(..surplus);
            Some(Self(matches))
        };
        match Matching::new(binary) {
            Matching::None => [Some(self.clone()), Some(self.clone())],
            Matching::And => {
                let [_, right] = self.through(&modifier);
                [with(self.clone(), rhs), with(right, lhs)]
            }
            // Losing series on the right of `unless` cannot remove load from the result.
            Matching::Unless => [Some(self.clone()), None],
            Matching::Both => {
                let [left, right] = self.through(&modifier);
                [with(left, rhs), with(right, lhs)]
            }
        }
    }

    /// Returns the enclosing joins as they apply to each operand of a binary operation. They can differ, because the
    /// operation may drop or add labels.
    fn through(&self, modifier: &BinModifier) -> [Self; 2] {
        let none = LabelModifier::exclude(Vec::new());
        let kept = self.keeping(modifier.matching.as_ref().unwrap_or(&none));
        match &modifier.card {
            VectorMatchCardinality::OneToOne | VectorMatchCardinality::ManyToMany => [kept.clone(), kept],
            VectorMatchCardinality::ManyToOne(added) => [self.without(&added.labels), kept],
            VectorMatchCardinality::OneToMany(added) => [kept, self.without(&added.labels)],
        }
    }

    /// Returns the enclosing joins as they apply to the input of an aggregation. `topk` and similar operators keep all
    /// labels, so the joins apply unchanged.
    pub(super) fn through_aggregation(&self, operator: &str, modifier: Option<&LabelModifier>) -> Self {
        match operator {
            "topk" | "bottomk" | "limitk" | "limit_ratio" => self.clone(),
            "count_values" => Self::default(),
            _ => self.keeping(modifier.unwrap_or(&LabelModifier::include(Vec::new()))),
        }
    }

    /// Returns the enclosing joins as they apply to the arguments of a function.
    pub(super) fn through_call(&self, call: &Call, query: &MaskedQuery<'_>) -> Self {
        match call.func.name {
            "histogram_quantile" => self.keeping(&LabelModifier::exclude(vec!["le"])),
            "label_replace" | "label_join" => self.before_relabelling(call, query).unwrap_or_default(),
            // These functions return other labels than their input has, so the enclosing joins do not apply to the
            // input.
            "info" | "absent" | "absent_over_time" | "histogram_quantiles" => Self::default(),
            _ => self.clone(),
        }
    }

    /// Returns the enclosing joins as they apply to the input of `label_replace` or `label_join`. An input series has a
    /// match if it has one after relabelling.
    fn before_relabelling(&self, call: &Call, query: &MaskedQuery<'_>) -> Option<Self> {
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

    /// Drops the joins that match on any of the `added` labels, because those labels come from the other operand.
    fn without(&self, added: &[String]) -> Self {
        let is_free = |found: &&Match<'a>| !added.iter().any(|label| found.key.reads(label));
        Self(self.0.iter().filter(is_free).cloned().collect())
    }

    /// Returns the expressions that these joins match a selector with, up to a total of `MAX_PARTNER_BYTES`.
    pub(super) fn partners(&self, query: &MaskedQuery<'_>) -> Partners {
        let mut room = MAX_PARTNER_BYTES;
        let partners = self.0.iter().rev().filter_map(|found| {
            let Match { key, other, offset } = found;
            room = room.checked_sub(other.to_string().len())?;
            let vector = Shiftable::new(other, query).filter(|_| key.is_plain())?;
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
    fn new(binary: &BinaryExpr) -> Self {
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
    fn new(matching: Option<&LabelModifier>) -> Self {
        match matching {
            Some(LabelModifier::Include(labels)) => Self::On(labels.labels.iter().cloned().collect()),
            Some(LabelModifier::Exclude(labels)) => Self::Ignoring(labels.labels.iter().cloned().collect()),
            None => Self::Ignoring(BTreeSet::new()),
        }
    }

    /// Returns whether a probe can join on these labels. It cannot use an empty `on ()`, which does not distinguish
    /// between series, or labels that need quotes.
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

    /// Returns whether the join matches on this label.
    fn reads(&self, label: &str) -> bool {
        match self {
            Self::On(labels) => labels.contains(label),
            Self::Ignoring(labels) => !labels.contains(label),
        }
    }

    /// Reduces the join's labels to those that a `by`, `without`, `on` or `ignoring` clause keeps.
    fn keeping(&self, labels: &LabelModifier) -> Self {
        match (self, Self::new(Some(labels))) {
            (Self::On(key), Self::On(kept)) => Self::On(key & &kept),
            (Self::On(key), Self::Ignoring(dropped)) => Self::On(key - &dropped),
            (Self::Ignoring(key), Self::On(kept)) => Self::On(&kept - key),
            (Self::Ignoring(key), Self::Ignoring(dropped)) => Self::Ignoring(key | &dropped),
        }
    }

    /// Returns the `on (…)` or `ignoring (…)` clause, with a trailing space.
    fn text(&self) -> String {
        let list = |labels: &BTreeSet<String>| labels.iter().cloned().collect::<Vec<_>>().join(", ");
        match self {
            Self::On(labels) => format!("on ({}) ", list(labels)),
            Self::Ignoring(labels) => {
                let metadata = METADATA_LABELS.map(str::to_owned).into();
                format!("ignoring ({}) ", list(&(labels | &metadata)))
            }
        }
    }
}
