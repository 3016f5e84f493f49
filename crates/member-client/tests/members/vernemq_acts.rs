//! Tests the VerneMQ profile's drain, undo and forget requests: their content, their recipients, and how responses are
//! classified.

use autoscaler_core::membership::{Effect, Reply, Work};
use rstest::rstest;
use serde_json::json;

use crate::member::{Member, MockResponse};
use crate::vernemq::{HARD, LEAVE, LISTENERS, RESTART, SHOW, SOFT, show, suspended, text, three};

#[tokio::test(start_paused = true)]
async fn first_drain_step_is_sent_only_to_the_leaving_member() {
    let fixture = three().await;
    fixture
        .leaver()
        .respond_json(LEAVE, text("Done! Use -k to teardown and migrate existing sessions!"));
    assert_eq!(fixture.act(SOFT).await, Reply::Expected);
    let name = "VerneMQ@broker-2.headless.shop.svc.cluster.local";
    assert_eq!(
        fixture.leaver().received_matching("leave"),
        [format!("GET /api/v1/cluster/leave?node={name}")]
    );
    for survivor in &fixture.members[..2] {
        assert!(
            survivor.received().is_empty(),
            "other members must get no request: they would evict the member if they cannot ping it"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn commit_request_puts_the_node_argument_before_the_flags() {
    let fixture = three().await;
    fixture.leaver().respond_json(LEAVE, text("Done"));
    assert_eq!(fixture.act(HARD).await, Reply::Expected);
    let name = "VerneMQ@broker-2.headless.shop.svc.cluster.local";
    let flags = "--kill_sessions&--summary-interval=1&--timeout=300";
    assert_eq!(
        fixture.leaver().received_matching("leave"),
        [format!("GET /api/v1/cluster/leave?node={name}&{flags}")]
    );
}

#[rstest]
#[case::done(MockResponse::Json(200, text("Done")), Reply::Expected)]
#[case::still_online(
    MockResponse::Json(200, text("error, still online queues, check the logs, and retry!")),
    Reply::Unclear
)]
#[case::inconsistent(
    MockResponse::Json(200, text("Can't migrate queues because cluster is inconsistent, retry!")),
    Reply::Unclear
)]
#[case::last_node(MockResponse::Json(200, text("Unknown error: no_target_available")), Reply::Unclear)]
#[case::an_alert(MockResponse::Json(200, json!({"type": "alert", "alert": []})), Reply::Unclear)]
#[case::nothing_readable(MockResponse::Text(200, "Done".to_owned()), Reply::Unclear)]
#[case::a_crash(MockResponse::Json(500, json!({})), Reply::Unclear)]
#[case::bad_arguments(MockResponse::Json(400, json!({})), Reply::Refused)]
#[case::a_wrong_key(MockResponse::Text(401, String::new()), Reply::Refused)]
#[case::a_redirect(MockResponse::Redirect("/elsewhere".to_owned()), Reply::Unclear)]
#[tokio::test(start_paused = true)]
async fn leave_response_is_classified_as_expected_refused_or_unclear(
    #[case] response: MockResponse,
    #[case] reply: Reply,
) {
    let fixture = three().await;
    fixture.leaver().respond(LEAVE, response);
    assert_eq!(fixture.act(HARD).await, reply);
    assert_eq!(fixture.leaver().received().len(), 1, "the request is not retried");
}

#[tokio::test(start_paused = true)]
async fn request_to_an_unreachable_member_has_an_unknown_outcome() {
    let mut fixture = three().await;
    let ip = fixture.cluster.pods[2].ip.unwrap();
    fixture.cluster.pods[2].ip = Some(crate::safety::unused_ip_near(ip));
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
}

#[tokio::test(start_paused = true)]
async fn undo_of_the_first_drain_step_restarts_each_suspended_mqtt_listener() {
    let fixture = three().await;
    fixture.leaver().respond_json(LISTENERS, suspended());
    fixture.leaver().respond_json(RESTART, text("Done"));
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Expected);
    assert_eq!(
        fixture.leaver().received_matching("restart"),
        [
            "GET /api/v1/listener/restart?address=10.0.0.7&port=1883",
            "GET /api/v1/listener/restart?address=10.0.0.7&port=8080",
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn undo_restarts_nothing_if_no_listener_is_suspended() {
    let fixture = three().await;
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Expected);
    assert_eq!(fixture.leaver().received_matching("restart"), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn undo_tries_the_other_listeners_after_one_restart_fails() {
    let fixture = three().await;
    fixture.leaver().respond_json(LISTENERS, suspended());
    fixture
        .leaver()
        .respond(RESTART, MockResponse::Text(500, String::new()));
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Unclear);
    assert_eq!(fixture.leaver().received_matching("restart").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn forget_request_goes_to_a_member_that_still_lists_the_dead_member() {
    let mut fixture = three().await;
    fixture.cluster.pods.pop();
    // The first survivor has already dropped the member.
    fixture.members[0].respond_json(SHOW, show(&fixture.names(0..2)));
    fixture.members[1].respond_json(LEAVE, text("Done"));
    assert_eq!(fixture.act(Effect::Forget).await, Reply::Expected);
    assert_eq!(fixture.members[0].received_matching("leave"), Vec::<String>::new());
    let name = "VerneMQ@broker-2.headless.shop.svc.cluster.local";
    assert_eq!(
        fixture.members[1].received_matching("leave"),
        [format!("GET /api/v1/cluster/leave?node={name}")]
    );
}

#[tokio::test(start_paused = true)]
async fn forget_request_for_an_unlisted_member_is_sent_only_if_it_is_a_repetition() {
    let mut fixture = three().await;
    fixture.cluster.pods.pop();
    fixture.all_respond(SHOW, &show(&fixture.names(0..2)));
    assert_eq!(fixture.act(Effect::Forget).await, Reply::Unclear);
    fixture.members[1].respond(SHOW, MockResponse::Text(401, String::new()));
    assert_eq!(fixture.act(Effect::Forget).await, Reply::Unclear);
    assert!(
        fixture
            .members
            .iter()
            .all(|member| member.received_matching("leave").is_empty()),
        "no request must be sent, because VerneMQ would respond with Done even to a mistyped name"
    );
    // A repeated forget request is sent although no member lists the name any more, because the remaining members may
    // still have to repair the dead member's queues.
    fixture.members[0].respond(SHOW, MockResponse::Text(401, String::new()));
    fixture.members[1].respond_json(SHOW, show(&fixture.names(0..2)));
    fixture.members[1].respond_json(LEAVE, text("Can't fix queues because cluster is inconsistent, retry!"));
    (fixture.operation.work, fixture.operation.reached) = (Work::Forget, 1);
    assert_eq!(fixture.act(Effect::Forget).await, Reply::Unclear);
    let received = |member: &Member| member.received_matching("leave").len();
    assert_eq!((received(&fixture.members[0]), received(&fixture.members[1])), (0, 1));
}
