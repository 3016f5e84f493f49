//! `make bench OF=replay`.

use std::time::Duration;

use autoscaler_testkit::http::pooled_client;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::json;

use crate::plugin::{hpa, output_of, patched, plugin, without_cluster};

/// Measures a replay of 100 HPAs over seven days, each with four pods that follow a daily load, scraped every minute.
#[tokio::test]
#[ignore = "a measurement: make bench OF=replay"]
async fn time_of_a_fleet_replay() {
    let (length, scrape) = (Duration::from_hours(7 * 24), Duration::from_mins(1));
    let (mut options, mut items) = (PrometheusOptions::default(), Vec::new());
    for number in 0..100 {
        let name = format!("app{number}");
        let (day, phase) = (86_400.0 / std::f64::consts::TAU, f64::from(number));
        let min = 1 + number % 6;
        // The record must match the replay, or the plugin would not search.
        for series in ["spec_replicas", "status_replicas_ready"] {
            let series = format!(r#"kube_deployment_{series}{{namespace="shop",deployment="{name}"}}"#);
            options = options.with_history(series, length, scrape, |age| {
                let needed = 4.5 + 3.0 * (age.as_secs_f64() / day + phase).cos();
                (needed / 1.05).ceil().max(min.into())
            });
        }
        let mut constants = vec![(
            format!("kube_replicaset_owner{{replicaset='{name}-r',owner_kind='Deployment',owner_name='{name}'}}"),
            1.0,
        )];
        for pod in (0..4).map(|pod| format!("{name}-r-{pod}")) {
            constants.push((
                format!("kube_pod_owner{{pod='{pod}',owner_kind='ReplicaSet',owner_name='{name}-r'}}"),
                1.0,
            ));
            constants.push((
                format!("kube_pod_container_resource_requests{{pod='{pod}',container='app',resource='cpu'}}"),
                0.5,
            ));
            let series =
                format!(r#"container_cpu_usage_seconds_total{{namespace="shop",pod="{pod}",container="app"}}"#);
            let used =
                |age: Duration| 0.45 * age.as_secs_f64() + 0.3 * day * (1.0 + (age.as_secs_f64() / day + phase).sin());
            options = options.with_history(series, length, scrape, used);
        }
        for (series, value) in constants {
            let series = series.replace('{', "{namespace='shop',").replace('\'', "\"");
            options = options.with_history(series, length, scrape, |_| value);
        }
        items.push(patched(hpa(&name), &json!({"spec": {"minReplicas": min}})));
    }
    let prometheus = Prometheus::start(options).await.unwrap();
    let cpu = async || {
        let metrics = pooled_client()
            .get(format!("{}/metrics", prometheus.url()))
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        let seconds = metrics
            .lines()
            .find_map(|line| line.strip_prefix("process_cpu_seconds_total "));
        seconds.unwrap().parse::<f64>().unwrap()
    };
    let input = json!({"kind": "List", "items": items}).to_string();
    for flag in ["", "--suggest"] {
        let script = format!(
            "time \"$0\" replay -f - -n shop --since=7d --prometheus={} {flag}",
            prometheus.url()
        );
        let before = cpu().await;
        let mut bash = without_cluster("bash");
        let bash = bash
            .args(["-c", &script])
            .arg(plugin())
            .env("TIMEFORMAT", "%0R s, with %0U + %0S s of the plugin's CPU");
        let (_, output, errors) = output_of(bash, &[], input.as_bytes()).await;
        assert!(output.contains("Replayed 100 of 100"), "{output}{errors}");
        assert!(!output.contains("does not match"), "{output}");
        println!(
            "replay {flag}: {}, and {:.0} s of Prometheus'",
            errors.lines().last().unwrap(),
            cpu().await - before
        );
    }
}
