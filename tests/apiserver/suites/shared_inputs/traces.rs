//! Runs `kubectl mas replay` on public load traces in a real Prometheus. With `PICTURE=file.svg`, also draws the
//! picture of the forecast's guide.

use std::process::Command;
use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use crate::plugin::{autoscaler, replayed};
use crate::shared::repository;
use crate::test_env::TestEnv;

/// Starts a Prometheus with the first hours of a trace that has a value every minute. The gauge `load` is scaled to a
/// peak of 2,000.
async fn prometheus_with(name: &str, hours: u16) -> Prometheus {
    let file = repository().join("../shared/traces").join(name);
    let text = String::from_utf8(Command::new("gzip").arg("-dc").arg(file).output().unwrap().stdout).unwrap();
    let rows = text.lines().skip(1).take(60 * usize::from(hours));
    let values: Vec<f64> = rows
        .map(|line| line.split_once(',').unwrap().1.parse().unwrap())
        .collect();
    assert!(!values.is_empty(), "cannot read ../shared/traces/{name}");
    let peak = values.iter().copied().fold(0.0, f64::max);
    let load = |age: Duration| {
        let minute = usize::try_from(age.as_secs() / 60).unwrap();
        values[minute.min(values.len() - 1)] * 2_000.0 / peak
    };
    let options = PrometheusOptions::default().with_history(
        "load",
        Duration::from_hours(hours.into()),
        Duration::from_mins(1),
        load,
    );
    Prometheus::start(options).await.unwrap()
}

fn web() -> Value {
    let mut manifest = autoscaler(&json!([{"prometheus": {"query": "load"}, "target": {"averageValue": 70}}]));
    manifest["spec"]["maxReplicas"] = 40.into();
    manifest
}

#[tokio::test]
#[ignore = "needs ../shared: make test-shared"]
async fn suggested_patch_for_a_daily_trace_is_accepted_by_the_api_server() {
    let (env, prometheus) = (
        TestEnv::new("traces").await,
        prometheus_with("crane_00.csv.gz", 8 * 24).await,
    );
    let flags = ["--since=2d", "--suggest", "--ready-after=5m", "--capacity=143"];
    let outcome = replayed(&prometheus, &web(), &flags).await.unwrap();
    let suggestions = outcome["search"]["suggestions"].as_array().unwrap();
    assert!(!suggestions.is_empty(), "{}", outcome["search"]);
    for suggestion in suggestions {
        println!("{}: {} pod-hours", suggestion["settings"], suggestion["podHours"]);
        let patch = format!("patch -f - --local --type=json -o json -p {}", suggestion["patch"]);
        let patched = env.typed(&patch, &web().to_string()).await.unwrap();
        env.typed("create --dry-run=server --validate=strict -f -", &patched)
            .await
            .unwrap();
    }
}

#[tokio::test]
#[ignore = "needs ../shared: make test-shared"]
async fn forecast_removes_most_of_the_overload_of_a_real_day() {
    let prometheus = prometheus_with("crane_00.csv.gz", 7 * 24 + 19).await;
    let picture = std::env::var("PICTURE").map(|file| format!("--svg={file}"));
    let flags = [
        "--since=1d",
        "--set=forecast.readyAfterSeconds=300",
        "--set=metrics[0].target.averageValue=76",
        "--ready-after=5m",
        "--capacity=115",
    ];
    let flags: Vec<&str> = flags.into_iter().chain(picture.as_deref()).collect();
    let outcome = replayed(&prometheus, &web(), &flags).await.unwrap();
    println!("{}", outcome["conclusion"]);
    let [before, after] = ["present", "changed"].map(|run| outcome[run]["shortMinutes"].as_f64().unwrap());
    assert!(after < before / 2.0, "{}", outcome["conclusion"]);
}

#[rstest::rstest]
#[case::healthy("crane_13", json!({"minReplicas": 2}), 250, "Healthy", "")]
#[case::high_minimum("crane_13", json!({"minReplicas": 10}), 700, "MinimumTooHigh", "minReplicas 10")]
#[case::no_window("crane_02", json!({"behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}}), 250, "Flapping", "scaleDown window 0s")]
#[tokio::test]
#[ignore = "needs ../shared: make test-shared"]
async fn week_of_real_load_gets_at_most_one_change(
    #[case] trace: &str,
    #[case] spec: Value,
    #[case] target: u32,
    #[case] problem: &str,
    #[case] change: &str,
) {
    let prometheus = prometheus_with(&format!("{trace}.csv.gz"), 7 * 24).await;
    let mut manifest = crate::plugin::patched(web(), &json!({"spec": spec}));
    manifest["spec"]["metrics"][0]["target"]["averageValue"] = target.into();
    let outcome = replayed(&prometheus, &manifest, &["--since=7d", "--suggest"])
        .await
        .unwrap();
    println!("{}", outcome["conclusion"]);
    let changes = outcome["diagnosis"]["whatToChange"].as_array().unwrap();
    assert_eq!(outcome["diagnosis"]["problem"], problem);
    assert_eq!(changes.len(), usize::from(!change.is_empty()));
    assert!(json!(changes).to_string().contains(change));
}
