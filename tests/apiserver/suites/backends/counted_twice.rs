//! Series that have ended must not cause a scale-up, and series that are merely late must not block one (R2a).

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;

use super::feed::Feed;
use super::pods::Share;
use super::store::Backend;
use super::workload::{QUEUE, QUEUE_LENGTH, REQUEST_RATE, Setup, Workload, metric};

/// The evaluation interval in seconds. It is longer than usual, because the operator scales up on the uncorrected
/// result if the corrected query times out.
const INTERVAL: u32 = 4;

/// On VictoriaMetrics, the rate of an ended series counts in full while the range has its samples. Neither a rollout
/// nor a scale-down may cause a scale-up.
pub(super) async fn rates_of_ended_pods(backend: Backend) {
    let web = Workload::start(
        backend,
        Setup {
            interval: INTERVAL,
            ..Setup::serving(290.0)
        },
    )
    .await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    web.wait_reading("Fresh").await;
    web.roll_out().await;
    web.holds().await;
    web.set_load(90.0);
    web.scales_to(2).await;
    web.holds().await;
}

/// Series with their own timestamps get no staleness marker, so the sum doubles after a rollout.
pub(super) async fn ended_series_linger(backend: Backend) {
    let export = |pod: &Exporter, share: Share| {
        pod.add_timestamps();
        pod.set(
            "container_memory_working_set_bytes",
            share.load / f64::from(share.pods.max(6)),
        );
    };
    let web = Workload::start(
        backend,
        Setup {
            export,
            interval: INTERVAL,
            ..Setup::serving(290.0)
        },
    )
    .await;
    let query = r#"sum(container_memory_working_set_bytes{namespace="shop"})"#;
    web.autoscale(1, metric(query)).await;
    web.wait_reading("Fresh").await;
    web.roll_out().await;
    // An old pod may have shared its last load with more than five others.
    web.wait_result(query, |sum| sum > Some(500.0)).await;
    web.holds().await;
    web.set_load(900.0);
    web.scales_to(10).await;
}

/// Two series make up the load. The larger one has been high for minutes, but its samples arrive later.
pub(super) async fn some_series_are_later(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(2)).await;
    let late_feed = Feed::start(&web.store, Duration::from_secs(12)).await;
    let late = web.instance("exporter", "broker-b");
    late.set(QUEUE, 250.0);
    late.write_history(&web.store).await;
    late_feed.add(&late);
    let _prompt = web.exporter("broker-a", &[(QUEUE, 50.0)]).await;
    let lag = format!("max(timestamp({QUEUE})) - min(timestamp({QUEUE}))");
    web.wait_result(&lag, |lag| lag > Some(6.0)).await;
    web.autoscale(1, metric(QUEUE_LENGTH)).await;
    web.scales_to(6).await;
}
