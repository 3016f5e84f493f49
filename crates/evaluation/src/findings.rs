//! Collects the findings of an evaluation's steps. Steps only add to them.

use autoscaler_core::Finding;
use autoscaler_core::queue::{self, QueuePart};

/// The findings of one evaluation.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// What the queries themselves have shown.
    pub of_queries: Vec<Finding>,
    /// The likely reasons for empty results, without a probe.
    pub guesses: Vec<Finding>,
    /// What the later steps have found.
    pub of_checks: Vec<Finding>,
    /// The metrics whose empty result a check has explained.
    pub explained: Vec<String>,
}

impl Findings {
    /// Returns the findings for a decision, without those that a check has made obsolete.
    pub(crate) fn current(&self) -> impl Iterator<Item = Finding> {
        let is_explained = |guess: &Finding| {
            let metric = guess.metric.as_deref().map(reported_name);
            self.explained.iter().any(|it| Some(reported_name(it)) == metric)
        };
        let guesses = self.guesses.iter().filter(move |guess| !is_explained(guess));
        self.of_queries.iter().chain(guesses).chain(&self.of_checks).cloned()
    }
}

/// Returns the metric to which a decision attributes a query. All queries of a queue are one metric.
fn reported_name(query: &str) -> &str {
    match QueuePart::from_name(query) {
        Some(_) => queue::NAME,
        None => query,
    }
}
