//! Replays CPU on the series of common monitoring installations, backfilled into a real Prometheus.

use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use super::{hpa, patched, replayed, replica_counts};
use crate::test_env::assert_contains;

/// Starts a Prometheus with three hours of four pods that each use a constant 0.48 cores, and a pod of `web-admin`.
///
/// Like VictoriaMetrics' charts, it stamps each sample with the scrape's time, although cAdvisor measured it up to 18
/// seconds earlier. Like GKE's kube-state-metrics, it has no owners and no Ready replicas.
async fn prometheus(more: &[(&str, f64)]) -> Prometheus {
    let (length, scrape) = (Duration::from_hours(3), Duration::from_secs(30));
    let mut options = PrometheusOptions::default();
    let pods = [
        "web-5d8f7-bcdfg",
        "web-5d8f7-hjklm",
        "web-5d8f7-npqrs",
        "web-5d8f7-tvwxz",
        "web-admin-5d8f7-bcdfg",
    ];
    for (pod, number) in pods.into_iter().zip(1..) {
        let series = format!(r#"container_cpu_usage_seconds_total{{namespace="shop",pod="{pod}",container="app"}}"#);
        let used = |age: Duration| {
            let delay = (age.as_secs() / 30 + number).pow(2) * 7 % 19;
            0.48 * (age + Duration::from_secs(19 - delay)).as_secs_f64()
        };
        options = options.with_history(series, length, scrape, used);
    }
    let replicas = [
        ("kube_deployment_spec_replicas{deployment='web'}", 4.0),
        ("kube_deployment_status_replicas_available{deployment='web'}", 4.0),
    ];
    for (series, value) in replicas.iter().chain(more) {
        let series = series.replace('{', "{namespace='shop',").replace('\'', "\"");
        options = options.with_history(series, length, scrape, |_| *value);
    }
    Prometheus::start(options).await.unwrap()
}

/// Returns an HPA on 55 % CPU, and its Deployment with this pod spec.
fn manifests(pod: &Value) -> Value {
    let metric = json!({"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 55}}});
    let workload = json!({"kind": "Deployment", "metadata": {"name": "web"}, "spec": {"template": {"spec": pod}}});
    json!({"kind": "List", "items": [patched(hpa("web"), &json!({"spec": {"metrics": [metric]}})), workload]})
}

fn requests(cpu: &str) -> Value {
    json!({"requests": {"cpu": cpu}})
}

#[tokio::test]
async fn constant_cpu_load_replays_as_constant_without_timestamps_owners_and_requests() {
    let prometheus = prometheus(&[]).await;
    let with_request = manifests(&json!({"containers": [{"name": "app", "resources": requests("1")}]}));
    let without = manifests(&json!({}));
    for (manifests, flags) in [
        (&with_request, &["--since=2h"][..]),
        (&without, &["--since=2h", "--request=cpu=1000m"]),
    ] {
        let outcome = replayed(&prometheus, manifests, flags).await.unwrap();
        assert_eq!(replica_counts(&outcome["present"]), [4], "{outcome}");
        assert_eq!(outcome["recorded"]["shortMinutes"], 0.0);
        for note in ["cAdvisor's timestamps", "by their names"] {
            assert_contains(&outcome["missing"].to_string(), note);
        }
        assert!(!outcome.to_string().contains("honor_labels"));
    }
    assert_contains(
        &replayed(&prometheus, &without, &["--since=2h"]).await.unwrap_err(),
        "--request cpu=",
    );
}

#[tokio::test]
async fn pod_level_request_outranks_the_recorded_request_of_a_container() {
    let request = "kube_pod_container_resource_requests{pod='web-5d8f7-bcdfg',container='app',resource='cpu'}";
    let prometheus = prometheus(&[(request, 0.25), ("kube_pod_owner{exported_namespace='shop'}", 1.0)]).await;
    for (pod, expected) in [(json!({"resources": requests("1")}), 4), (json!({}), 9)] {
        let outcome = replayed(&prometheus, &manifests(&pod), &["--since=2h"]).await.unwrap();
        assert_eq!(replica_counts(&outcome["present"]).last(), Some(&expected));
        assert_contains(&outcome["missing"].to_string(), "honor_labels");
    }
}
