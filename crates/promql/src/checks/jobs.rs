//! Finds the scrape jobs that supply a selector. The probes read only the `up` series of these jobs, so that their cost
//! does not grow with the rest of the cluster.

use std::collections::BTreeSet;

use autoscaler_core::Failure;
use jiff::SignedDuration;
use tokio::time::Instant;

use super::probe::{Rows, row, short_list_matcher};
use crate::observer::RequestKind;
use crate::plan::{Leaf, offset_text};
use crate::prometheus::Prometheus;
use crate::quoting::quoted;

/// The most scrape targets whose `up` series each autoscaler reads for itself.
const MAX_OWN_TARGETS: u64 = 200;

/// The row of the jobs that a probe has found.
pub(super) const JOBS: &str = "jobs";

/// Some scrape jobs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Jobs {
    pub names: BTreeSet<String>,
    /// Those of `names` that have `up` series.
    pub scraped: BTreeSet<String>,
    /// Those of `names` that have more than [`MAX_OWN_TARGETS`] scrape targets, as when one job scrapes every pod.
    pub large: BTreeSet<String>,
    /// Whether `matcher` selects more than [`MAX_OWN_TARGETS`] scrape targets.
    pub has_many_targets: bool,
    /// The matcher for the `up` series to read. It lists jobs or instances. Without one, the probes read all.
    pub matcher: Option<String>,
}

impl Jobs {
    /// Returns the selector of these jobs' series that have the metric name `name`.
    pub(crate) fn selector(&self, name: &str) -> String {
        let name = format!("__name__={}", quoted(name));
        match &self.matcher {
            Some(matcher) => format!("{{{name},{matcher}}}"),
            None => format!("{{{name}}}"),
        }
    }

    /// Returns the selector of these jobs' `up` series.
    pub(crate) fn up(&self, offset: SignedDuration) -> String {
        let matcher = self.matcher.as_ref().map(|matcher| format!("{{{matcher}}}"));
        format!("up{}{}", matcher.unwrap_or_default(), offset_text(offset))
    }
}

/// Returns the probe of the jobs other than `known` that had series within `span`. It usually reads no sample. Returns
/// `None` if there are too many to list, in which case the probes read all jobs anyway.
pub(crate) fn other_jobs_text(leaf: &Leaf, known: &BTreeSet<String>, span: SignedDuration) -> Option<String> {
    let mut leaf = leaf.alone();
    if !known.is_empty() {
        leaf = leaf.within(&[short_list_matcher("job", "!~", known.iter().map(String::as_str))?]);
    }
    let series = leaf.function_over_range("last_over_time", span, SignedDuration::ZERO);
    Some(row(JOBS, &format!("count by (job) ({series})")))
}

/// Returns the jobs that the rows name.
pub(super) fn job_names(rows: &Rows<'_>) -> BTreeSet<String> {
    rows.named(JOBS).map(|row| row.label("job").to_owned()).collect()
}

/// Returns the probe of the jobs that have series now.
pub(crate) fn current_jobs_text(leaf: &Leaf) -> String {
    let series = leaf.alone().instant(SignedDuration::ZERO);
    row(JOBS, &format!("count by (job) ({series})"))
}

impl Prometheus {
    /// Counts the scrape targets of these jobs. The response is reused for some minutes.
    pub(super) async fn count_targets(&self, names: BTreeSet<String>, deadline: Instant) -> Result<Jobs, Failure> {
        let mut jobs = Jobs {
            matcher: short_list_matcher("job", "=~", names.iter().map(String::as_str)),
            names,
            ..Jobs::default()
        };
        if jobs.names.is_empty() {
            return Ok(jobs);
        }
        let text = row(JOBS, &format!("count by (job) ({})", jobs.up(SignedDuration::ZERO))).into();
        let response = self.fetch(RequestKind::PastProbe, &text, deadline).await?;
        let rows = Rows::new(&response)?;
        let mut total: u64 = 0;
        for row in rows.named(JOBS) {
            let count = row.count()?;
            total = total.saturating_add(count);
            if count > MAX_OWN_TARGETS {
                jobs.large.insert(row.label("job").to_owned());
            }
        }
        jobs.has_many_targets = total > MAX_OWN_TARGETS;
        jobs.scraped = job_names(&rows);
        Ok(jobs)
    }

    /// Returns the matchers of one scrape target that the source had some minutes ago, if it had any.
    pub(super) async fn any_target(&self, deadline: Instant) -> Option<String> {
        let text = row("target", "topk(1, count by (job, instance) (up))").into();
        let response = self.fetch(RequestKind::PastProbe, &text, deadline).await.ok()?;
        let target = Rows::new(&response).ok()?.named("target").next()?.target();
        Some(format!(
            "{{job={},instance={}}}",
            quoted(&target.job),
            quoted(&target.instance)
        ))
    }
}
