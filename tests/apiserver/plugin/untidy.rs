//! Tests the report on autoscalers that are broken, or whose CPU usage is not all load. The series are generated, and
//! `tests/cluster/report.rs` has such cases with the real HPA controller.

use std::cell::Cell;
use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{as_admin, hpa, mas, patched, replayed};
use crate::test_env::{DEADLINE, TestEnv, assert_contains, assert_mentions};

const MINUTES: u64 = 8 * 60;

/// The series and the manifests of one namespace.
#[derive(Default)]
struct Shop {
    options: PrometheusOptions,
    manifests: Vec<Value>,
}

impl Shop {
    /// Adds a series with a sample in each of some minutes. `value` gets the minutes since the first of them.
    fn series(&mut self, series: &str, [from, until]: [u64; 2], value: impl Fn(u64) -> f64) {
        let series = series.replace('{', "{namespace='shop',").replace('\'', "\"");
        let times = (
            Duration::from_mins(MINUTES - from),
            Duration::from_mins(MINUTES - until),
        );
        self.options =
            std::mem::take(&mut self.options)
                .with_history_until(series, times, Duration::from_mins(1), |age| value(age.as_secs() / 60));
    }

    fn pod(&mut self, name: &str, minutes: [u64; 2], request: Option<f64>, cores: impl Fn(u64) -> f64) {
        let labels = format!("pod='{name}',container='app'");
        let used = Cell::new(0.0);
        self.series(
            &format!("container_cpu_usage_seconds_total{{{labels}}}"),
            minutes,
            |minute| used.replace(used.get() + 60.0 * cores(minute)),
        );
        if let Some(request) = request {
            self.series(
                &format!("kube_pod_container_resource_requests{{{labels},resource='cpu'}}"),
                minutes,
                |_| request,
            );
        }
    }

    /// Adds an HPA with a target of 80 percent CPU, and the recorded replica count of its Deployment.
    fn hpa(&mut self, name: &str, [min, max]: [u32; 2], replicas: impl Fn(u64) -> f64) -> &mut Value {
        self.series(
            &format!("kube_deployment_spec_replicas{{deployment='{name}'}}"),
            ALWAYS,
            replicas,
        );
        self.manifests.push(patched(
            hpa(name),
            &json!({"spec": {"minReplicas": min, "maxReplicas": max}}),
        ));
        self.manifests.last_mut().unwrap()
    }
}

const ALWAYS: [u64; 2] = [0, MINUTES];

/// In most workloads, one pod has the whole usage.
fn shop() -> Shop {
    let mut shop = Shop::default();
    let message = "missing request for cpu in container proxy";
    let condition =
        json!({"type": "ScalingActive", "status": "False", "reason": "FailedGetResourceMetric", "message": message});
    shop.hpa("sidecar", [2, 20], |_| 2.0)["status"] = json!({"conditions": [condition]});
    shop.pod("sidecar-b-bbbbb", ALWAYS, Some(0.5), |minute| {
        if minute < 160 { 0.5 } else { 3.0 }
    });

    shop.hpa("no-request", [2, 20], |_| 2.0);
    shop.pod("no-request-b-bbbbb", ALWAYS, None, |_| 3.0);
    let template = json!({"spec": {"containers": [{"name": "app"}]}});
    shop.manifests
        .push(json!({"kind": "Deployment", "metadata": {"name": "no-request"}, "spec": {"template": template}}));

    shop.series("up{job='web'}", ALWAYS, |_| 1.0);
    shop.series("requests{app='web'}", ALWAYS, |_| 700.0);
    shop.series("requests{app='old'}", [0, 120], |_| 300.0);
    for (name, query, ignores) in [
        ("renamed", "sum(requests{app='old'})", "true"),
        ("misspelt", "sum(requests{app='wbe'})", "true"),
        (
            "misspelt-with-a-default",
            "sum(requests{app='wbe'}) or vector(0)",
            "true",
        ),
        (
            "misspelt-and-held-with-a-name-that-is-too-long-for-the-table",
            "requests{app='wbe'}",
            "false",
        ),
    ] {
        let trigger = json!({"type": "prometheus", "metadata": {"query": query, "threshold": "100", "ignoreNullValues": ignores}});
        let spec = json!({"scaleTargetRef": {"name": name}, "minReplicaCount": 4, "triggers": [trigger]});
        *shop.hpa(name, [4, 20], |_| 4.0) = json!({"kind": "ScaledObject", "metadata": {"name": name}, "spec": spec});
    }

    shop.hpa("tiny", [2, 10], |_| 10.0);
    shop.pod("tiny-b-bbbbb", ALWAYS, Some(0.01), |minute| {
        if minute < 300 { 0.28 } else { 0.6 }
    });

    for (name, request) in [("large-when-idle", 0.1), ("limited-always", 0.3)] {
        shop.hpa(name, [2, 10], |_| 10.0);
        shop.pod(&format!("{name}-b-bbbbb"), ALWAYS, Some(request), |minute| {
            if minute < 300 { 3.0 } else { 5.0 }
        });
    }

    shop.hpa("lowered", [2, 8], |minute| if minute < 200 { 2.0 } else { 6.0 });
    shop.pod("lowered-b-bbbbb", [0, 200], Some(1.0), |_| 1.15);
    shop.pod("lowered-c-bbbbb", [200, MINUTES], Some(0.25), |_| 1.15);

    shop.hpa("singleton", [1, 1], |_| 1.0);
    shop.pod("singleton-b-bbbbb", ALWAYS, Some(0.5), |minute| {
        if minute < 300 { 0.2 } else { 0.75 }
    });

    shop.hpa("raised", [2, 8], |minute| if minute < 207 { 8.0 } else { 5.0 });
    shop.pod("raised-b-bbbbb", [0, 200], Some(0.1), |_| 1.9);
    shop.pod("raised-c-bbbbb", [200, MINUTES], Some(0.5), |_| 1.9);

    // Every two hours, a rollout replaces five pods, which then use 1.5 more cores for three minutes.
    shop.hpa("jvm", [3, 12], |minute| {
        if minute >= 120 && minute % 120 < 9 { 12.0 } else { 5.0 }
    });
    shop.hpa("limited", [3, 5], |_| 5.0);
    for (hash, from) in [('b', 0), ('c', 120), ('d', 240), ('f', 360)] {
        for pod in 4..9 {
            let start_up = |minute| if minute < 3 { 1.5 } else { 0.0 };
            let minutes = [from, from + 120];
            shop.pod(&format!("jvm-{hash}-bbbb{pod}"), minutes, Some(0.5), |minute| {
                0.38 + start_up(minute)
            });
            let load = if from < 240 { 0.38 } else { 0.64 };
            shop.pod(&format!("limited-{hash}-bbbb{pod}"), minutes, Some(0.5), |minute| {
                load + start_up(minute)
            });
        }
    }
    shop
}

/// With `PAGE=file.html`, also writes the page.
#[tokio::test]
async fn only_real_limits_among_untidy_autoscalers_get_a_patch() {
    let Shop { options, manifests } = shop();
    let prometheus = Prometheus::start(options).await.unwrap();
    let list = json!({"kind": "List", "items": manifests});
    let page = std::env::var("PAGE").map_or(String::new(), |file| format!(" --html={file}"));
    let command = format!(
        "replay -f - -n shop --since=7h --core-hour-price=0.04 --gib-hour-price=0.005 --prometheus={}{page}",
        prometheus.url()
    );
    let (_, table, errors) = mas(&command.split(' ').collect::<Vec<_>>(), list.to_string().as_bytes()).await;
    println!("{table}{errors}");
    assert!(table.lines().all(|line| line.chars().count() <= 120));
    // The share depends on where in a minute the replay begins.
    let sidecar = table.lines().find(|line| line.contains("sidecar")).unwrap();
    assert!(sidecar.contains("76%") || sidecar.contains("77%"), "{sidecar}");
    for name in ["so/misspelt ", "so/renamed "] {
        let row = table.lines().find(|line| line.contains(name)).unwrap();
        assert!(!row.contains('%'), "{row}");
    }

    // The heading has the period with data, not the one that was asked for.
    let command = format!("replay -f - -n shop --since=3d --prometheus={}", prometheus.url());
    let (_, longer, _) = mas(&command.split(' ').collect::<Vec<_>>(), list.to_string().as_bytes()).await;
    let asked = jiff::Timestamp::now() - Duration::from_hours(72);
    assert!(
        longer.contains("Replayed") && !longer.contains(&asked.strftime("from %F").to_string()),
        "{longer}"
    );

    let fleet = replayed(&prometheus, &list, &["--since=7h", "--suggest"])
        .await
        .unwrap();
    let rows = fleet["autoscalers"].as_array().unwrap();
    assert_eq!(rows.len(), 14);
    for row in rows {
        let (severity, problem, cause) = match row["name"].as_str().unwrap() {
            "sidecar" => ("critical", "NotScaling", "container proxy"),
            "no-request" => ("critical", "NotScaling", "Container app requests no cpu"),
            "tiny" => ("critical", "AlwaysAboveTarget", "28m"),
            "limited" => ("critical", "LimitedByMaximum", "up to 8 replicas"),
            "singleton" => ("warning", "FixedSize", "overloaded"),
            "large-when-idle" => ("critical", "AlwaysAboveTarget", "300m"),
            "limited-always" => ("critical", "LimitedByMaximum", "CPU request"),
            "renamed" => ("warning", "NotScaling", "no series since"),
            "raised" | "lowered" | "jvm" => ("ok", "Healthy", ""),
            _ => ("warning", "NotScaling", "never had a series"),
        };
        assert_eq!([&row["severity"], &row["problem"]], [severity, problem], "{row}");
        assert_contains(row["finding"].as_str().unwrap(), cause);
        assert_eq!(row["yaml"].is_string(), problem == "LimitedByMaximum", "{row}");
        assert!(
            severity != "ok" || row["recordedShortMinutes"].as_f64().unwrap() < 20.0,
            "{row}"
        );
    }
    assert_eq!(fleet["totals"]["savedPodHours"], 0.0);
    assert_eq!(fleet["totals"]["severities"]["critical"], 6);
}

/// Before its series existed, the query returns 0, which would look like idle pods.
#[tokio::test]
async fn default_value_before_the_first_series_gives_no_saving() {
    let mut shop = Shop::default();
    shop.series("requests{app='web'}", ALWAYS, |_| 780.0);
    let prometheus = Prometheus::start(shop.options).await.unwrap();
    let trigger =
        json!({"type": "prometheus", "metadata": {"query": "sum(requests) or vector(0)", "threshold": "100"}});
    let spec = json!({"scaleTargetRef": {"name": "web"}, "minReplicaCount": 8, "triggers": [trigger]});
    let object = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
    let outcome = replayed(&prometheus, &object, &["--since=2d"]).await.unwrap();
    assert_eq!(outcome["diagnosis"]["problem"], "Healthy", "{}", outcome["diagnosis"]);
    assert!((470.0..490.0).contains(&outcome["present"]["minutes"].as_f64().unwrap()));
}

#[tokio::test]
async fn scaled_object_whose_hpa_cannot_read_its_metric_is_not_scaling() {
    let mut shop = Shop::default();
    shop.series("requests{app='web'}", ALWAYS, |_| 780.0);
    let prometheus = Prometheus::start(shop.options).await.unwrap();
    let trigger = json!({"type": "prometheus", "metadata": {"query": "sum(requests)", "threshold": "100"}});
    let spec = json!({"scaleTargetRef": {"name": "web"}, "triggers": [trigger]});
    let object = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
    let owner = json!({"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "name": "web"});
    let condition = json!({"type": "ScalingActive", "status": "False", "reason": "FailedGetExternalMetric"});
    let failing = json!({"metadata": {"name": "keda-hpa-web", "ownerReferences": [owner]}, "status": {"conditions": [condition]}});
    let list = json!({"kind": "List", "items": [object, patched(hpa("web"), &failing)]});
    let outcome = replayed(&prometheus, &list, &["--since=2h"]).await.unwrap();
    assert_eq!(outcome["diagnosis"]["problem"], "NotScaling", "{outcome}");
    assert_contains(
        outcome["diagnosis"]["finding"].as_str().unwrap(),
        "FailedGetExternalMetric",
    );
}

#[tokio::test]
async fn budgets_and_targets_are_read_from_the_cluster_if_the_user_may() {
    let options =
        PrometheusOptions::default().with_history("idle", Duration::from_hours(2), Duration::from_mins(1), |_| 1.0);
    let env = TestEnv::with_prometheus("budgets", options).await;
    let metrics = json!([{"prometheus": {"query": "idle"}, "target": {"averageValue": 10}}]);
    for (name, replicas) in [
        ("guarded", Some(3)),
        ("plain", Some(3)),
        ("stopped", Some(0)),
        ("deleted", None),
    ] {
        env.create(&env.beta(
            "Deployment",
            name,
            json!({"minReplicas": 3, "intervalSeconds": 15, "metrics": metrics}),
        ))
        .await;
        if let Some(replicas) = replicas {
            env.create_workload("Deployment", name, replicas).await;
        }
    }
    env.shell(
        "kubectl create poddisruptionbudget guard --selector=app=guarded --min-available=2
        kubectl create role few --verb=list --resource=metricautoscalers
        kubectl create rolebinding few --role=few --user=few",
    )
    .await;
    let command = format!("replay --since=1h -o csv --prometheus={}", env.prometheus.url());
    let row = |csv: &str, name: &str| {
        csv.lines()
            .find(|line| line.contains(&format!("mas/{name}")))
            .map(str::to_owned)
    };
    let (_, csv, _) = as_admin(&env, &command).await;
    for (name, terms) in [
        ("guarded", ["healthy", "PodDisruptionBudget guard"]),
        ("plain", ["saving", "3 -> 2"]),
        ("stopped", ["stopped or paused", "0"]),
        ("deleted", ["critical", "does not exist"]),
    ] {
        assert_mentions(&row(&csv, name).unwrap(), &terms);
    }
    assert!(!csv.contains("check that the new minimum"), "{csv}");

    let guarded = eventually("the user may list autoscalers", DEADLINE, || async {
        row(&as_admin(&env, &format!("{command} --as=few")).await.1, "guarded")
    });
    assert_mentions(
        &guarded.await,
        &["3 -> 2", "PodDisruptionBudgets", "could not be listed"],
    );
}
