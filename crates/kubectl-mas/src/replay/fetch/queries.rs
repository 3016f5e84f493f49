//! Builds the PromQL for data that the autoscaler does not query itself: the target's pods, their CPU and memory, and
//! the recorded replicas.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::PerPod;
use autoscaler_core::Quantity;
use jiff::SignedDuration;
use serde_json::json;

use crate::autoscaler::Autoscaler;
use crate::manifest::{HPA, SCALED_OBJECT};
use crate::metric::Metric;
use crate::promql::{bracketed, escaped, picked};
use crate::text::quoted;

/// The kube-state-metrics series for the desired and the Ready replicas of each workload kind.
/// Some installations keep only a Deployment's available replicas.
const REPLICA_METRICS: [(&str, &str, &[&str]); 3] = [
    (
        "Deployment",
        "kube_deployment_spec_replicas",
        &[
            "kube_deployment_status_replicas_ready",
            "kube_deployment_status_replicas_available",
        ],
    ),
    (
        "StatefulSet",
        "kube_statefulset_replicas",
        &["kube_statefulset_status_replicas_ready"],
    ),
    (
        "ReplicaSet",
        "kube_replicaset_spec_replicas",
        &["kube_replicaset_status_ready_replicas"],
    ),
];

const CPU: &str = "container_cpu_usage_seconds_total";
const MEMORY: &str = "container_memory_working_set_bytes";

/// The characters of the random parts in the names of pods. They include no vowels, so they spell no words.
const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]";
/// The longest name of a Deployment whose pods' names are never shortened.
const LONGEST_WHOLE_NAME: usize = 46;

/// The range of the rate in a suggested query of the total CPU usage.
pub(crate) const TOTAL_CPU_RANGE: SignedDuration = SignedDuration::from_mins(2);

/// The age up to which a container counts as starting. It is the HPA's default CPU initialization period.
const START_UP: &str = "5m";

const OPERATOR_METRIC: &str = "metric_autoscaler_current_replicas";

/// Flags for information that the plugin cannot discover by itself.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct Hints {
    /// The query behind a metric that an adapter serves. For a per-pod metric, give the sum over all pods
    #[arg(long = "query", value_name = "METRIC=PROMQL", value_parser = pair)]
    queries: Vec<(String, String)>,
    /// A label that the series of kube-state-metrics, cAdvisor and the operator must have, such as cluster=prod
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    /// The request of one pod, such as cpu=500m or memory=1Gi [default: the recorded one, or the workload's]
    #[arg(long = "request", value_name = "RESOURCE=QUANTITY", value_parser = request)]
    requests: Vec<(String, f64)>,
}

/// How the installation's series differ from those of a complete kube-state-metrics and an unchanged cAdvisor.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Installation {
    /// Whether the owners of pods are not recorded, so that pods are found by their names.
    pub(crate) lacks_owners: bool,
    /// The range of the CPU rate, if the samples lack cAdvisor's own timestamps.
    pub(crate) cpu_range: Option<SignedDuration>,
}

/// The selectors for a workload's replicas and, if available, its Ready replicas.
#[derive(Debug)]
pub(crate) struct ReplicaQuery {
    pub(crate) name: &'static str,
    pub(crate) replicas: String,
    pub(crate) ready: Option<String>,
}

impl ReplicaQuery {
    /// Returns whether the replica count comes from the operator's own metric. That metric lags by one interval,
    /// because each evaluation exports the count that the previous one set.
    pub(crate) fn is_from_operator(&self) -> bool {
        self.name == OPERATOR_METRIC
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Queries<'a> {
    pub(crate) autoscaler: &'a Autoscaler,
    pub(crate) hints: &'a Hints,
    pub(crate) installation: Installation,
}

impl Hints {
    pub(crate) fn from_labels(labels: Vec<(String, String)>) -> Self {
        Self {
            labels,
            ..Self::default()
        }
    }

    pub(crate) fn check<'a>(&self, metrics: impl Iterator<Item = &'a Metric>) -> Result<()> {
        let names: Vec<_> = metrics.map(Metric::name).collect();
        for (name, _) in &self.queries {
            ensure!(
                names.contains(&name.as_str()),
                "--query: there is no metric {name}; there are: {}",
                names.join(", ")
            );
        }
        Ok(())
    }

    /// Returns whether a flag is set that suits only one autoscaler.
    pub(crate) fn is_specific(&self) -> bool {
        !self.queries.is_empty() || !self.requests.is_empty()
    }

    pub(crate) fn request(&self, resource: &str) -> Option<f64> {
        self.requests
            .iter()
            .find_map(|(name, amount)| (name == resource).then_some(*amount))
    }

    pub(crate) fn matchers(&self) -> impl Iterator<Item = String> {
        self.labels.iter().map(|(name, value)| equal(name, value))
    }

    pub(crate) fn query(&self, metric: &Metric) -> Option<&str> {
        self.queries
            .iter()
            .find_map(|(name, query)| (name == metric.name()).then_some(query.as_str()))
    }
}

impl Queries<'_> {
    /// Returns the query for a metric other than CPU or memory, and whether that query sums a per-pod metric.
    pub(crate) fn metric_query(self, metric: &Metric) -> Result<(String, bool)> {
        let written = metric.spec.prometheus.as_ref();
        let labels = written.and_then(|written| written.per_pod.as_ref());
        let query = match (self.hints.query(metric), written, labels) {
            (Some(given), ..) => given.to_owned(),
            (None, Some(written), Some(labels)) => self.sum_of_pods(&written.query, labels),
            (None, Some(written), None) => picked(&written.query, written.series.as_ref()),
            (None, None, _) => {
                let flag = quoted(&format!("{}=sum(...)", metric.name()));
                bail!("it comes from an adapter, which keeps no history: give the query behind it with --query {flag}")
            }
        };
        let compact: String = query.split_whitespace().collect();
        let is_fixed = ["@start()", "@end()"].iter().any(|word| compact.contains(word));
        ensure!(
            !is_fixed,
            "@ start() and @ end() refer to different times in a replay: remove them"
        );
        Ok((query, labels.is_some() || metric.spec.pods.is_some()))
    }

    /// Returns the queries that may find the recorded replica counts, the most accurate first.
    pub(crate) fn replica_counts(self, ours: &str) -> Vec<ReplicaQuery> {
        let target = &self.autoscaler.spec.scale_target_ref;
        let query = |name, label: &str, value: &str, ready: &[&str]| {
            let of = |metric: &str| self.selector(metric, &[equal(label, value)]);
            ReplicaQuery {
                name,
                replicas: of(name),
                ready: ready
                    .iter()
                    .map(|name| of(name))
                    .reduce(|all, next| format!("{all} or {next}")),
            }
        };
        let known = REPLICA_METRICS.into_iter().filter(|(kind, ..)| *kind == target.kind);
        let of_target = known.map(|(kind, name, ready)| query(name, &kind.to_ascii_lowercase(), &target.name, ready));
        let of_hpa = self.hpa_name().map(|hpa| {
            query(
                "kube_horizontalpodautoscaler_status_current_replicas",
                "horizontalpodautoscaler",
                &hpa,
                &[],
            )
        });
        let of_ours = query(OPERATOR_METRIC, "name", ours, &[]);
        of_target.chain(of_hpa).chain([of_ours]).collect()
    }

    /// Returns the name and the selector of each recorded bound. Only an HPA has them.
    pub(crate) fn bounds(self) -> Vec<(&'static str, String)> {
        let Some(hpa) = self.hpa_name() else { return Vec::new() };
        let matchers = [equal("horizontalpodautoscaler", &hpa)];
        vec![
            (
                "minReplicas",
                self.selector("kube_horizontalpodautoscaler_spec_min_replicas", &matchers),
            ),
            (
                "maxReplicas",
                self.selector("kube_horizontalpodautoscaler_spec_max_replicas", &matchers),
            ),
        ]
    }

    fn hpa_name(self) -> Option<String> {
        let Autoscaler { kind, name, .. } = self.autoscaler;
        match kind.as_str() {
            HPA => Some(name.clone()),
            SCALED_OBJECT => Some(format!("keda-hpa-{name}")),
            _ => None,
        }
    }

    /// Returns a query of the total CPU usage of the Ready pods that is simple enough for a manifest.
    pub(crate) fn total_cpu(self, container: Option<&str>) -> String {
        let target = &self.autoscaler.spec.scale_target_ref;
        let pods = format!("pod=~{}", json!(pod_names(&target.kind, &target.name)));
        let used = self.selector(CPU, &[pods, containers(container)]);
        let ready = self.selector("kube_pod_status_ready", &[equal("condition", "true")]);
        let range = self.installation.cpu_range.unwrap_or(TOTAL_CPU_RANGE).as_secs();
        // Prometheus may scrape the same cAdvisor twice.
        format!("sum(max by (pod, container, id) (rate({used}[{range}s])) unless on (pod) {ready} == 0)")
    }

    /// Returns a query with one series for each pod that the target owned, directly or through a `ReplicaSet`.
    pub(crate) fn pods(self) -> String {
        self.pods_among(&|selector| selector)
    }

    /// Like [`Self::pods`], but `recent` can widen each selector to a range of time.
    fn pods_among(self, recent: &dyn Fn(String) -> String) -> String {
        let target = &self.autoscaler.spec.scale_target_ref;
        if self.installation.lacks_owners {
            let named = [format!("pod=~{}", json!(pod_names(&target.kind, &target.name)))];
            let [cpu, memory, phase] =
                [CPU, MEMORY, "kube_pod_status_phase"].map(|name| recent(self.selector(name, &named)));
            return format!("max by (namespace, pod) ({cpu} or {memory} or {phase})");
        }
        let owner = [equal("owner_kind", &target.kind), equal("owner_name", &target.name)];
        let own = recent(self.pod_selector("kube_pod_owner", &owner));
        let of_sets = recent(self.pod_selector("kube_pod_owner", &[equal("owner_kind", "ReplicaSet")]));
        let sets = recent(self.selector("kube_replicaset_owner", &owner));
        let sets = format!(r#"label_replace({sets}, "owner_name", "$1", "replicaset", "(.+)")"#);
        let ended = self.pod_selector("kube_pod_status_phase", &[r#"phase=~"Failed|Succeeded""#.to_owned()]);
        format!(
            "max by (namespace, pod) (({own} or ({of_sets} and on (owner_name) {sets})) unless on (pod) ({ended} == 1))"
        )
    }

    /// Returns a query that has a value if Prometheus has renamed the label `namespace` of kube-state-metrics.
    pub(crate) fn renamed_namespace(self) -> String {
        format!(
            "count(kube_pod_owner{{{}}})",
            equal("exported_namespace", &self.autoscaler.namespace)
        )
    }

    /// Returns the selector of the CPU counters of the target's pods, and of pods with similar names.
    pub(crate) fn cpu_counters(self) -> String {
        self.pod_selector(CPU, &[containers(None)])
    }

    /// Returns a query that has a value while a container of those pods is starting.
    pub(crate) fn new_containers(self) -> String {
        let counters = self.cpu_counters();
        format!("count({counters} unless {counters} offset {START_UP})")
    }

    /// Returns a query for the mean CPU usage of the target's pods, without the containers that are starting.
    pub(crate) fn cpu_of_an_older_pod(self, container: Option<&str>) -> String {
        let counters = self.pod_selector(CPU, &[containers(container)]);
        let each = format!("max by (pod, container) (irate({counters}[5m]) and {counters} offset {START_UP})");
        format!("avg(sum by (pod) ({each}) and on (pod) {})", self.pods())
    }

    /// Returns a query that counts the scrape targets of Prometheus.
    pub(crate) fn scrape_targets(self) -> String {
        let given: Vec<_> = self.hints.matchers().collect();
        format!("count(up{{{}}})", given.join(", "))
    }

    /// Returns a query that sums a per-pod query over the target's pods.
    fn sum_of_pods(self, query: &str, labels: &PerPod) -> String {
        let renamed = |series, (to, from): (&str, &str)| {
            format!(r#"label_replace({series}, {}, "$1", "{from}", "(.+)")"#, json!(to))
        };
        let names = [(labels.namespace_label(), "namespace"), (labels.pod_label(), "pod")];
        let pods = names
            .into_iter()
            .filter(|(to, from)| to != from)
            .fold(self.pods(), renamed);
        format!(
            "sum({} and on ({}, {}) {pods})",
            bracketed(query),
            autoscaler_promql::label(names[0].0),
            autoscaler_promql::label(names[1].0)
        )
    }

    /// Returns a query for the total usage of all pods. Like metrics-server, it computes CPU usage from the last two
    /// samples, if they have cAdvisor's timestamps.
    pub(crate) fn usage(self, resource: &str, container: Option<&str>) -> Result<String> {
        let is_cpu = resource == "cpu";
        let series = self.pod_selector(usage_metric(resource)?, &[containers(container)]);
        if is_cpu && let Some(range) = self.installation.cpu_range.map(|it| it.as_secs()) {
            // A rate counts a series only for the time that it existed. So include the pods that have ended in the
            // range, and add up the series of a restarted container.
            let pods = self.pods_among(&|selector| format!("last_over_time({selector}[{range}s])"));
            return Ok(format!(
                "sum(max by (pod, container, id) (rate({series}[{range}s])) and on (pod) {pods})"
            ));
        }
        let (recent, any, pods) = if is_cpu {
            // Skip pods that are not Ready, because CPU used during startup is not load (R10).
            let ready = self.pod_selector("kube_pod_status_ready", &[equal("condition", "true")]);
            let pods = format!("({} unless on (pod) ({ready} == 0))", self.pods());
            (format!("irate({series}[90s])"), format!("irate({series}[5m])"), pods)
        } else {
            (format!("last_over_time({series}[1m])"), series, self.pods())
        };
        // Prefer series with recent samples, because that of a crashed container overlaps with that of its replacement
        // for minutes. Comparing their `timestamp()` would cost 19 times as much in Prometheus 2.42.
        Ok(format!(
            "sum((max by (pod, container) ({recent}) or max by (pod, container) ({any})) and on (pod) {pods})"
        ))
    }

    /// Returns a query for the average resource request of one pod, including its sidecar containers.
    pub(crate) fn request(self, resource: &str, container: Option<&str>) -> String {
        let matchers = [equal("resource", resource), containers(container)];
        let requests = self.pod_selector("kube_pod_container_resource_requests", &matchers);
        let of_init = self.pod_selector("kube_pod_init_container_resource_requests", &matchers);
        let sidecars = self.pod_selector("kube_pod_init_container_info", &[equal("restart_policy", "Always")]);
        let each = format!("max by (pod, container) ({requests} or ({of_init} and on (pod, container) {sidecars}))");
        format!("avg(sum by (pod) ({each}) and on (pod) {})", self.pods())
    }

    /// Returns a selector for the pods whose names begin with the target's name, so that Prometheus skips the other
    /// pods in the namespace.
    fn pod_selector(self, metric: &str, matchers: &[String]) -> String {
        let name = self.autoscaler.spec.scale_target_ref.name.chars();
        let beginning: String = name
            .take_while(|c| c.is_ascii_alphanumeric() || *c == '-')
            .take(50)
            .collect();
        self.selector(metric, &[&[format!("pod=~\"{beginning}.*\"")], matchers].concat())
    }

    fn selector(self, metric: &str, matchers: &[String]) -> String {
        let given = self.hints.matchers();
        let all = [equal("namespace", &self.autoscaler.namespace)]
            .into_iter()
            .chain(given);
        format!(
            "{metric}{{{}}}",
            all.chain(matchers.iter().cloned()).collect::<Vec<_>>().join(", ")
        )
    }
}

/// Returns the name of cAdvisor's metric for a resource.
pub(crate) fn usage_metric(resource: &str) -> Result<&'static str> {
    match resource {
        "cpu" => Ok(CPU),
        "memory" => Ok(MEMORY),
        _ => bail!("only cpu and memory can be replayed, not {resource}"),
    }
}

/// Returns a regular expression for the names that a workload's controller gives its pods.
pub(crate) fn pod_names(kind: &str, name: &str) -> String {
    let whole = escaped(name);
    match kind {
        "StatefulSet" => format!("{whole}-[0-9]+"),
        // A generated name keeps 58 characters, and ends with five random ones.
        _ if name.len() > LONGEST_WHOLE_NAME => {
            let kept: String = format!("{name}-").chars().take(58).collect();
            format!("{}({RANDOM}+-?)+", escaped(&kept))
        }
        "ReplicaSet" | "ReplicationController" => format!("{whole}-{RANDOM}{{5}}"),
        _ => format!("{whole}-{RANDOM}{{1,10}}-{RANDOM}{{5}}"),
    }
}

pub(crate) fn equal(label: &str, value: &str) -> String {
    format!("{label}={}", json!(value))
}

/// Returns a label matcher for one container, or for all containers. The matcher excludes cAdvisor's extra series for
/// the whole pod and for its sandbox.
fn containers(only: Option<&str>) -> String {
    only.map_or(r#"container!~"|POD""#.to_owned(), |name| equal("container", name))
}

fn pair(text: &str) -> Result<(String, String)> {
    let (name, value) = text.split_once('=').context("expected NAME=VALUE")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

fn request(text: &str) -> Result<(String, f64)> {
    let (resource, amount) = pair(&text.replacen(':', "=", 1))?;
    let (resource, amount) = (resource.to_ascii_lowercase(), amount.parse().map(Quantity::as_f64));
    usage_metric(&resource)?;
    Ok((
        resource,
        amount
            .ok()
            .filter(|amount| *amount > 0.0)
            .context("expected a quantity above 0, such as cpu=500m")?,
    ))
}

pub(crate) fn label(text: &str) -> Result<(String, String)> {
    let (name, value) = pair(text)?;
    let is_label = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    ensure!(
        is_label && !value.starts_with('~'),
        "expected NAME=VALUE with a label name and an exact value"
    );
    Ok((name, value.trim_matches('"').to_owned()))
}
