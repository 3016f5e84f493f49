//! The annotations with which users control an autoscaler or a membership operation, and the operator's finalizer and
//! label.

/// The annotation that pauses the autoscaler until the given RFC 3339 time (R38).
pub const PAUSED_UNTIL: &str = "metricautoscaler.dev/paused-until";

/// The annotation that aborts the operation with the given ID, if the operation can still be undone (M14a).
pub const ABORT: &str = "metricautoscaler.dev/abort";

/// The annotation that skips the back-off after the operation with the given ID was aborted (M6, M14a).
pub const RETRY: &str = "metricautoscaler.dev/retry";

/// The annotation that lets the operator make the cluster forget members that were removed without a drain. Its value
/// is a comma-separated list of member names (M10).
pub const FORGET: &str = "metricautoscaler.dev/forget";

/// The annotation that lists the [gates](crate::gates) whose risk the user accepts (M25).
pub const IGNORE_GATES: &str = "metricautoscaler.dev/ignore-gates";

/// The annotation that lets a user lower the replicas of members once, to the given count and without a drain (M12).
pub const ALLOW_LOWERING_TO: &str = "metricautoscaler.dev/allow-lowering-to";

/// The label by which the guard skips an autoscaler. The guard rejects it beside `spec.membership` (M12).
pub const NO_MEMBERS: &str = "metricautoscaler.dev/no-members";

/// The finalizer that an autoscaler has while a membership operation is in progress (M13).
pub const FINALIZER: &str = "metricautoscaler.dev/operation";
