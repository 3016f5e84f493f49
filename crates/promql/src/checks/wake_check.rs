//! Checks whether a query would still show work while the target has no pods, so that it can wake the target (R25).

use std::collections::BTreeSet;
use std::sync::Arc;

use autoscaler_core::{Cause, Failure, explain};
use futures::future::try_join_all;
use jiff::SignedDuration;
use tokio::time::Instant;

use super::HISTORY;
use super::facts::ScrapeTarget;
use super::probe::{Probe, Row, Rows, row, scrape_intervals};
use super::ranges::short_range;
use super::supplier::{KnownPods, MAX_SERIES, Supplier};
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlanError, PlannedQuery};
use crate::pod_names::PodNames;
use crate::prometheus::Prometheus;
use crate::quoting::{escaped, quoted};
use crate::response::Answer;

/// Where a selector's series came from in the last hours. If they have several origins, the variant that is listed last
/// counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// There were no series.
    NoSeries,
    /// The target's own pods.
    OwnPods,
    /// A recording rule, which may read those pods.
    RecordingRule,
    /// A scrape job in which no scrape target is up.
    DeadJob(String),
    /// A scrape job that is too slow for the range of the selector's rate, with the message that says so (R41).
    SlowJob(String),
    /// Something that runs without the target.
    Independent,
}

/// One wake check.
struct Check<'a> {
    prometheus: &'a Prometheus,
    pods: KnownPods<'a>,
    deadline: Instant,
}

/// Checks whether a query could scale the target up from zero. Returns `Err` with the reason if it could not, and
/// `Ok(Some(_))` with a warning if the query has had no series in the last hours. `origin` probes one selector.
pub async fn would_wake<Probed: Future<Output = Result<Origin, Failure>>>(
    query: &PlannedQuery,
    origin: impl Fn(Leaf) -> Probed,
) -> Result<Option<Cause>, Cause> {
    let cannot = |reason| Cause::CannotWake { reason, is_own: false };
    let leaves = match query.plan() {
        Ok(plan) => &plan.leaves,
        // A query without selectors, such as a schedule with `hour()`, works without pods.
        Err(PlanError::NoSeries) => return Ok(None),
        Err(error) => return Err(cannot(format!("it cannot be probed: {error}"))),
    };
    if !query.depends_on_series_without(&[]) {
        return Err(cannot("it divides by the replica count, which would be 0".to_owned()));
    }
    // The series of other services do not show this target's work.
    let picked = Probe::picked(query);
    let origins = try_join_all(leaves.iter().map(|leaf| origin(leaf.within(&picked)))).await;
    let origins = origins.map_err(|failure| cannot(format!("its probe failed: {}", explain::why_failed(&failure))))?;

    let unable = leaves.iter().zip(&origins);
    let unable = unable.filter_map(|(leaf, origin)| Some((leaf, origin, origin.obstacle()?)));
    let unable: Vec<_> = unable.collect();
    let selectors: Vec<_> = unable.iter().map(|(leaf, ..)| &leaf.selector).collect();
    match unable.first() {
        Some((leaf, _, obstacle)) if !query.depends_on_series_without(&selectors) => Err(Cause::CannotWake {
            reason: format!("the series of {} come only from {obstacle}", leaf.name()),
            is_own: unable.iter().all(|(_, origin, _)| **origin == Origin::OwnPods),
        }),
        _ if origins.iter().all(|origin| *origin == Origin::NoSeries) => {
            Ok(leaves.first().map(|leaf| Cause::NeverSeen { selector: leaf.name() }))
        }
        _ => Ok(None),
    }
}

impl Prometheus {
    /// Runs [`would_wake`] on this source.
    ///
    /// `addresses` are the names and addresses of the target's current pods. `names` also matches its earlier pods.
    pub async fn would_wake(
        &self,
        query: &PlannedQuery,
        addresses: &[String],
        names: Option<&PodNames>,
        deadline: Instant,
    ) -> Result<Option<Cause>, Cause> {
        let check = Check {
            prometheus: self,
            pods: KnownPods {
                names,
                addresses,
                ..KnownPods::default()
            },
            deadline,
        };
        would_wake(query, |leaf| check.origin(leaf)).await
    }
}

impl Origin {
    /// Returns why series of this origin cannot wake the target, or `None` if they can.
    fn obstacle(&self) -> Option<String> {
        match self {
            Self::NoSeries | Self::Independent => None,
            Self::OwnPods => Some("the target's own pods".to_owned()),
            Self::RecordingRule => Some("a recording rule, which may read the target's own pods".to_owned()),
            Self::DeadJob(job) => Some(format!("the scrape job {job:?}, in which no scrape target is up")),
            Self::SlowJob(message) => Some(format!("a scrape job that is too slow: {message}")),
        }
    }
}

impl Check<'_> {
    /// Returns the origin of a selector's series. It checks the current series first, because the history costs more to
    /// read.
    async fn origin(&self, leaf: Leaf) -> Result<Origin, Failure> {
        let others: Vec<_> = self.pods.names.iter().map(|names| names.matcher("pod", "!~")).collect();
        let (all, others) = (&leaf.selector, leaf.selector.within(&others));
        let history = |range| format!("count_over_time({range})");
        let mut origin = Origin::NoSeries;
        for series in [
            format!("timestamp({})", others.instant(leaf.offset)),
            history(others.range(HISTORY, leaf.offset)),
        ] {
            let response = self.some_of(&series).await?;
            let rows = Rows::new(&response)?;
            let is_own = |row: &&Row<'_>| self.pods.supplier(&[row.series()]) == Supplier::Own;
            let (own, foreign): (Vec<_>, Vec<_>) = rows.named("series").partition(is_own);
            if !own.is_empty() {
                origin = origin.max(Origin::OwnPods);
            }
            origin = origin.max(self.origin_of_others(&leaf, &foreign).await?);
            if origin == Origin::Independent {
                break;
            }
        }
        // The queries above exclude the target's pods by name, so check whether those pods had series.
        if origin == Origin::NoSeries && self.pods.names.is_some() {
            let response = self.some_of(&history(all.range(HISTORY, leaf.offset))).await?;
            if Rows::new(&response)?.named("series").next().is_some() {
                origin = Origin::OwnPods;
            }
        }
        Ok(origin)
    }

    async fn some_of(&self, series: &str) -> Result<Arc<Answer>, Failure> {
        let text = row("series", &format!("topk({MAX_SERIES}, {series})")).into();
        self.prometheus.fetch(RequestKind::Probe, &text, self.deadline).await
    }

    /// Returns the origin of series whose labels name none of the target's current pods.
    async fn origin_of_others(&self, leaf: &Leaf, series: &[&Row<'_>]) -> Result<Origin, Failure> {
        if series.is_empty() {
            return Ok(Origin::NoSeries);
        }
        let names = series.iter().map(|row| row.label("job").to_owned()).collect();
        let large = self.prometheus.count_targets(names, self.deadline).await?.large;
        let text = self.jobs_text(leaf, series, &large).into();
        let response = self.prometheus.fetch(RequestKind::Probe, &text, self.deadline).await?;
        let rows = Rows::new(&response)?;
        let jobs = |name| rows.named(name).map(|row| row.label("job")).collect::<BTreeSet<_>>();
        let (scraped, up) = (jobs("scraped"), jobs("up"));
        let targets: BTreeSet<_> = rows.named("targets").map(Row::target).collect();
        let origin = |series: &&Row<'_>| {
            let target = series.target();
            let ScrapeTarget { job, instance } = &target;
            // Without a pod label, a series cannot be matched by pod name. Assume that it came from an earlier pod of
            // the target if its scrape target is gone, and its job also scrapes the target's current pods.
            let is_named = self.pods.names.is_some() && !series.label("pod").is_empty();
            let scrapes_own = targets
                .iter()
                .any(|it| it.job == *job && self.pods.has_address(&it.instance));
            if leaf.selector.is_recorded(instance) {
                Origin::RecordingRule
            } else if scrapes_own && !is_named && !instance.is_empty() && !targets.contains(&target) {
                Origin::OwnPods
            } else if scraped.contains(job.as_str()) && !up.contains(job.as_str()) {
                Origin::DeadJob(job.clone())
            } else if let Some(slow) = rows.named("slow").find(|row| row.label("job") == job)
                && let Ok(interval) = slow.age()
                && let Some(cause) = short_range(leaf, interval, SignedDuration::ZERO)
            {
                Origin::SlowJob(explain::cause(&cause))
            } else {
                Origin::Independent
            }
        };
        Ok(series.iter().map(origin).max().unwrap_or(Origin::NoSeries))
    }

    /// Returns a probe about the scrape jobs of these series. It finds which jobs were scraped, which have a scrape
    /// target that is up, and which of the relevant scrape targets still exist.
    ///
    /// Of the `large` jobs it reads only the relevant scrape targets, because some of the others are always up.
    fn jobs_text(&self, leaf: &Leaf, series: &[&Row<'_>], large: &BTreeSet<String>) -> String {
        let any_of = |values: BTreeSet<&str>| values.into_iter().map(escaped).collect::<Vec<_>>().join("|");
        let of_series = |label| any_of(series.iter().map(|row| row.label(label)).collect());
        let own = any_of(self.pods.addresses.iter().map(String::as_str).collect());
        let instances = quoted(&format!(r"{}|\[?({own})\]?([.:].*)?", of_series("instance")));
        let jobs = format!("job=~{}", quoted(&of_series("job")));
        let relevant = format!("up{{{jobs},instance=~{instances}}}");
        let mut rows = vec![row("targets", &format!("count by (job, instance) ({relevant})"))];
        let mut small: BTreeSet<_> = series.iter().map(|row| row.label("job")).collect();
        small.retain(|job| !large.contains(*job));
        let mut up = relevant;
        if !small.is_empty() {
            up = format!("up{{job=~{}}}", quoted(&any_of(small)));
            let history = HISTORY.as_secs();
            rows.push(row(
                "scraped",
                &format!("count by (job) (last_over_time({up}[{history}s]))"),
            ));
            rows.push(row("up", &format!("count by (job) ({up} == 1)")));
        }
        // The selector may have no series while the target is idle, so `up` stands in for them.
        if let (Some(_), Some(range)) = (leaf.rate_function, leaf.range) {
            let intervals = scrape_intervals(&up, range, SignedDuration::ZERO);
            let slow = format!(
                "min by (job) {intervals} unless on (job) rate({up}[{}ms])",
                range.as_millis()
            );
            rows.push(row("slow", &slow));
        }
        rows.join(" or ")
    }
}
