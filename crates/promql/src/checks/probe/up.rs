//! Selects the `up` series of the jobs that supply a selector.

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::plan::offset_text;
use crate::quoting::quoted;

/// The row of the jobs that a probe has found.
pub(crate) const JOBS: &str = "jobs";

/// Some scrape jobs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Jobs {
    pub names: BTreeSet<String>,
    /// Those of `names` that have `up` series.
    pub scraped: BTreeSet<String>,
    /// Those of `names` that have too many scrape targets for each autoscaler to read.
    pub large: BTreeSet<String>,
    /// Whether `matcher` selects too many scrape targets.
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
