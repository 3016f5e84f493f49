//! The time from a tripled request rate to enough replicas, beside the real HPA controller and prometheus-adapter.
//!
//! Both autoscalers read the same query every 15 s. A pod is a scrape target as soon as it runs, and never saturates.
//! The times end with the request for the replicas, so they do not include the start of the last pods. With slow
//! scrapes, the median of seven runs is uncertain by a factor of two.

use std::time::Duration;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::metrics_api::start_prometheus_adapter;
use futures::future::{join, join_all};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::monitored::MonitoredNamespace;
use super::service::{REQUESTS, Service};
use crate::test_env::mentions;

const README_RANGE: &str = "2m";
/// The number of runs of each case. Their load steps are spread evenly over one scrape interval.
const PHASES: u32 = 7;
/// The fewest replicas that carry the load of 9 within the tolerance.
const ENOUGH: u32 = 8;

/// The time at which the autoscaler is created. The longest range is full by then, so the HPA does not scale down.
const CREATION: Duration = Duration::from_secs(330);
const FIRST_STEP: Duration = Duration::from_mins(7);
const END: Duration = Duration::from_mins(15);

#[derive(Debug, Clone, Copy)]
struct Case {
    range: &'static str,
    scrape: Duration,
    /// The time that we aim for. It is only printed, because a busy machine could miss it.
    aim: Option<Duration>,
}

impl Case {
    fn new(range: &'static str, scrape_seconds: u64, aim_seconds: Option<u64>) -> Self {
        Self {
            range,
            scrape: Duration::from_secs(scrape_seconds),
            aim: aim_seconds.map(Duration::from_secs),
        }
    }
}

#[derive(Debug)]
struct Outcome {
    /// The time from the load step until enough replicas were requested.
    time: Duration,
    counts: Vec<u32>,
    /// The messages of the changes' events.
    events: Vec<String>,
}

fn with_range(text: &str, range: &str) -> String {
    let original = format!("[{README_RANGE}]");
    assert!(text.contains(&original), "the README no longer uses {original}");
    text.replace(&original, &format!("[{range}]"))
}

fn our_manifest(service: &Service<'_>, range: &str) -> String {
    with_range(&service.readme_autoscaler().to_string(), range)
}

fn hpa_manifest(service: &Service<'_>, range: &str) -> String {
    let ours = service.readme_autoscaler();
    let spec = &ours["spec"];
    let external = json!({
        "metric": {"name": format!("requests_{range}"), "selector": {"matchLabels": {"app": service.name}}},
        "target": {"type": "AverageValue", "averageValue": spec["metrics"][0]["target"]["averageValue"]},
    });
    let hpa = json!({
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": ours["metadata"],
        "spec": {
            "scaleTargetRef": spec["scaleTargetRef"], "maxReplicas": spec["maxReplicas"],
            "metrics": [{"type": "External", "external": external}],
        },
    });
    hpa.to_string()
}

/// Returns the adapter's rule that serves the README's query with this range.
fn adapter_rule(range: &str) -> Value {
    let spec = spec_of(&marked("readme-autoscaler"), "default");
    let query = with_range(spec["metrics"][0]["prometheus"]["query"].as_str().unwrap(), range);
    json!({
        "seriesQuery": REQUESTS,
        "resources": {"overrides": {"namespace": {"resource": "namespace"}}},
        "name": {"as": format!("requests_{range}")},
        "metricsQuery": query.replace(r#"namespace="default", app="web""#, "<<.LabelMatchers>>"),
    })
}

/// Runs all phases of a case, and returns their outcomes, the quickest first.
async fn measure(
    monitored: &MonitoredNamespace,
    case: Case,
    manifest: fn(&Service<'_>, &str) -> String,
) -> Vec<Outcome> {
    let run = async |phase: u32| {
        let service = Service::start(monitored, 3, case.scrape).await;
        let manifest = manifest(&service, case.range);
        service.serve_until(CREATION).await;
        monitored.env.create(&manifest).await;
        service.serve_until(FIRST_STEP + case.scrape * phase / PHASES).await;
        assert_eq!(service.counts(), [3], "{manifest}");
        service.set_load_of(9);
        let step = Instant::now();
        service.serve_until(END).await;
        let counts = service.counts();
        let Some(reached) = service.reached(ENOUGH) else {
            panic!("{case:?}: only {counts:?} replicas with {manifest}");
        };
        let events = monitored.env.events(&service.name, "SuccessfulRescale").await;
        Outcome {
            time: reached - step,
            counts,
            events: events.into_iter().filter_map(|event| event.message).collect(),
        }
    };
    let mut outcomes = join_all((0..PHASES).map(run)).await;
    outcomes.sort_by_key(|outcome| outcome.time);
    outcomes
}

/// Formats the median, the minimum and the maximum of sorted outcomes.
fn times(outcomes: &[Outcome]) -> String {
    let [median, min, max] = [outcomes.len() / 2, 0, outcomes.len() - 1].map(|at| outcomes[at].time.as_secs_f64());
    format!("{median:.0} s ({min:.0} to {max:.0})")
}

#[tokio::test]
#[ignore = "takes a quarter of an hour: make bench OF=reaction"]
async fn time_of_a_scale_up_on_a_tripled_request_rate() {
    let cases = [
        Case::new("5m", 15, None),
        Case::new(README_RANGE, 15, Some(135)),
        Case::new("1m", 15, Some(75)),
        Case::new(README_RANGE, 30, Some(135)),
        Case::new(README_RANGE, 60, Some(135)),
    ];
    let rules = ["5m", README_RANGE, "1m"].map(adapter_rule);
    // The testkit waits for both APIs of the adapter, which serves only those that have rules.
    let rules = json!({"rules": rules, "externalRules": rules}).to_string();
    let monitored = MonitoredNamespace::start(None).await;
    let _adapter = start_prometheus_adapter(&monitored.env.plane, &monitored.store.url(), &rules)
        .await
        .unwrap();
    let compare = |case| {
        join(
            measure(&monitored, case, our_manifest),
            measure(&monitored, case, hpa_manifest),
        )
    };
    let results = join_all(cases.map(compare)).await;

    println!("\n| range | scrapes every | this operator | the HPA | aim |\n|---|--:|--:|--:|---|");
    for (Case { range, scrape, aim }, (ours, hpa)) in cases.iter().zip(&results) {
        let aim = aim.map_or_else(String::new, |aim| {
            let met = ours.iter().filter(|outcome| outcome.time <= aim).count();
            format!("{} s, met in {met} of {PHASES} runs", aim.as_secs())
        });
        println!(
            "| `[{range}]` | {} s | {} | {} | {aim} |",
            scrape.as_secs(),
            times(ours),
            times(hpa)
        );
    }
    println!("load average: {}", std::fs::read_to_string("/proc/loadavg").unwrap());

    for (case, (ours, _)) in cases.iter().zip(&results) {
        for Outcome { counts, events, .. } in ours {
            assert!(
                counts.is_sorted() && counts.last() <= Some(&9),
                "{case:?}: {counts:?}: {events:#?}"
            );
            assert_eq!(events.len(), counts.len() - 1, "{case:?}: {counts:?}: {events:#?}");
            let has_right_advice = |event: &String| match case.range {
                "5m" => mentions(event, &["[5m]", "15", "[1m]"]),
                _ => !event.contains("m]"),
            };
            assert!(events.iter().all(has_right_advice), "{case:?}: {events:#?}");
        }
        println!("[{}] at {:?}: {}", case.range, case.scrape, ours[0].events[0]);
    }
}
