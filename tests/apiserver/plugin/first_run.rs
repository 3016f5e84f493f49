//! Tests the way to a first autoscaler, for a Deployment with a fixed size whose past is in a real Prometheus.

use std::cell::Cell;
use std::f64::consts::TAU;
use std::fs;
use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use super::{as_admin, autoscaler, autoscalers, mas, patched, replayed};
use crate::test_env::{TestEnv, assert_contains, assert_mentions};

const PERIOD: Duration = Duration::from_hours(8);
const SCRAPE: Duration = Duration::from_secs(30);
/// The requests per second at which a pod uses 70 percent of its request of 500m.
const RIGHT_TARGET: f64 = 175.0;
const IDLE_CORES: f64 = 0.05;

/// Starts a Prometheus with the past of `web`, whose load rises from 200 to 1,200 requests per second and falls again.
async fn fixed_size(namespace: &str, replicas: u32) -> Prometheus {
    let mut options = PrometheusOptions::default();
    let mut add = |name: &str, labels: &str, value: &dyn Fn(Duration) -> f64| {
        let series = format!("{name}{{namespace='{namespace}',{labels}}}").replace('\'', "\"");
        options = std::mem::take(&mut options).with_history(series, PERIOD, SCRAPE, value);
    };
    let requests = |age: Duration| (700.0 - 500.0 * (TAU * age.div_duration_f64(PERIOD)).cos()) / f64::from(replicas);
    let cores = |age| IDLE_CORES + (0.35 - IDLE_CORES) * requests(age) / RIGHT_TARGET;
    for letter in ('j'..='t').filter(|letter| *letter != 'o').take(replicas as usize) {
        let pod = format!("pod='web-5d8f7-bcdf{letter}',container='app'");
        add("http_requests_total", &format!("{pod},app='web'"), &counter(requests));
        add("sessions", &pod, &requests);
        add("container_cpu_usage_seconds_total", &pod, &counter(cores));
        add(
            "kube_pod_container_resource_requests",
            &format!("{pod},resource='cpu'"),
            &|_| 0.5,
        );
    }
    for name in ["kube_deployment_spec_replicas", "kube_deployment_status_replicas_ready"] {
        add(name, "deployment='web'", &|_| replicas.into());
    }
    add(
        "kube_horizontalpodautoscaler_spec_max_replicas",
        "horizontalpodautoscaler='stuck'",
        &|_| 10.0,
    );
    Prometheus::start(options).await.unwrap()
}

fn counter(rate: impl Fn(Duration) -> f64) -> impl Fn(Duration) -> f64 {
    let total = Cell::new(0.0);
    move |age| total.replace(total.get() + SCRAPE.as_secs_f64() * rate(age))
}

fn on_requests(query: &str, target: f64) -> Value {
    autoscaler(
        &json!([{"name": "requests", "prometheus": {"query": query}, "target": {"averageValue": target.to_string()}}]),
    )
}

fn web(target: f64) -> Value {
    on_requests("sum(rate(http_requests_total[2m]))", target)
}

#[track_caller]
fn assert_first_run(outcome: &Value, highest_load: f64) {
    let conclusion = outcome["conclusion"].as_str().unwrap();
    assert!(conclusion.starts_with("Compared with the recorded"), "{conclusion}");
    assert!(
        outcome["trust"].is_null() && !conclusion.contains("writer"),
        "{conclusion}"
    );
    let found = outcome["firstRun"]["highestLoads"][0]["perReadyPod"].as_f64().unwrap();
    assert!((found / highest_load - 1.0).abs() < 0.02, "{conclusion}");
}

#[tokio::test]
async fn file_that_has_never_run_is_compared_with_the_fixed_size() {
    for (replicas, cost) in [(8, "fewer pod-hours"), (4, "more pod-hours")] {
        let prometheus = fixed_size("shop", replicas).await;
        let dry_run = patched(web(RIGHT_TARGET), &json!({"spec": {"mode": "DryRun"}}));
        for (manifest, flags, problem, cost) in [
            (web(RIGHT_TARGET), &["--since=7h"][..], "Healthy", cost),
            (dry_run, &["--since=7h"], "Healthy", cost),
            (
                web(1_000.0),
                &["--since=7h", "--suggest"],
                "UntestedTarget",
                "fewer pod-hours",
            ),
        ] {
            let outcome = replayed(&prometheus, &manifest, flags).await.unwrap();
            assert_first_run(&outcome, 1_200.0 / f64::from(replicas));
            assert_eq!(outcome["diagnosis"]["problem"], problem);
            assert_contains(outcome["conclusion"].as_str().unwrap(), cost);
        }
        let misspelt = on_requests("sum(rate(htp_requests_total[2m])) or vector(0)", RIGHT_TARGET);
        let outcome = replayed(&prometheus, &misspelt, &["--since=7h"]).await.unwrap();
        assert_eq!(outcome["diagnosis"]["problem"], "NotScaling");
        assert!(!outcome["conclusion"].to_string().contains("pod-hours"));
    }
}

#[tokio::test]
async fn output_of_kubectl_autoscale_is_a_first_run_unless_its_hpa_is_recorded() {
    let env = TestEnv::new("first-hpa").await;
    env.create_workload("Deployment", "web", 0).await;
    let prometheus = fixed_size("shop", 8).await;
    let command = "autoscale deployment web --min=2 --max=10 --dry-run=client -o json";
    let hpa = serde_json::from_str(&env.typed(command, "").await.unwrap()).unwrap();
    let mut hpa = patched(hpa, &json!({"metadata": {"namespace": null}}));
    let (_, converted, _) = mas(&["convert", "-f", "-"], hpa.to_string().as_bytes()).await;
    for manifest in [&hpa, &autoscalers(&converted)[0]] {
        assert_first_run(&replayed(&prometheus, manifest, &["--since=7h"]).await.unwrap(), 61.4);
    }
    hpa["metadata"]["name"] = "stuck".into();
    let outcome = replayed(&prometheus, &hpa, &["--since=7h"]).await.unwrap();
    assert_eq!(outcome["diagnosis"]["problem"], "Mismatch");
}

#[tokio::test]
async fn autoscaler_in_the_cluster_is_a_first_run_as_a_dry_run_or_if_it_is_new() {
    let env = TestEnv::new("first-run").await;
    env.create_workload("Deployment", "web", 8).await;
    let prometheus = fixed_size(&env.namespace, 8).await;
    let page = env.directory.join("page.html");
    let replay = async |mode: &str, target: f64, selection: &str| {
        let manifest = patched(web(target), &json!({"spec": {"mode": mode}}));
        env.typed("apply -f -", &manifest.to_string()).await.unwrap();
        let command = format!(
            "replay {selection} --since=7h -o json --html={} --prometheus={}",
            page.display(),
            prometheus.url()
        );
        let (_, output, errors) = as_admin(&env, &command).await;
        serde_json::from_str::<Value>(&output).expect(&errors)
    };
    assert_first_run(&replay("DryRun", RIGHT_TARGET, "web --suggest").await, 150.0);

    let row = &replay("DryRun", RIGHT_TARGET, "mas").await["autoscalers"][0];
    assert_eq!(row["problem"], "Healthy");
    assert!((row["cost"]["podHours"].as_f64().unwrap() - 56.0).abs() < 0.1, "{row}");
    assert!(
        (35.0..45.0).contains(&row["saving"]["percent"].as_f64().unwrap()),
        "{row}"
    );
    assert_mentions(
        &fs::read_to_string(&page).unwrap(),
        &["recorded 8 replicas", "per Ready pod was 150"],
    );

    let row = &replay("DryRun", 1_000.0, "mas").await["autoscalers"][0];
    assert_eq!(json!([row["severity"], row["saving"]]), json!(["warning", null]));

    // The record is from before the autoscaler existed.
    assert_first_run(
        &replay("Active", RIGHT_TARGET, "web --set=spec.minReplicas=2").await,
        150.0,
    );
}

#[tokio::test]
async fn only_the_time_since_its_creation_is_compared_with_an_autoscaler() {
    let prometheus = fixed_size("shop", 7).await;
    // The load needed 7 replicas only around its peak, four hours ago.
    for (minutes, is_match) in [(400, false), (255, true)] {
        let created = jiff::Timestamp::now() - Duration::from_mins(minutes);
        let applied = json!({"metadata": {"creationTimestamp": created}, "status": {"desiredReplicas": 7}});
        let manifest = patched(web(RIGHT_TARGET), &applied);
        let outcome = replayed(&prometheus, &manifest, &["--since=7h", "--until=190m"])
            .await
            .unwrap();
        assert_eq!(outcome["trust"]["trusted"], is_match, "{}", outcome["conclusion"]);
    }
}

#[tokio::test]
async fn r45_replay_of_a_mistaken_query_suggests_only_the_query_that_is_healthy() {
    let prometheus = fixed_size("shop", 4).await;
    for query in [
        "sum(http_requests_total{app='web'})",
        "avg(rate(http_requests_total[2m]))",
        "avg(sessions)",
    ] {
        let outcome = replayed(
            &prometheus,
            &on_requests(query, RIGHT_TARGET),
            &["--since=7h", "--suggest"],
        )
        .await
        .unwrap();
        let diagnosis = &outcome["diagnosis"];
        let conclusion = outcome["conclusion"].as_str().unwrap();
        println!("{conclusion}");
        assert_eq!(
            json!([diagnosis["problem"], diagnosis["suggestion"], outcome["search"]]),
            json!(["SuspiciousQuery", null, null])
        );
        assert!(conclusion.starts_with(diagnosis["finding"].as_str().unwrap()));
        let (_, corrected) = diagnosis["whatToChange"][0]
            .as_str()
            .unwrap()
            .split_once("and query ")
            .unwrap();
        let corrected = corrected.split(';').next().unwrap();
        let outcome = replayed(&prometheus, &on_requests(corrected, RIGHT_TARGET), &["--since=7h"])
            .await
            .unwrap();
        assert_eq!(outcome["diagnosis"]["problem"], "Healthy");
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r45_replay_accepts_a_query_only_if_its_own_rule_is_silenced() {
    let prometheus = fixed_size("shop", 4).await;
    let queries = [
        ("sum(http_requests_total)", "CounterWithoutRate"),
        ("avg(rate(http_requests_total[2m]))", "UnreachableTarget"),
    ];
    for (query, rule) in queries {
        for (_, silenced) in queries {
            let mut manifest = on_requests(query, RIGHT_TARGET);
            manifest["metadata"]["annotations"] = json!({"metricautoscaler.dev/lint-ignore": silenced});
            let outcome = replayed(&prometheus, &manifest, &["--since=1h"]).await.unwrap();
            let is_reported = outcome["diagnosis"]["problem"] == "SuspiciousQuery";
            assert_eq!(is_reported, silenced != rule, "{query} with {silenced}");
        }
    }
}

#[tokio::test]
async fn r45_replay_takes_a_total_that_often_falls_for_a_gauge() {
    let sessions = |age: Duration| 700.0 - 500.0 * (TAU * age.div_duration_f64(PERIOD)).cos();
    let options = PrometheusOptions::default().with_history("sessions_total", PERIOD, SCRAPE, sessions);
    let prometheus = Prometheus::start(options).await.unwrap();
    let outcome = replayed(
        &prometheus,
        &on_requests("sum(sessions_total)", RIGHT_TARGET),
        &["--since=7h"],
    )
    .await
    .unwrap();
    assert_eq!(outcome["diagnosis"]["problem"], "Healthy");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn suggested_patch_changes_the_right_metric_if_the_spec_sets_data_checks() {
    let prometheus = fixed_size("shop", 8).await;
    let floor = json!({"name": "floor", "prometheus": {"query": "vector(1)"}, "target": {"averageValue": 1}});
    let spec = json!({"dataChecks": "Disabled", "metrics": [floor, web(80.0)["spec"]["metrics"][0]]});
    let mut manifest = patched(web(80.0), &json!({"spec": spec}));
    let before = replayed(&prometheus, &manifest, &["--since=7h", "--capacity=200", "--suggest"])
        .await
        .unwrap();
    println!("{}", before["conclusion"]);
    let patch: json_patch::Patch = serde_json::from_value(before["diagnosis"]["suggestion"]["patch"].clone()).unwrap();
    json_patch::patch(&mut manifest, &patch).unwrap();
    assert_eq!(manifest["spec"]["metrics"][0], floor);
    assert_ne!(manifest["spec"]["metrics"][1], spec["metrics"][1]);
    let after = replayed(&prometheus, &manifest, &["--since=7h"]).await.unwrap();
    let [before, after] = [before, after].map(|outcome| outcome["present"]["podHours"].as_f64().unwrap());
    assert!(after < 0.9 * before, "{after} instead of {before}");
}

#[tokio::test]
async fn sleeping_celery_workers_of_the_guide_are_healthy_and_need_no_other_queue() {
    let mut options = PrometheusOptions::default();
    let mut add = |series: &str, value: &dyn Fn(Duration) -> f64| {
        let series = series.replacen('{', "{namespace='shop',", 1).replace('\'', "\"");
        options = std::mem::take(&mut options).with_history(series, PERIOD, SCRAPE, value);
    };
    // One job runs in the second hour.
    let jobs = |age: Duration| f64::from(u8::from(age.as_secs() / 3_600 == 1));
    let worker = "{worker='celery@worker-5d8f7-bcdfg'}";
    add("redis_key_size{key='celery'}", &|_| 0.0);
    add("redis_key_size{key='unacked'}", &jobs);
    add(
        &format!("flower_worker_number_of_currently_executing_tasks{worker}"),
        &jobs,
    );
    add(&format!("flower_worker_online{worker}"), &jobs);
    add(&format!("flower_task_runtime_seconds_count{worker}"), &counter(jobs));
    let prometheus = Prometheus::start(options).await.unwrap();
    for text in ["queue-celery", "queue-celery-long"]
        .into_iter()
        .flat_map(acceptance::docs::marked)
    {
        let outcome = replayed(&prometheus, &serde_saphyr::from_str(&text).unwrap(), &["--since=7h"])
            .await
            .unwrap();
        let conclusion = outcome["conclusion"].as_str().unwrap();
        assert_eq!(outcome["diagnosis"]["problem"], "Healthy", "{conclusion}");
        assert!(!conclusion.contains("spec.queue"), "{conclusion}");
    }

    let trigger = json!({"type": "redis", "metadata": {"listName": "other", "listLength": "5"}});
    let spec = json!({"scaleTargetRef": {"name": "worker"}, "triggers": [trigger]});
    let keda =
        json!({"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": "worker"}, "spec": spec});
    let errors = replayed(&prometheus, &keda, &["--since=1h"]).await.unwrap_err();
    assert_mentions(&errors, &["redis_key_size", "needs redis_exporter"]);
}
