//! Tests of renewing, losing and releasing the Lease.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use rstest::rstest;
use tokio::time::{Instant, sleep, timeout};

use super::candidate::{Candidate, edit_spec, epoch, server_with_fresh_lease, spec};
use super::replica::LEASE;
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::scripted::lease::{NAME, NAMESPACE};
use crate::api_server::scripted::network::{FAST, Way};
use crate::leader::{LONGEST_RELEASE, Lost, record};

#[tokio::test(start_paused = true)]
async fn leader_renews_with_one_put_every_third_of_the_lease_duration() {
    let server = server_with_fresh_lease();
    let mut candidate = Candidate::new(&server, "a");
    candidate.acquire().await;
    server.take_requests();
    timeout(Duration::from_secs(305), candidate.elector.keep())
        .await
        .unwrap_err();
    let requests = server.take_requests();
    let count = |kind: &str| requests.iter().filter(|request| *request == kind).count();
    assert_eq!((count("PUT"), count("GET"), count("LIST")), (30, 0, 0));
    assert!(count("WATCH") <= 2, "{requests:?}");
}

#[tokio::test(start_paused = true)]
async fn fence_deadline_is_measured_from_the_time_the_renewal_was_sent() {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    let slow = Duration::from_secs(4);
    leader.network.set(FAST, Way::Open(slow));
    leader.acquire().await;
    let open = Duration::from_secs(23).saturating_sub(slow);
    assert!(leader.fence.remaining().unwrap() <= open);
    // The renewal is sent at 10 s and its response arrives at 14 s. The fence is checked at 15 s.
    timeout(Duration::from_secs(11), leader.elector.keep())
        .await
        .unwrap_err();
    let remaining = leader.fence.remaining().unwrap();
    assert!(
        remaining <= open && remaining > Duration::from_secs(17),
        "{remaining:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn failed_renewal_is_retried_while_the_fence_is_open() {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    let began = Instant::now();
    let outage = async {
        sleep(Duration::from_secs(8)).await;
        leader.network.set(Way::Held, FAST);
        // The renewal sent at 10 s times out at 15 s, and the retry finds the network open again.
        sleep(Duration::from_secs(6)).await;
        leader.network.set(FAST, FAST);
    };
    let keeping = timeout(Duration::from_mins(1), leader.elector.keep());
    let ((), kept) = tokio::join!(outage, keeping);
    assert!(kept.is_err(), "the lease was kept for {:?}", began.elapsed());
    assert!(leader.fence.remaining().is_some());
}

#[tokio::test(start_paused = true)]
async fn leader_keeps_leading_if_the_response_to_a_renewal_is_lost() {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    let hold_responses = async {
        sleep(Duration::from_secs(8)).await;
        leader.network.set(FAST, Way::Held);
        sleep(Duration::from_secs(6)).await;
        leader.network.set(FAST, FAST);
    };
    let ((), kept) = tokio::join!(hold_responses, timeout(Duration::from_mins(1), leader.elector.keep()));
    assert!(kept.is_err());
    assert_eq!(epoch(&server), Some(1));
}

#[rstest]
#[case::deleted(|server: &ScriptedServer| server.delete_lease())]
#[case::erased(|server: &ScriptedServer| edit_spec(server, |spec| spec.holder_identity = None))]
#[case::emptied(|server: &ScriptedServer| server.edit_lease(|lease| lease.spec = None))]
#[case::shortened(|server: &ScriptedServer| edit_spec(server, |spec| spec.lease_duration_seconds = Some(1)))]
#[case::replaced(|server: &ScriptedServer| { server.delete_lease(); server.create_lease(record::missing(NAMESPACE, NAME)); })]
#[tokio::test(start_paused = true)]
async fn leader_repairs_an_edited_or_deleted_lease_and_keeps_leading(#[case] damage: impl Fn(&ScriptedServer)) {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    let damaging = async {
        sleep(Duration::from_secs(3)).await;
        damage(&server);
        sleep(Duration::from_secs(1)).await;
        let spec = spec(&server);
        (spec.holder_identity, spec.lease_transitions)
    };
    let (after_a_second, kept) = tokio::join!(damaging, timeout(Duration::from_mins(1), leader.elector.keep()));
    assert!(kept.is_err(), "the term ended");
    let repaired_at_once = (Some("a".to_owned()), Some(1));
    let has_original_duration = spec(&server).lease_duration_seconds == Some(30);
    assert!(
        has_original_duration && after_a_second == repaired_at_once,
        "{after_a_second:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn leader_stops_immediately_if_the_lease_names_another_holder() {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    let began = Instant::now();
    let naming = async {
        sleep(Duration::from_secs(3)).await;
        edit_spec(&server, |spec| spec.holder_identity = Some("b".to_owned()));
    };
    let ((), lost) = tokio::join!(naming, timeout(LEASE, leader.elector.keep()));
    assert_eq!(lost.unwrap(), Lost::Taken { by: "b".to_owned() });
    assert_eq!(leader.fence.remaining(), None);
    assert!(began.elapsed() < Duration::from_secs(4));
}

#[tokio::test(start_paused = true)]
async fn labels_on_the_lease_are_preserved() {
    let server = server_with_fresh_lease();
    server.edit_lease(|lease: &mut Lease| {
        lease
            .metadata
            .labels
            .get_or_insert_default()
            .insert("app".to_owned(), "autoscaler".to_owned());
    });
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    leader.elector.release().await;
    let labels = server.lease().unwrap().metadata.labels.unwrap();
    assert_eq!(labels["app"], "autoscaler");
}

#[tokio::test(start_paused = true)]
async fn releasing_the_lease_times_out_if_the_api_server_does_not_respond() {
    let server = server_with_fresh_lease();
    let mut leader = Candidate::new(&server, "a");
    leader.acquire().await;
    leader.network.set(Way::Held, Way::Held);
    let began = Instant::now();
    leader.elector.release().await;
    assert_eq!(began.elapsed(), LONGEST_RELEASE);
}
