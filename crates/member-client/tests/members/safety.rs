//! Tests the safety rules: which pods get requests, where the credential goes, and that no drain request is sent unless
//! `may_send` allows it.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicUsize, Ordering};

use autoscaler_core::membership::{AbortCause, Effect, Fact, Leave, Reply, Work};
use autoscaler_member_client::{ActRequest, Compiled, Container, Found, Members, PromQlSource};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use rstest::rstest;
use serde_json::json;

use crate::cluster::{TestCluster, has_error};
use crate::member::{Member, MockResponse};
use crate::prometheus::StubPrometheus;

const SHOW: &str = "GET /api/v1/cluster/show";
const LEAVE: &str = "GET /api/v1/cluster/leave";
const HARD: Effect = Effect::Drain(1);
const SECRET: &str = "hunter2-hunter2";

/// Returns an unused address in the same test's loopback range.
pub(crate) fn unused_ip_near(ip: IpAddr) -> IpAddr {
    let IpAddr::V4(ip) = ip else {
        panic!("tests listen on loopback")
    };
    let [one, test, ..] = ip.octets();
    IpAddr::V4(Ipv4Addr::new(one, test, 200, 200))
}

#[rstest]
#[case::stopped(false, true, Fact::Yes)]
#[case::the_kubelet_is_behind(true, true, Fact::Unknown)]
#[case::started_again(false, false, Fact::No)]
#[case::running(true, false, Fact::No)]
#[tokio::test(start_paused = true)]
async fn member_counts_as_stopped_only_if_kubelet_reports_it_and_its_port_is_closed(
    #[case] runs: bool,
    #[case] is_refused: bool,
    #[case] stopped: Fact,
) {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    fixture.cluster.pods[1].containers[0].is_running = runs;
    if is_refused {
        fixture.cluster.pods[1].ip = fixture.cluster.pods[1].ip.map(unused_ip_near);
    }
    assert_eq!(fixture.look().await.subject.is_stopped, stopped);
}

/// If no container has the name that the profile gives, the member counts as stopped only when all containers have
/// stopped.
#[rstest]
#[case::the_member_has_ended("vernemq", Fact::Yes)]
#[case::of_another_name("broker", Fact::Unknown)]
#[tokio::test(start_paused = true)]
async fn member_counts_as_stopped_although_its_sidecar_is_running(#[case] name: &str, #[case] stopped: Fact) {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    let pod = &mut fixture.cluster.pods[1];
    pod.ip = pod.ip.map(unused_ip_near);
    pod.containers = [(name, false), ("exporter", true)]
        .map(|(name, is_running)| Container {
            name: name.to_owned(),
            is_running,
        })
        .into();
    assert_eq!(fixture.look().await.subject.is_stopped, stopped);
    fixture.cluster.pods[1].containers[1].is_running = false;
    assert_eq!(fixture.look().await.subject.is_stopped, Fact::Yes);
}

#[tokio::test(start_paused = true)]
async fn member_without_a_pod_does_not_count_as_stopped() {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    fixture.cluster.pods.pop();
    let found = fixture.look().await;
    assert_eq!(
        (found.subject.is_stopped, found.subject.is_leaving),
        (Fact::Unknown, Fact::Unknown)
    );
}

#[tokio::test(start_paused = true)]
async fn pod_that_never_ran_counts_as_stopped() {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    fixture.cluster.pods[1].ip = None;
    fixture.cluster.pods[1].containers.clear();
    let found = fixture.look().await;
    assert_eq!(found.subject.is_stopped, Fact::Yes);
    assert!(has_error(&found, "broker-1", "IP"), "{:?}", found.trouble);
}

#[tokio::test(start_paused = true)]
async fn host_network_pod_gets_no_requests() {
    let mut fixture = TestCluster::new("vernemq", 2).await.with_credential(SECRET);
    fixture.cluster.pods[1].host_network = true;
    let found = fixture.look().await;
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(fixture.leaver().received().is_empty());
    assert_eq!(found.subject.is_stopped, Fact::Unknown);
    assert!(has_error(&found, "broker-1", "hostNetwork"), "{:?}", found.trouble);
}

#[tokio::test(start_paused = true)]
async fn drain_request_is_not_sent_to_a_replacement_pod() {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    fixture.cluster.pods[1].uid = "another".to_owned();
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(fixture.leaver().received().is_empty());
}

#[tokio::test(start_paused = true)]
async fn m15_drain_request_is_not_sent_if_the_permission_callback_denies_it() {
    let fixture = TestCluster::new("vernemq", 2).await;
    assert_eq!(fixture.act_if(HARD, |_| false).await, Reply::Unclear);
    assert!(fixture.leaver().received().is_empty());
}

#[tokio::test(start_paused = true)]
async fn m15_permission_callback_is_called_before_each_request() {
    let fixture = TestCluster::new("vernemq", 2).await;
    let row = |port| json!({"type": "mqtt", "status": "suspended", "address": "10.0.0.7", "port": port});
    fixture.leaver().respond_json(
        "GET /api/v1/listener/show",
        json!({"type": "table", "table": [row("1"), row("2"), row("3")]}),
    );
    fixture
        .leaver()
        .respond_json("GET /api/v1/listener/restart", json!({"type": "text", "text": "Done"}));
    let sent = AtomicUsize::new(0);
    let reply = fixture
        .act_if(Effect::Undo(0), |_| sent.fetch_add(1, Ordering::Relaxed) < 2)
        .await;
    assert_eq!(reply, Reply::Unclear);
    assert_eq!(fixture.leaver().received_matching("restart").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn credential_appears_only_in_its_header() {
    let fixture = TestCluster::new("vernemq", 2).await.with_credential(SECRET);
    fixture
        .leaver()
        .respond(LEAVE, MockResponse::Json(200, json!({"type": "text", "text": "Done"})));
    let found = fixture.look().await;
    fixture.act(HARD).await;
    for received in fixture.members.iter().flat_map(Member::received) {
        assert_eq!(received.headers["x-api-key"], SECRET);
        assert!(!received.line.contains(SECRET) && !received.body.contains(SECRET));
    }
    let shown = format!(
        "{found:?} {:?} {:?} {:?}",
        fixture.cluster,
        fixture.profile,
        Members::new().unwrap()
    );
    assert!(!shown.contains(SECRET));
}

#[tokio::test(start_paused = true)]
async fn redirects_are_not_followed() {
    let fixture = TestCluster::new("vernemq", 2).await.with_credential(SECRET);
    let elsewhere = TestCluster::new("vernemq", 1).await;
    let to = format!(
        "http://{}:{}/api/v1/cluster/show",
        elsewhere.cluster.pods[0].ip.unwrap(),
        elsewhere.port
    );
    fixture.leaver().respond(SHOW, MockResponse::Redirect(to.clone()));
    fixture.leaver().respond(LEAVE, MockResponse::Redirect(to));
    assert_eq!(fixture.look().await.views[1].lists, None);
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(elsewhere.members[0].received().is_empty());
}

#[rstest]
#[case::optional(true, true)]
#[case::needed(false, false)]
#[tokio::test(start_paused = true)]
async fn missing_credential_blocks_requests_unless_it_is_optional(#[case] optional: bool, #[case] asked: bool) {
    let mut fixture = TestCluster::new("vernemq", 2).await;
    let mut spec = fixture.profile.spec().clone();
    spec.member.credential.as_mut().unwrap().optional = Some(optional);
    fixture.profile = autoscaler_member_client::Compiled::compile(&spec).unwrap();
    let found = fixture.look().await;
    fixture.act(HARD).await;
    assert_eq!(!fixture.leaver().received().is_empty(), asked);
    assert_eq!(
        has_error(&found, "broker-0", "credential"),
        !asked,
        "{:?}",
        found.trouble
    );
}

#[tokio::test(start_paused = true)]
async fn rejected_credential_is_reported_without_its_value() {
    let fixture = TestCluster::new("vernemq", 2).await.with_credential(SECRET);
    fixture.members[0].respond(SHOW, MockResponse::Text(401, SECRET.to_owned()));
    let found = fixture.look().await;
    assert!(has_error(&found, "broker-0", "(HTTP 401)"), "{:?}", found.trouble);
    assert!(!format!("{found:?}").contains(SECRET));
}

#[rstest]
#[case::too_long(MockResponse::Text(200, format!("[\"{}\"]", "a".repeat(300 << 10))))]
#[case::too_many(MockResponse::Json(200, json!({"table": vec![json!({"Node": "a"}); 501]})))]
#[case::too_deep(MockResponse::Text(200, format!("{}{}", "[".repeat(100_000), "]".repeat(100_000))))]
#[case::too_late(MockResponse::Nothing)]
#[tokio::test(start_paused = true)]
async fn oversized_or_late_response_is_ignored(#[case] response: MockResponse) {
    let mut fixture = TestCluster::new("vernemq", 1).await;
    if matches!(response, MockResponse::Nothing) {
        fixture.let_time_pass();
    }
    fixture.members[0].respond(SHOW, response);
    assert_eq!(fixture.look().await.views[0].lists, None);
}

#[tokio::test(start_paused = true)]
async fn members_are_queried_even_if_none_is_leaving_or_joining() {
    let fixture = TestCluster::new("etcd", 2).await;
    fixture.all_respond(
        "POST /v3/cluster/member/list",
        &json!({"members": [{"ID": "1", "name": "broker-0"}, {"ID": "2", "name": "broker-1"}]}),
    );
    fixture.all_respond("GET /health", &json!({"health": "true"}));
    let members = Members::new().unwrap();
    let found = members.look(fixture.about(None, None), &StubPrometheus(None)).await;
    assert!(
        found
            .views
            .iter()
            .all(|view| view.is_healthy == Fact::Yes && view.lists.is_some())
    );
    assert_eq!(
        (found.drained, found.done, found.subject.is_stopped),
        (Fact::Unknown, vec![Fact::Unknown], Fact::Unknown)
    );
}

#[tokio::test(start_paused = true)]
async fn m13_leftover_effect_of_a_drain_step_is_found_without_an_operation() {
    let fixture = TestCluster::new("vernemq", 2).await;
    let row = json!({"type": "mqtt", "status": "suspended", "address": "10.0.0.7", "port": "1883"});
    fixture
        .leaver()
        .respond_json("GET /api/v1/listener/show", json!({"type": "table", "table": [row]}));
    let members = Members::new().unwrap();
    let found = members
        .look(fixture.about(Some(1), None), &StubPrometheus(Some(0.0)))
        .await;
    assert_eq!(found.residue, [Fact::Yes, Fact::No]);
    let found = members
        .look(fixture.about(Some(0), None), &StubPrometheus(Some(0.0)))
        .await;
    assert_eq!(
        found.residue,
        [Fact::Unknown, Fact::No],
        "member 0 does not report its listeners"
    );
}

#[tokio::test(start_paused = true)]
async fn client_futures_implement_the_send_trait() {
    let fixture = TestCluster::new("vernemq", 2).await;
    let members = Members::new().unwrap();
    let (operation, prometheus) = (&fixture.operation, StubPrometheus(None));
    let look: BoxFuture<'_, Found> = members
        .look(fixture.about(Some(1), Some(operation)), &prometheus)
        .boxed();
    look.await;
    let request = ActRequest {
        profile: &fixture.profile,
        cluster: &fixture.cluster,
        operation,
        effect: HARD,
    };
    let act: BoxFuture<'_, Reply> = members.act(request, |_| true).map(|acted| acted.reply).boxed();
    act.await;
}

/// A Prometheus stub that never responds.
struct Hangs;

impl PromQlSource for Hangs {
    fn ask<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Option<f64>> {
        std::future::pending().boxed()
    }
}

/// The proof must be at most two seconds old when the replicas are lowered (M2), even if Prometheus is slow.
#[tokio::test(start_paused = true)]
async fn m19_hanging_prometheus_does_not_make_the_proof_stale() {
    let mut fixture = TestCluster::new("vernemq", 1).await;
    fixture.let_time_pass();
    fixture.cluster.pods.clear();
    // Gates are not queried after the commit, but `progress` is. Make it a PromQL query.
    let mut spec = fixture.profile.spec().clone();
    let progress = spec.progress.as_mut().unwrap();
    progress.http = None;
    progress.promql = Some("queues".to_owned());
    progress.expr = "value".to_owned();
    fixture.profile = Compiled::compile(&spec).unwrap();
    let members = Members::new().unwrap();
    for (work, seconds) in [
        (Leave::Gating, 6.0),
        (
            Leave::Draining {
                step: 1,
                committed: false,
            },
            6.0,
        ),
        (
            Leave::Draining {
                step: 1,
                committed: true,
            },
            1.5,
        ),
        (Leave::Drained { committed: true }, 1.5),
        (Leave::Patched, 1.5),
    ] {
        fixture.operation.work = Work::Leave(work);
        let began = tokio::time::Instant::now();
        members
            .look(fixture.about(Some(0), Some(&fixture.operation)), &Hangs)
            .await;
        assert!(
            (began.elapsed().as_secs_f64() - seconds).abs() < 0.01,
            "{work:?}: {:?}",
            began.elapsed()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn m19_gates_are_not_queried_after_the_commit() {
    let mut fixture = TestCluster::new("vernemq", 1).await;
    fixture.let_time_pass();
    fixture.cluster.pods.clear();
    fixture.operation.work = Work::Leave(Leave::Drained { committed: true });
    let began = tokio::time::Instant::now();
    let members = Members::new().unwrap();
    let found = members
        .look(fixture.about(Some(0), Some(&fixture.operation)), &Hangs)
        .await;
    assert!(began.elapsed().is_zero(), "{:?}", began.elapsed());
    assert_eq!(
        found.trouble,
        Vec::<String>::new(),
        "a gate that is not queried must not be reported as an error"
    );
}

/// Uses the proof's short timeout before the commit too, because a leave must not start if the members respond too
/// slowly to finish it.
#[tokio::test(start_paused = true)]
async fn m19_member_timeout_is_equally_short_before_and_after_the_commit() {
    let mut fixture = TestCluster::new("vernemq", 1).await;
    fixture.let_time_pass();
    for to in [SHOW, "GET /api/v1/listener/show", "GET /status.json"] {
        fixture.leaver().respond(to, MockResponse::Nothing);
    }
    let soft = |committed| Leave::Draining { step: 0, committed };
    let back = Leave::Aborting {
        left: 1,
        cause: AbortCause::Load,
    };
    for (work, seconds) in [(Leave::Gating, 1.5), (soft(false), 1.5), (soft(true), 1.5), (back, 3.0)] {
        fixture.operation.work = Work::Leave(work);
        let began = tokio::time::Instant::now();
        assert_eq!(fixture.look().await.drained, Fact::Unknown);
        let took = began.elapsed().as_secs_f64();
        assert!((took - seconds).abs() < 0.01, "{work:?}: {took}");
    }
}
