//! Compares `replay --suggest` with the HPA's defaults on real traces. Produces the table in `docs/guide/replay.md`.
//!
//! The load between two points of a trace is interpolated linearly, and one pod handles a tenth of the peak load. The
//! full traces take minutes; run them with `make replay-numbers`.

use std::process::Command;
use std::time::{Duration, Instant};

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::{autoscaler, replayed};
use crate::shared::repository;
use crate::test_env::TestEnv;

const TRACES: [&str; 3] = ["elb_requests.csv", "taxi_passengers.csv", "worldcup98_requests.csv.gz"];

/// Reads a trace as pairs of seconds since the first point and load. Returns `None` if the file is missing or empty.
fn points(name: &str) -> Option<Vec<(f64, f64)>> {
    let file = repository().join("../shared/traces").join(name);
    let read = Command::new("gzip").arg("-dcf").arg(file).output().unwrap();
    let text = String::from_utf8(read.stdout).unwrap();
    let rows = text.lines().skip(1).filter_map(|line| line.split_once(','));
    let rows: Vec<(DateTime, f64)> = rows
        .map(|(time, load)| (time.parse().unwrap(), load.parse().unwrap()))
        .collect();
    let first = rows.first()?.0;
    Some(
        rows.iter()
            .map(|(time, load)| (time.duration_since(first).as_secs_f64(), *load))
            .collect(),
    )
}

fn interpolate(points: &[(f64, f64)], time: f64) -> f64 {
    let next = points
        .partition_point(|point| point.0 < time)
        .clamp(1, points.len() - 1);
    let ((begins, from), (ends, to)) = (points[next - 1], points[next]);
    from + (to - from) * (time - begins) / (ends - begins)
}

#[tokio::test]
#[ignore = "needs ../shared"]
async fn shared_inputs_suggestions_hold_on_the_held_out_third_of_each_trace() {
    let is_whole = std::env::var_os("ALL_TRACES").is_some();
    if !is_whole {
        println!(
            "replaying only the first three days of {}; set ALL_TRACES=1 for all traces",
            TRACES[0]
        );
    }
    let env = TestEnv::new("traces").await;
    for name in &TRACES[..if is_whole { 3 } else { 1 }] {
        let mut points = points(name).unwrap_or_else(|| panic!("cannot read ../shared/traces/{name}"));
        points.retain(|(time, _)| is_whole || *time <= 3.0 * 86_400.0);
        let length = Duration::from_secs_f64(points[points.len() - 1].0);
        let load = |age: Duration| interpolate(&points, age.as_secs_f64());
        let options = PrometheusOptions::default().with_arg("--storage.tsdb.retention.time=1y");
        let prometheus = Prometheus::start(options.with_history("load", length, Duration::from_secs(15), load))
            .await
            .unwrap();
        let peak = points.iter().map(|point| point.1).fold(0.0, f64::max);
        let manifest = autoscaler(
            &json!([{"prometheus": {"query": "load"}, "target": {"averageValue": (peak / 10.0).to_string()}}]),
        );
        let timed = async |flags: &[&str]| {
            let began = Instant::now();
            (replayed(&prometheus, &manifest, flags).await.unwrap(), began.elapsed())
        };
        let (_, two_weeks) = timed(&["--since=14d"]).await;
        let (outcome, searched) = timed(&["--suggest", &format!("--since={}s", length.as_secs())]).await;
        let search = &outcome["search"];
        println!(
            "{name}: two weeks in {two_weeks:.1?}; {} settings in {searched:.0?}",
            search["tried"]
        );
        show("defaults", &search["present"]);
        for list in ["suggestions", "rejected"] {
            search[list].as_array().unwrap().iter().for_each(|run| show(list, run));
        }
        assert_ne!(search["suggestions"], json!([]));
        let patch = format!(
            "patch -f - --local --type=json -o json -p {}",
            search["suggestions"][0]["patch"]
        );
        let patched = env.typed(&patch, &manifest.to_string()).await.unwrap();
        env.typed("create --dry-run=server --validate=strict -f -", &patched)
            .await
            .unwrap();
    }
}

#[expect(clippy::print_stdout, reason = "the printed table is the result of this test")]
fn show(title: &str, run: &Value) {
    let [hours, short, flaps] = ["podHours", "shortMinutes", "flaps"].map(|name| run[name].as_f64().unwrap());
    println!(
        "  {title:12} {hours:8.1} pod-hours {short:7.0} short minutes {flaps:5} flaps  {}",
        run["settings"]
    );
}
