//! One selector of a query, as it is asked about.

use jiff::SignedDuration;

use super::partners::Partners;
use super::selector::Selector;

/// One distinct selector of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties of a selector")]
pub struct Leaf {
    /// The selector without its time modifiers.
    pub selector: Selector,
    /// The range in brackets behind it.
    pub range: Option<SignedDuration>,
    /// How far back the query looks through it: its range, or [`LOOKBACK_DELTA`](super::LOOKBACK_DELTA), plus the subqueries
    /// around it; or the user's word.
    pub look_back: SignedDuration,
    /// Whether the query needs the whole look-back filled: a range or a subquery does, an instant value does not, unless
    /// the user says how far it looks back (a recording rule).
    pub over_time: bool,
    /// How far into the past it is shifted, subqueries included. Probes are shifted alike: what was fresh then counts.
    pub offset: SignedDuration,
    /// Whether a series that has ended counts in full while it is found. In a rate it counts for as long as it lived.
    pub lingers: bool,
    /// Whether it is the argument of `rate`.
    pub is_in_rate: bool,
    /// Whether its look-back is the user's `lookBackSeconds`.
    pub is_declared: bool,
    /// What its series are matched with.
    pub(super) partners: Partners,
}

impl Leaf {
    /// Returns the selector as a message shows it.
    pub fn name(&self) -> String {
        self.selector.instant(SignedDuration::ZERO)
    }

    /// The series that the query finds through it, as they were so long before.
    pub fn instant(&self, ago: SignedDuration) -> String {
        self.matched(self.selector.instant(self.offset + ago), ago)
    }

    /// What a function tells of the selector, likewise.
    pub fn told_by(&self, function: &str, ago: SignedDuration) -> String {
        let selector = self.selector.instant(self.offset + ago);
        self.matched(format!("{function}({selector})"), ago)
    }

    /// What a function tells of a range of it, likewise.
    pub fn told_over_time(&self, function: &str, range: SignedDuration, ago: SignedDuration) -> String {
        let selector = self.selector.range(range, self.offset + ago);
        self.matched(format!("{function}({selector})"), ago)
    }

    /// The same with further matchers.
    #[must_use]
    pub fn within(&self, matchers: &[String]) -> Self {
        Self {
            selector: self.selector.within(matchers),
            ..self.clone()
        }
    }

    /// The same, whatever its series are matched with.
    #[must_use]
    pub fn alone(&self) -> Self {
        Self {
            partners: Partners::default(),
            ..self.clone()
        }
    }

    /// Returns the same selector, shifted further into the past.
    #[must_use]
    pub fn delayed(&self, delay: SignedDuration) -> Self {
        Self {
            offset: self.offset + delay,
            partners: self.partners.delayed(delay),
            ..self.clone()
        }
    }

    /// Returns whether a join decides which of its series count.
    pub fn is_joined(&self) -> bool {
        self.partners != Partners::default()
    }

    /// Whether the two are one selector at one time.
    pub(super) fn selects_as(&self, other: &Self) -> bool {
        let of = |leaf: &Self| Self {
            lingers: false,
            is_in_rate: false,
            ..leaf.alone()
        };
        of(self) == of(other)
    }

    fn matched(&self, expression: String, ago: SignedDuration) -> String {
        self.partners.matched(expression, ago)
    }
}
