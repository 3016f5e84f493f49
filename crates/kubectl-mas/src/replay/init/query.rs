//! Writes the query of a candidate, so that it counts each request of the workload once, and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use autoscaler_promql::archive::Points;
use autoscaler_promql::label;
use autoscaler_promql::mistakes::advised_range;
use jiff::SignedDuration;

use super::past::{Past, Selector, any_of};
use super::survey::{Candidate, POD};
use super::{curves, names};
use crate::replay::fetch::queries::equal;
use crate::replay::grid::Grid;

/// The labels by which meshes and tracing libraries tell the two ends of a request apart, with the value of each end.
const ENDS: [(&str, &str, &str); 4] = [
    ("reporter", "destination", "source"),
    ("direction", "inbound", "outbound"),
    ("kind", "server", "client"),
    ("span_kind", "SPAN_KIND_SERVER", "SPAN_KIND_CLIENT"),
];
/// The label in which the servers of a Prometheus pair differ.
const REPLICA: &str = "prometheus_replica";
/// The default of `spec.intervalSeconds`.
const INTERVAL: SignedDuration = SignedDuration::from_secs(15);

#[derive(Debug)]
pub(super) struct Query {
    pub(super) selector: Selector,
    pub(super) is_counter: bool,
    has_replicas: bool,
    pub(super) range: SignedDuration,
    /// A sentence about each choice.
    pub(super) reasons: Vec<String>,
}

impl Query {
    /// Returns the query, or else the flaw that the labels or the metadata of the candidate show.
    pub(super) async fn new(
        past: &Past<'_>,
        candidate: &Candidate,
        window: Grid,
    ) -> Result<Result<Self, &'static str>> {
        let mut selector = candidate.selector.clone();
        let series = past.at(&format!("{} >= 0", selector.text()), past.now).await?;
        let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (name, value) in series.iter().flat_map(|it| it.labels.pairs()) {
            values.entry(name).or_default().insert(value);
        }
        values.remove("__name__");
        if values.contains_key("quantile") {
            return Ok(Err("is a quantile"));
        }
        let declared = past.archive.is_counter(&selector.name, &past.target.namespace).await;
        if declared.is_some_and(|is_counter| is_counter != candidate.is_counter) {
            return Ok(Err("does not behave as its declared type"));
        }
        let mut reasons = Vec::new();
        for (name, incoming, outgoing) in ENDS {
            let has = |value| values.get(name).is_some_and(|all| all.contains(value));
            if has(incoming) {
                selector = selector.with(&equal(name, incoming));
            } else if has(outgoing) && selector.is_own {
                return Ok(Err("counts outgoing requests"));
            }
        }
        if let Some(job) = one_of_several_jobs(&series) {
            selector = selector.with(&equal("job", job));
            reasons.push("Several jobs scrape it, so the query reads one of them.".to_owned());
        }
        if candidate.is_counter {
            // These labels tell the pods apart, and the name of a pod such as `live-api-0` says nothing about a request.
            let is_of_pods = |name: &str| {
                POD.split(", ")
                    .chain(["instance", "job", "container"])
                    .any(|it| it == name)
            };
            for (name, all) in values.iter().filter(|(name, _)| !is_of_pods(name)) {
                let suspects = all.iter().copied();
                let suspects = suspects.filter(|it| names::may_be_health_check(it) || past.target.is_probed_at(it));
                // A label with one value, such as the namespace, cannot set health checks apart.
                if all.len() > 1
                    && let Some(matcher) = without_constants(past, &selector, name, suspects.collect(), window).await?
                {
                    selector = selector.with(&matcher);
                    reasons.push(format!("The query leaves out health checks by the label {name}."));
                }
            }
        }
        if selector.is_own && is_constant_in_each_pod(past, &selector, candidate.is_counter, window).await? {
            return Ok(Err("is constant in each pod"));
        }
        let scrape = past.scrape_interval(&selector).await?;
        if candidate.is_counter
            && let Some(scrape) = scrape
        {
            reasons.push(format!(
                "The range covers at least four scrapes, which are {scrape:#} apart."
            ));
        }
        Ok(Ok(Self {
            selector,
            is_counter: candidate.is_counter,
            has_replicas: values.get(REPLICA).is_some_and(|all| all.len() > 1),
            range: advised_range(scrape, INTERVAL).try_into()?,
            reasons,
        }))
    }

    pub(super) fn text(&self) -> String {
        self.over(&format!("{}m", self.range.as_mins()))
    }

    /// Returns the query with another range.
    pub(super) fn over(&self, range: &str) -> String {
        let mut text = self.selector.text();
        if self.is_counter {
            text = format!("rate({text}[{range}])");
        }
        if self.has_replicas {
            text = format!("max without ({REPLICA}) ({text})");
        }
        format!("sum({text})")
    }
}

/// Returns the job with the most series, if several jobs scrape the same pod or address.
fn one_of_several_jobs(series: &[Points]) -> Option<&str> {
    let mut jobs: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for Points { labels, .. } in series {
        let source = labels.get("pod").or(labels.get("instance")).unwrap_or_default();
        jobs.entry(labels.get("job")?).or_default().push(source);
    }
    let (job, own) = jobs.iter().rev().max_by_key(|(_, sources)| sources.len())?;
    let own: BTreeSet<_> = own.iter().collect();
    let mut others = jobs
        .iter()
        .filter(|(other, _)| *other != job)
        .flat_map(|(_, sources)| sources);
    others.any(|source| own.contains(source)).then_some(job)
}

/// Returns a matcher that excludes those of a label's values whose rate in each pod is constant. Such requests grow
/// with the replicas, and not with the load.
async fn without_constants(
    past: &Past<'_>,
    selector: &Selector,
    name: &str,
    values: Vec<&str>,
    window: Grid,
) -> Result<Option<String>> {
    if values.is_empty() {
        return Ok(None);
    }
    let quoted = label(name);
    let series = selector.with(&format!("{quoted}=~{}", any_of(values))).text();
    let of_each_pod = format!("sum by ({quoted}, instance, {POD}) (rate({series}[{}s]))", window.step);
    let rates = past
        .curves(&format!("max by ({quoted}) ({of_each_pod})"), window)
        .await?;
    let constant = rates
        .iter()
        .filter(|(_, rate)| curves::extremes(rate).1 > 0.0 && curves::swing(rate) < 0.2);
    let constant: Vec<_> = constant.filter_map(|(labels, _)| labels.get(name)).collect();
    Ok((!constant.is_empty()).then(|| format!("{quoted}!~{}", any_of(constant))))
}

/// Returns whether a metric's sum follows only the number of pods. Under an autoscaler, that number follows the load.
async fn is_constant_in_each_pod(past: &Past<'_>, selector: &Selector, is_counter: bool, window: Grid) -> Result<bool> {
    let mut values = selector.text();
    if is_counter {
        values = format!("rate({values}[{}s])", window.step);
    }
    let found = past
        .curves(&format!("max(sum by (instance, {POD}) ({values}))"), window)
        .await?;
    Ok(found.first().is_some_and(|(_, curve)| curves::swing(curve) < 0.1))
}
