//! Renders responses of the metrics APIs, with the fields of `k8s.io/metrics/pkg/apis`.

use std::time::{Duration, SystemTime};

use hyper::StatusCode;
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::request::{CUSTOM, EXTERNAL, MetricRequest, RESOURCES, Subject};

/// The response that a test chooses for a metrics request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// A list of values. An adapter that finds nothing returns an empty list.
    Values(Vec<Measured>),
    /// The resource usage of pods.
    Usage(Vec<PodUsage>),
    /// An API error with this HTTP status.
    Failure(StatusCode),
    /// Another response, sent after a delay.
    Delayed(Duration, Box<Self>),
}

/// One metric value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// The described object: the pod's name for a Pods metric, and empty for an External metric.
    pub name: String,
    /// The value as a Kubernetes quantity, such as `1500m`.
    pub quantity: String,
}

/// The resource usage of one pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodUsage {
    /// The pod's name.
    pub name: String,
    /// The name, CPU quantity and memory quantity of each container.
    pub containers: Vec<[String; 3]>,
    /// The age of the sample.
    pub age: Duration,
}

impl Answer {
    /// Returns a single value without a described object.
    pub fn value(quantity: impl Into<String>) -> Self {
        let (name, quantity) = (String::new(), quantity.into());
        Self::Values(vec![Measured { name, quantity }])
    }

    pub(super) fn render(&self, asked: &MetricRequest, at: SystemTime) -> (StatusCode, Value) {
        let at = Timestamp::try_from(at).unwrap_or(Timestamp::UNIX_EPOCH);
        let items: Vec<Value> = match self {
            Self::Values(values) => values.iter().map(|value| item(value, asked, at)).collect(),
            Self::Usage(pods) => pods.iter().map(|pod| usage(pod, asked, at)).collect(),
            Self::Failure(code) => return (*code, status(*code, &asked.metric)),
            Self::Delayed(_, answer) => return answer.render(asked, at.into()),
        };
        let (kind, (group, version)) = match asked.subject {
            Subject::External => ("ExternalMetricValueList", EXTERNAL),
            Subject::Usage { .. } => ("PodMetricsList", RESOURCES),
            Subject::Object { .. } | Subject::Pods { .. } => ("MetricValueList", CUSTOM),
        };
        let body = json!({"kind": kind, "apiVersion": format!("{group}/{version}"), "metadata": {}, "items": items});
        (StatusCode::OK, body)
    }
}

/// Renders a `PodMetrics` item. The window is zero, so that tests need not wait for a pod to be older than its sample.
fn usage(PodUsage { name, containers, age }: &PodUsage, asked: &MetricRequest, at: Timestamp) -> Value {
    let container = |[name, cpu, memory]: &[String; 3]| json!({"name": name, "usage": {"cpu": cpu, "memory": memory}});
    json!({
        "metadata": {"name": name, "namespace": asked.namespace}, "timestamp": (at - *age).to_string(), "window": "0s",
        "containers": containers.iter().map(container).collect::<Value>(),
    })
}

fn item(value: &Measured, asked: &MetricRequest, at: Timestamp) -> Value {
    let (metric, at, quantity) = (&asked.metric, at.to_string(), &value.quantity);
    let described = |kind: &str, name: &str| {
        json!({
            "describedObject": {"kind": kind, "namespace": asked.namespace, "name": name},
            "metric": {"name": metric, "selector": null}, "timestamp": at, "value": quantity,
            "windowSeconds": 0,
        })
    };
    match &asked.subject {
        Subject::External => json!({"metricName": metric, "metricLabels": {}, "timestamp": at, "value": quantity}),
        Subject::Object { resource, name } => described(resource, name),
        Subject::Pods { .. } | Subject::Usage { .. } => described("Pod", &value.name),
    }
}

/// Returns a Kubernetes `Status` object that reports a failure.
pub(super) fn status(code: StatusCode, what: &str) -> Value {
    json!({
        "kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code.as_u16(),
        "message": format!("the testkit has nothing for {what}"),
    })
}
