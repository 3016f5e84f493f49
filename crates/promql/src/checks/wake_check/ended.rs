//! Checks, after a scale to zero, whether a query's series have ended with the target's last pod (R25).

use autoscaler_core::{Cause, Failure};
use jiff::SignedDuration;
use tokio::time::Instant;

use super::{Check, Origin};
use crate::checks::KnownPods;
use crate::checks::probe::{Probe, Rows, row};
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlannedQuery};
use crate::pod_names::PodNames;
use crate::prometheus::Prometheus;

/// The time after a scale to zero within which a series counts as having ended with the last pod. It covers the pod's
/// termination, and the five minutes for which Prometheus finds a pushed series.
pub const ENDS_WITHIN: SignedDuration = SignedDuration::from_mins(7);

/// A series without a sample for this long before a scale to zero had ended already.
const LAST_SCRAPE: SignedDuration = SignedDuration::from_secs(90);

impl Prometheus {
    /// Reports a query whose series, although another workload supplied them, ended when the target lost its last pod.
    /// That was `asleep_for` ago. `names` matches its earlier pods.
    pub async fn ended_with_last_pod(
        &self,
        query: &PlannedQuery,
        asleep_for: SignedDuration,
        names: Option<&PodNames>,
        deadline: Instant,
    ) -> Result<Option<Cause>, Failure> {
        let Ok(plan) = query.plan() else { return Ok(None) };
        let check = Check {
            prometheus: self,
            pods: KnownPods {
                names,
                ..KnownPods::default()
            },
            deadline,
        };
        let picked = Probe::picked(query);
        let (mut gone, mut first) = (Vec::new(), None);
        for whole in &plan.leaves {
            let leaf = whole.alone().within(&picked);
            if !check.has_ended(&leaf, asleep_for).await? {
                continue;
            }
            gone.push(&whole.selector);
            // The series of the target's own pods are expected to end.
            if first.is_none() && check.origin(leaf.delayed(asleep_for)).await? == Origin::Independent {
                first = Some(leaf.name());
            }
        }
        if query.depends_on_series_without(&gone) {
            return Ok(None);
        }
        Ok(first.map(|selector| Cause::EndedWithLastPod { selector }))
    }
}

impl Check<'_> {
    /// Returns whether a selector had series `ago`, had none soon after, and has none now.
    async fn has_ended(&self, leaf: &Leaf, ago: SignedDuration) -> Result<bool, Failure> {
        let recent = leaf.function_over_range("count_over_time", LAST_SCRAPE, ago);
        let soon_after = (ago - ENDS_WITHIN).max(SignedDuration::ZERO);
        let [then, after, now] = [ago, soon_after, SignedDuration::ZERO].map(|ago| leaf.instant(ago));
        let ended = format!("count({recent}) and count({then}) unless count({after}) unless count({now})");
        let text = row("ended", &ended).into();
        let response = self.prometheus.fetch(RequestKind::Probe, &text, self.deadline).await?;
        Ok(Rows::new(&response)?.count("ended")? > 0)
    }
}
