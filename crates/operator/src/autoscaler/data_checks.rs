//! What the data checks remember between evaluations. It is not stored.

use std::sync::Arc;

use jiff::Timestamp;

#[derive(Debug, Default)]
pub(crate) struct DataChecksState {
    /// The queries of the spec that have returned a value.
    pub had_value: Vec<Arc<str>>,
    /// The query results whose rates had enough samples at their last check (R41).
    pub checked_results: Vec<CheckedResult>,
    /// The queries whose series did not end with the last pod (R25).
    pub passed_sleep_check: Vec<PassedQuery>,
}

/// A query, and the start of the sleep for which it was checked.
pub(crate) type PassedQuery = (Arc<str>, Timestamp);

/// A kind of result for which the samples of a query's rates were checked.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CheckedResult {
    pub query: Arc<str>,
    pub kind: ResultKind,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ResultKind {
    Empty,
    /// A number from a query with `perPod`.
    PerPod,
    Zero,
    Positive,
}
