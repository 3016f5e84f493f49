//! Detects an autoscaler that scales to zero while its workers still run jobs, because it counts only waiting jobs.

use autoscaler_api::{Metric, Spec};
use autoscaler_promql::PlannedQuery;

pub(crate) const HARM: &str = "the queries count only waiting jobs, so a scale to zero kills the jobs that are still \
    running, and strands those that a worker has prefetched";

pub(crate) const REMEDY: &str = "count the jobs in progress with spec.queue, and add busyPods for long jobs: see \
    docs/guide/queue-workers.md";

/// Returns whether the target may scale to zero, and nothing in the spec sees the jobs in progress.
pub(crate) fn kills_running_jobs(spec: &Spec) -> bool {
    if spec.min_replicas > 0 || spec.busy_pods.is_some() || spec.queue.is_some() {
        return false;
    }
    let is_other = |metric: &Metric| metric.external.is_some() || metric.object.is_some();
    let queries = spec.metrics.iter().filter_map(|metric| metric.prometheus.as_ref());
    // CPU, memory and per-pod metrics do not keep the last replica.
    let totals: Vec<_> = queries.filter(|query| query.per_pod.is_none()).collect();
    let counts: Vec<bool> = totals.iter().flat_map(|query| selectors(&query.query)).collect();
    !spec.metrics.iter().any(is_other) && !counts.is_empty() && counts.iter().all(|is_waiting| *is_waiting)
}

/// Returns whether a query is known to leave out the jobs that a worker has fetched.
pub(crate) fn counts_only_waiting(query: &str) -> bool {
    let counts = selectors(query);
    !counts.is_empty() && counts.iter().all(|is_waiting| *is_waiting)
}

/// Returns for each selector of a query whether it counts only waiting jobs.
fn selectors(query: &str) -> Vec<bool> {
    let query = PlannedQuery::new(query, None);
    let leaves = query.plan().into_iter().flat_map(|plan| &plan.leaves);
    let is_waiting = |name: &str, selector: String| match name {
        // A pattern, or one of these keys, may select the jobs in progress of RQ or Celery.
        "redis_key_size" => !["key=~", "unacked", "rq:wip:"]
            .iter()
            .any(|part| selector.contains(part)),
        "rq_jobs" => selector.to_lowercase().contains("queued") && !selector.to_lowercase().contains("started"),
        "redis_stream_group_lag" | "sidekiq_jobs_waiting_count" => true,
        // `convert` reads the length of a stream while its consumer group does not exist.
        "redis_stream_length" => query.text().contains("redis_stream_group_lag"),
        _ => ["_queue_messages_ready", "_messages_visible", "_messages_delayed"]
            .iter()
            .any(|part| name.contains(part)),
    };
    leaves
        .map(|leaf| is_waiting(leaf.selector.name(), leaf.selector.instant(leaf.offset)))
        .collect()
}
