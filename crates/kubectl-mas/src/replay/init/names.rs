//! Reads from a metric's name what its values cannot show. Outgoing requests, errors and allocations follow the load as
//! closely as the requests that cause them.

use autoscaler_promql::metric_names::{has_word, is_duration, is_queue, is_ratio};

/// The beginnings of the series that describe a pod from outside.
const PLATFORM: &str = "ALERTS container_ keda_ kube_ kubelet_ metric_autoscaler_ prober_ promhttp_ scrape_";
/// The beginnings of the series of language runtimes.
const RUNTIMES: &str = "dotnet_ erlang_ go_ jvm_ nodejs_ process_network_ process_runtime_ python_ ruby_ system_";
const RESOURCES: &str = "cpu memory heap gc alloc allocated fds threads goroutines";
const STATISTICS: &str = "info created max min avg average mean limit capacity timestamp";
const REQUESTS: &str = "request requests rq rpc rpcs grpc queries";
const OTHER_WORK: &str = "messages message events jobs tasks operations commands transactions connections sessions \
    clients tokens samples records calls publish";
const SERVED: &str = "server served handled received incoming inbound downstream processed";
const INTERNALS: &str = "cache db database sql jdbc redis pool log logs logback wal disk lock auth authentication \
    authorization filter bytes size";
const FAILURES: &str = "error errors failed failure failures exceptions retries timeouts dropped rejected";
const HEALTH: &str = "health healthz healthcheck healthy ready readyz readiness live livez liveness ping probe metrics \
    actuator";
const WORKERS: &str = "celery sidekiq resque bullmq dramatiq consumer consumed";

/// What a metric may be used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Load,
    Outgoing,
    Failures,
    /// The length of a queue, which depends on the replicas.
    Queue,
    /// It counts no work, so it is not read.
    None,
}

/// Returns the role of a metric. `is_own` says whether the workload's pods export it, and not a proxy before them.
pub(super) fn role(name: &str, is_own: bool) -> Role {
    let begins = |list: &str| list.split(' ').any(|start| name.starts_with(start));
    let is_runtime = (begins(RUNTIMES) && !has(name, REQUESTS) || has(name, RESOURCES)) && !has(name, "http grpc");
    let is_time = is_duration(name) || name.ends_with("_seconds_total");
    let is_statistic = name.ends_with("_sum") || has(name, STATISTICS) && !name.ends_with("_total");
    let is_client = has(name, "client") && has(name, "request requests http grpc rpc calls operation");
    if name == "up" || begins(PLATFORM) || is_runtime || is_time || is_statistic || is_ratio(name) {
        Role::None
    } else if is_own && (is_client || has(name, "outgoing outbound egress upstream external")) {
        Role::Outgoing
    } else if has(name, FAILURES) {
        Role::Failures
    } else if is_queue(name) {
        Role::Queue
    } else {
        Role::Load
    }
}

/// Returns how much a name sounds like the work that a workload is asked to do. From [`SOUNDS_LIKE_WORK`] on, it does.
pub(super) fn rank(name: &str) -> i32 {
    let points = |words, points| if has(name, words) { points } else { 0 };
    points(REQUESTS, 4).max(points(OTHER_WORK, 3))
        + points(SERVED, 2)
        + points("http grpc", 1)
        + i32::from(name.ends_with("_total"))
        + points(INTERNALS, -3)
        + points("sent msg", -2)
}

pub(super) const SOUNDS_LIKE_WORK: i32 = 3;

pub(super) fn counts_requests(name: &str) -> bool {
    has(name, REQUESTS)
}

/// Returns whether a label's value, such as a path, may stand for health checks or scrapes.
pub(super) fn may_be_health_check(value: &str) -> bool {
    has(value, HEALTH)
}

/// Returns whether a command line or the name of a metric mentions the consumer of a queue.
pub(super) fn mentions_worker(text: &str) -> bool {
    // A web server has an option such as `--workers` or `--worker-class`.
    has(text, WORKERS) || !text.starts_with('-') && !text.contains([' ', '_']) && has(text, "worker")
}

fn has(name: &str, words: &str) -> bool {
    has_word(name, &words.split(' ').collect::<Vec<_>>())
}
