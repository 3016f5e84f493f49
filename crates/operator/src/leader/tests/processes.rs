//! Tests of whole operator processes that are suspended, shut down, panic or lose the network.

use std::time::Duration;

use rstest::rstest;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::candidate::{epoch, holder, server_with_fresh_lease, until};
use super::replica::{Journal, LEASE, Replica};
use crate::api_server::scripted::network::{FAST, Way};
use crate::leader::Term;
use crate::leader::terms::Stopped;

#[tokio::test(start_paused = true)]
async fn leader_that_is_suspended_until_its_lease_expires_does_not_write_afterwards() {
    let (server, journal) = (server_with_fresh_lease(), Journal::default());
    let leader = Replica::start(&server, &journal, "a", 0);
    until(|| holder(&server).as_deref() == Some("a")).await;
    let standby = Replica::start(&server, &journal, "b", 0);
    sleep(Duration::from_secs(5)).await;
    leader.freeze();
    until(|| holder(&server).as_deref() == Some("b")).await;
    let resumed = Instant::now();
    leader.thaw();
    sleep(LEASE * 4).await;
    assert_eq!(journal.overlap(), None);
    let late: Vec<_> = journal
        .writes()
        .into_iter()
        .filter(|write| write.by == "a" && write.from >= resumed)
        .collect();
    assert_eq!(late, []);
    assert_eq!(leader.ready.failures(), Vec::<String>::new());
    assert_eq!(standby.health.failures(), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn leader_finishes_its_write_and_releases_the_lease_on_shutdown() {
    let (server, journal) = (server_with_fresh_lease(), Journal::default());
    let leader = Replica::start(&server, &journal, "a", 0);
    until(|| journal.writes().len() > 3).await;
    leader.terminate();
    leader.ended().await;
    assert_eq!(holder(&server).as_deref(), Some(""));
    assert!(journal.writes().iter().all(|write| write.until <= Instant::now()));
}

#[rstest]
#[case::writes_still_in_flight(Duration::from_secs(1), false)]
#[case::work_does_not_stop(Duration::from_hours(1), true)]
#[tokio::test(start_paused = true)]
async fn lease_is_not_released_if_work_is_unfinished_at_shutdown(#[case] takes: Duration, #[case] flushed: bool) {
    let server = server_with_fresh_lease();
    let leader = Replica::start_with(&server, "a", 0, move |_, _, stop: CancellationToken| async move {
        stop.cancelled().await;
        sleep(takes).await;
        Stopped { flushed }
    });
    until(|| holder(&server).as_deref() == Some("a")).await;
    leader.terminate();
    let signalled = Instant::now();
    leader.ended().await;
    assert!(
        signalled.elapsed() <= Duration::from_secs(15),
        "{:?}",
        signalled.elapsed()
    );
    assert_eq!(holder(&server).as_deref(), Some("a"));
}

#[tokio::test(start_paused = true)]
async fn panic_ends_the_leadership_term_but_not_the_process() {
    let server = server_with_fresh_lease();
    let _leader = Replica::start_with(&server, "a", 0, |_, term: Term, _| async move {
        assert!(term.epoch > 1, "the work of the first term fails");
        std::future::pending().await
    });
    until(|| epoch(&server) == Some(1)).await;
    let next = until(|| epoch(&server) == Some(2)).await;
    assert!(
        next >= LEASE && next < LEASE + Duration::from_secs(2),
        "the next term began after {next:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn unreachable_api_server_fails_readiness_first_and_liveness_later() {
    let (server, journal) = (server_with_fresh_lease(), Journal::default());
    let leader = Replica::start(&server, &journal, "a", 0);
    until(|| holder(&server).as_deref() == Some("a")).await;
    leader.network.set(Way::Held, Way::Held);
    let unready = until(|| !leader.ready.failures().is_empty()).await;
    assert!(unready >= LEASE * 2 && unready < LEASE * 3, "{unready:?}");
    let unhealthy = unready + until(|| !leader.health.failures().is_empty()).await;
    assert!(unhealthy >= LEASE * 10 && unhealthy < LEASE * 11, "{unhealthy:?}");
    leader.network.set(FAST, FAST);
    until(|| leader.ready.failures().is_empty() && leader.health.failures().is_empty()).await;
}
