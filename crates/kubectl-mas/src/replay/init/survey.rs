//! Ranks a workload's metrics by how closely they follow its load. The CPU usage of its pods stands for that load.
//!
//! All metrics are compared on one day, from one sample of each series in each step. Only the winner is read in full.

use std::cmp::Reverse;
use std::ops::Range;

use anyhow::Result;
use jiff::Timestamp;

use super::curves::{self, Curve, FEWEST_STEPS};
use super::names::{self, Role};
use super::past::{COMPARED_STEPS, Past, Selector, any_of};
use crate::replay::grid::Grid;
use crate::replay::progress::{progress, say};
use crate::replay::timeline::to_f64;
use crate::text::counted;

/// The correlation from which a metric follows the load.
pub(super) const FOLLOWS: f64 = 0.7;
/// The least rise of a pod's CPU usage, in cores, that is more than the noise of an idle process.
const LEAST_CORES: f64 = 0.01;
/// The most metrics, and about the most series, in one request.
const BATCH: (usize, f64) = (100, 5_000.0);

#[derive(Debug)]
pub(super) struct Survey {
    /// The whole history, in the steps at which metrics are compared.
    pub(super) grid: Grid,
    /// The part of it on which they are compared.
    pub(super) window: Grid,
    /// The selector of the pods' CPU seconds.
    pub(super) cpu_selector: Option<Selector>,
    /// The cores that all pods use, at each step of `grid`.
    pub(super) cpu: Curve,
    pub(super) cpu_varies: bool,
    /// Whether the candidates are compared with the CPU usage, and not with the one whose name sounds most like work.
    pub(super) is_by_cpu: bool,
    /// The best candidate is the first.
    pub(super) candidates: Vec<Candidate>,
    pub(super) mentions_worker: bool,
}

#[derive(Debug)]
pub(super) struct Candidate {
    pub(super) selector: Selector,
    pub(super) role: Role,
    pub(super) is_counter: bool,
    /// The growth of a counter, or the mean of a gauge, in each step of the window.
    pub(super) curve: Curve,
    pub(super) correlation: f64,
    /// Why it is not used, if it cannot be.
    pub(super) flaw: Option<&'static str>,
}

impl Survey {
    /// Returns `None` if Prometheus has neither a candidate nor the CPU usage. The metric `wanted` is a candidate
    /// whatever its name.
    pub(super) async fn read(past: &Past<'_>, since: Timestamp, wanted: Option<&str>) -> Result<Option<Self>> {
        let mut selectors = past.selectors().await?;
        let find = |name: &str| selectors.iter().find(|it| it.is_own && it.name == name);
        let of_containers = find("container_cpu_usage_seconds_total").map(|it| it.with(r#"container!~"|POD""#));
        let cpu_selector = of_containers.or_else(|| find("process_cpu_seconds_total").cloned());
        let mentions_worker = selectors.iter().any(|it| it.is_own && names::mentions_worker(&it.name));
        selectors.retain(|it| names::role(&it.name, it.is_own) != Role::None || Some(it.name.as_str()) == wanted);
        let likely = selectors.iter().max_by_key(|it| names::rank(&it.name));
        let Some(oldest) = cpu_selector.as_ref().or(likely) else {
            return Ok(None);
        };
        let mut scrape = None;
        for selector in cpu_selector.iter().chain(likely) {
            scrape = scrape.max(past.scrape_interval(selector).await?);
        }
        let grid = past.grid(oldest, since, scrape.unwrap_or_default()).await?;
        let mut cpu = vec![None; grid.steps];
        if let Some(selector) = &cpu_selector {
            // Prometheus may scrape the same cAdvisor twice.
            let query = format!(
                "sum(max by ({POD}, container, id) (rate({}[{}s])))",
                selector.text(),
                grid.step
            );
            cpu = past.curve("the CPU usage", &query, grid).await?;
            // The range of the first step begins before the data.
            cpu[0] = None;
        }
        let steps = liveliest_day(&cpu);
        let window = Grid {
            start: grid.second(steps.start),
            steps: steps.len(),
            ..grid
        };
        let usage = &cpu[steps];
        let (low, high) = curves::extremes(usage);
        let cpu_varies = curves::varies(usage) && high - low >= LEAST_CORES * f64::from(past.target.replicas);

        let mut candidates = Vec::new();
        if window.steps > FEWEST_STEPS && !selectors.is_empty() {
            candidates = read_candidates(past, &selectors, window).await?;
        }
        rank(&mut candidates, usage);
        let mut is_by_cpu = true;
        let has_follower = candidates.iter().any(|it| it.flaw.is_none());
        if !has_follower && (!cpu_varies || past.target.has_accelerator()) {
            let rank_of = |it: &&Candidate| (names::rank(&it.selector.name), Reverse(it.selector.name.len()));
            let varying = candidates
                .iter()
                .filter(|it| it.role == Role::Load && curves::varies(&it.curve));
            if let Some(load) = varying
                .max_by_key(rank_of)
                .filter(|it| rank_of(it).0 >= names::SOUNDS_LIKE_WORK)
            {
                let load = load.curve.clone();
                rank(&mut candidates, &load);
                is_by_cpu = false;
            }
        }
        Ok(Some(Self {
            grid,
            window,
            cpu_selector,
            cpu,
            cpu_varies,
            is_by_cpu,
            candidates,
            mentions_worker,
        }))
    }

    pub(super) fn minutes(&self) -> f64 {
        self.grid.minutes(to_f64(self.grid.steps - 1))
    }

    pub(super) const fn is_too_short(&self) -> bool {
        self.window.steps <= FEWEST_STEPS
    }
}

/// The labels that tell pods apart, whichever of them the series have.
pub(super) const POD: &str = "pod, kubernetes_pod_name, k8s_pod_name, pod_name, exported_pod";

/// Returns the steps of the latest day on which the CPU usage varied at least half as much as on any other.
fn liveliest_day(cpu: &[Option<f64>]) -> Range<usize> {
    let length = (COMPARED_STEPS as usize + 1).min(cpu.len());
    let days = || (length..=cpu.len()).rev().step_by(length).map(|end| end - length..end);
    let rise = |day: &Range<usize>| {
        let (low, high) = curves::extremes(&cpu[day.clone()]);
        high - low
    };
    let most = days().map(|day| rise(&day)).fold(0.0, f64::max);
    days().find(|day| rise(day) >= most / 2.0).unwrap_or(0..length)
}

async fn read_candidates(past: &Past<'_>, selectors: &[Selector], window: Grid) -> Result<Vec<Candidate>> {
    say(&format!(
        "comparing {} with the load",
        counted(to_f64(selectors.len()), "metric")
    ));
    let bar = progress("reading the metrics", selectors.len());
    let mut sorted: Vec<_> = selectors.iter().collect();
    sorted.sort_by_key(|it| &it.matchers);
    let (mut candidates, mut rest) = (Vec::new(), &sorted[..]);
    while let Some(first) = rest.first() {
        let mut series = 0.0;
        let fits = |it: &&&Selector| {
            series += it.series;
            it.matchers == first.matchers && series <= BATCH.1
        };
        let batch;
        (batch, rest) = rest.split_at(rest.iter().take(BATCH.0).take_while(fits).count().max(1));
        let names = any_of(batch.iter().map(|it| it.name.as_str()));
        // The comparison leaves out NaN and native histograms.
        let query = format!("sum by (__name__) ({{__name__=~{names}, {}}} >= 0)", first.matchers);
        for (labels, sums) in past.curves(&query, window).await? {
            let Some(selector) = batch.iter().find(|it| labels.get("__name__") == Some(&it.name)) else {
                continue;
            };
            let is_counter = curves::is_counter(&selector.name, &sums);
            candidates.push(Candidate {
                selector: (*selector).clone(),
                role: names::role(&selector.name, selector.is_own),
                is_counter,
                curve: if is_counter {
                    curves::growth(&sums)
                } else {
                    curves::means(&sums)
                },
                correlation: 0.0,
                flaw: None,
            });
        }
        bar.inc(batch.len() as u64);
    }
    Ok(candidates)
}

/// Sorts the candidates by their correlation with `load`. Among those that are about as close as the best, names decide.
fn rank(candidates: &mut [Candidate], load: &[Option<f64>]) {
    // The CPU usage includes that of idle pods, so a metric that is proportional to the load swings at least as far.
    let least_swing = (0.6 * curves::swing(load)).max(0.2);
    for candidate in &mut *candidates {
        let correlation = curves::correlation(&candidate.curve, load);
        candidate.correlation = correlation.unwrap_or_default();
        candidate.flaw = match candidate.role {
            Role::Outgoing => Some("counts outgoing requests"),
            Role::Failures => Some("counts failures"),
            Role::Queue => Some("is the length of a queue"),
            Role::None => Some("counts no work"),
            Role::Load if correlation.is_none() => Some("has too few samples"),
            Role::Load if curves::swing(&candidate.curve) < least_swing => Some("varies too little"),
            Role::Load if candidate.correlation < FOLLOWS => Some("does not follow the load"),
            Role::Load => None,
        };
    }
    let unexplained = |it: &Candidate| 1.0 - it.correlation.powi(2);
    let usable = candidates.iter().filter(|it| it.flaw.is_none());
    let least = usable.map(unexplained).fold(1.0, f64::min);
    let tie = (3.0 * least).clamp(0.1, least + 0.15);
    let merit = |it: &Candidate| {
        let by_name = names::rank(&it.selector.name) + i32::from(it.is_counter) + i32::from(it.selector.is_own);
        let is_tied = it.correlation >= FOLLOWS && unexplained(it) <= tie;
        (it.flaw.is_none(), is_tied.then_some(by_name))
    };
    let closeness = |it: &Candidate| (100.0 * it.correlation).round();
    candidates.sort_by(|one, other| {
        (merit(other).cmp(&merit(one)))
            .then(closeness(other).total_cmp(&closeness(one)))
            .then(one.selector.name.len().cmp(&other.selector.name.len()))
    });
}
