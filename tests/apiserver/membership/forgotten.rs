//! Members that somebody removed with all that they held: the others forget them, and take over whom they had served.

use autoscaler_testkit::wait::patiently;
use serde_json::json;

use super::member_cluster::PATIENCE;
use super::walk::crash_case::CrashCase;
use super::walk::point::{FORGET, HARD};

impl CrashCase {
    /// Clients that have a session at one of so many pods.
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

/// VerneMQ strikes a member off at once, and then gives its sessions a new home: within the request, and only if nobody is down.
#[tokio::test]
async fn m10_the_clients_of_several_members_that_are_gone_for_good_find_a_new_home() {
    let mut case = CrashCase::of("homes", 5, 15, |options| options.has_claims = false).await;
    case.cluster.give_rights_to_the_cluster().await;
    for number in 0..4 {
        case.publish(4, &format!("another-{number}")).await;
    }
    let clients = case.clients(5).await;
    assert_eq!(clients.len(), 9);
    for ordinal in [0, 1] {
        // Longer than from one look to the next.
        let slow = json!({"queues_per_second": 1});
        case.broker(ordinal).unwrap().turn(slow).await.unwrap();
    }
    case.cluster.env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    patiently("every client has a home", PATIENCE, || async {
        let found = case.clients(2).await;
        (found == clients).then_some(()).ok_or(format!("{found:?}"))
    })
    .await;
    case.rests_with(2).await;
    // Each once, and those once more that were forgotten while others were down; again also where VerneMQ has cut its reply.
    assert!(case.times(FORGET) >= 5, "{:#?}", case.story());
    assert_eq!(case.times(HARD), 0);
    let remembered = case.cluster.env.status("broker").await.membership.unwrap();
    assert_eq!((remembered.unrepaired, remembered.forgotten), (Vec::new(), Vec::new()));
}
