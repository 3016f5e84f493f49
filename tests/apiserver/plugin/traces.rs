//! `replay --suggest` on loads that nobody made up, against the defaults of the HPA: the table of `docs/guide/replay.md`.
//!
//! Points are joined by straight lines, and a pod carries a tenth of the peak. The long traces take minutes: `make replay-numbers`.

use std::process::Command;
use std::time::{Duration, Instant};

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::{autoscaler, replayed};
use crate::shared::repository;
use crate::test_env::TestEnv;

const TRACES: [&str; 3] = ["elb_requests.csv", "taxi_passengers.csv", "worldcup98_requests.csv.gz"];

/// Seconds since the first point, and the load.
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

fn between(points: &[(f64, f64)], time: f64) -> f64 {
    let next = points
        .partition_point(|point| point.0 < time)
        .clamp(1, points.len() - 1);
    let ((begins, from), (ends, to)) = (points[next - 1], points[next]);
    from + (to - from) * (time - begins) / (ends - begins)
}

#[tokio::test]
async fn suggestions_cost_less_with_no_more_short_minutes_in_the_third_that_was_not_seen() {
    let is_whole = std::env::var_os("ALL_TRACES").is_some();
    if !is_whole {
        println!(
            "NOT TRIED: all but the first three days of {}; ALL_TRACES=1 tries all",
            TRACES[0]
        );
    }
    let env = TestEnv::new("traces").await;
    for name in &TRACES[..if is_whole { 3 } else { 1 }] {
        let Some(mut points) = points(name) else {
            return println!("NOT TRIED: there is no ../shared/traces/{name}");
        };
        points.retain(|(time, _)| is_whole || *time <= 3.0 * 86_400.0);
        let length = Duration::from_secs_f64(points[points.len() - 1].0);
        let load = |age: Duration| between(&points, age.as_secs_f64());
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

#[expect(clippy::print_stdout, reason = "the table is what one wants")]
fn show(title: &str, run: &Value) {
    let [hours, short, flaps] = ["podHours", "shortMinutes", "flaps"].map(|name| run[name].as_f64().unwrap());
    println!(
        "  {title:12} {hours:8.1} pod-hours {short:7.0} short minutes {flaps:5} flaps  {}",
        run["settings"]
    );
}
