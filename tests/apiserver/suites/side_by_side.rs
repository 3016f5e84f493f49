//! Compares the operator's decisions with those of the real HPA controller, which reconciles every second here.
//!
//! Many cases run at once. Each has its own spec, metric series and pod behavior, all generated from one seed (`case`,
//! `series`, `pods`, `target_controller`). The metrics are External or Object metrics with a `value` or `averageValue`
//! target, and Pods metrics. The HPA reads them from a metrics API that the test serves (`hpa_cluster`). Three logs
//! show what the HPA read and did, and when (`record`). The core then gets the same inputs at the same times
//! (`replay`).
//!
//! Every decision must pass three checks (`verdict`):
//!
//! 1. The real HPA agrees with the test's model of it (`model`). The logs observe the HPA from outside, so on a busy
//!    machine they can misjudge its cache lag, or on which side of a period's end it read the clock. Such a case is
//!    excluded from the other checks. At most one evaluation in 1,000 and one case in 20 may be affected.
//! 2. The core agrees with the HPA, or with the model once some of the documented differences are enabled. `difference`
//!    lists them, and the smallest matching set is counted.
//! 3. The core agrees with the model with all differences enabled, so that no bug hides behind a difference that
//!    happens to fit.
//!
//! A few pairs also run the operator itself with a real Prometheus (`live_pairs`).
//!
//! `SIDE_BY_SIDE_SEED` sets the seed. The HPA controller only has the wall clock, so the experiment runs in real time.
//! Only the simulated workloads sleep (`target_controller`), never an assertion. A slow machine therefore changes the
//! number of decisions per second, but not the result.

mod case;
mod difference;
mod hpa_cluster;
mod live_pairs;
mod model;
mod pods;
mod random;
mod record;
mod replay;
mod series;
mod target_controller;
mod verdict;

use std::time::Duration;

use autoscaler_testkit::wait::eventually;

use crate::suites::side_by_side::case::Case;
use crate::suites::side_by_side::hpa_cluster::HpaCluster;
use crate::suites::side_by_side::random::Random;
use crate::suites::side_by_side::target_controller::TargetController;
use crate::suites::side_by_side::verdict::Verdict;

const SEED: &str = "SIDE_BY_SIDE_SEED";
const CASES: usize = 120;
/// The minimum number of compared decisions.
const DECISIONS: usize = 10_000;
/// The minimum percentage of decisions that change the replicas.
const CHANGES: usize = 30;
/// At most one in this many evaluations may differ between the model and the real HPA.
const MISMATCHED_EVALUATIONS: usize = 1_000;
/// At most one in this many cases may contain such an evaluation.
const MISMATCHED_CASES: usize = 20;
/// The minimum percentage of decisions on a Pods metric.
const POD_BY_POD: usize = 15;

/// The timeout of the experiment: ten times its duration on an idle machine.
const EXPERIMENT: Duration = Duration::from_mins(15);

fn seed() -> u64 {
    std::env::var(SEED).map_or(1, |seed| seed.parse().expect("the seed is a number"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Kubernetes 1.36: make test-side-by-side"]
async fn operator_and_hpa_settle_at_the_same_replica_counts() {
    let ends = Box::pin(live_pairs::run(seed())).await;
    for end in &ends {
        println!("{end}");
    }
    println!("{} replica counts at the end of steady phases compared", ends.len());
    let apart: Vec<_> = ends
        .iter()
        .filter(|end| end.is_apart())
        .map(ToString::to_string)
        .collect();
    assert!(apart.is_empty(), "the replica counts differ: {apart:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Kubernetes 1.36: make test-side-by-side"]
async fn every_difference_from_the_hpa_is_a_documented_rule() {
    let seed = seed();
    println!("seed {seed} ({SEED} sets it)");
    let mut random = Random::new(seed);
    let cases: Vec<Case> = (0..CASES).map(|index| Case::draw(&mut random, index)).collect();
    let cluster = Box::pin(HpaCluster::start(&cases)).await;
    let controller = TargetController::start(&cluster, &cases);
    eventually("enough decisions", EXPERIMENT, || async {
        let evaluations = cluster.evaluations();
        // The last evaluation of each case may be incomplete.
        (evaluations >= DECISIONS + CASES)
            .then_some(())
            .ok_or(format!("{evaluations} so far"))
    })
    .await;

    let records = record::collect(&cluster, &cases, &controller.known());
    let mut verdict = Verdict::default();
    for (case, evaluations) in cases.iter().zip(&records) {
        verdict.check_case(case, evaluations);
    }
    println!("{verdict}");
    assert!(
        verdict.model_mismatches.len() * MISMATCHED_EVALUATIONS <= verdict.evaluations,
        "the model differs from the real HPA too often"
    );
    assert!(
        verdict.left_out * MISMATCHED_CASES <= CASES,
        "too many cases were excluded"
    );
    assert_eq!(verdict.unexplained.len(), 0, "no rule explains a difference");
    assert_eq!(
        verdict.inexact.len(),
        0,
        "the core differs from the model with all rules enabled"
    );
    assert!(verdict.evaluations >= DECISIONS, "too few decisions");
    assert!(
        verdict.changes * 100 >= CHANGES * verdict.evaluations,
        "too few replica changes"
    );
    assert!(
        verdict.pod_by_pod * 100 >= POD_BY_POD * verdict.evaluations,
        "too few decisions on Pods metrics"
    );
}
