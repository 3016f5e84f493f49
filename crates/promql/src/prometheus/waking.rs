//! The wake check: whether a query would show work while the target has no pods (R25).

use std::collections::BTreeSet;
use std::sync::Arc;

use autoscaler_core::{Cause, Failure, explain};
use futures::future::try_join_all;
use tokio::time::Instant;

use super::Prometheus;
use crate::answer::Answer;
use crate::checks::HISTORY;
use crate::checks::facts::ScrapeTarget;
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlanError, PlannedQuery};
use crate::probe::{PodNames, Probe, Row, Rows, escaped, matchers, quoted, row};

/// The most series of a selector that are examined.
const MOST_SERIES: usize = 64;

/// Where the series of a selector came from in the last hours. The last variant that applies to any series counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    NoSeries,
    OwnPods,
    RecordingRule,
    /// A scrape job that has no target up.
    DeadJob(String),
    Independent,
}

/// One wake check.
struct Check<'a> {
    prometheus: &'a Prometheus,
    /// The names and addresses of the target's current pods.
    addresses: &'a [String],
    /// The pattern of its pods' names, which also matches the pods that have gone.
    names: Option<&'a PodNames>,
    deadline: Instant,
}

impl Prometheus {
    /// Checks whether a query could wake the target. Returns a warning if nothing shows that it could, or why it could not.
    ///
    /// `addresses` are the names and addresses of the target's pods. `names` also matches its earlier pods.
    pub async fn would_wake(
        &self,
        query: &PlannedQuery,
        addresses: &[String],
        names: Option<&PodNames>,
        deadline: Instant,
    ) -> Result<Option<Cause>, Cause> {
        let cannot = |reason| Cause::CannotWake { reason };
        let leaves = match query.plan() {
            Ok(plan) => &plan.leaves,
            // A schedule, such as one with `hour()`, needs no pod.
            Err(PlanError::NoSeries) => return Ok(None),
            Err(error) => return Err(cannot(format!("it cannot be probed: {error}"))),
        };
        if !query.does_without(&[]) {
            return Err(cannot("it divides by the replicas".to_owned()));
        }
        let check = Check {
            prometheus: self,
            addresses,
            names,
            deadline,
        };
        // With `series`, the series of other services say nothing about this target's work.
        let picked = Probe::group(query).as_ref().map(matchers).unwrap_or_default();
        let origins = try_join_all(leaves.iter().map(|leaf| check.origin(leaf.within(&picked)))).await;
        let origins =
            origins.map_err(|failure| cannot(format!("its probe failed: {}", explain::why_failed(&failure))))?;

        let unable = leaves.iter().zip(&origins);
        let unable = unable.filter_map(|(leaf, origin)| Some((leaf, origin.obstacle()?)));
        let unable: Vec<_> = unable.collect();
        let selectors: Vec<_> = unable.iter().map(|(leaf, _)| &leaf.selector).collect();
        match unable.first() {
            Some((leaf, obstacle)) if !query.does_without(&selectors) => Err(cannot(format!(
                "the series of {} come only from {obstacle}",
                leaf.name()
            ))),
            _ if origins.iter().all(|origin| *origin == Origin::NoSeries) => {
                Ok(leaves.first().map(|leaf| Cause::NeverSeen { selector: leaf.name() }))
            }
            _ => Ok(None),
        }
    }
}

impl Origin {
    /// Returns why such series cannot wake the target.
    fn obstacle(&self) -> Option<String> {
        match self {
            Self::NoSeries | Self::Independent => None,
            Self::OwnPods => Some("the target's own pods".to_owned()),
            Self::RecordingRule => Some("a recording rule, which may read the target's own pods".to_owned()),
            Self::DeadJob(job) => Some(format!("the scrape job {job:?}, which has no target up")),
        }
    }
}

impl Check<'_> {
    /// Examines the current series first, because the last hours cost more to read.
    async fn origin(&self, leaf: Leaf) -> Result<Origin, Failure> {
        let others: Vec<_> = self.names.iter().map(|names| names.matcher("pod", "!~")).collect();
        let (all, others) = (&leaf.selector, leaf.selector.within(&others));
        let history = |range| format!("count_over_time({range})");
        let mut origin = Origin::NoSeries;
        for series in [
            format!("timestamp({})", others.instant(leaf.offset)),
            history(others.range(HISTORY, leaf.offset)),
        ] {
            let answer = self.some_of(&series).await?;
            let rows = Rows::new(&answer)?;
            let is_own = |row: &&Row<'_>| row.labels.values().any(|label| self.is_own(label));
            let (own, foreign): (Vec<_>, Vec<_>) = rows.named("series").partition(is_own);
            if !own.is_empty() {
                origin = origin.max(Origin::OwnPods);
            }
            origin = origin.max(self.origin_of_others(&leaf, &foreign).await?);
            if origin == Origin::Independent {
                break;
            }
        }
        // The matcher has left out the series of the target's pods.
        if origin == Origin::NoSeries && self.names.is_some() {
            let answer = self.some_of(&history(all.range(HISTORY, leaf.offset))).await?;
            if Rows::new(&answer)?.named("series").next().is_some() {
                origin = Origin::OwnPods;
            }
        }
        Ok(origin)
    }

    async fn some_of(&self, series: &str) -> Result<Arc<Answer>, Failure> {
        let text = row("series", &format!("topk({MOST_SERIES}, {series})")).into();
        self.prometheus.ask(RequestKind::Probe, &text, self.deadline).await
    }

    /// Examines series that name none of the target's current pods.
    async fn origin_of_others(&self, leaf: &Leaf, series: &[&Row<'_>]) -> Result<Origin, Failure> {
        if series.is_empty() {
            return Ok(Origin::NoSeries);
        }
        let text = self.jobs_text(series).into();
        let answer = self.prometheus.ask(RequestKind::Probe, &text, self.deadline).await?;
        let rows = Rows::new(&answer)?;
        let jobs = |name| rows.named(name).map(|row| row.label("job")).collect::<BTreeSet<_>>();
        let (scraped, up) = (jobs("scraped"), jobs("up"));
        let targets: BTreeSet<_> = rows.named("targets").map(Row::target).collect();
        let origin = |series: &&Row<'_>| {
            let target = series.target();
            let ScrapeTarget { job, instance } = &target;
            // Without a pod label that tells, a scrape target that has left the job of the target's pods was one of them.
            let is_named = self.names.is_some() && !series.label("pod").is_empty();
            let scrapes_own = targets.iter().any(|it| it.job == *job && self.is_own(&it.instance));
            if leaf.selector.is_recorded(instance) {
                Origin::RecordingRule
            } else if scrapes_own && !is_named && !instance.is_empty() && !targets.contains(&target) {
                Origin::OwnPods
            } else if scraped.contains(job.as_str()) && !up.contains(job.as_str()) {
                Origin::DeadJob(job.clone())
            } else {
                Origin::Independent
            }
        };
        Ok(series.iter().map(origin).max().unwrap_or(Origin::NoSeries))
    }

    /// Returns the probe of the jobs of these series: which were scraped, which have a target up, and their relevant targets.
    fn jobs_text(&self, series: &[&Row<'_>]) -> String {
        let any_of = |values: BTreeSet<&str>| values.into_iter().map(escaped).collect::<Vec<_>>().join("|");
        let of_series = |label| any_of(series.iter().map(|row| row.label(label)).collect());
        let own = any_of(self.addresses.iter().map(String::as_str).collect());
        let instances = quoted(&format!(r"{}|\[?({own})\]?([.:].*)?", of_series("instance")));
        let (jobs, history) = (format!("job=~{}", quoted(&of_series("job"))), HISTORY.as_secs());
        let rows = [
            row(
                "scraped",
                &format!("count by (job) (last_over_time(up{{{jobs}}}[{history}s]))"),
            ),
            row("up", &format!("count by (job) (up{{{jobs}}} == 1)")),
            row(
                "targets",
                &format!("count by (job, instance) (up{{{jobs},instance=~{instances}}})"),
            ),
        ];
        rows.join(" or ")
    }

    /// Recognizes `web-0`, `10.0.0.7:8080`, `[fd00::7]:8080` and `web-0.web.shop.svc:8080`.
    fn is_own(&self, label: &str) -> bool {
        let host = label.rsplit_once(':').map_or(label, |(host, _)| host);
        let host = host.trim_matches(['[', ']']);
        let name = host.split('.').next().unwrap_or(host);
        self.addresses
            .iter()
            .any(|own| [label, host, name].contains(&own.as_str()))
    }
}
