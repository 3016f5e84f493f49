//! Members that the user removed together with their data. The survivors forget them and take over their clients.

use autoscaler_testkit::wait::eventually_slowly;
use serde_json::json;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::{FORGET, HARD};

impl CrashCase {
    /// Returns the clients that have a session on one of the first `pods` pods.
    async fn clients(&self, pods: u32) -> Vec<String> {
        let mut clients = Vec::new();
        for ordinal in self.cluster.ordinals(pods) {
            let inside = self.broker(ordinal).unwrap().inside().await.unwrap();
            clients.extend(inside.queues.into_iter().map(|queue| queue.client));
        }
        clients.sort();
        clients
    }
}

/// When told to forget a member, VerneMQ removes it at once. It then moves the member's sessions during the same
/// request, but only if no other member is down.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m10_clients_of_several_lost_members_move_to_the_remaining_members() {
    let mut case = CrashCase::with_options("homes", 5, 15, |options| options.has_claims = false).await;
    case.cluster.grant_cluster_permissions().await;
    for number in 0..4 {
        case.publish(4, &format!("another-{number}")).await;
    }
    let clients = case.clients(5).await;
    assert_eq!(clients.len(), 9);
    for ordinal in [0, 1] {
        // The move takes longer than the interval between membership checks.
        let slow = json!({"queues_per_second": 1});
        case.broker(ordinal).unwrap().turn(slow).await.unwrap();
    }
    case.cluster.env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    eventually_slowly("every client has a session on a survivor", TIMEOUT, || async {
        let found = case.clients(2).await;
        (found == clients).then_some(()).ok_or(format!("{found:?}"))
    })
    .await;
    case.wait_steady_with(2).await;
    // Each member is forgotten once, and again if others were down at the time or VerneMQ cut off its response.
    assert!(case.times(FORGET) >= 5, "{:#?}", case.trace());
    assert_eq!(case.times(HARD), 0);
    let remembered = case.cluster.env.status("broker").await.membership.unwrap();
    assert_eq!((remembered.unrepaired, remembered.forgotten), (Vec::new(), Vec::new()));
}
