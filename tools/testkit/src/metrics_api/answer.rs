//! Answers: how is a number written in the metrics APIs? Fields as in `k8s.io/metrics/pkg/apis`.

use std::time::{Duration, SystemTime};

use hyper::StatusCode;
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::request::{Asked, CUSTOM, EXTERNAL, RESOURCES, Subject};

/// What the caller's function says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// A list of values; an empty one is what an adapter answers that finds nothing.
    Values(Vec<Measured>),
    /// What pods use.
    Usage(Vec<PodUsage>),
    /// An error of the API.
    Failure(StatusCode),
    /// Another answer, sent after a delay.
    Delayed(Duration, Box<Self>),
}

/// One value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// The object that it is about: the pod, for a Pods metric. An External metric has none.
    pub name: String,
    /// A quantity: `1500m`.
    pub quantity: String,
}

/// What one pod uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodUsage {
    /// The pod.
    pub name: String,
    /// Of each container its name, and the quantities of CPU and memory.
    pub containers: Vec<[String; 3]>,
    /// How long ago that was measured.
    pub age: Duration,
}

impl Answer {
    /// A single value about nothing in particular.
    pub fn value(quantity: impl Into<String>) -> Self {
        let (name, quantity) = (String::new(), quantity.into());
        Self::Values(vec![Measured { name, quantity }])
    }

    pub(super) fn render(&self, asked: &Asked, at: SystemTime) -> (StatusCode, Value) {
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

/// Measured in no time, so that no test waits for a pod to be older than its sample.
fn usage(PodUsage { name, containers, age }: &PodUsage, asked: &Asked, at: Timestamp) -> Value {
    let container = |[name, cpu, memory]: &[String; 3]| json!({"name": name, "usage": {"cpu": cpu, "memory": memory}});
    json!({
        "metadata": {"name": name, "namespace": asked.namespace}, "timestamp": (at - *age).to_string(), "window": "0s",
        "containers": containers.iter().map(container).collect::<Value>(),
    })
}

fn item(value: &Measured, asked: &Asked, at: Timestamp) -> Value {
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

/// How Kubernetes says no.
pub(super) fn status(code: StatusCode, what: &str) -> Value {
    json!({
        "kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code.as_u16(),
        "message": format!("the testkit has nothing for {what}"),
    })
}
