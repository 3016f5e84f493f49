//! Finds metrics with which a member cannot leave (M5).

use autoscaler_core::SelectPolicy;
use autoscaler_promql::mistakes::QueryMistake;

use super::finding::Mistake;
use crate::autoscaler::Autoscaler;

pub(super) fn mistakes(autoscaler: &Autoscaler) -> Vec<Mistake> {
    let Some(membership) = &autoscaler.spec.membership else {
        return Vec::new();
    };
    if autoscaler.policy.scale_down.select == SelectPolicy::Disabled {
        return Vec::new();
    }
    let mut mistakes = Vec::new();
    for metric in &autoscaler.metrics {
        let resource = metric.resource().map(|(name, _)| name.to_owned());
        let mut names = resource.into_iter().chain(metric.series_names());
        if let Some(found) = names.find_map(|name| QueryMistake::aborts_leave(&membership.profile_name, &name)) {
            let place = format!("/spec/metrics/{}", metric.index);
            let mistake = Mistake::new(found.kind.into(), place, found.message);
            mistakes.push(mistake.better(found.remedy.to_string()).guessed(true));
        }
    }
    mistakes
}
