//! Reads metrics from the APIs that the HPA uses: CPU and memory from metrics-server (`metrics.k8s.io`), and other
//! metrics from adapters (`custom.metrics.k8s.io`, `external.metrics.k8s.io`).
//!
//! One request for CPU and memory serves all targets that share a pod watch. The other requests are the same as the
//! HPA's, and identical requests are shared too (R26).

mod failure;
mod metric;
mod metric_list;
mod reading;
mod resource;
mod transport;

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::ObjectReference;
use autoscaler_api::split_api_version;
use autoscaler_core::per_pod::{PodPhase, PodSamples};
use autoscaler_core::{Failure, FailureClass, Reading};
use autoscaler_evaluation::spec::ApiMetric;
use autoscaler_promql::budget::Budget;
use autoscaler_promql::single_flight::{Sharing, SingleFlight};
use jiff::{SignedDuration, Timestamp};
use kube::{Client, discovery};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::metric::{Api, escaped, query};
use self::metric_list::MetricList;
pub(crate) use self::resource::{cpu_limit, requests};
use self::transport::Transport;
use crate::api_server::guard::ApiGuard;
use crate::api_server::resources::resolves_to;
use crate::args::Args;
use crate::workload::pods::TargetPod;

/// The fraction of an interval for which a response is reused. It is below 1, so that the autoscaler that sent the
/// request gets a new response in its next evaluation.
const SHARED_FRACTION: f64 = 0.9;

/// The longest time for which a response is reused, regardless of the interval. It equals the HPA's sync period.
const LONGEST_SHARED: Duration = Duration::from_secs(15);

/// How long the plural resource name of a kind is cached.
const PLURAL_CACHE_TTL: Duration = Duration::from_hours(1);

/// A client for the resource, custom and external metrics APIs, which shares responses between autoscalers.
pub(crate) struct MetricsApi {
    /// One transport for each [`Api`].
    transports: [Arc<Transport>; 3],
    responses: Arc<SingleFlight<Response>>,
    plurals: Arc<SingleFlight<Result<String, Failure>>>,
}

/// The timing of one metric read.
#[derive(Debug, Clone, Copy)]
pub(crate) struct When {
    /// The current time, by the API server's clock.
    pub now: Timestamp,
    /// The evaluation interval of the calling autoscaler.
    pub interval: Duration,
    /// The time at which the read times out.
    pub deadline: Instant,
}

/// The workload that a metric is read for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub namespace: &'a str,
    /// The label selector of the target's scale subresource.
    pub selector: Option<&'a str>,
    /// A selector that also covers the pods of other targets, if one is known.
    pub combined_selector: Option<&'a str>,
    /// The target's pods. Only their samples are used.
    pub pods: &'a [TargetPod],
}

/// What all requests for one metric have in common.
#[derive(Debug, Clone, Copy)]
struct Terms<'a> {
    namespace: &'a str,
    sharing: Sharing,
    deadline: Instant,
}

type Response = Result<Arc<MetricList>, Failure>;

impl MetricsApi {
    /// Creates a client with empty caches.
    pub(crate) fn new(client: &Client, guard: &ApiGuard, budget: &Arc<Budget>, args: &Args) -> Self {
        let transport = |api| Arc::new(Transport::new(api, client.clone(), guard, budget.clone(), args));
        Self {
            transports: [Api::Resources, Api::Custom, Api::External].map(transport),
            responses: SingleFlight::new(),
            plurals: SingleFlight::new(),
        }
    }

    /// Reads a metric. Returns its value and, for a per-pod metric, the sample of each pod.
    pub(crate) async fn read(
        &self,
        metric: &ApiMetric,
        scope: Scope<'_>,
        max_sample_age: SignedDuration,
        when: When,
    ) -> (Reading, Option<PodSamples>) {
        let began = Instant::now();
        let sharing = within(when.interval.mul_f64(SHARED_FRACTION).min(LONGEST_SHARED));
        let mut terms = Terms {
            namespace: scope.namespace,
            sharing,
            deadline: when.deadline,
        };
        let response = timeout_at(when.deadline, async {
            let list = self.fetch(metric, scope, terms).await?;
            let cached_for = SignedDuration::try_from(began.duration_since(list.received)).unwrap_or_default();
            let has_expired = |age| age > max_sample_age && age - cached_for <= max_sample_age;
            if !reading::ages(metric, &list, scope.pods, when.now)
                .into_iter()
                .any(has_expired)
            {
                return Ok(list);
            }
            // A sample has exceeded its maximum age while it was cached. Request it again, because the server might
            // have a newer one.
            terms.sharing.not_before = Some(list.received);
            self.fetch(metric, scope, terms).await
        });
        match response.await.unwrap_or(Err(Failure::of(FailureClass::Timeout))) {
            Ok(list) => reading::read(metric, &list, scope.pods, max_sample_age, when.now),
            Err(failure) => (Reading::Failed(failure), None),
        }
    }

    /// Requests a metric. If the first request fails, a resource metric is requested again with the target's selector, and
    /// an external metric with the original spelling of its name.
    async fn fetch(&self, metric: &ApiMetric, scope: Scope<'_>, terms: Terms<'_>) -> Response {
        match metric {
            ApiMetric::Resource(_) => Box::pin(self.usage(metric, scope, terms)).await,
            ApiMetric::Pods(_) => self.find(metric, scope.selector, terms).await,
            ApiMetric::Object(..) => self.find(metric, None, terms).await,
            // Send the name in lower case first, as client-go does. After an HTTP 404, retry with the name as the user
            // wrote it, because some adapters know only that spelling.
            ApiMetric::External(written) => {
                let mut lower = written.clone();
                lower.name = lower.name.to_lowercase();
                let differs = lower.name != written.name;
                match self.find(&ApiMetric::External(lower), None, terms).await {
                    Err(failure) if differs && failure.status == Some(404) => self.find(metric, None, terms).await,
                    response => response,
                }
            }
        }
    }

    /// Requests the resource usage of all targets that share a pod watch. With that many pods, an adapter that serves
    /// this API might fail, return an empty list or be slow. In those cases, a second request asks only for the pods
    /// that match the target's selector.
    async fn usage(&self, metric: &ApiMetric, scope: Scope<'_>, terms: Terms<'_>) -> Response {
        let mut selected = pin!(self.find(metric, scope.selector, terms));
        let combined = scope.combined_selector.or(scope.selector);
        if combined == scope.selector {
            return selected.await;
        }
        let running = || scope.pods.iter().filter(|own| own.pod.phase == PodPhase::Running);
        let is_final = |response: &Response| match response {
            Ok(list) => running().next().is_none() || running().any(|own| list.item(&own.pod.name).is_some()),
            // A request with a selector would fail in the same way, so these errors are not retried.
            Err(failure) => matches!(failure.status, Some(401 | 403 | 404 | 429 | 503)),
        };
        let halfway = terms.deadline - terms.deadline.duration_since(Instant::now()) / 2;
        let hedged = async {
            sleep_until(halfway).await;
            (&mut selected).await
        };
        let response = tokio::select! {
            response = self.find(metric, combined, terms) => response,
            response = hedged => return response,
        };
        if is_final(&response) { response } else { selected.await }
    }

    /// Sends one request for a metric. `pods` is a label selector, which only per-pod metrics use.
    async fn find(&self, metric: &ApiMetric, pods: Option<&str>, terms: Terms<'_>) -> Response {
        let namespace = terms.namespace;
        let api = Api::of(metric);
        let versions = || self.get(api, format!("/apis/{api}"), terms);
        // Older adapters serve custom metrics only as v1beta1, and some newer adapters only as v1beta2.
        let version = if api == Api::Custom && versions().await?.serves("v1beta2") {
            "v1beta2"
        } else {
            "v1beta1"
        };
        // The paths and parameters match those of `k8s.io/metrics/pkg/client`.
        let pods = ("labelSelector", pods.unwrap_or_default());
        let rest = match metric {
            ApiMetric::Resource(_) => format!("pods{}", query(&[pods])),
            ApiMetric::Pods(metric) => {
                let query = query(&[pods, ("metricLabelSelector", &metric.selector)]);
                format!("pods/*/{}{query}", escaped(&metric.name))
            }
            ApiMetric::Object(object, metric) => {
                let query = query(&[("metricLabelSelector", &metric.selector)]);
                format!("{}/{}{query}", self.object(object).await?, escaped(&metric.name))
            }
            ApiMetric::External(metric) => {
                format!(
                    "{}{}",
                    escaped(&metric.name),
                    query(&[("labelSelector", &metric.selector)])
                )
            }
        };
        let get = |version| {
            self.get(
                api,
                format!("/apis/{api}/{version}/namespaces/{namespace}/{rest}"),
                terms,
            )
        };
        match get(version).await {
            Err(failure) if failure.status == Some(404) => {
                let served = versions().await?;
                if served.serves("v1") && !served.serves(version) {
                    return get("v1").await;
                }
                Err(failure::no_such(metric))
            }
            response => response,
        }
    }

    /// Sends a request, or reuses the response to an identical request that is recent enough.
    async fn get(&self, api: Api, path: String, terms: Terms<'_>) -> Response {
        let (transport, path) = (&self.transports[api as usize], Arc::<str>::from(path));
        let has_room = |response: &Response| response.as_ref().map_or(true, |list| list.charge.may_be_cached());
        let pending = self.responses.ask(&path, terms.sharing, has_room, |sent| {
            let (transport, namespace, path) = (transport.clone(), terms.namespace.into(), path.clone());
            async move { transport.send(&namespace, &path, &sent).await.map(Arc::new) }
        });
        transport.slots.wait(pending, terms.deadline).await
    }

    /// Returns the URL path segment for the `describedObject` of a metric, such as `services/web` or
    /// `ingresses.networking.k8s.io/web`.
    async fn object(&self, object: &ObjectReference) -> Result<String, Failure> {
        if is_namespace(object) {
            // For a metric of a Namespace object, always use the autoscaler's own namespace and ignore the object's
            // name. Other namespaces might belong to other tenants.
            return Ok("metrics".to_owned());
        }
        let transport = self.transports[Api::Custom as usize].clone();
        let (group, kind) = (group(object).to_owned(), object.kind.clone());
        let shared = self.plurals.ask(
            &format!("{kind}.{group}").into(),
            within(PLURAL_CACHE_TTL),
            Result::is_ok,
            |_| async move {
                let Transport { client, guard, .. } = &*transport;
                let found = match guard.read("discover a kind", discovery::group(client, &group)).await {
                    Ok(found) => found.resources_by_stability(),
                    Err(error) if error.is_unknown_kind() => Vec::new(),
                    Err(error) => return Err(Failure::of(FailureClass::Unreachable).because(error.to_string())),
                };
                let found = found
                    .into_iter()
                    .find(|(resource, _)| resolves_to(&kind, &resource.kind));
                let (resource, _) = found.ok_or_else(|| failure::no_kind(&kind))?;
                Ok(format!("{}.{group}", resource.plural).trim_end_matches('.').to_owned())
            },
        );
        Ok(format!("{}/{}", shared.answer.await?, escaped(&object.name)))
    }
}

fn group(object: &ObjectReference) -> &str {
    split_api_version(object.api_version.as_deref().unwrap_or_default()).0
}

fn is_namespace(object: &ObjectReference) -> bool {
    group(object).is_empty() && resolves_to(&object.kind, "Namespace")
}

fn within(age: Duration) -> Sharing {
    Sharing {
        not_before: None,
        answered: Some(age),
        under_way: age,
    }
}

impl fmt::Debug for MetricsApi {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("MetricsApi").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
