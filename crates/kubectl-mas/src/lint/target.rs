//! Finds target values that do not suit their metric or their workload.

use autoscaler_core::{Quantity, TargetKind};
use serde_json::Value;

use super::finding::{Mistake, Rule};
use crate::metric::Metric;
use crate::text::figure;

/// Returns the mistake in a metric's `target` field, if there is one. `tolerance` is the scale-up tolerance.
pub(super) fn mistake(metric: &Metric, workload: Option<&Value>, tolerance: Quantity) -> Option<Mistake> {
    let target = metric.policy.target?;
    let (place, written) = metric.written_target()?;
    let is_one_number = metric.spec.query().is_none_or(|query| query.per_pod.is_none());
    let (rule, message, better) = match target.kind() {
        TargetKind::Value if metric.is_a_queue() && !metric.is_mean() => (
            Rule::ValueForQueue,
            "with a target of type value, a long queue multiplies the replicas at every decision, up to maxReplicas: \
             set the queue length per replica instead",
            "averageValue",
        ),
        TargetKind::Value if is_a_total(metric) => (
            Rule::UnreachableTarget,
            "a total does not fall with more replicas, so a target of type value drives the replicas to maxReplicas \
             or minReplicas: set the load per replica instead",
            "averageValue",
        ),
        TargetKind::AverageValue if metric.is_mean() && is_one_number && !metric.is_a_queue() => (
            Rule::UnreachableTarget,
            "the query returns an average or a ratio, and averageValue divides it by the replicas again",
            "value",
        ),
        TargetKind::Utilization | TargetKind::AverageValue => {
            return unreachable_resource_target(metric, &place, workload?, tolerance);
        }
        TargetKind::Value => return None,
    };
    // The `target` of an HPA-style metric needs a `type` field, but the `target` of a Prometheus metric has none.
    let kind = match (&metric.query, better) {
        (Some(_), _) => "",
        (None, "value") => "type: Value, ",
        (None, _) => "type: AverageValue, ",
    };
    Some(Mistake::new(rule, place, message).better(format!("target: {{{kind}{better}: {written}}}")))
}

/// Returns whether the query is a plain sum of one rate.
fn is_a_total(metric: &Metric) -> bool {
    metric.query.as_ref().is_some_and(|query| {
        let text: String = query.text().split_whitespace().collect::<String>().to_ascii_lowercase();
        let has_one_selector = query.plan().is_ok_and(|plan| plan.leaves.len() == 1);
        let is_a_rate = ["(rate(", "(irate(", "(increase("]
            .iter()
            .any(|rate| text.contains(rate));
        has_one_selector && is_a_rate && text.starts_with("sum") && !metric.is_mean()
    })
}

/// Finds a CPU or memory target value that the pods can never exceed, because they lack resource requests or their
/// limits are too low.
fn unreachable_resource_target(metric: &Metric, place: &str, workload: &Value, tolerance: Quantity) -> Option<Mistake> {
    let ((resource, only), target) = (metric.resource()?, metric.policy.target?);
    let mistake = |message: String| Mistake::new(Rule::UnreachableTarget, place, message);
    let amount = |of: &Value, part: &str| amount(&of["resources"][part][resource]);
    let request = |of: &Value| amount(of, "requests").or(amount(of, "limits"));
    let measured = measured(workload.pointer("/spec/template/spec")?, resource, only);
    if measured.is_empty() {
        return Some(mistake(format!(
            "the pods have no container {}, unless one is injected",
            only?
        )));
    }
    let limits: Option<f64> = measured.iter().map(|it| amount(it, "limits")).sum();
    let (mut unit, mut field) = (1.0, "type: AverageValue, averageValue");
    if target.kind() == TargetKind::Utilization {
        let requests = measured
            .iter()
            .map(|it| request(it))
            .sum::<Option<f64>>()
            .filter(|sum| *sum > 0.0);
        let Some(requests) = requests else {
            let name = measured.iter().find(|it| request(it).is_none()).or(measured.first())?["name"]
                .as_str()
                .unwrap_or_default();
            let message = format!(
                "container {name} requests no {resource}, so utilization cannot be computed unless a LimitRange adds a request"
            );
            let example = if resource == "cpu" { "100m" } else { "128Mi" };
            return Some(mistake(message).better(format!(
                "in that container, resources: {{requests: {{{resource}: {example}}}}}"
            )));
        };
        (unit, field) = (requests / 100.0, "type: Utilization, averageUtilization");
    }
    let (most, needed) = (limits? / unit, target.amount().as_f64() * (1.0 + tolerance.as_f64()));
    (most <= needed).then(|| {
        let message = format!(
            "scaling up needs a usage above {}, but the pod's limits allow only {}",
            figure(needed),
            figure(most)
        );
        let better = if most < 10.0 {
            format!("{:.0}m", most * 700.0)
        } else {
            format!("{:.0}", most * 0.7)
        };
        mistake(message).better(format!("target: {{{field}: {better}}}"))
    })
}

/// Returns the containers and sidecars whose resources count, or the pod itself if it has pod-level requests.
fn measured<'a>(pod: &'a Value, resource: &str, only: Option<&str>) -> Vec<&'a Value> {
    if only.is_none() && !pod["resources"]["requests"][resource].is_null() {
        return vec![pod];
    }
    let list = |field: &str| pod[field].as_array().into_iter().flatten();
    let all = list("containers").chain(list("initContainers").filter(|it| it["restartPolicy"] == "Always"));
    all.filter(|it| only.is_none_or(|name| it["name"] == name)).collect()
}

fn amount(written: &Value) -> Option<f64> {
    let text = written.as_str().map_or_else(|| written.to_string(), str::to_owned);
    text.parse().ok().map(Quantity::as_f64)
}
