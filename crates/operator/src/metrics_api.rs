//! Metrics from the APIs that a `HorizontalPodAutoscaler` reads: CPU and memory from metrics-server (`metrics.k8s.io`), others
//! from adapters (`custom.metrics.k8s.io`, `external.metrics.k8s.io`). Decides nothing.
//!
//! One request for the CPU and memory of a namespace serves all its autoscalers. Other requests are those that the HPA
//! sends, and identical ones are shared too (R26).

mod answer;
mod failure;
mod metric;
mod reading;
mod resource;

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::autoscaler::split_api_version;
use autoscaler_api::v1beta1::ObjectReference;
use autoscaler_core::per_pod::{PodPhase, PodSamples};
use autoscaler_core::{Failure, FailureClass, Reading};
use autoscaler_promql::share::{Share, Sharing};
use jiff::{SignedDuration, Timestamp};
use kube::{Client, discovery};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::answer::Answer;
pub(crate) use self::metric::ApiMetric;
use self::metric::{Api, escaped, query};
use crate::api_server::client::HEAD_OF_ANSWER;
use crate::api_server::guard::ApiGuard;
use crate::workload::pods::OwnPod;

/// Requests in flight at once to each API: one that hangs keeps nothing else waiting.
const IN_FLIGHT: usize = 8;

/// The part of an interval for which an answer is handed out again: the next evaluation of whoever asked gets a new one.
const SHARED: f64 = 0.9;

/// The longest time for which a response is shared, whatever the interval. It is the sync period of the HPA.
const LONGEST_SHARED: Duration = Duration::from_secs(15);

/// How long it is remembered what a kind is called in a path.
const KINDS: Duration = Duration::from_hours(1);

/// See the module.
pub(crate) struct MetricsApi {
    client: Client,
    /// One for each [`Api`].
    guards: [ApiGuard; 3],
    answers: Arc<Share<Response>>,
    plurals: Arc<Share<Result<String, Failure>>>,
}

/// When an answer is wanted, and by when.
#[derive(Debug, Clone, Copy)]
pub(crate) struct When {
    /// Now, by the API server's clock.
    pub now: Timestamp,
    /// How often the one who asks does so.
    pub interval: Duration,
    /// It is of no use after that.
    pub deadline: Instant,
}

/// The workload that a metric is read for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub namespace: &'a str,
    /// The label selector of the target's scale subresource.
    pub selector: Option<&'a str>,
    /// The pods whose samples count.
    pub pods: &'a [OwnPod],
}

type Response = Result<Arc<Answer>, Failure>;

impl MetricsApi {
    /// Nothing has been asked.
    pub(crate) fn new(client: Client, guard: &ApiGuard) -> Self {
        Self {
            client,
            // An adapter queries its backend during the request, so the caller's query deadline applies instead of
            // `--api-timeout`, up to the limit of the client.
            guards: std::array::from_fn(|_| guard.with_own_places(IN_FLIGHT).with_timeout(HEAD_OF_ANSWER)),
            answers: Share::new(),
            plurals: Share::new(),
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
        let sharing = within(when.interval.mul_f64(SHARED).min(LONGEST_SHARED));
        let response = timeout_at(when.deadline, async {
            let answer = self.fetch(metric, scope, sharing, when.deadline).await?;
            let cached_for = SignedDuration::try_from(began.duration_since(answer.received)).unwrap_or_default();
            let has_expired = |age| age > max_sample_age && age - cached_for <= max_sample_age;
            if !metric.ages(&answer, scope.pods, when.now).into_iter().any(has_expired) {
                return Ok(answer);
            }
            // A sample became too old in the cache, and the server may have a newer one.
            let not_before = Some(answer.received);
            self.fetch(metric, scope, Sharing { not_before, ..sharing }, when.deadline)
                .await
        });
        match response.await.unwrap_or(Err(Failure::of(FailureClass::Timeout))) {
            Ok(answer) => metric.read(&answer, scope.pods, max_sample_age, when.now),
            Err(failure) => (Reading::Failed(failure), None),
        }
    }

    /// Sends the request for a metric, and a second one where the first can fail although the metric exists.
    async fn fetch(&self, metric: &ApiMetric, scope: Scope<'_>, sharing: Sharing, deadline: Instant) -> Response {
        let Scope {
            namespace, selector, ..
        } = scope;
        match metric {
            ApiMetric::Resource(_) => Box::pin(self.usage(metric, scope, sharing, deadline)).await,
            ApiMetric::Pods(_) => self.find(metric, namespace, selector, sharing).await,
            ApiMetric::Object(..) => self.find(metric, namespace, None, sharing).await,
            // client-go sends the name in lower case. The name as written is for adapters that know only that spelling.
            ApiMetric::External(written) => {
                let lower = written.to_lowercase();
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

    /// Requests the usage of all pods of the namespace. An adapter that serves this API may fail for a large namespace,
    /// return an empty list or be slow. Then the target's selector narrows the request.
    async fn usage(&self, metric: &ApiMetric, scope: Scope<'_>, sharing: Sharing, deadline: Instant) -> Response {
        let running = || scope.pods.iter().filter(|own| own.pod.phase == PodPhase::Running);
        let is_final = |response: &Response| match response {
            Ok(answer) => running().next().is_none() || running().any(|own| answer.of(&own.pod.name).is_some()),
            // These errors do not depend on the selector.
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
        let api = metric.api();
        let versions = || self.get(api, format!("/apis/{api}"), sharing);
        // Of custom metrics older adapters have only the first version, and some newer ones only the second.
        let version = if api == Api::Custom && versions().await?.serves("v1beta2") {
            "v1beta2"
        } else {
            "v1beta1"
        };
        // As `k8s.io/metrics/pkg/client` writes them.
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
        let path = format!("/apis/{api}/{version}/namespaces/{namespace}/{rest}");
        match self.get(api, path, sharing).await {
            Err(failure) if failure.status == Some(404) => versions().await.and(Err(failure::no_such(metric))),
            answer => answer,
        }
    }

    /// Sends a request, unless `sharing` accepts an identical one.
    async fn get(&self, api: Api, path: String, sharing: Sharing) -> Response {
        let (client, guard) = (self.client.clone(), self.guards[api as usize].clone());
        let asked = self.answers.ask(
            &path.as_str().into(),
            sharing,
            |_| true,
            |sent| async move {
                let request = http::Request::get(path).body(Vec::new());
                let request =
                    request.map_err(|_| Failure::of(FailureClass::BadQuery).because("its selector is too long"))?;
                sent.now();
                let text = guard.read("read a metric", client.request_text(request)).await;
                Answer::parse(&text.map_err(|error| failure::of(api, &error))?).map(Arc::new)
            },
        );
        asked.answer.await
    }

    /// An object in a path: `services/web`, `ingresses.networking.k8s.io/web`.
    async fn object(&self, object: &ObjectReference) -> Result<String, Failure> {
        if is_namespace(object) {
            // The autoscaler's own, whatever the name says: others may be other people's.
            return Ok("metrics".to_owned());
        }
        let (client, guard) = (self.client.clone(), self.guards[Api::Custom as usize].clone());
        let (group, kind) = (group(object).to_owned(), object.kind.clone());
        let asked = self.plurals.ask(
            &format!("{kind}.{group}").into(),
            within(KINDS),
            Result::is_ok,
            |_| async move {
                let found = match guard.read("discover a kind", discovery::group(&client, &group)).await {
                    Ok(found) => found.resources_by_stability(),
                    Err(error) if error.is_unknown_kind() => Vec::new(),
                    Err(error) => return Err(Failure::of(FailureClass::Unreachable).because(error.to_string())),
                };
                let found = found.into_iter().find(|(resource, _)| resource.kind == kind);
                let (resource, _) = found.ok_or_else(|| failure::no_kind(&kind))?;
                Ok(format!("{}.{group}", resource.plural).trim_end_matches('.').to_owned())
            },
        );
        Ok(format!("{}/{}", asked.answer.await?, escaped(&object.name)))
    }
}

fn group(object: &ObjectReference) -> &str {
    split_api_version(object.api_version.as_deref().unwrap_or_default()).0
}

fn is_namespace(object: &ObjectReference) -> bool {
    group(object).is_empty() && object.kind == "Namespace"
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
