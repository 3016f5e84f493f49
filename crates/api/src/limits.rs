//! The bounds of all spec fields. The API server enforces them through the CRD. [`convert`](crate::convert) checks them
//! again, because an older CRD may have accepted an invalid value.

/// The maximum number of metrics in one autoscaler.
pub const MAX_METRICS: usize = 8;
/// The maximum length of a metric name, which is a DNS label.
pub const MAX_METRIC_NAME: usize = 63;
/// The maximum length of a query in characters. A longer query could overflow the parser's stack (R5a).
pub const MAX_QUERY: usize = 4096;
/// The maximum length of a Prometheus label name.
pub const MAX_LABEL_NAME: usize = 128;
/// The maximum length of a Prometheus label value.
pub const MAX_LABEL_VALUE: usize = 1024;
/// The maximum number of scaling policies in one direction.
pub const MAX_POLICIES: usize = 16;
/// The maximum number of entries in each part of a metric's selector.
pub const MAX_SELECTOR_ENTRIES: usize = 16;
/// The maximum length of a quantity in characters.
pub const MAX_QUANTITY: usize = 32;

/// The maximum number of jobs that one replica of a queue's workers runs at once.
pub const MAX_JOBS_PER_REPLICA: i32 = 1_000_000;

/// The maximum number of schedules in one autoscaler.
pub const MAX_SCHEDULES: usize = 32;
/// The maximum number of dates in the field `except` of one schedule.
pub const MAX_EXCEPTIONS: usize = 64;
/// The maximum length of a time, a date, a day or a time zone in characters.
pub const MAX_TIME: usize = 64;

/// The maximum startup time of a pod that a forecast allows for: one hour.
pub const MAX_READY_AFTER_SECONDS: i32 = 3600;
/// The maximum evaluation interval: one hour.
pub const MAX_INTERVAL_SECONDS: i32 = 3600;
/// The maximum stabilization window, as in `autoscaling/v2`.
pub const MAX_WINDOW_SECONDS: i32 = 3600;
/// The maximum period of a scaling policy, as in `autoscaling/v2`.
pub const MAX_PERIOD_SECONDS: i32 = 1800;
/// The maximum cooldown, fallback delay, sample age and lookback: one day.
pub const MAX_DAY_SECONDS: i32 = 86_400;

/// The maximum length of an `apiVersion`: a group of 253 characters, a slash, and a version of 63.
pub const MAX_API_VERSION: usize = 317;
/// The maximum length of a `kind`.
pub const MAX_KIND: usize = 63;
/// The maximum length of an object name.
pub const MAX_OBJECT_NAME: usize = 253;

/// The maximum length of a profile's template (a name, a path or a body) in characters.
pub const MAX_TEMPLATE: usize = 1024;
/// The maximum number of forgotten members that the status records.
pub const MAX_FORGOTTEN: usize = 32;
/// The maximum length of a profile's CEL expression in characters.
pub const MAX_EXPRESSION: usize = 512;
/// The maximum number of URL query parameters in a profile's request.
pub const MAX_QUERY_PARTS: usize = 16;
/// The maximum number of gates in a profile. The same limit applies to its drain steps.
pub const MAX_STEPS: usize = 8;
/// The maximum number of allowed member counts that a profile can list.
pub const MAX_ALLOWED_SIZES: usize = 32;
/// The maximum length of a credential's name.
pub const MAX_CREDENTIAL_NAME: usize = 63;
/// The maximum length of the name of the HTTP header that carries a credential.
pub const MAX_HEADER_NAME: usize = 64;
/// The maximum timeout of a request that changes a member. VerneMQ's own HTTP server has the same limit.
pub const MAX_ACT_SECONDS: i32 = 60;
/// The maximum length of a Prometheus source's name, which is a DNS label.
pub const MAX_SOURCE_NAME: usize = 63;
/// The largest value of a profile's `moveClients.waitSeconds`.
pub const MAX_MOVE_WAIT_SECONDS: i32 = 240;
/// The largest value of a profile's `moveClients.backlog.millisecondsPerSession`.
pub const MAX_SESSION_MILLISECONDS: i32 = 60_000;
/// The largest value of `rebalance.clientsPerSecond`, and of a profile's `moveClients.clientsPerSecond`.
pub const MAX_CLIENTS_PER_SECOND: i32 = 32;
