//! Checks that a metrics API server responds as `k8s.io/metrics/pkg/apis` specifies. Runs against both the simulator
//! and the real servers.

use serde_json::{Value, json};

use super::request::{CUSTOM, EXTERNAL, RESOURCES};
use crate::http::client;
use crate::plane::ControlPlane;
use crate::shape::fits;

/// Returns the requests whose responses violate the contract.
///
/// In `namespace`, the pods must have resource metrics, the pods and the Deployment `web` must have the metric `hits`,
/// and the external metric `my-external-metric` must exist.
pub async fn broken(plane: &ControlPlane, namespace: &str) -> Vec<String> {
    let list = |kind, item| json!({"kind": kind, "items": {"<each>": item}});
    let containers = json!({"<each>": {"name": "<text>", "usage": {"cpu": "<text>", "memory": "<text>"}}});
    let usage =
        json!({"metadata": {"name": "<text>"}, "timestamp": "<text>", "window": "<text>", "containers": containers});
    let custom = json!({"describedObject": {"name": "<text>"}, "metric": {"name": "hits"}, "timestamp": "<text>", "value": "<text>"});
    let external = json!({"metricName": "<text>", "timestamp": "<text>", "value": "<text>"});
    let rows = [
        (RESOURCES, "pods", list("PodMetricsList", usage)),
        (CUSTOM, "pods/*/hits", list("MetricValueList", custom.clone())),
        (CUSTOM, "deployments.apps/web/hits", list("MetricValueList", custom)),
        (CUSTOM, "deployments.apps/web/unknown", json!({"code": 404})),
        (
            EXTERNAL,
            "my-external-metric",
            list("ExternalMetricValueList", external),
        ),
    ];
    let mut broken = Vec::new();
    for ((group, version), rest, shape) in rows {
        let path = format!("/apis/{group}/{version}/namespaces/{namespace}/{rest}");
        let answer = get(plane, &path).await.unwrap_or_else(|error| json!(error.to_string()));
        if !fits(&shape, &answer) {
            broken.push(format!("{path}: {answer}"));
        }
    }
    broken
}

async fn get(plane: &ControlPlane, path: &str) -> reqwest::Result<Value> {
    let request =
        client(Some(plane.certificates().authority_der())).get(format!("https://{}{path}", plane.api_server_address()));
    request.bearer_auth(plane.admin_token()).send().await?.json().await
}
