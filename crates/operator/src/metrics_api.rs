//! Reads metrics from the APIs that the HPA uses: CPU and memory from metrics-server (`metrics.k8s.io`), and other
//! metrics from adapters (`custom.metrics.k8s.io`, `external.metrics.k8s.io`).
//!
//! One request for the CPU and memory of a namespace serves all autoscalers in that namespace. The other requests are
//! the same as the HPA's, and identical requests are shared too (R26).

mod failure;
mod metric;
mod metric_list;
mod reading;
mod resource;

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::ObjectReference;
use autoscaler_api::split_api_version;
use autoscaler_core::per_pod::{PodPhase, PodSamples};
use autoscaler_core::{Failure, FailureClass, Reading};
use autoscaler_evaluation::spec::ApiMetric;
use autoscaler_promql::single_flight::{Sharing, SingleFlight};
use jiff::{SignedDuration, Timestamp};
use kube::{Client, discovery};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::metric::{Api, escaped, query};
use self::metric_list::MetricList;
pub(crate) use self::resource::{cpu_limit, requests};
use crate::api_server::client::RESPONSE_HEADER_TIMEOUT;
use crate::api_server::guard::ApiGuard;
use crate::api_server::resources::resolves_to;
use crate::workload::pods::TargetPod;

/// The maximum number of concurrent requests to each API. The limits are separate, so that a hanging API does not block
/// the others.
const IN_FLIGHT: usize = 8;

/// The fraction of an interval for which a response is reused. It is below 1, so that the autoscaler that sent the
/// request gets a new response in its next evaluation.
const SHARED_FRACTION: f64 = 0.9;

/// The longest time for which a response is reused, regardless of the interval. It equals the HPA's sync period.
const LONGEST_SHARED: Duration = Duration::from_secs(15);

/// How long the plural resource name of a kind is cached.
const PLURAL_CACHE_TTL: Duration = Duration::from_hours(1);

/// A client for the resource, custom and external metrics APIs, which shares responses between autoscalers.
pub(crate) struct MetricsApi {
    client: Client,
    /// One `ApiGuard` for each [`Api`], so that each API has its own limit on concurrent requests.
    guards: [ApiGuard; 3],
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
    /// The target's pods. Only their samples are used.
    pub pods: &'a [TargetPod],
}

type Response = Result<Arc<MetricList>, Failure>;

impl MetricsApi {
    /// Creates a client with empty caches.
    pub(crate) fn new(client: Client, guard: &ApiGuard) -> Self {
        Self {
            client,
            // Do not apply `--api-timeout`, because an adapter queries its backend during the request and can be slow.
            // The caller's query deadline applies instead, up to the client's timeout for response headers.
            guards: std::array::from_fn(|_| guard.with_own_slots(IN_FLIGHT).with_timeout(RESPONSE_HEADER_TIMEOUT)),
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
        let response = timeout_at(when.deadline, async {
            let list = self.fetch(metric, scope, sharing, when.deadline).await?;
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
            let not_before = Some(list.received);
            self.fetch(metric, scope, Sharing { not_before, ..sharing }, when.deadline)
                .await
        });
        match response.await.unwrap_or(Err(Failure::of(FailureClass::Timeout))) {
            Ok(list) => reading::read(metric, &list, scope.pods, max_sample_age, when.now),
            Err(failure) => (Reading::Failed(failure), None),
        }
    }

    /// Requests a metric. If the first request fails, a resource metric is requested again with a label selector, and
    /// an external metric with the original spelling of its name.
    async fn fetch(&self, metric: &ApiMetric, scope: Scope<'_>, sharing: Sharing, deadline: Instant) -> Response {
        let Scope {
            namespace, selector, ..
        } = scope;
        match metric {
            ApiMetric::Resource(_) => Box::pin(self.usage(metric, scope, sharing, deadline)).await,
            ApiMetric::Pods(_) => self.find(metric, namespace, selector, sharing).await,
            ApiMetric::Object(..) => self.find(metric, namespace, None, sharing).await,
            // Send the name in lower case first, as client-go does. After an HTTP 404, retry with the name as the user
            // wrote it, because some adapters know only that spelling.
            ApiMetric::External(written) => {
                let mut lower = written.clone();
                lower.name = lower.name.to_lowercase();
                let differs = lower.name != written.name;
                match self.find(&ApiMetric::External(lower), namespace, None, sharing).await {
                    Err(failure) if differs && failure.status == Some(404) => {
                        self.find(metric, namespace, None, sharing).await
                    }
                    response => response,
                }
            }
        }
    }

    /// Requests the resource usage of all pods in the namespace. For a large namespace, an adapter that serves this API
    /// might fail, return an empty list or be slow. In those cases, a second request asks only for the pods that match
    /// the target's selector.
    async fn usage(&self, metric: &ApiMetric, scope: Scope<'_>, sharing: Sharing, deadline: Instant) -> Response {
        let running = || scope.pods.iter().filter(|own| own.pod.phase == PodPhase::Running);
        let is_final = |response: &Response| match response {
            Ok(list) => running().next().is_none() || running().any(|own| list.item(&own.pod.name).is_some()),
            // A request with a selector would fail in the same way, so these errors are not retried.
            Err(failure) => matches!(failure.status, Some(401 | 403 | 404 | 429 | 503)),
        };
        let mut selected = pin!(self.find(metric, scope.namespace, scope.selector, sharing));
        let halfway = deadline - deadline.duration_since(Instant::now()) / 2;
        let hedged = async {
            sleep_until(halfway).await;
            (&mut selected).await
        };
        let response = tokio::select! {
            response = self.find(metric, scope.namespace, None, sharing) => response,
            response = hedged => return response,
        };
        if is_final(&response) { response } else { selected.await }
    }

    /// Sends one request for a metric. `pods` is a label selector, which only per-pod metrics use.
    async fn find(&self, metric: &ApiMetric, namespace: &str, pods: Option<&str>, sharing: Sharing) -> Response {
        let api = Api::of(metric);
        let versions = || self.get(api, format!("/apis/{api}"), sharing);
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
                sharing,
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

    /// Sends a request, or reuses the response to an identical request that is recent enough for `sharing`.
    async fn get(&self, api: Api, path: String, sharing: Sharing) -> Response {
        let (client, guard) = (self.client.clone(), self.guards[api as usize].clone());
        let shared = self.responses.ask(
            &path.as_str().into(),
            sharing,
            |_| true,
            |sent| async move {
                let request = http::Request::get(path).body(Vec::new());
                let request =
                    request.map_err(|_| Failure::of(FailureClass::BadQuery).because("its selector is too long"))?;
                sent.now();
                let text = guard.read("read a metric", client.request_text(request)).await;
                MetricList::parse(&text.map_err(|error| failure::from_call_error(api, &error))?).map(Arc::new)
            },
        );
        shared.answer.await
    }

    /// Returns the URL path segment for the `describedObject` of a metric, such as `services/web` or
    /// `ingresses.networking.k8s.io/web`.
    async fn object(&self, object: &ObjectReference) -> Result<String, Failure> {
        if is_namespace(object) {
            // For a metric of a Namespace object, always use the autoscaler's own namespace and ignore the object's
            // name. Other namespaces might belong to other tenants.
            return Ok("metrics".to_owned());
        }
        let (client, guard) = (self.client.clone(), self.guards[Api::Custom as usize].clone());
        let (group, kind) = (group(object).to_owned(), object.kind.clone());
        let shared = self.plurals.ask(
            &format!("{kind}.{group}").into(),
            within(PLURAL_CACHE_TTL),
            Result::is_ok,
            |_| async move {
                let found = match guard.read("discover a kind", discovery::group(&client, &group)).await {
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
