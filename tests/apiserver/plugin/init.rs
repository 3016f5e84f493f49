//! Tests `kubectl mas init` on a real API server, with each workload's past in a real Prometheus.
//! `suites/init` lets its autoscalers scale.

pub(crate) mod workloads;

use std::fs;
use std::time::Duration;

use acceptance::docs::marked;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use rstest::rstest;
use serde_json::{Value, json};

use self::workloads::{PEAK, REPLICAS, Workload};
use super::{as_admin, hpa, patched, viewer};
use crate::test_env::{TestEnv, assert_contains, assert_mentions};

/// The output of `init`.
pub(crate) struct Printed {
    pub(crate) yaml: String,
    pub(crate) spec: Value,
    pub(crate) report: String,
}

impl Printed {
    pub(crate) fn query(&self) -> &str {
        self.spec["metrics"][0]["prometheus"]["query"]
            .as_str()
            .expect(&self.yaml)
    }

    /// Returns the target value of a query, or the utilization in cores.
    pub(crate) fn target(&self) -> f64 {
        let metric = &self.spec["metrics"][0];
        let value = &metric["target"]["averageValue"];
        let cores = metric["resource"]["target"]["averageUtilization"]
            .as_f64()
            .map(|percent| 0.5 * percent / 100.0);
        cores
            .or(value.as_f64())
            .or_else(|| value.as_str()?.parse().ok())
            .expect(&self.yaml)
    }
}

/// Creates the workload `web`, whose pods request half a core, and its Service.
pub(crate) async fn deploy(env: &TestEnv, kind: &str, replicas: u32) {
    let manifest = env.workload_manifest(kind, "web", replicas);
    env.create(&manifest.replace("image: none", "image: none, resources: {requests: {cpu: 500m}}"))
        .await;
    env.typed("create service clusterip web --tcp=80:8080", "")
        .await
        .unwrap();
    env.wait_replicas(kind, "web", replicas).await;
}

/// Runs `init`, and checks that `lint --strict` and the API server accept its manifest.
pub(crate) async fn init(env: &TestEnv, prometheus: &Prometheus, words: &str) -> Printed {
    let source = format!("--prometheus={}", prometheus.url());
    let (code, yaml, report) = as_admin(env, &format!("init {words} {source}")).await;
    println!("{yaml}{report}");
    assert_eq!(code, 0, "{report}");
    let file = env.directory.join("web.yaml");
    fs::write(&file, &yaml).unwrap();
    let (code, findings, errors) = as_admin(env, &format!("lint --strict -f {} {source}", file.display())).await;
    assert_eq!(code, 0, "{findings}{errors}");
    let stored = env
        .typed("create --dry-run=server --validate=strict -o json -f -", &yaml)
        .await;
    let spec = serde_json::from_str::<Value>(&stored.unwrap()).unwrap()["spec"].take();
    assert_eq!(spec["mode"], "DryRun");
    Printed { yaml, spec, report }
}

/// Deploys a workload, and checks the autoscaler that `init` writes from its past.
pub(crate) async fn right_autoscaler(env: &TestEnv, workload: &Workload) -> Printed {
    deploy(env, workload.kind, REPLICAS).await;
    let prometheus = Prometheus::start(workload.history(&env.namespace)).await.unwrap();
    let printed = init(env, &prometheus, &format!("{}/web", workload.kind.to_lowercase())).await;
    let mut right = workload.cores(workload.right_load);
    if let Some((name, factor)) = workload.right {
        assert_contains(printed.query(), &format!("({name}{{"));
        // The load is lowest now, so health checks and other workloads would show most.
        let load = prometheus.value(printed.query()).await.unwrap() / factor;
        assert!(
            (190.0..215.0).contains(&load),
            "the query returns {load} for a load of 200"
        );
        right = factor * workload.right_load;
    }
    let share = printed.target() / right;
    assert!((0.92..1.03).contains(&share), "{} instead of {right}", printed.target());
    assert_eq!(printed.spec["minReplicas"], 2);
    assert!(printed.spec["maxReplicas"].as_f64().unwrap() >= 1.5 * f64::from(REPLICAS) * PEAK / workload.right_load);
    assert_mentions(
        &printed.report,
        &["recorded 4 replicas", "pod-hours", "kubectl apply -f web.yaml"],
    );
    assert!(!printed.report.contains("spec.queue"));
    printed
}

#[rstest]
#[case::http(workloads::HTTP)]
#[case::grpc(workloads::GRPC)]
#[case::model_server(workloads::MODEL_SERVER)]
#[case::behind_ingress(workloads::BEHIND_INGRESS)]
#[case::without_metrics(workloads::WITHOUT_METRICS)]
#[case::spring(workloads::SPRING)]
#[case::in_mesh(workloads::IN_MESH)]
#[case::behind_traefik(workloads::BEHIND_TRAEFIK)]
#[case::game_server(workloads::GAME_SERVER)]
#[tokio::test]
async fn autoscaler_reads_the_load_and_has_a_tested_target_value(#[case] workload: Workload) {
    right_autoscaler(&TestEnv::new("init").await, &workload).await;
}

#[tokio::test]
async fn flags_choose_another_metric_and_write_the_plot_and_lint_reports_a_wrong_edit() {
    let env = TestEnv::new("init-flags").await;
    deploy(&env, "Deployment", REPLICAS).await;
    let prometheus = Prometheus::start(workloads::GRPC.history(&env.namespace))
        .await
        .unwrap();
    let page = env.directory.join("web.html");
    let other = init(
        &env,
        &prometheus,
        &format!(
            "deploy web --metric=grpc_server_msg_sent_total --html={}",
            page.display()
        ),
    )
    .await;
    assert!((0.92..1.03).contains(&(other.target() / (7.0 * PEAK))));
    assert_mentions(
        &other.report,
        &["grpc_server_handled_total", "follows the load too", "outgoing"],
    );
    assert_contains(&fs::read_to_string(page).unwrap(), "<svg");
    let cpu = init(&env, &prometheus, "web --metric=cpu").await;
    assert_eq!(cpu.spec["metrics"][0]["resource"]["name"], "cpu");

    let source = format!("--prometheus={}", prometheus.url());
    let viewer = viewer(&env).await;
    for (words, cause) in [
        ("web --metric=nothing", "no counter or gauge nothing"),
        ("sts/web", "no StatefulSet web"),
        ("service/web", "cannot be scaled"),
        ("deplyment/web", "no kind deplyment"),
    ] {
        let (code, output, errors) = viewer(&format!("init {words} {source}")).await;
        assert_eq!((code, output.as_str()), (1, ""));
        assert_contains(&errors, cause);
    }

    let (_, yaml, _) = viewer(&format!("init deployments.apps/web {source}")).await;
    let manifest: Value = serde_saphyr::from_str(&yaml).unwrap();
    let written = manifest["spec"]["metrics"][0]["target"]["averageValue"].to_string();
    let with_target =
        |value: &str| yaml.replace(&format!("averageValue: {written}"), &format!("averageValue: {value}"));
    let advised = yaml
        .replace("# ", "")
        .split_whitespace()
        .skip_while(|word| *word != "try")
        .nth(1)
        .unwrap()
        .replace(',', "");
    for (edited, rules) in [
        (with_target(&advised), json!([])),
        (with_target("3000"), json!(["UntestedTarget"])),
        (
            yaml.replace(&format!("namespace=\"{}\", ", env.namespace), ""),
            json!(["SeveralNamespaces"]),
        ),
    ] {
        assert_ne!(edited, yaml);
        let (_, output, errors) = super::mas(&["lint", "-f", "-", "-o", "json", &source], edited.as_bytes()).await;
        let findings: Vec<Value> = serde_json::from_str(&output).expect(&errors);
        assert_eq!(
            findings.iter().map(|it| it["rule"].clone()).collect::<Value>(),
            rules,
            "{output}"
        );
    }
}

#[tokio::test]
async fn without_a_varying_load_it_keeps_the_replicas_or_prints_nothing() {
    let env = TestEnv::new("init-little").await;
    deploy(&env, "Deployment", 3).await;
    env.workload("Deployment", "bare", 1).await;
    for (minutes, cause) in [(0, "no history"), (10, "covers only"), (120, "no requests")] {
        let mut options = PrometheusOptions::default();
        for (name, rate) in [
            ("container_cpu_usage_seconds_total", 0.01),
            ("http_requests_total", 0.0),
        ] {
            let series = workloads::series_of(
                &format!("{name}{{OWN,container='main'}}"),
                &env.namespace,
                "web-5d8f7-bcdfg",
            );
            if minutes > 0 {
                let (ago, scrape) = (Duration::from_mins(minutes), Duration::from_secs(30));
                options = options.with_history(series, ago, scrape, |age| rate * age.as_secs_f64());
            }
        }
        let prometheus = Prometheus::start(options).await.unwrap();
        let printed = init(&env, &prometheus, "deployment/web").await;
        assert_eq!(printed.spec["minReplicas"], 3);
        assert_mentions(&printed.report, &[cause, "only adds replicas"]);
    }
    let (code, output, errors) = as_admin(&env, &format!("init bare --prometheus={}", env.prometheus.url())).await;
    assert_eq!((code, output.as_str()), (1, ""));
    assert_contains(&errors, "request no CPU");
}

#[tokio::test]
async fn existing_autoscaler_is_named_and_never_replaced() {
    let env = TestEnv::new("init-again").await;
    deploy(&env, "Deployment", REPLICAS).await;
    let prometheus = Prometheus::start(workloads::GRPC.history(&env.namespace))
        .await
        .unwrap();
    let old = patched(hpa("web"), &json!({"spec": {"minReplicas": 3, "maxReplicas": 30}}));
    env.typed("create -f -", &old.to_string()).await.unwrap();
    let first = init(&env, &prometheus, "web").await;
    assert_mentions(
        &first.report,
        &["HorizontalPodAutoscaler web", "kubectl mas convert", "remove the other"],
    );
    assert_eq!(
        json!([first.spec["minReplicas"], first.spec["maxReplicas"]]),
        json!([3, 30])
    );

    env.typed("delete hpa web", "").await.unwrap();
    env.typed("apply -f -", &first.yaml.replace("mode: DryRun", "mode: Active"))
        .await
        .unwrap();
    let second = init(&env, &prometheus, "web").await;
    assert_contains(&second.yaml, "name: web-new");
    assert_contains(&second.report, "MetricAutoscaler web");
}

#[tokio::test]
async fn custom_kind_without_recorded_replicas_is_sized_by_its_pods_and_a_worker_is_pointed_to_the_queue() {
    const WORKER: Workload = Workload {
        kind: "StatefulSet",
        series: &[("celery_tasks_total{OWN}", workloads::Value::Counter(0.1))],
        ..workloads::WITHOUT_METRICS
    };
    let env = TestEnv::new("init-kind").await;
    deploy(&env, "StatefulSet", REPLICAS).await;
    let status = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let scale = json!({"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas", "labelSelectorPath": ".status.selector"});
    let version = json!({"name": "v1", "served": true, "storage": true, "subresources": {"scale": scale}, "schema": {"openAPIV3Schema": status}});
    let group = format!("{}.example.com", env.namespace);
    let names = json!({"kind": "Pool", "plural": "pools"});
    let spec = json!({"group": group, "scope": "Namespaced", "names": names, "versions": [version]});
    let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": format!("pools.{group}")}, "spec": spec});
    env.create(&definition.to_string()).await;
    let pool = json!({"apiVersion": format!("{group}/v1"), "kind": "Pool", "metadata": {"name": "jobs"}, "spec": {"replicas": 2}, "status": {"replicas": 2, "selector": "app=web"}}).to_string();
    autoscaler_testkit::wait::eventually("the kind is served", crate::test_env::DEADLINE, || {
        env.typed("create -f -", &pool)
    })
    .await;

    let prometheus = Prometheus::start(WORKER.history(&env.namespace)).await.unwrap();
    let printed = init(&env, &prometheus, &format!("pools.{group}/jobs")).await;
    assert_contains(printed.query(), "web-[0-9]+");
    assert_mentions(&printed.report, &["recorded 4 replicas", "spec.queue"]);
    assert_contains(&printed.yaml, "spec.queue");
}

#[tokio::test]
async fn commands_of_the_readme_lead_from_a_deployment_to_an_active_autoscaler() {
    let env = TestEnv::new("init-readme").await;
    deploy(&env, "Deployment", REPLICAS).await;
    let prometheus = Prometheus::start(workloads::GRPC.history(&env.namespace))
        .await
        .unwrap();
    let [commands] = marked("readme-init").try_into().unwrap();
    env.shell(&format!("export PROMETHEUS_URL={}\n{commands}", prometheus.url()))
        .await;
    assert_eq!(
        env.typed("get mas web -o jsonpath={.spec.mode}", "").await.unwrap(),
        "Active"
    );
}

#[tokio::test]
async fn constant_of_each_pod_is_no_load_although_an_autoscaler_makes_its_sum_follow_one() {
    let env = TestEnv::new("init-constant").await;
    deploy(&env, "StatefulSet", 2).await;
    let mut options = PrometheusOptions::default();
    for ordinal in 0..6_u32 {
        // Pods are added one after another, and removed again.
        let away = Duration::from_mins(40) * ordinal.saturating_sub(1);
        let period = (workloads::PERIOD.saturating_sub(away), away);
        for (name, rate) in [
            ("container_cpu_usage_seconds_total", 0.3),
            ("http_requests_total", 0.2),
            ("connections", 0.0),
        ] {
            let series = workloads::series_of(
                &format!("{name}{{OWN,container='main'}}"),
                &env.namespace,
                &format!("web-{ordinal}"),
            );
            options = options.with_history_until(series, period, Duration::from_secs(30), |age| {
                10.0 + rate * age.as_secs_f64()
            });
        }
    }
    let prometheus = Prometheus::start(options).await.unwrap();
    let printed = init(&env, &prometheus, "sts/web").await;
    assert_eq!(printed.spec["metrics"][0]["resource"]["name"], "cpu");
    assert_contains(&printed.report, "is constant in each pod");
}

#[tokio::test]
async fn peak_before_the_first_recorded_replica_count_is_divided_by_the_pods_that_served_it() {
    let env = TestEnv::new("init-gap").await;
    deploy(&env, "StatefulSet", 2).await;
    let scrape = Duration::from_secs(30);
    let mut options = PrometheusOptions::default();
    for name in ["kube_statefulset_replicas", "kube_statefulset_status_replicas_ready"] {
        let series = format!(r#"{name}{{namespace="{}",statefulset="web"}}"#, env.namespace);
        options = options.with_history(series, Duration::from_hours(1), scrape, |_| 2.0);
    }
    for ordinal in 0..6_u32 {
        let period = (workloads::PERIOD, Duration::from_hours(if ordinal < 2 { 0 } else { 3 }));
        for (name, factor) in [
            ("container_cpu_usage_seconds_total", 0.001),
            ("http_requests_total", 1.0),
        ] {
            let selector = format!("{name}{{OWN,container='main'}}");
            let series = workloads::series_of(&selector, &env.namespace, &format!("web-{ordinal}"));
            // Each pod serves between 20 and 180 requests a second.
            let served = |seconds: f64| 100.0 * seconds + 80.0 * 1_500.0 * (1.0 - (seconds / 1_500.0).cos());
            options = options.with_history_until(series, period, scrape, |age| factor * served(age.as_secs_f64()));
        }
    }
    let printed = init(&env, &Prometheus::start(options).await.unwrap(), "sts/web").await;
    assert!((165.0..=180.0).contains(&printed.target()), "{}", printed.yaml);
}
