//! `make bench OF=latency` prints the times and the peaks. The HPA itself does not run: its formula is this operator
//! without the cap, and with `dataChecks: Disabled`. The limit on each step was designed on these loads, whose needs
//! are close to a doubling. Depending on the moment of a scrape, any run can need one more doubling.

use crate::scaling::latency::service::{Curve, Outcome, Service, load_of};
use crate::scaling::latency::{CALM, SLIGHT_OVERLOAD, latency_alone};
use acceptance::docs::{marked, spec_of};
use futures::future::{join, join_all};
use serde_json::json;

/// The behavior of the pods during a measured rise.
#[derive(Debug, Clone, Copy)]
enum Pods {
    Healthy,
    Slow,
    SlowAfterSmallStep,
    OneByOne,
    OldOneFails,
    NewOneNeverStarts,
}

async fn measure((curve, needed, range, pods): (Curve, u32, &str, Pods), checks: &str) -> Outcome {
    let mut spec = latency_alone(range);
    spec["dataChecks"] = json!(checks);
    let mut service = Service::start(curve, 15, CALM, &spec).await;
    match pods {
        Pods::Healthy => {}
        Pods::OneByOne => service.spacing = 2,
        Pods::Slow => service.startup = 12,
        Pods::SlowAfterSmallStep => {
            service.startup = 12;
            service.rate = SLIGHT_OVERLOAD;
            service.serve_until(async |it| it.replicas() > 3).await;
            service.reset_outcome();
        }
        Pods::OldOneFails => {
            service.rate = load_of(needed);
            service.serve_until(async |it| it.replicas() > 3).await;
            service.fail_old_pod().await;
        }
        Pods::NewOneNeverStarts => service.stuck = 3..4,
    }
    service.serve(needed).await;
    service.outcome
}

#[tokio::test]
#[ignore = "takes 25 minutes: make bench OF=latency"]
async fn time_of_a_scale_up_on_latency() {
    let mut cases = vec![
        (Curve::Linear, 6, "[5m]", Pods::Healthy),
        (Curve::Linear, 14, "[5m]", Pods::Healthy),
        (Curve::Steep, 6, "[5m]", Pods::Healthy),
        (Curve::Steep, 14, "[5m]", Pods::Healthy),
        (Curve::Steep, 14, "[5m]", Pods::Slow),
        (Curve::Steep, 14, "[5m]", Pods::SlowAfterSmallStep),
        (Curve::Steep, 14, "[5m]", Pods::OneByOne),
    ];
    for range in ["[5m]", "[1m]"] {
        cases.push((Curve::Steep, 6, range, Pods::SlowAfterSmallStep));
        cases.push((Curve::Steep, 12, range, Pods::OldOneFails));
        cases.push((Curve::Steep, 6, range, Pods::NewOneNeverStarts));
    }
    let compare = async |case| {
        let (ours, plain) = Box::pin(join(measure(case, "Enabled"), measure(case, "Disabled"))).await;
        println!("{case:?}: {ours:.0?}\n  with the formula of the HPA: {plain:.0?}");
        let is_as_promised = match case {
            (_, 6, _, Pods::SlowAfterSmallStep) => ours.seconds_until(6) <= 90 && ours.peak() <= 9,
            // The step after the first 6 or 7 replicas must not wait for the timer's five minutes.
            (.., Pods::OldOneFails) => ours.seconds_until(8) - ours.seconds_until(6) <= 150,
            // Seven replicas have six Ready pods, so no step may follow.
            (.., Pods::NewOneNeverStarts) => ours.counts().iter().filter(|count| **count >= 7).count() == 1,
            _ => true,
        };
        is_as_promised && ours.peak() < plain.peak()
    };
    assert_eq!(join_all(cases.into_iter().map(compare)).await, [true; 13]);
}

#[tokio::test]
#[ignore = "takes 20 minutes: make bench OF=latency"]
async fn time_of_a_scale_up_on_latency_with_the_guides_manifest() {
    /// The pods, the needed pods and the unready ones for a fifth more load.
    const SMALL_RISE: (u32, u32, u32) = (8, 10, 0);
    let guide = spec_of(&marked("latency"), "shop");
    let mut without_ingress = guide.clone();
    without_ingress["metrics"].as_array_mut().unwrap().remove(0);
    without_ingress["maxReplicas"] = json!(20);
    without_ingress.as_object_mut().unwrap().remove("maxReplicasFrom");
    let mut formula = guide.clone();
    formula.as_object_mut().unwrap().remove("maxReplicasFrom");
    formula["dataChecks"] = json!("Disabled");

    let compare = async |(pods, needed, unready): (u32, u32, u32), scrape: u32| {
        let is_small = (pods, needed, unready) == SMALL_RISE;
        let (calm, busy) = if is_small {
            // Nearer to saturation, the result can pass twice the target value before the first new pod is Ready.
            (380.0, 456.0)
        } else {
            (CALM / 3.0 * f64::from(pods), load_of(needed))
        };
        let measure = async |spec| {
            let mut service = Service::with_pods(pods, Curve::Saturating, scrape.into(), calm, spec).await;
            service.startup = 30 / scrape;
            for _ in 0..unready {
                service.fail_old_pod().await;
            }
            service.serve_rate(busy).await;
            (service.outcome.seconds_until(needed + unready), service.outcome.peak())
        };
        let results = join_all([&guide, &formula, &without_ingress].map(measure)).await;
        println!("{pods} to {needed} pods, {unready} unready, scrapes every {scrape} s: {results:?}");
        let ((seconds, peak), (seconds_of_formula, _)) = (results[0], results[1]);
        // A step can grow to twice the Ready pods while others start, but a small rise must stay below the cap.
        let most = if is_small { 2 * pods } else { 2 * needed };
        seconds <= seconds_of_formula + 90 && peak <= most
    };
    println!("(seconds, peak) for the guide, the formula of the HPA, and the guide without the ingress");
    let rises = [SMALL_RISE, (3, 6, 0), (3, 14, 0), (3, 14, 2), (10, 14, 5)].into_iter();
    let runs = rises.flat_map(|rise| [compare(rise, 15), compare(rise, 30)]);
    assert_eq!(join_all(runs).await, [true; 10]);
}
