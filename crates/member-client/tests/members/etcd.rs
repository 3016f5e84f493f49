//! Tests the etcd profile, which lists members by name and removes them by ID.

use autoscaler_core::membership::{Effect, Fact, Reply};
use serde_json::{Value, json};

use crate::cluster::TestCluster;
use crate::member::MockResponse;

const LIST: &str = "POST /v3/cluster/member/list";
const REMOVE: &str = "POST /v3/cluster/member/remove";
const HEALTH: &str = "GET /health";

fn list(members: &[(&str, &str)]) -> Value {
    let rows: Vec<Value> = members
        .iter()
        .map(|(id, name)| json!({"ID": id, "name": name, "peerURLs": ["http://x"]}))
        .collect();
    json!({"header": {"cluster_id": "1"}, "members": rows})
}

async fn three() -> TestCluster {
    let fixture = TestCluster::new("etcd", 3).await;
    fixture.all_respond(
        LIST,
        &list(&[
            ("8211f1d0f64f3269", "broker-0"),
            ("91bc3c398fb3c146", "broker-1"),
            ("10501334649042878790", "broker-2"),
        ]),
    );
    fixture.all_respond(HEALTH, &json!({"health": "true"}));
    fixture
}

#[tokio::test(start_paused = true)]
async fn healthy_cluster_reports_three_healthy_members() {
    let found = three().await.look().await;
    assert!(found.views.iter().all(|view| view.is_healthy == Fact::Yes));
    assert_eq!(
        found.views[0].lists.as_deref(),
        Some(["broker-0", "broker-1", "broker-2"].map(str::to_owned).as_slice())
    );
    assert_eq!((found.drained, found.done), (Fact::No, vec![Fact::No]));
    assert_eq!(found.trouble, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn member_is_removed_by_the_id_that_a_remaining_member_reports() {
    let fixture = three().await;
    fixture.members[0].respond_json(REMOVE, list(&[]));
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Expected);
    let received = fixture.members[0].received();
    let removal = received.last().unwrap();
    assert_eq!(removal.line, "POST /v3/cluster/member/remove");
    assert_eq!(removal.body, r#"{"ID": "10501334649042878790"}"#);
    assert_eq!(removal.headers["content-type"], "application/json");
    assert_eq!(fixture.leaver().received_matching("remove"), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn rejected_removal_has_unknown_outcome_because_an_earlier_one_may_have_succeeded() {
    let fixture = three().await;
    fixture.members[0].respond(
        REMOVE,
        MockResponse::Json(404, json!({"error": "etcdserver: member not found", "code": 5})),
    );
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Unclear);
    fixture.members[0].respond(
        REMOVE,
        MockResponse::Json(503, json!({"error": "etcdserver: unhealthy cluster", "code": 14})),
    );
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Unclear);
}

#[tokio::test(start_paused = true)]
async fn member_list_is_unreadable_while_an_added_member_has_not_started() {
    let fixture = three().await;
    let mut with_another = list(&[("1", "broker-0"), ("2", "broker-1"), ("3", "broker-2")]);
    with_another["members"]
        .as_array_mut()
        .unwrap()
        .push(json!({"ID": "4", "peerURLs": ["http://x"]}));
    fixture.all_respond(LIST, &with_another);
    let found = fixture.look().await;
    assert!(found.views.iter().all(|view| view.lists.is_none()));
    assert_eq!(found.drained, Fact::Unknown);
}

#[tokio::test(start_paused = true)]
async fn health_is_unknown_without_a_quorum() {
    let fixture = three().await;
    for member in &fixture.members {
        member.respond(HEALTH, MockResponse::Json(503, json!({"health": "false"})));
    }
    assert!(
        fixture
            .look()
            .await
            .views
            .iter()
            .all(|view| view.is_healthy == Fact::Unknown)
    );
}

#[tokio::test(start_paused = true)]
async fn removed_member_counts_as_stopped_after_its_process_exits() {
    let mut fixture = three().await;
    fixture.members[..2]
        .iter()
        .for_each(|survivor| survivor.respond_json(LIST, list(&[("1", "broker-0"), ("2", "broker-1")])));
    fixture.cluster.pods[2].ip = fixture.cluster.pods[2].ip.map(crate::safety::unused_ip_near);
    fixture.cluster.pods[2].containers[0].is_running = false;
    let found = fixture.look().await;
    assert_eq!((found.drained, found.subject.is_stopped), (Fact::Yes, Fact::Yes));
}
