use std::time::Duration;

use super::*;

/// The planning error is transient, so it must be reported and retried. The query must not be sent as one that cannot
/// be probed.
#[tokio::test]
async fn r1_transient_planning_error_fails_the_reading_without_sending_the_query() {
    // No request is sent, so the URL needs no server.
    let prometheus = Prometheus::new(SourceConfig::new("http://127.0.0.1:9")).expect("a URL");
    let query = PlannedQuery::with_plan("sum(rate(m[1m]))", Err(PlanError::NotPlanned), None);
    let reading = prometheus.read(&query, Instant::now() + Duration::from_secs(9)).await;
    let failure = Failure::of(FailureClass::Internal).because(PlanError::NotPlanned.to_string());
    assert_eq!(reading, Reading::Failed(failure));
}
