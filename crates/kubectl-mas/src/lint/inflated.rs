//! Finds series that make a query's result higher than the load. Only the data shows them, and the operator does not
//! correct them (R2a).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use autoscaler_promql::archive::{Archive, Points};
use autoscaler_promql::plan::Fix;
use autoscaler_promql::{Leaf, PlannedQuery, QueryPlan, When, label};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::finding::{Mistake, QUERY, Rule};
use super::query::Facts;
use crate::metric::Metric;
use crate::prometheus::to_error;

/// The period in which the resets of a counter are counted.
const PERIOD: SignedDuration = SignedDuration::from_mins(15);

/// Returns the first cause that inflates a metric's result.
pub(super) async fn find(
    archive: &Archive,
    namespace: &str,
    metric: &Metric,
    facts: &Facts,
) -> Result<Option<Mistake>> {
    let Some(query) = &metric.query else { return Ok(None) };
    let check = Check {
        archive,
        query,
        namespace,
        now: Timestamp::now(),
    };
    // With `series`, the series of other services do not matter.
    let picked = metric
        .spec
        .prometheus
        .iter()
        .filter_map(|it| it.series.as_ref())
        .flatten();
    let picked: Vec<_> = picked
        .map(|(name, value)| format!("{}={}", label(name), json!(value)))
        .collect();
    for leaf in query.plan().iter().flat_map(|plan| &plan.leaves) {
        let leaf = leaf.within(&picked);
        if let Some(mistake) = check.scraped_twice(&leaf).await? {
            return Ok(Some(mistake));
        }
        // The rule `RateOfGauge` reports a gauge.
        let is_gauge = facts.is_counter.get(leaf.selector.name()) == Some(&false);
        if matches!(leaf.rate_function, Some("rate" | "irate" | "increase"))
            && !is_gauge
            && let Some(mistake) = check.frequent_resets(&leaf).await?
        {
            return Ok(Some(mistake));
        }
    }
    Ok(None)
}

/// A query, and the source that is asked about it.
struct Check<'a> {
    archive: &'a Archive,
    query: &'a PlannedQuery,
    namespace: &'a str,
    now: Timestamp,
}

impl Check<'_> {
    /// Finds an address that is scraped under several jobs or Services, if that changes the query's result.
    async fn scraped_twice(&self, leaf: &Leaf) -> Result<Option<Mistake>> {
        for (label, by) in [("job", "instance, job"), ("service", "instance, job, service")] {
            // `up` has only the labels of a scrape target, so an application's own label `service` does not count.
            let selector = leaf.instant(SignedDuration::ZERO);
            let targets = self
                .ask(&format!("count by ({by}) ({selector}) and on ({by}) up"))
                .await?;
            let Some((instance, values)) = shared_instance(&targets, label) else {
                continue;
            };
            let fixes: Vec<_> = values.iter().skip(1).map(|value| Fix::Without(label, value)).collect();
            let Some(better) = self.query.with_fixes(&fixes) else {
                continue;
            };
            let (before, after) = (self.result(self.query.text()).await?, self.result(&better).await?);
            // Copies are scraped at different times, so a small difference proves nothing.
            let is_inflated = after > 0.0 && before > after * 1.1;
            // Without load, the results cannot show a difference, so the finding is a guess.
            let is_idle_sum = before == 0.0 && self.query.plan().is_ok_and(QueryPlan::is_sum);
            if is_inflated || is_idle_sum {
                let message = format!(
                    "Prometheus scrapes {instance} more than once, with the {label}s {}, so the query counts its load \
                     more than once: remove the extra scrape, or exclude it",
                    values.join(" and ")
                );
                let mistake = Mistake::new(Rule::ScrapedTwice, QUERY, message).better(better);
                return Ok(Some(mistake.guessed(!is_inflated)));
            }
        }
        Ok(None)
    }

    /// Finds a counter that falls more than three times, and in more than one of seven scrapes. Two processes that answer
    /// at random make it fall in one of four, whereas a container that keeps crashing restarts only every five minutes.
    async fn frequent_resets(&self, leaf: &Leaf) -> Result<Option<Mistake>> {
        let of = |function| leaf.function_over_range(function, PERIOD, SignedDuration::ZERO);
        let (resets, samples) = (of("resets"), of("count_over_time"));
        let count = self
            .result(&format!("max(({resets}) > 3 and ({resets}) * 7 > ({samples}))"))
            .await?;
        if count == 0.0 {
            return Ok(None);
        }
        let message = format!(
            "a series of {} was reset {count} times in {} minutes, and each reset makes the rate too high",
            leaf.name(),
            PERIOD.as_mins()
        );
        let better =
            "export their sum, as the multiprocess mode of a client library does, or give each process its own label";
        Ok(Some(
            Mistake::new(Rule::CounterResets, QUERY, message)
                .better(better.to_owned())
                .only_if("several processes of a pod answer the scrapes with their own counters"),
        ))
    }

    /// Returns the sum of a query's current values.
    async fn result(&self, text: &str) -> Result<f64> {
        let series = self.ask(text).await?;
        Ok(series.iter().flat_map(|one| &one.points).map(|(_, value)| value).sum())
    }

    async fn ask(&self, text: &str) -> Result<Vec<Points>> {
        match self.archive.ask(text, self.namespace, When::At(self.now)).await {
            Ok(response) => Ok(response.series),
            Err(rejection) => Err(to_error(rejection)),
        }
    }
}

/// Returns an instance that has several values of `label`, and those values. The value with the most instances comes
/// first, so that a query that keeps only it loses no pod.
fn shared_instance<'a>(targets: &'a [Points], label: &str) -> Option<(&'a str, Vec<&'a str>)> {
    let mut by_instance: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for target in targets {
        if let Some((instance, value)) = target.labels.get("instance").zip(target.labels.get(label)) {
            by_instance.entry(instance).or_default().insert(value);
        }
    }
    let (instance, values) = by_instance.iter().find(|(_, values)| values.len() > 1)?;
    let mut values: Vec<_> = values.iter().copied().collect();
    values.sort_by_cached_key(|value| Reverse(by_instance.values().filter(|own| own.contains(value)).count()));
    Some((instance, values))
}
