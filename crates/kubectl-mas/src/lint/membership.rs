//! Finds metrics with which a member cannot leave (M5).

use super::finding::Mistake;
use crate::autoscaler::Autoscaler;

pub(super) fn mistakes(autoscaler: &Autoscaler) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    for metric in &autoscaler.metrics {
        if let Some(found) = metric.compiled.aborts_leave(&autoscaler.spec, &autoscaler.policy) {
            let place = format!("/spec/metrics/{}", metric.index);
            let mistake = Mistake::new(found.kind.into(), place, found.message);
            mistakes.push(mistake.better(found.remedy.to_string()).guessed(true));
        }
    }
    mistakes
}
