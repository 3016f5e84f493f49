//! The README's autoscaler through rollouts, failed scrapes and late samples.
//!
//! Its cooldown prevents every scale-down for the first ten minutes. So the disturbances continue after that, and each
//! also runs without the cooldown. A halved load shows that both autoscalers could scale down within a run.

use std::fmt;
use std::time::Duration;

use futures::future::join_all;
use serde_json::Value;
use tokio::time::Instant;

use super::monitored::MonitoredNamespace;
use super::service::Service;
use crate::test_env::mentions;

const BEGIN: Duration = Duration::from_mins(5);
const END: Duration = Duration::from_mins(15);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Situation {
    Steady,
    /// Two rollouts, five minutes apart.
    Rollouts,
    /// One failed scrape of another pod in each minute, for longer than the stabilization window. Then one of all pods.
    FailedScrapes,
    HalvedLoad,
    DoubledLoadAtMinimum,
}

impl Situation {
    /// Returns the right replica count at the start and at the end.
    const fn replicas(self) -> (u32, u32) {
        match self {
            Self::Steady | Self::Rollouts | Self::FailedScrapes => (6, 6),
            Self::HalvedLoad => (6, 3),
            Self::DoubledLoadAtMinimum => (1, 2),
        }
    }

    async fn apply(self, service: &Service<'_>) {
        match self {
            Self::Steady => {}
            Self::Rollouts => {
                service.roll_out("second").await;
                service.serve_until(BEGIN + Duration::from_mins(5)).await;
                service.roll_out("third").await;
            }
            Self::FailedScrapes => {
                for (minute, pod) in (1..).zip(service.pods()) {
                    service.fail_one_scrape(&pod).await;
                    service.serve_until(BEGIN + Duration::from_mins(minute)).await;
                }
                service.serve_until(BEGIN + Duration::from_mins(7)).await;
                join_all(service.pods().iter().map(|pod| service.fail_one_scrape(pod))).await;
            }
            Self::HalvedLoad | Self::DoubledLoadAtMinimum => service.set_load_of(self.replicas().1),
        }
    }
}

#[derive(Debug, Clone, Copy)]
struct Case {
    situation: Situation,
    scrape: Duration,
    has_cooldown: bool,
}

#[derive(Debug)]
struct Outcome {
    case: Case,
    counts: Vec<u32>,
    /// The time from the start of the situation to the first scale-up.
    scale_up: Option<Duration>,
    decisions: Vec<String>,
    summary: String,
}

impl Outcome {
    /// Returns whether every change went towards the right count, and none beyond it.
    fn has_no_wrong_change(&self) -> bool {
        let (first, right) = self.case.situation.replicas();
        let counts = self.counts.iter().chain([&right]);
        if first <= right {
            counts.is_sorted()
        } else {
            counts.rev().is_sorted()
        }
    }

    /// Returns whether the replica count has changed, if it had to. The cooldown allows only one scale-down in a run.
    fn follows_the_load(&self) -> bool {
        let (first, right) = self.case.situation.replicas();
        first == right || self.counts.len() > 1
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Case {
            situation,
            scrape,
            has_cooldown,
        } = self.case;
        let manifest = if has_cooldown { "unchanged" } else { "no cooldown" };
        let time = self
            .scale_up
            .map_or_else(String::new, |time| format!(" after {time:.0?}"));
        write!(
            formatter,
            "{situation:?}, scrapes every {scrape:?}, {manifest}: {:?}{time}; {}",
            self.counts, self.summary
        )
    }
}

async fn run(monitored: &MonitoredNamespace, case: Case) -> Outcome {
    let (replicas, _) = case.situation.replicas();
    let service = Service::start(monitored, replicas, case.scrape).await;
    let mut manifest = service.readme_autoscaler();
    if !case.has_cooldown {
        manifest["spec"]["cooldown"] = Value::Null;
    }
    monitored.env.create(&manifest.to_string()).await;
    service.serve_until(BEGIN).await;
    let began = Instant::now();
    case.situation.apply(&service).await;
    service.serve_until(END).await;
    let status = monitored.env.status(&service.name).await;
    Outcome {
        case,
        counts: service.counts(),
        scale_up: service.reached(replicas + 1).map(|time| time - began),
        decisions: status.decisions,
        summary: status.summary.unwrap(),
    }
}

/// Runs each situation at each scrape interval, with and without the cooldown.
async fn run_all(monitored: &MonitoredNamespace, situations: &[Situation], scrape_seconds: &[u64]) -> Vec<Outcome> {
    let mut cases = Vec::new();
    for &situation in situations {
        for scrape in scrape_seconds.iter().copied().map(Duration::from_secs) {
            cases.extend([true, false].map(|has_cooldown| Case {
                situation,
                scrape,
                has_cooldown,
            }));
        }
    }
    let outcomes = join_all(cases.into_iter().map(|case| run(monitored, case))).await;
    assert!(monitored.operator.leads().await);
    outcomes
}

fn print_and_assert(title: &str, outcomes: &[Outcome], is_right: impl Fn(&Outcome) -> bool) {
    let lines: Vec<_> = outcomes.iter().map(ToString::to_string).collect();
    println!("\n{title}\n{}", lines.join("\n"));
    let wrong = outcomes.iter().filter(|outcome| !is_right(outcome));
    let wrong: Vec<_> = wrong.map(|outcome| (outcome.to_string(), &outcome.decisions)).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
#[ignore = "takes a quarter of an hour: make bench OF=reaction"]
async fn r2_readme_autoscaler_keeps_its_count_through_rollouts_and_failed_scrapes() {
    let monitored = MonitoredNamespace::start(None).await;
    let situations = [Situation::Rollouts, Situation::FailedScrapes, Situation::HalvedLoad];
    let outcomes = run_all(&monitored, &situations, &[15, 30, 60]).await;
    print_and_assert("Samples without a delay", &outcomes, |outcome| {
        outcome.has_no_wrong_change() && outcome.follows_the_load()
    });
    // Six runs have six pods whose scrapes fail.
    let failed = monitored.store.value("count(min_over_time(up[1h]) == 0)").await;
    assert!(failed >= Some(36.0), "only {failed:?} pods had a failed scrape");
}

#[tokio::test]
#[ignore = "takes a quarter of an hour: make bench OF=reaction"]
async fn r2_readme_autoscaler_with_late_samples_follows_the_load_or_names_the_delay() {
    let delay = Duration::from_secs(90);
    let monitored = MonitoredNamespace::start(Some(delay)).await;
    let situations = [
        Situation::Steady,
        Situation::Rollouts,
        Situation::HalvedLoad,
        Situation::DoubledLoadAtMinimum,
    ];
    let outcomes = run_all(&monitored, &situations, &[15, 60]).await;
    let age = monitored.store.value("time() - max(timestamp(up))").await.unwrap();
    print_and_assert(&format!("Samples that are {age:.0} s late"), &outcomes, |outcome| {
        let mut ages = delay.as_secs()..(delay + 2 * outcome.case.scrape).as_secs();
        let names_the_delay = ages.any(|age| mentions(&outcome.summary, &[&format!("{age} s old")]));
        outcome.has_no_wrong_change() && (outcome.follows_the_load() || names_the_delay)
    });
    assert!(age >= delay.as_secs_f64());
}
