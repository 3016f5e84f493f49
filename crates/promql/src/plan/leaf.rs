//! One selector of a query, and the PromQL fragments with which the probes query it.

use jiff::SignedDuration;

use super::joins::Partners;
use super::selector::Selector;

/// One distinct selector of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties of a selector")]
pub struct Leaf {
    /// The selector without its time modifiers.
    pub selector: Selector,
    /// The range of a range selector, such as `[5m]`.
    pub range: Option<SignedDuration>,
    /// The selector's lookback: its range or [`LOOKBACK_DELTA`](super::LOOKBACK_DELTA), plus the ranges of enclosing
    /// subqueries. The user's `lookBackSeconds` overrides it.
    pub look_back: SignedDuration,
    /// Whether the query needs samples throughout the lookback. True for a range or a subquery, and if the user has set
    /// `lookBackSeconds` for a recording rule.
    pub over_time: bool,
    /// The selector's offset, including those of enclosing subqueries. The probes use the same offset, so they check
    /// the freshness at that time.
    pub offset: SignedDuration,
    /// Whether an ended series keeps its full value for as long as the selector finds it. False in a rate, where a
    /// series counts only for the time that it existed.
    pub lingers: bool,
    /// Whether the selector is the argument of `rate`.
    pub is_in_rate: bool,
    /// The function around the range, if it needs two samples of a series, as `rate` does (R41).
    pub rate_function: Option<&'static str>,
    /// Whether `look_back` comes from the user's `lookBackSeconds`.
    pub is_declared: bool,
    /// The expressions that the selector's series are joined with.
    pub(super) partners: Partners,
}

impl Leaf {
    /// Returns the selector's text for use in messages.
    pub fn name(&self) -> String {
        self.selector.instant(SignedDuration::ZERO)
    }

    /// Returns PromQL for the selector's series as of `ago`, restricted by the query's joins.
    pub fn instant(&self, ago: SignedDuration) -> String {
        self.matched(self.selector.instant(self.offset + ago), ago)
    }

    /// Returns PromQL for `function(selector)` as of `ago`, restricted by the query's joins.
    pub fn function_of(&self, function: &str, ago: SignedDuration) -> String {
        let selector = self.selector.instant(self.offset + ago);
        self.matched(format!("{function}({selector})"), ago)
    }

    /// Returns PromQL for `function(selector[range])` as of `ago`, restricted by the query's joins.
    pub fn function_over_range(&self, function: &str, range: SignedDuration, ago: SignedDuration) -> String {
        let selector = self.selector.range(range, self.offset + ago);
        self.matched(format!("{function}({selector})"), ago)
    }

    /// Returns PromQL for the series for which [`Self::rate_function`] has a result. Counting samples would not do,
    /// because `VictoriaMetrics` also uses the last sample before the range.
    pub(crate) fn with_rate(&self) -> Option<String> {
        Some(self.function_over_range(self.rate_function?, self.range?, SignedDuration::ZERO))
    }

    /// Returns the selector with additional label matchers.
    #[must_use]
    pub fn within(&self, matchers: &[String]) -> Self {
        Self {
            selector: self.selector.within(matchers),
            ..self.clone()
        }
    }

    /// Returns the selector without the restriction by the query's joins.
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

    /// Returns the offset, if it allows for late samples. One of more than five minutes selects a baseline instead.
    pub(crate) fn short_offset(&self) -> SignedDuration {
        if self.offset > super::LOOKBACK_DELTA {
            return SignedDuration::ZERO;
        }
        self.offset.max(SignedDuration::ZERO)
    }

    /// Returns whether a join restricts which of the selector's series count.
    pub fn is_joined(&self) -> bool {
        self.partners != Partners::default()
    }

    /// Returns whether both leaves have the same selector, range, lookback and offset.
    pub(super) fn selects_as(&self, other: &Self) -> bool {
        let normalized = |leaf: &Self| Self {
            lingers: false,
            is_in_rate: false,
            rate_function: None,
            ..leaf.alone()
        };
        normalized(self) == normalized(other)
    }

    fn matched(&self, expression: String, ago: SignedDuration) -> String {
        self.partners.matched(expression, ago)
    }
}
