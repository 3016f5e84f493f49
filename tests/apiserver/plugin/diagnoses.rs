//! Tests the report of many autoscalers on a generated week in a real Prometheus, and applies its changes to a real API
//! server. `tests/cluster/report.rs` checks it against the real HPA controller.

use std::cell::Cell;
use std::f64::consts::TAU;
use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use super::{autoscaler, hpa, mas, patched, replayed};
use crate::test_env::{TestEnv, assert_contains};

/// An hour more than the replayed week. A rate reads low at the start of its series, where a replay would scale down.
const HISTORY: Duration = Duration::from_hours(7 * 24 + 1);
const MINUTE: Duration = Duration::from_mins(1);
const GIB: f64 = 1024.0 * 1024.0 * 1024.0;

/// Returns a number that goes from 0 to 1 and back each day.
fn daily(minute: f64) -> f64 {
    (1.0 - (TAU * minute / 1_440.0).cos()) / 2.0
}

/// Returns a number that is 1 for the first `length` minutes of each period, and else 0.
fn pulse(minute: f64, length: f64, period: f64) -> f64 {
    f64::from(minute % period < length)
}

/// The name of each CPU HPA, its minimum and maximum, the cores that a pod requests, and its load in replicas by minute.
type Workload = (&'static str, [u32; 2], f64, fn(f64) -> f64);
const WORKLOADS: [Workload; 6] = [
    ("api", [2, 20], 1.0, |minute| 3.0 + 8.0 * daily(minute)),
    ("docs", [12, 20], 0.1, |_| 1.5),
    ("search", [6, 20], 2.0, |_| 1.5),
    ("mailer", [2, 20], 0.5, |minute| 8.0 + 1.5 * pulse(minute, 2.0, 14.0)),
    ("checkout", [2, 40], 0.5, |minute| {
        4.0 + 12.0 * pulse(minute + 900.0, 480.0, 1_440.0)
    }),
    ("recs", [2, 6], 1.0, |minute| 8.0 + 6.0 * daily(minute)),
];

/// Returns the history and the manifests. One pod of each workload has its whole load.
fn week() -> (PrometheusOptions, Vec<Value>) {
    let mut options = PrometheusOptions::default();
    let mut add = |series: String, value: &dyn Fn(f64) -> f64| {
        let series = series.replace('{', "{namespace='shop',").replace('\'', "\"");
        options =
            std::mem::take(&mut options).with_history(series, HISTORY, MINUTE, |age| value(age.as_secs_f64() / 60.0));
    };
    let mut manifests = Vec::new();
    for (name, [min, max], cores, load) in WORKLOADS {
        let pod = format!("pod='{name}-5d8f7-bcdfg',container='app'");
        let used = Cell::new(0.0);
        add(format!("container_cpu_usage_seconds_total{{{pod}}}"), &|minute| {
            used.replace(used.get() + 60.0 * 0.8 * cores * load(minute))
        });
        add(
            format!("kube_pod_container_resource_requests{{{pod},resource='cpu'}}"),
            &|_| cores,
        );
        add(
            format!("kube_pod_container_resource_requests{{{pod},resource='memory'}}"),
            &|_| 2.0 * GIB,
        );
        manifests.push(patched(
            hpa(name),
            &json!({"spec": {"minReplicas": min, "maxReplicas": max}}),
        ));
    }
    add("kube_deployment_spec_replicas{deployment='recs'}".to_owned(), &|_| 6.0);
    let minimum = "kube_horizontalpodautoscaler_spec_min_replicas{horizontalpodautoscaler='docs'}";
    add(minimum.to_owned(), &|minute| if minute < 3_000.0 { 2.0 } else { 12.0 });

    add(
        "container_memory_working_set_bytes{pod='cache-5d8f7-bcdfg',container='app'}".to_owned(),
        &|_| 7.6 * GIB,
    );
    let memory = json!({"type": "Resource", "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}}});
    manifests.push(patched(hpa("cache"), &json!({"spec": {"metrics": [memory]}})));

    add("jobs_waiting{job='worker'}".to_owned(), &|minute| {
        50.0 + 1_500.0 * pulse(minute, 2.0, 15.0)
    });
    let trigger = json!({"type": "prometheus", "metadata": {"query": "sum(jobs_waiting)", "threshold": "200"}});
    let spec = json!({"scaleTargetRef": {"name": "worker"}, "minReplicaCount": 1, "triggers": [trigger]});
    manifests.push(json!({"kind": "ScaledObject", "metadata": {"name": "worker"}, "spec": spec}));
    (options, manifests)
}

/// With `PAGE=file.html`, also writes the page.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn each_autoscaler_gets_its_diagnosis_and_a_change_that_the_api_server_accepts() {
    let (options, manifests) = week();
    let env = TestEnv::with_prometheus("diagnoses", options).await;
    let page = std::env::var("PAGE").unwrap_or_else(|_| env.directory.join("page.html").display().to_string());
    let prices = ["--core-hour-price=0,04", "--gib-hour-price=0.005"];
    let flags = ["--since=7d", "--ready-after=3m", "--html", &page, prices[0], prices[1]];
    let list = json!({"kind": "List", "items": manifests});
    let fleet = replayed(&env.prometheus, &list, &flags).await.unwrap();
    let rows = fleet["autoscalers"].as_array().unwrap();
    let summary = |it: &Value| {
        format!(
            "{} {} {}: {}",
            it["severity"], it["name"], it["problem"], it["whatToChange"]
        )
    };
    let found: Vec<_> = rows.iter().map(|it| summary(it).replace(['"', '[', ']'], "")).collect();
    let expected = [
        "critical recs LimitedByMaximum: maxReplicas 6 → 17",
        "warning mailer Flapping: scaleDown window 300s → 900s",
        "warning worker OscillatingQueue: queue length → spec.queue of a MetricAutoscaler",
        "warning checkout LateForRise: forecast off → on",
        "saving search MinimumTooHigh: minReplicas 6 → 2",
        "saving docs MinimumTooHigh: minReplicas 12 → 2",
        "saving cache HeldByMemory: memory metric → CPU or a request rate",
        "ok api Healthy: ",
    ];
    assert_eq!(found, expected);
    let row = |name: &str| rows.iter().find(|it| it["name"] == name).unwrap();
    assert!(row("api")["changes"].is_number());
    // Four pods fewer, each with 2 cores and 2 GiB.
    for (field, expected) in [("cores", 8.0), ("gib", 8.0), ("moneyPerMonth", 8.0 * 0.045 * 730.0)] {
        let saved = row("search")["saving"][field].as_f64().unwrap();
        assert!((saved / expected - 1.0).abs() < 0.01, "{field}: {saved}");
    }
    assert_eq!(fleet["namespaces"][0]["saved"], fleet["totals"]["saved"]);
    assert_eq!(
        json!([row("worker")["saving"], row("recs")["matchesRecord"]]),
        json!([null, true])
    );
    assert_contains(&row("docs")["notes"].to_string(), "minReplicas changed from 2 to 12");

    let yaml = |name: &str| row(name)["yaml"].as_str().unwrap().replace("namespace: shop", "");
    env.typed("create -f -", &manifests[3].to_string()).await.unwrap();
    let patch = "patch hpa mailer --type=merge --patch-file=/dev/stdin -o yaml";
    assert_contains(
        &env.typed(patch, &yaml("mailer")).await.unwrap(),
        "stabilizationWindowSeconds: 900",
    );

    // The query of the complete MetricAutoscaler returns the load that was replayed.
    assert_contains(&yaml("checkout"), "mode: DryRun");
    assert_contains(&yaml("checkout"), "# timeZone");
    env.typed("create --validate=strict -f -", &yaml("checkout"))
        .await
        .unwrap();
    let ours: Value = serde_saphyr::from_str(&yaml("checkout")).unwrap();
    let outcome = replayed(&env.prometheus, &ours, &["--since=3d", "--ready-after=3m"])
        .await
        .unwrap();
    let pods = |score: &Value| score["podHours"].as_f64().unwrap() / score["minutes"].as_f64().unwrap();
    assert!(
        (pods(&outcome["present"]) / pods(row("checkout")) - 1.0).abs() < 0.1,
        "{outcome}"
    );
    assert_eq!(outcome["diagnosis"]["problem"], "Healthy");

    let command = format!(
        "replay -f - -n shop hpa search --since=1h -o csv --prometheus={}",
        env.prometheus.url()
    );
    let (_, csv, errors) = mas(&command.split(' ').collect::<Vec<_>>(), list.to_string().as_bytes()).await;
    let start = r#""","shop","hpa/search","saving","minimum too high","minReplicas 6 -> 2","#;
    assert!(
        csv.lines().nth(1).is_some_and(|line| line.starts_with(start)),
        "{csv}{errors}"
    );
}

#[tokio::test]
async fn diagnosis_of_late_pods_names_a_range_that_is_much_too_long() {
    let total = Cell::new(0.0);
    let requests =
        |age: Duration| total.replace(total.get() + 60.0 * (30.0 + 90.0 * pulse(age.as_secs_f64() / 60.0, 30.0, 60.0)));
    let options = PrometheusOptions::default().with_history("requests_total", 240 * MINUTE, MINUTE, requests);
    let prometheus = Prometheus::start(options).await.unwrap();
    let long = "sum(rate(requests_total[10m]))";
    let members = json!({"membership": {"profileName": "vernemq"}, "scaleTargetRef": {"kind": "StatefulSet"}});
    for (query, spec, is_late, has_note) in [
        (long, json!({}), true, true),
        (long, members, true, false),
        (long, json!({"minReplicas": 12}), false, false),
        ("sum(rate(requests_total[5m]))", json!({}), true, false),
        ("sum(increase(requests_total[10m])) / 600", json!({}), true, false),
    ] {
        let manifest = autoscaler(&json!([{"prometheus": {"query": query}, "target": {"averageValue": 10}}]));
        let manifest = patched(manifest, &json!({"spec": spec}));
        let diagnosis = &replayed(&prometheus, &manifest, &["--since=3h"]).await.unwrap()["diagnosis"];
        let finding = diagnosis["finding"].as_str().unwrap();
        assert_eq!(
            [diagnosis["problem"] == "Overloaded", finding.contains("[4m]")],
            [is_late, has_note],
            "{manifest}: {finding}"
        );
    }
}
