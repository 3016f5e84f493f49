//! Whether a query would tell of work without the target's own pods: asked before the last of them goes (R25).

use autoscaler_core::{Evidence, Quantity};
use futures::future;
use jiff::SignedDuration;
use tokio::time::Instant;

use super::Prometheus;
use crate::answer::Value;
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlanError, PlannedQuery};
use crate::probe::{PodNames, Probe, matchers};

/// How long ago an exporter may have had a series that it leaves out while there is no work.
const LATELY: SignedDuration = SignedDuration::from_hours(6);
/// So many series of a selector are looked at.
const SERIES: usize = 64;

impl Prometheus {
    /// Whether others than the target's pods are behind a query, and its answer follows them alone. `own` has the names and addresses
    /// of the pods there are, `names` tells those that have gone too. Where nobody can tell, it would not wake.
    pub async fn would_wake(
        &self,
        query: &PlannedQuery,
        own: &[String],
        names: Option<&PodNames>,
        deadline: Instant,
    ) -> bool {
        let leaves = match query.plan() {
            Ok(plan) => &plan.leaves,
            // A schedule, such as one of `hour()`, needs no pod.
            Err(error) => return *error == PlanError::NoSeries,
        };
        // The pods of other services are others too, and tell nothing of this one's work.
        let picked = &Probe::group(query).as_ref().map(matchers).unwrap_or_default();
        let asked = leaves.iter().map(|leaf| async move {
            let stays = self.has_others(&leaf.within(picked), own, names, deadline).await;
            (!stays).then_some(&leaf.selector)
        });
        let gone: Vec<_> = future::join_all(asked).await.into_iter().flatten().collect();
        query.does_without(&gone)
    }

    /// Whether a query answers +Inf, which a reading does not tell from NaN.
    pub async fn is_infinite(&self, query: &PlannedQuery, deadline: Instant) -> bool {
        // The line break ends a comment.
        let text = format!("({}\n) == bool Inf", query.shared_text()).into();
        let answer = self.ask_as(RequestKind::Probe, query, &text, deadline).await;
        answer.is_ok_and(|answer| answer.reading(Evidence::Unprobed).value() > Some(Quantity::ZERO))
    }

    /// Whether a selector has a series of somebody else: now, or lately and from a scrape target that is still up. A series without
    /// `instance` is the result of a recording rule, of which nobody knows what it reads.
    async fn has_others(&self, leaf: &Leaf, own: &[String], names: Option<&PodNames>, deadline: Instant) -> bool {
        let matchers: Vec<String> = names
            .map(PodNames::others)
            .into_iter()
            .chain([r#"instance!="""#.to_owned()])
            .collect();
        let selector = leaf.selector.within(&matchers);
        let lately = format!(
            "last_over_time({}) and on (job, instance) (up == 1)",
            selector.range(LATELY, leaf.offset)
        );
        for series in [selector.instant(leaf.offset), lately] {
            let text = format!("topk({SERIES}, {series})").into();
            let Ok(answer) = self.ask(RequestKind::Probe, &text, deadline).await else {
                return false;
            };
            if let Value::Vector(found) = &answer.value
                && !found.is_empty()
            {
                return found
                    .iter()
                    .any(|series| !series.labels.values().any(|label| is_own(label, own)));
            }
        }
        false
    }
}

/// `web-0`, `10.0.0.7:8080`, `[fd00::7]:8080`, `web-0.web.shop.svc:8080`.
fn is_own(label: &str, own: &[String]) -> bool {
    let host = label.rsplit_once(':').map_or(label, |(host, _)| host);
    let host = host.trim_matches(['[', ']']);
    let name = host.split('.').next().unwrap_or(host);
    own.iter().any(|own| [label, host, name].contains(&own.as_str()))
}
