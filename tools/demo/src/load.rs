//! Exports the metrics that the examples' containers would expose if they ran.
//!
//! The pods are real objects, but their processes are idle. This module exports a series for each Ready pod of
//! `metrics-app` and `vernemq`. The values follow the sinusoid in the `ConfigMap` `fake-load`, and the number of Ready
//! `mqtt-publisher` pods. Editing these objects changes the load.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Context;
use autoscaler_testkit::exporter::Exporter;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{Api, ListParams, ResourceExt};

use crate::cluster::{Cluster, retry};

/// The rate of the script in `load.yaml`: 70 clients, each with one message every five seconds.
const MESSAGES_PER_PUBLISHER: f64 = 14.0;

/// The delay before a newly Ready broker gets its share of messages, because MQTT clients keep their connections.
const SETTLING: Duration = Duration::from_secs(5);

/// Keeps the exported series in line with the pods until the future is dropped. Returns only on an error.
pub(crate) async fn export(cluster: &Cluster) -> anyhow::Result<()> {
    let pods = Api::<Pod>::namespaced(cluster.plane.client_as_admin(), "default");
    let maps = Api::<ConfigMap>::namespaced(cluster.plane.client_as_admin(), "default");
    let running = ListParams::default().fields("status.phase=Running");
    let (apps, brokers) = (Exporter::start(), Exporter::start());
    let app_series = |pod: &str| format!("fake_load{{pod={pod:?}}}");
    let broker_series = |pod: &str| format!("vernemq_mqtt_publish_received{{mqtt_version=\"4\",pod={pod:?}}}");
    for (job, at) in [("metrics-app", apps.address()), ("vernemq", brokers.address())] {
        cluster.prometheus.add_target(job, at, &[("namespace", "default")])?;
    }
    let (mut ready_since, mut swings_since) = (BTreeMap::<String, Instant>::new(), None);
    loop {
        let read = || async { tokio::try_join!(pods.list(&running), maps.get_opt("fake-load")) };
        let (pods, settings) = retry(read).await.context("failed to read the pods")?;
        let now = Instant::now();
        let ready: Vec<_> = pods.iter().map(ResourceExt::name_any).collect();
        for (gone, _) in ready_since.extract_if(.., |pod, _| !ready.contains(pod)) {
            apps.remove(&app_series(&gone));
            brokers.remove(&broker_series(&gone));
        }
        for pod in ready {
            ready_since.entry(pod).or_insert(now);
        }
        let pods_of = |name: &'static str| ready_since.iter().filter(move |(pod, _)| pod.starts_with(name));

        swings_since = settings.as_ref().and(swings_since.or(Some(now)));
        let value = sinusoid(&settings.unwrap_or_default(), now - swings_since.unwrap_or(now));
        pods_of("metrics-app-").for_each(|(pod, _)| apps.set(&app_series(pod), value));

        let messages: f64 = pods_of("mqtt-publisher-").map(|_| MESSAGES_PER_PUBLISHER).sum();
        let oldest = pods_of("vernemq-").map(|(_, since)| *since).min();
        let share = |since: Instant| f64::from(now - since >= SETTLING || Some(since) == oldest);
        let shares: f64 = pods_of("vernemq-").map(|(_, since)| share(*since)).sum();
        for (pod, since) in pods_of("vernemq-") {
            brokers.set_rate(&broker_series(pod), messages * share(*since) / shares);
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

/// Computes the same sinusoid as `metrics_app.py`. It starts rising when the settings appear.
fn sinusoid(settings: &ConfigMap, elapsed: Duration) -> f64 {
    let setting = |name: &str, default: f64| {
        let text = settings.data.as_ref().and_then(|data| data.get(name));
        text.and_then(|text| text.trim().parse().ok()).unwrap_or(default)
    };
    let angle = std::f64::consts::TAU * elapsed.as_secs_f64() / setting("periodSeconds", 1.0);
    setting("middle", 0.0) + setting("amplitude", 0.0) * angle.sin()
}
