//! Finds which series Prometheus has of a workload, and how far they reach back.

use anyhow::Result;
use autoscaler_promql::When;
use autoscaler_promql::archive::{Archive, Points};
use autoscaler_promql::response::Labels;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::curves::Curve;
use super::target::Target;
use crate::prometheus::{scrape_interval, to_error};
use crate::promql::escaped;
use crate::replay::fetch::queries::{Hints, equal};
use crate::replay::fetch::ranges::Ranges;
use crate::replay::grid::Grid;

/// The labels of a pod's namespace and name, in the usual scrape configurations.
const POD_LABELS: [(&str, &str); 5] = [
    ("namespace", "pod"),
    ("kubernetes_namespace", "kubernetes_pod_name"),
    ("k8s_namespace_name", "k8s_pod_name"),
    ("namespace", "pod_name"),
    ("exported_namespace", "exported_pod"),
];
/// The labels of a Service's namespace and name, as ingress controllers and Istio set them.
const SERVICE_LABELS: [(&str, &str); 4] = [
    ("exported_namespace", "exported_service"),
    ("exported_namespace", "service"),
    ("namespace", "service"),
    ("destination_service_namespace", "destination_service_name"),
];
/// The labels in which Traefik, Kong and other proxies join the namespace, the Service and its port.
const BACKEND_LABELS: [&str; 4] = ["exported_service", "service", "envoy_cluster_name", "proxy"];

/// The longest step at which metrics are compared, and the number of steps that are compared.
const LONGEST_STEP: u32 = 900;
pub(super) const COMPARED_STEPS: u32 = 96;

/// The series of one metric that belong to the workload.
#[derive(Debug, Clone)]
pub(super) struct Selector {
    pub(super) name: String,
    pub(super) matchers: String,
    /// Whether the workload's pods export them, and not a proxy before them.
    pub(super) is_own: bool,
    pub(super) series: f64,
}

/// The Prometheus that has a workload's past.
pub(super) struct Past<'a> {
    pub(super) archive: &'a Archive,
    pub(super) target: &'a Target,
    pub(super) hints: &'a Hints,
    pub(super) now: Timestamp,
}

impl Selector {
    pub(super) fn text(&self) -> String {
        let Self { name, matchers, .. } = self;
        if name.chars().all(|it| it.is_ascii_alphanumeric() || "_:".contains(it)) {
            format!("{name}{{{matchers}}}")
        } else {
            format!("{{{}, {matchers}}}", equal("__name__", name))
        }
    }

    pub(super) fn with(&self, matcher: &str) -> Self {
        let matchers = format!("{}, {matcher}", self.matchers);
        Self {
            matchers,
            ..self.clone()
        }
    }
}

/// Returns a regular expression for any of these texts, as a PromQL string.
pub(super) fn any_of<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    let escaped: Vec<_> = texts.into_iter().map(escaped).collect();
    json!(escaped.join("|")).to_string()
}

impl Past<'_> {
    /// Returns a selector for each metric that the workload has now.
    pub(super) async fn selectors(&self) -> Result<Vec<Selector>> {
        let mut all = std::collections::BTreeMap::new();
        for (matchers, is_own) in self.scopes() {
            let matchers: Vec<_> = matchers.into_iter().chain(self.hints.matchers()).collect();
            let matchers = matchers.join(", ");
            let query = format!(r#"count by (__name__) ({{__name__!~".+_bucket", {matchers}}})"#);
            for Points { labels, points } in self.at(&query, self.now).await? {
                let name = labels.get("__name__").unwrap_or_default().to_owned();
                all.entry(name.clone()).or_insert(Selector {
                    name,
                    matchers: matchers.clone(),
                    is_own,
                    series: points[0].1,
                });
            }
        }
        Ok(all.into_values().collect())
    }

    /// Returns the sets of matchers that select only this workload, the most direct first. The flag says whether the
    /// series come from its pods.
    fn scopes(&self) -> Vec<(Vec<String>, bool)> {
        let Target {
            namespace,
            pods,
            labels,
            services,
            ..
        } = self.target;
        let of_pods = |(own, pod): (&str, &str)| (vec![equal(own, namespace), format!("{pod}=~{}", json!(pods))], true);
        let mut scopes = POD_LABELS.map(of_pods).to_vec();
        if !labels.is_empty() {
            let copied = |(key, value): &(String, String)| equal(&key.replace(['.', '/', '-'], "_"), value);
            let matchers = [equal("namespace", namespace)]
                .into_iter()
                .chain(labels.iter().map(copied));
            scopes.push((matchers.collect(), true));
        }
        for service in services {
            let of_service =
                |(own, name): (&str, &str)| (vec![equal(own, namespace), equal(name, &service.name)], false);
            scopes.extend(SERVICE_LABELS.map(of_service));
            let joined = format!(
                "{namespace}[-_.]{}[-_.]({})(@.+)?",
                service.name,
                service.ports.join("|")
            );
            scopes.extend(BACKEND_LABELS.map(|label| (vec![format!("{label}=~{}", json!(joined))], false)));
        }
        scopes
    }

    /// Returns a grid from the first sample of a selector after `since` until now. Its steps cover four scrapes.
    pub(super) async fn grid(&self, selector: &Selector, since: Timestamp, scrape: SignedDuration) -> Result<Grid> {
        let seconds = |since: Timestamp| u32::try_from(self.now.duration_since(since).as_secs()).unwrap_or(0);
        let until_now = |since, step: u32| Grid {
            start: self.now.as_second() - i64::from(seconds(since) / step * step),
            step,
            steps: (seconds(since) / step) as usize + 1,
            phase: SignedDuration::ZERO,
        };
        let mut since = since;
        // Each round looks more closely at the time in which there are samples.
        for _ in 0..4 {
            let grid = until_now(since, (seconds(since) / 100).max(1));
            let counts = self.curves(&format!("count({})", selector.text()), grid).await?;
            let first = counts
                .first()
                .and_then(|(_, curve)| curve.iter().position(Option::is_some));
            let first = first.unwrap_or(grid.steps - 1);
            if first <= grid.steps / 2 {
                since = grid.time(first);
                break;
            }
            since = grid.time(first - 1);
        }
        let scrape = u32::try_from(scrape.as_secs()).unwrap_or_default().max(1);
        let step = (seconds(since) / COMPARED_STEPS).min(LONGEST_STEP).max(4 * scrape);
        // A step must hold the same number of scrapes each time, also of the metrics with another interval.
        let step = step.next_multiple_of(if step > 60 { 60 } else { scrape });
        Ok(until_now(since, step))
    }

    pub(super) async fn scrape_interval(&self, selector: &Selector) -> Result<Option<SignedDuration>> {
        let measured = scrape_interval(self.archive, &selector.text(), &self.target.namespace, self.now).await;
        measured.map_err(to_error)
    }

    pub(super) async fn at(&self, query: &str, time: Timestamp) -> Result<Vec<Points>> {
        let response = self.archive.ask(query, &self.target.namespace, When::At(time)).await;
        Ok(response.map_err(to_error)?.series)
    }

    /// Returns every series of a query's result, in one request.
    pub(super) async fn curves(&self, query: &str, grid: Grid) -> Result<Vec<(Labels, Curve)>> {
        let when = When::Range {
            start: grid.time(0),
            end: grid.time(grid.steps - 1),
            step: grid.step,
        };
        let response = self.archive.ask(query, &self.target.namespace, when).await;
        let on_grid = |Points { labels, points }| {
            let mut curve = vec![None; grid.steps];
            for (time, value) in points {
                if let Some(step) = grid.step_at(time) {
                    curve[step] = Some(value).filter(|it: &f64| it.is_finite());
                }
            }
            (labels, curve)
        };
        Ok(response.map_err(to_error)?.series.into_iter().map(on_grid).collect())
    }

    /// Returns the only series of a query's result, in requests of at most a day.
    pub(super) async fn curve(&self, about: &str, query: &str, grid: Grid) -> Result<Curve> {
        let samples = Ranges::new(self.archive, &self.target.namespace, grid)
            .fetch(about, query)
            .await?;
        Ok(samples.iter().map(|it| Some(it.number()?.as_f64())).collect())
    }
}
