//! Metrics from the APIs that a `HorizontalPodAutoscaler` reads: CPU and memory from metrics-server (`metrics.k8s.io`), others
//! from adapters (`custom.metrics.k8s.io`, `external.metrics.k8s.io`). Decides nothing.
//!
//! A request is about all pods of a namespace, and its answer serves everybody who asks within an interval: a thousand autoscalers of
//! a namespace cost as much as one (R26).

mod answer;
mod failure;
mod metric;
mod reading;
mod resource;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::autoscaler::split_api_version;
use autoscaler_api::v1beta1::ObjectReference;
use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::share::{Share, Sharing};
use jiff::Timestamp;
use kube::{Client, discovery};
use tokio::time::{Instant, timeout_at};

use self::answer::Answer;
pub(crate) use self::metric::ApiMetric;
use self::metric::{Api, escaped};
use crate::api_server::guard::ApiGuard;

/// Requests in flight at once to each API: one that hangs keeps nothing else waiting.
const IN_FLIGHT: usize = 8;

/// The part of an interval for which an answer is handed out again: the next evaluation of whoever asked gets a new one.
const SHARED: f64 = 0.9;

/// How long it is remembered what a kind is called in a path.
const KINDS: Duration = Duration::from_hours(1);

/// See the module.
pub(crate) struct MetricsApi {
    client: Client,
    /// One for each [`Api`].
    guards: [ApiGuard; 3],
    answers: Arc<Share<Result<Arc<Answer>, Failure>>>,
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

impl MetricsApi {
    /// Nothing has been asked.
    pub(crate) fn new(client: Client, guard: &ApiGuard) -> Self {
        Self {
            client,
            guards: std::array::from_fn(|_| guard.with_own_places(IN_FLIGHT)),
            answers: Share::new(),
            plurals: Share::new(),
        }
    }

    /// The answer that has a metric in it.
    pub(crate) async fn ask(&self, metric: &ApiMetric, namespace: &str, when: When) -> Result<Arc<Answer>, Failure> {
        let asked = self.find(metric, namespace, when.interval.mul_f64(SHARED));
        timeout_at(when.deadline, asked)
            .await
            .unwrap_or(Err(Failure::of(FailureClass::Timeout)))
    }

    async fn find(&self, metric: &ApiMetric, namespace: &str, age: Duration) -> Result<Arc<Answer>, Failure> {
        let api = metric.api();
        let versions = || self.get(api, format!("/apis/{api}"), age);
        // Of custom metrics older adapters have only the first version, and some newer ones only the second.
        let version = if api == Api::Custom && versions().await?.serves("v1beta2") {
            "v1beta2"
        } else {
            "v1beta1"
        };
        // As `k8s.io/metrics/pkg/client` writes them.
        let rest = match metric {
            ApiMetric::Resource(_) => "pods".to_owned(),
            ApiMetric::Pods(metric) => format!("pods/*/{}", metric.path("metricLabelSelector")),
            ApiMetric::Object(object, metric) => {
                format!("{}/{}", self.object(object).await?, metric.path("metricLabelSelector"))
            }
            ApiMetric::External(metric) => metric.path("labelSelector"),
        };
        match self
            .get(api, format!("/apis/{api}/{version}/namespaces/{namespace}/{rest}"), age)
            .await
        {
            Err(failure) if failure.status == Some(404) => versions().await.and(Err(failure::no_such(metric))),
            answer => answer,
        }
    }

    /// One request, unless somebody has made it no longer ago than this.
    async fn get(&self, api: Api, path: String, age: Duration) -> Result<Arc<Answer>, Failure> {
        let (client, guard) = (self.client.clone(), self.guards[api as usize].clone());
        let asked = self.answers.ask(
            &path.as_str().into(),
            within(age),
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
