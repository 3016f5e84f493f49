//! The forecast (R33) with the real operator, and a real Prometheus that holds a backfilled week.

use std::time::Duration;

use acceptance::docs::marked;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::plugin::{replayed, replica_counts, viewer};
use crate::shared::plane;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

const WEEK: Duration = Duration::from_hours(7 * 24);
const MINUTE: Duration = Duration::from_mins(1);

/// Starts a Prometheus whose `max(load)` has been 100, and 400 for one hour a day. Today that hour would begin `minutes`
/// after the start of this minute, but the live load stays at 100.
async fn with_daily_step(name: &str, minutes: u64) -> TestEnv {
    // Start the control plane before reading the clock.
    plane().await;
    let second = u64::try_from(Timestamp::now().as_second() % 60).unwrap();
    let load = move |age: Duration| {
        let minute = (age.as_secs() + second) / 60 % 1_440;
        if (minutes..minutes + 60).contains(&minute) {
            400.0
        } else {
            100.0
        }
    };
    let options = PrometheusOptions::default().with_history("load{part=\"history\"}", WEEK, MINUTE, load);
    let env = TestEnv::with_prometheus(name, options.with_scrapes_after_history()).await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env
}

fn forecasting(ready_after: u32) -> Value {
    let metric = json!({"name": "load", "prometheus": {"query": "max(load)"}, "target": {"averageValue": 100}});
    json!({"metrics": [metric], "forecast": {"readyAfterSeconds": ready_after}})
}

#[tokio::test]
#[ignore = "waits two minutes for the daily step: make test-extended"]
async fn r33_operator_scales_up_before_a_daily_step_and_a_replay_makes_the_same_change() {
    let env = with_daily_step("forecast-step", 8).await;
    env.create(&env.beta("Deployment", "web", forecasting(300))).await;
    let operator = env.operator().await;
    env.prometheus.add_target("operator", operator.address, &[]).unwrap();
    env.wait_condition("web", "ForecastAvailable", "True", "ForecastComputed")
        .await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.wait_summary_mentions("web", &["forecast 400", "100 now", "300"])
        .await;

    let viewer = viewer(&env).await;
    let command = format!("replay web --since 5m -o json --prometheus {}", env.prometheus.url());
    let outcome = eventually("the change is recorded", DEADLINE, || async {
        let (_, output, errors) = viewer(&command).await;
        let outcome: Value = serde_json::from_str(&output).map_err(|_| errors)?;
        (replica_counts(&outcome["recorded"]) == [1, 4])
            .then_some(outcome)
            .ok_or(output)
    })
    .await;
    assert_eq!(replica_counts(&outcome["present"]), [1, 4], "{outcome}");
    // Both changes happen at the first evaluation of the same minute.
    let minute = |time: Timestamp| time.as_second() / 60;
    let replayed = outcome["present"]["replicas"].as_array().unwrap().last().unwrap()[0].clone();
    let real = env.status("web").await.last_scale_time.unwrap().0;
    assert_eq!(
        minute(serde_json::from_value(replayed).unwrap()),
        minute(real),
        "{outcome}"
    );
}

#[tokio::test]
async fn r33_forecast_survives_a_restart_and_a_failed_history_leaves_scaling_to_the_metric() {
    let env = with_daily_step("forecast-restart", 40).await;
    env.create(&env.beta("Deployment", "web", forecasting(3_600))).await;
    let operator = env.operator_with("operator", &["--export-values"]).await;
    env.wait_wanted("Deployment", "web", 4).await;
    let predicted = |status: &autoscaler_api::Status| status.current_metrics.first()?.prediction.clone();
    assert_eq!(env.wait_status("web", "a forecast", predicted).await, "400");
    assert!((operator.metric("metric_autoscaler_forecast_value", "").await - 400.0).abs() < 0.1);
    operator.wait_evaluations(3).await;
    let range_queries = operator.metric("metric_autoscaler_queries_total", "kind=\"history\"");
    assert!(
        (range_queries.await - 8.0).abs() < 0.1,
        "a week and some hours, a day at a time"
    );

    env.crash(operator).await;
    let fault = Fault::Respond {
        status: 500,
        content_type: "application/json".to_owned(),
        body: json!({"status": "error", "errorType": "internal", "error": "secret"}).to_string(),
    };
    env.proxy
        .inject_where(|request| request.path.ends_with("query_range"), fault);
    let operator = env.operator().await;
    let message = env
        .wait_condition("web", "ForecastAvailable", "False", "HistoryQueryFailed")
        .await;
    assert!(message.contains("500") && !message.contains("secret"), "{message}");
    env.wait_wanted("Deployment", "web", 1).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.proxy.clear();
    env.wait_wanted("Deployment", "web", 4).await;

    env.crash(operator).await;
    env.scale_by_hand("Deployment", "web", 1).await;
    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 4).await;
}

#[tokio::test]
async fn r33_status_says_why_a_metric_has_no_forecast() {
    let env = TestEnv::new("forecast-none").await;
    env.set_load(200.0).await;
    let cpu = json!({"resource": {"name": "cpu", "target": {"averageUtilization": 60}}});
    let young = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    for (name, metric) in [("cpu", cpu), ("young", young)] {
        env.workload("Deployment", name, 1).await;
        let fields = json!({"metrics": [metric], "forecast": {"readyAfterSeconds": 300}});
        env.create(&env.beta("Deployment", name, fields)).await;
    }
    let _operator = env.operator().await;
    let message = env.wait_condition("cpu", "ForecastAvailable", "False", "NoForecastableMetric");
    assert_mentions(&message.await, &["cpu", "PromQL"]);
    env.wait_condition("young", "ForecastAvailable", "False", "NotEnoughHistory")
        .await;
    env.wait_wanted("Deployment", "young", 2).await;
}

/// The series of cAdvisor and kube-state-metrics are backfilled. One pod is not Ready, and one has another owner.
#[tokio::test]
async fn r33_guides_query_forecasts_the_total_cores_of_the_ready_pods() {
    let (mut options, days) = (PrometheusOptions::default(), Duration::from_hours(3 * 24));
    for (pod, ready) in [
        ("web-1-a", 1.0),
        ("web-1-b", 1.0),
        ("web-1-c", 0.0),
        ("web-admin-1-a", 1.0),
    ] {
        let series = |name: &str, more: &str| format!(r#"{name}{{namespace="shop",pod="{pod}",{more}}}"#);
        for container in [r#"container="app""#, r#"container="""#] {
            let usage = series("container_cpu_usage_seconds_total", container);
            options = options.with_history(usage, days, MINUTE / 4, |age| 0.5 * age.as_secs_f64());
        }
        options = options.with_history(
            series("kube_pod_status_ready", r#"condition="true""#),
            days,
            MINUTE,
            move |_| ready,
        );
    }
    let env = TestEnv::with_prometheus("forecast-cpu", options).await;
    let mut fields: Value = serde_saphyr::from_str(&marked("forecast-cpu")[0]).unwrap();
    fields["forecast"] = json!({"readyAfterSeconds": 300});
    let manifest: Value = serde_json::from_str(&env.beta("Deployment", "web", fields.clone())).unwrap();
    let outcome = replayed(&env.prometheus, &manifest, &["--since=10m", "--until=5m"])
        .await
        .unwrap();
    assert_eq!(replica_counts(&outcome["present"]), [4]);

    env.workload("Deployment", "web", 1).await;
    env.create(&env.beta("Deployment", "web", fields)).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "ForecastAvailable", "True", "ForecastComputed")
        .await;
    let cores = env.status("web").await.current_metrics[0].prediction.clone().unwrap();
    assert_eq!(cores, "1");
}
