//! Guesses from the words in a metric's name what it measures.

/// The words that indicate a duration.
pub const DURATIONS: [&str; 6] = ["seconds", "milliseconds", "duration", "latency", "age", "time"];
/// The words that indicate a ratio.
pub const RATIOS: [&str; 3] = ["percent", "ratio", "utilization"];
/// The words that indicate a number of connections, or of requests in progress.
pub(crate) const CONCURRENCY: [&str; 6] = ["connections", "sessions", "clients", "active", "inflight", "flight"];
/// The words that indicate a queue.
pub const QUEUES: [&str; 13] = [
    "enqueued",
    "queue",
    "queued",
    "queues",
    "lag",
    "backlog",
    "pending",
    "waiting",
    "depth",
    "unacked",
    "undelivered",
    "visible",
    "outstanding",
];

/// Returns whether the name has one of these words, in any case.
pub fn has_word(name: &str, words: &[&str]) -> bool {
    name.split(|c: char| !c.is_ascii_alphabetic())
        .any(|own| words.iter().any(|word| own.eq_ignore_ascii_case(word)))
}

/// Returns whether the metric is a duration. A counter of CPU seconds or of timed requests is not.
pub fn is_duration(name: &str) -> bool {
    has_word(name, &DURATIONS) && !has_word(name, &["total", "count"])
}

/// Returns whether the metric is a recording rule of a rate, such as `pod:requests:rate2m`.
pub(crate) fn is_recorded_rate(name: &str) -> bool {
    name.rsplit_once(':')
        .is_some_and(|(_, operations)| has_word(operations, &["rate", "irate", "increase"]))
}
