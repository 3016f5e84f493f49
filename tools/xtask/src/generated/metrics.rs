//! Generates `docs/reference/metrics.md` from the operator's metrics registry.

use anyhow::Result;
use metric_autoscaler::{
    METRIC_LABELS, MetricFamily, SERIES_OF_A_METRIC, SERIES_OF_AN_AUTOSCALER, SERIES_WITH_MEMBERSHIP, metric_families,
    outcomes,
};

pub(super) fn markdown() -> Result<String> {
    let metrics: String = metric_families()?.iter().map(metric).collect();
    let labels: String = METRIC_LABELS.iter().map(label).collect();
    let outcomes: String = outcomes().iter().map(outcome_row).collect();
    Ok(format!(
        "<!-- Generated from crates/operator/src/own_metrics.rs by `make generate`. Do not edit. -->
# Metrics of the operator

Every replica of the operator serves these metrics on port 8080, path `/metrics`. Only the leader has series for individual
autoscalers. Each autoscaler has at most {SERIES_OF_AN_AUTOSCALER} series, or {SERIES_WITH_MEMBERSHIP} with
`spec.membership`, and {SERIES_OF_A_METRIC} more for each of its metrics. A forecast adds 2, and a queue 3.
Schedules, a forecast, `busyPods`, `maxReplicasFrom` and `rebalance` each add one more for their condition. The series are
removed with the autoscaler. No other series contains the name of one of your objects, and none contains a query or an address.

The endpoint has no authentication. So `reading_value`, `forecast_*` and `queue_*`, which show the results of queries, are
exported only once [monitoring is turned on](../guide/install.md#monitor-the-operator), or with `EXPORT_VALUES=true`.

Durations are in seconds, sizes in bytes. A histogram has the series `_bucket`, `_sum` and `_count`.

| metric | type | labels | meaning |
|---|---|---|---|
{metrics}
## Labels

| label | values |
|---|---|
{labels}
## Outcomes

`metric_autoscaler_status_writes_total` has the outcome `written`, or an error category, such as `conflict`.
An evaluation is `inert` if the autoscaler is paused, invalid or in conflict with another autoscaler. An operation is
`overtaken` if something other than the operator changed the cluster while it was in progress.

| metric | outcomes |
|---|---|
{outcomes}"
    ))
}

fn metric(family: &MetricFamily) -> String {
    let MetricFamily {
        name,
        kind,
        help,
        labels,
    } = family;
    let labels: Vec<String> = labels.iter().map(|label| format!("`{label}`")).collect();
    format!("| `{name}` | {kind} | {} | {help} |\n", labels.join(", "))
}

fn outcome_row((metric, outcomes): &(&str, Vec<&str>)) -> String {
    format!("| `{metric}` | `{}` |\n", outcomes.join("`, `"))
}

fn label((label, values): &(&str, &str)) -> String {
    format!("| `{label}` | {values} |\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_row_shows_the_type_labels_and_help() {
        let name = "metric_autoscaler_desired_replicas";
        let families = metric_families().unwrap();
        let help = &families.iter().find(|family| family.name == name).unwrap().help;
        let row = format!("| `{name}` | gauge | `namespace`, `name` | {help} |");
        let page = markdown().unwrap();
        assert!(page.contains(&row), "{page}");
    }
}
