//! `make bench OF=source`.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::json;

use crate::data::source_load::{HOUR, SCRAPE, forecasting, metric, range_queries, samples_read};
use crate::shared::own_plane;
use crate::test_env::{DEADLINE, TestEnv};

const WORKLOADS: u32 = 50;

/// Backfills fifty workloads of ten pods with the load of four, beside other healthy scrape targets. With `one_job`, a
/// single job scrapes all of them. With `one_down`, one pod of each workload has been down for five minutes.
fn with_fifty_workloads(others: u32, one_job: bool, one_down: bool) -> PrometheusOptions {
    let job = |own: &str| if one_job { "pods".to_owned() } else { own.to_owned() };
    let (age, outage) = (HOUR / 4, Duration::from_mins(5));
    let mut options = PrometheusOptions::default();
    for other in 0..others {
        let up = format!(r#"up{{job="{}",instance="other-{other}:80"}}"#, job("other"));
        options = options.with_history(up, age, Duration::from_mins(4), |_| 1.0);
    }
    for (workload, ordinal) in (0..WORKLOADS).flat_map(|workload| (0..10).map(move |ordinal| (workload, ordinal))) {
        let (app, is_down) = (format!("web{workload}"), one_down && ordinal == 9);
        let labels = format!(
            r#"job="{}",instance="{app}-{ordinal}:80",app="{app}",pod="{app}-{ordinal}""#,
            job(&app)
        );
        let is_up = move |since| f64::from(!is_down || since + outage <= age);
        options = options.with_history(format!("up{{{labels}}}"), age, SCRAPE, is_up);
        let (series, requests) = (format!("http_requests_total{{{labels}}}"), |age: Duration| {
            380.0 * age.as_secs_f64()
        });
        options = if is_down {
            options.with_history_until(series, (age, outage), SCRAPE, requests)
        } else {
            options.with_history(series, age, SCRAPE, requests)
        };
    }
    options
}

/// Starts an operator on such a Prometheus, and returns the samples that each of its first evaluations has read.
async fn samples_of_an_evaluation(env: &mut TestEnv, options: PrometheusOptions) -> f64 {
    let prometheus = Prometheus::start(options).await.unwrap();
    env.proxy = Arc::new(FaultProxy::start(prometheus.address()));
    env.source = Some(env.proxy.url());
    let operator = env.operator().await;
    let evaluations = || {
        let queries = env.proxy.queries().into_iter();
        u32::try_from(queries.filter(|query| query.starts_with("sum(rate(")).count()).unwrap()
    };
    eventually_slowly("four evaluations", DEADLINE, || async {
        evaluations() >= WORKLOADS * 4
    })
    .await;
    env.wait_summary_mentions("web0", &["stabilization window"]).await;
    operator.process.terminate(DEADLINE).await.unwrap();
    samples_read(&prometheus).await / f64::from(evaluations())
}

#[tokio::test]
#[ignore = "takes 8 minutes: make bench OF=source"]
async fn time_of_fifty_waiting_autoscalers_beside_many_other_scrape_targets() {
    let mut env = TestEnv::new("many-targets").await;
    for workload in 0..WORKLOADS {
        env.create_workload("StatefulSet", &format!("web{workload}"), 10).await;
    }
    for app in (0..WORKLOADS).map(|workload| format!("web{workload}")) {
        env.wait_replicas("StatefulSet", &app, 10).await;
        let metrics = [metric(&format!(r#"sum(rate(http_requests_total{{app="{app}"}}[2m]))"#))];
        let window = json!({"scaleDown": {"stabilizationWindowSeconds": 3600}});
        let fields = json!({"metrics": metrics, "behavior": window, "intervalSeconds": 15});
        env.create(&env.beta("StatefulSet", &app, fields)).await;
    }
    let mut factors = Vec::new();
    for (one_job, one_down) in [(false, false), (false, true), (true, false)] {
        let alone = samples_of_an_evaluation(&mut env, with_fifty_workloads(0, one_job, one_down)).await;
        let beside = samples_of_an_evaluation(&mut env, with_fifty_workloads(20_000, one_job, one_down)).await;
        let factor = beside / alone;
        println!(
            "one job: {one_job}, one pod down: {one_down}: an evaluation reads {alone:.0} samples, and {beside:.0} beside 20,000 other scrape targets: {factor:.2} times"
        );
        factors.push(factor);
    }
    assert!(factors.iter().all(|factor| *factor <= 3.0), "{factors:?}");
}

#[tokio::test]
#[ignore = "backfills 13 million samples: make bench OF=source"]
async fn time_of_a_forecast_over_5000_series_with_the_default_limits_of_prometheus() {
    let env = forecasting(5000, PrometheusOptions::default()).await;
    let peak = || {
        let status = std::fs::read_to_string(format!("/proc/{}/status", env.prometheus.server.pid())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() / 1024
    };
    let before = peak();
    let _operator = env.operator().await;
    let reason = eventually_slowly("the history is read", Duration::from_mins(10), || async {
        let mut conditions = env.status("web").await.conditions.into_iter();
        let reason = conditions.find(|condition| condition.type_ == "ForecastAvailable");
        let reason = reason.map(|condition| condition.reason);
        reason.filter(|reason| reason != "LoadingHistory").ok_or("loading")
    })
    .await;
    let (requests, after) = (range_queries(&env), peak());
    println!("{reason} after {requests} range queries; Prometheus peaked at {after} MiB, and at {before} MiB before");
    assert_eq!(reason, "ForecastComputed");
}

/// One namespace has more slow queries and slow histories than the source has slots.
#[tokio::test]
#[ignore = "depends on real timeouts: make bench OF=source"]
async fn time_of_a_neighbors_queries_beside_a_namespace_with_slow_ones() {
    let plane = &own_plane().await;
    let busy = TestEnv::on(plane, "busy").await;
    let mut neighbor = TestEnv::on(plane, "neighbor").await;
    neighbor.proxy.inject_for("slow", Fault::Slow(Duration::from_secs(3)));
    neighbor.proxy.inject_where(
        |request| request.path.ends_with("query_range") && request.query().is_some_and(|query| query.contains("slow")),
        Fault::Slow(Duration::from_secs(55)),
    );
    neighbor.watch_the_cluster().await;
    let operator = neighbor.operator().await;
    for number in 0..20 {
        let name = format!("web-{number}");
        busy.create_workload("Deployment", &name, 1).await;
        let metrics: Vec<_> = (0..8)
            .map(|index| metric(&format!("sum(slow_{number}_{index})")))
            .collect();
        let mut fields = json!({"metrics": metrics, "mode": "DryRun", "intervalSeconds": 15});
        if number == 0 {
            fields["forecast"] = json!({"readyAfterSeconds": 300});
        }
        busy.create(&busy.beta("Deployment", &name, fields)).await;
    }
    operator.wait_evaluations(20).await;

    neighbor.set_load(1000.0).await;
    neighbor.workload("Deployment", "web", 1).await;
    let fields = json!({
        "metrics": [metric(&neighbor.load())], "intervalSeconds": 15, "forecast": {"readyAfterSeconds": 300},
    });
    let began = std::time::Instant::now();
    neighbor.create(&neighbor.beta("Deployment", "web", fields)).await;
    for replicas in 2..=8 {
        neighbor.set_load(1000.0 * f64::from(replicas) - 100.0).await;
        neighbor.wait_wanted("Deployment", "web", replicas).await;
        let status = neighbor.status("web").await;
        assert_eq!(status.current_metrics[0].reading, "Fresh", "{:?}", status.summary);
    }
    let requests = neighbor.proxy.requests().into_iter();
    let own: Vec<_> = requests
        .filter(|request| request.query() == Some(&neighbor.load()))
        .collect();
    let (ranges, queries): (Vec<_>, Vec<_>) = own.iter().partition(|request| request.path.ends_with("query_range"));
    let longest_gap = queries.windows(2).map(|pair| pair[1].at - pair[0].at).max().unwrap();
    let history = ranges.last().map(|request| request.at - began);
    println!(
        "the neighbor sent {} queries in {:.0?}, at most {longest_gap:.0?} apart; its history was read after {history:.0?}",
        queries.len(),
        began.elapsed()
    );
    assert!(longest_gap < Duration::from_secs(27), "an evaluation sent no query");
    assert!(history.is_some_and(|took| took < Duration::from_secs(30)));
}
