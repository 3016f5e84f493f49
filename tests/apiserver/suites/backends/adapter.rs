//! HPA-style `Pods` and `External` metrics, served by the real prometheus-adapter (R25, R26).

use std::time::Duration;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::metrics_api::start_prometheus_adapter;
use serde_json::json;

use super::store::Backend;
use super::workload::{QUEUE, Setup, Workload};
use crate::shared::own_plane;

const RULES: &str = r#"
rules:
- seriesQuery: http_server_requests_seconds_count{namespace!="",pod!=""}
  resources: {overrides: {namespace: {resource: namespace}, pod: {resource: pod}}}
  name: {as: requests_per_second}
  metricsQuery: sum(rate(<<.Series>>{<<.LabelMatchers>>}[20s])) by (<<.GroupBy>>)
externalRules:
- seriesQuery: queue_messages_ready
  resources: {overrides: {namespace: {resource: namespace}}}
  metricsQuery: sum(<<.Series>>{<<.LabelMatchers>>})
"#;

/// Starts its own control plane, because a cluster can have only one adapter.
pub(super) async fn pasted_hpa(backend: Backend) {
    let plane = &own_plane().await;
    let setup = Setup {
        plane: Some(plane.clone()),
        window: 6,
        ..Setup::serving(90.0)
    };
    let web = Workload::start(backend, setup).await;
    let proxy = FaultProxy::start(web.store.query_address());
    let _adapter = start_prometheus_adapter(plane, &proxy.url(), RULES).await.unwrap();
    follows_a_pods_metric(&web, &proxy).await;
    follows_an_external_metric(&web, &proxy).await;
}

async fn follows_a_pods_metric(web: &Workload, proxy: &FaultProxy) {
    let neighbour = json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "neighbour", "namespace": web.env.namespace},
        "spec": {"containers": [{"name": "main", "image": "none"}]},
    });
    web.env.create(&neighbour.to_string()).await;
    let target = json!({"type": "AverageValue", "averageValue": "50"});
    let metric = json!({"type": "Pods", "pods": {"metric": {"name": "requests_per_second"}, "target": target}});
    web.autoscale(1, metric).await;
    web.scales_to(2).await;
    web.set_load(148.0);
    web.scales_to(3).await;
    // The adapter lists every selected pod in its query, which grows too long without the target's selector.
    let queries = proxy.queries().concat();
    assert!(queries.contains("web-") && !queries.contains("neighbour"), "{queries}");
}

async fn follows_an_external_metric(web: &Workload, proxy: &FaultProxy) {
    let queue = web.exporter("broker", &[(QUEUE, 300.0)]).await;
    // The HPA sends the name of an external metric in lower case.
    let target = json!({"type": "AverageValue", "averageValue": "50"});
    let metric =
        json!({"type": "External", "external": {"metric": {"name": "Queue_Messages_Ready"}, "target": target}});
    let spec = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 6}, "metrics": [metric]});
    web.env.edit("web", json!({"spec": spec})).await;
    web.scales_to(6).await;

    // The adapter returns an empty list for a query without series.
    queue.fail(true);
    web.wait_reading("Missing").await;
    web.holds().await;
    queue.set(QUEUE, 0.0);
    queue.fail(false);
    web.scales_to(0).await;

    // The adapter may take longer than the operator's timeout for other requests to the API server.
    proxy.inject(Fault::Slow(Duration::from_secs(6)));
    web.env.edit("web", json!({"spec": {"intervalSeconds": 15}})).await;
    queue.set(QUEUE, 100.0);
    web.scales_to(2).await;
}
