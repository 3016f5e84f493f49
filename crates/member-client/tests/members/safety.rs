//! Who is asked and who is not, what carries the secret, and that nothing is sent without leave.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicUsize, Ordering};

use autoscaler_core::membership::{AbortCause, Effect, Fact, Leave, Reply, Work};
use autoscaler_member_client::{ActRequest, Compiled, Container, Found, Members, Questions};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use rstest::rstest;
use serde_json::json;

use crate::cluster::TestCluster;
use crate::member::{Member, Says};
use crate::prometheus::Says as Prometheus;

const SHOW: &str = "GET /api/v1/cluster/show";
const LEAVE: &str = "GET /api/v1/cluster/leave";
const HARD: Effect = Effect::Drain(1);
const SECRET: &str = "hunter2-hunter2";

/// An address of the same test at which nobody listens.
pub(crate) fn next_to(ip: IpAddr) -> IpAddr {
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
#[tokio::test]
async fn a_member_is_stopped_if_the_kubelet_says_so_and_nobody_listens(
    #[case] runs: bool,
    #[case] is_refused: bool,
    #[case] stopped: Fact,
) {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    fixture.cluster.pods[1].containers[0].is_running = runs;
    if is_refused {
        fixture.cluster.pods[1].ip = fixture.cluster.pods[1].ip.map(next_to);
    }
    assert_eq!(fixture.look().await.subject.is_stopped, stopped);
}

/// One that has no container of the profile's name is stopped when nothing of it runs.
#[rstest]
#[case::the_member_has_ended("vernemq", Fact::Yes)]
#[case::of_another_name("broker", Fact::Unknown)]
#[tokio::test]
async fn what_runs_beside_a_member_is_not_it(#[case] name: &str, #[case] stopped: Fact) {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    let pod = &mut fixture.cluster.pods[1];
    pod.ip = pod.ip.map(next_to);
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

#[tokio::test]
async fn a_pod_that_is_not_there_is_not_known_to_be_stopped() {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    fixture.cluster.pods.pop();
    let found = fixture.look().await;
    assert_eq!(
        (found.subject.is_stopped, found.subject.is_leaving),
        (Fact::Unknown, Fact::Unknown)
    );
}

#[tokio::test]
async fn a_pod_that_never_ran_is_stopped() {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    fixture.cluster.pods[1].ip = None;
    fixture.cluster.pods[1].containers.clear();
    let found = fixture.look().await;
    assert_eq!(found.subject.is_stopped, Fact::Yes);
    assert!(
        found.trouble.contains(&"broker-1 has no IP".to_owned()),
        "{:?}",
        found.trouble
    );
}

#[tokio::test]
async fn a_pod_on_the_network_of_its_node_gets_nothing() {
    let mut fixture = TestCluster::of("vernemq", 2).await.with_credential(SECRET);
    fixture.cluster.pods[1].host_network = true;
    let found = fixture.look().await;
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(fixture.leaver().heard().is_empty());
    assert_eq!(found.subject.is_stopped, Fact::Unknown);
    assert!(
        found
            .trouble
            .contains(&"broker-1 is on the network of its node, so it is not asked".to_owned())
    );
}

#[tokio::test]
async fn another_pod_in_its_place_gets_no_act() {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    fixture.cluster.pods[1].uid = "another".to_owned();
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(fixture.leaver().heard().is_empty());
}

#[tokio::test]
async fn m15_nothing_is_sent_once_it_may_not_be() {
    let fixture = TestCluster::of("vernemq", 2).await;
    assert_eq!(fixture.act_if(HARD, |_| false).await, Reply::Unclear);
    assert!(fixture.leaver().heard().is_empty());
}

#[tokio::test]
async fn m15_of_several_requests_each_is_asked_about() {
    let fixture = TestCluster::of("vernemq", 2).await;
    let row = |port| json!({"type": "mqtt", "status": "suspended", "address": "10.0.0.7", "port": port});
    fixture.leaver().says_json(
        "GET /api/v1/listener/show",
        json!({"type": "table", "table": [row("1"), row("2"), row("3")]}),
    );
    fixture
        .leaver()
        .says_json("GET /api/v1/listener/restart", json!({"type": "text", "text": "Done"}));
    let sent = AtomicUsize::new(0);
    let reply = fixture
        .act_if(Effect::Undo(0), |_| sent.fetch_add(1, Ordering::Relaxed) < 2)
        .await;
    assert_eq!(reply, Reply::Unclear);
    assert_eq!(fixture.leaver().heard_of("restart").len(), 2);
}

#[tokio::test]
async fn the_secret_goes_in_its_header_with_questions_and_acts_and_nowhere_else() {
    let fixture = TestCluster::of("vernemq", 2).await.with_credential(SECRET);
    fixture
        .leaver()
        .says(LEAVE, Says::Json(200, json!({"type": "text", "text": "Done"})));
    let found = fixture.look().await;
    fixture.act(HARD).await;
    for heard in fixture.members.iter().flat_map(Member::heard) {
        assert_eq!(heard.headers["x-api-key"], SECRET);
        assert!(!heard.line.contains(SECRET) && !heard.body.contains(SECRET));
    }
    let shown = format!(
        "{found:?} {:?} {:?} {:?}",
        fixture.cluster,
        fixture.profile,
        Members::new().unwrap()
    );
    assert!(!shown.contains(SECRET));
}

#[tokio::test]
async fn nobody_is_followed_to_another_place() {
    let fixture = TestCluster::of("vernemq", 2).await.with_credential(SECRET);
    let elsewhere = TestCluster::of("vernemq", 1).await;
    let to = format!(
        "http://{}:{}/api/v1/cluster/show",
        elsewhere.cluster.pods[0].ip.unwrap(),
        elsewhere.port
    );
    fixture.leaver().says(SHOW, Says::Redirect(to.clone()));
    fixture.leaver().says(LEAVE, Says::Redirect(to));
    assert_eq!(fixture.look().await.views[1].lists, None);
    assert_eq!(fixture.act(HARD).await, Reply::Unclear);
    assert!(elsewhere.members[0].heard().is_empty());
}

#[rstest]
#[case::optional(true, true)]
#[case::needed(false, false)]
#[tokio::test]
async fn without_a_secret_that_is_needed_nobody_is_asked(#[case] optional: bool, #[case] asked: bool) {
    let mut fixture = TestCluster::of("vernemq", 2).await;
    let mut spec = fixture.profile.spec().clone();
    spec.member.credential.as_mut().unwrap().optional = Some(optional);
    fixture.profile = autoscaler_member_client::Compiled::compile(&spec).unwrap();
    let found = fixture.look().await;
    fixture.act(HARD).await;
    assert_eq!(!fixture.leaver().heard().is_empty(), asked);
    let trouble = "broker-0 is not asked, for the credential is missing".to_owned();
    assert_eq!(found.trouble.contains(&trouble), !asked, "{:?}", found.trouble);
}

#[tokio::test]
async fn a_secret_that_is_refused_is_told_without_it() {
    let fixture = TestCluster::of("vernemq", 2).await.with_credential(SECRET);
    fixture.members[0].says(SHOW, Says::Text(401, SECRET.to_owned()));
    let found = fixture.look().await;
    assert!(
        found
            .trouble
            .contains(&"broker-0 refuses the credential (HTTP 401)".to_owned()),
        "{:?}",
        found.trouble
    );
    assert!(!format!("{found:?}").contains(SECRET));
}

#[rstest]
#[case::too_long(Says::Text(200, format!("[\"{}\"]", "a".repeat(300 << 10))))]
#[case::too_many(Says::Json(200, json!({"table": vec![json!({"Node": "a"}); 501]})))]
#[case::too_deep(Says::Text(200, format!("{}{}", "[".repeat(100_000), "]".repeat(100_000))))]
#[case::too_late(Says::Nothing)]
#[tokio::test]
async fn an_answer_that_is_too_much_or_too_late_is_none(#[case] says: Says) {
    let fixture = TestCluster::of("vernemq", 1).await;
    fixture.members[0].says(SHOW, says);
    assert_eq!(fixture.look().await.views[0].lists, None);
}

#[tokio::test]
async fn without_anybody_who_leaves_the_members_are_asked_all_the_same() {
    let fixture = TestCluster::of("etcd", 2).await;
    fixture.all_say(
        "POST /v3/cluster/member/list",
        &json!({"members": [{"ID": "1", "name": "broker-0"}, {"ID": "2", "name": "broker-1"}]}),
    );
    fixture.all_say("GET /health", &json!({"health": "true"}));
    let members = Members::new().unwrap();
    let found = members.look(fixture.about(None, None), &Prometheus(None)).await;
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

#[tokio::test]
async fn m13_residue_is_found_without_an_operation() {
    let fixture = TestCluster::of("vernemq", 2).await;
    let row = json!({"type": "mqtt", "status": "suspended", "address": "10.0.0.7", "port": "1883"});
    fixture
        .leaver()
        .says_json("GET /api/v1/listener/show", json!({"type": "table", "table": [row]}));
    let members = Members::new().unwrap();
    let found = members.look(fixture.about(Some(1), None), &Prometheus(Some(0.0))).await;
    assert_eq!(found.residue, [Fact::Yes, Fact::No]);
    let found = members.look(fixture.about(Some(0), None), &Prometheus(Some(0.0))).await;
    assert_eq!(found.residue, [Fact::Unknown, Fact::No], "it does not tell");
}

#[tokio::test]
async fn looks_and_acts_can_be_handed_to_another_thread() {
    let fixture = TestCluster::of("vernemq", 2).await;
    let members = Members::new().unwrap();
    let (operation, prometheus) = (&fixture.operation, Prometheus(None));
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

/// Prometheus that takes every question and never answers.
struct Hangs;

impl Questions for Hangs {
    fn ask<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Option<f64>> {
        std::future::pending().boxed()
    }
}

/// What is proven must not be older than two seconds when the replicas are lowered (M2), whoever else is slow.
#[tokio::test(start_paused = true)]
async fn m19_a_prometheus_that_hangs_does_not_make_a_proof_too_old() {
    let mut fixture = TestCluster::of("vernemq", 1).await;
    fixture.cluster.pods.clear();
    // Gates are not asked any more once nothing can be taken back: this is.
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
async fn m19_gates_are_not_asked_once_nothing_can_be_taken_back() {
    let mut fixture = TestCluster::of("vernemq", 1).await;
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
        "nobody has to look after a gate that is not asked"
    );
}

/// Who would be too slow for the proof does not let anybody begin.
#[tokio::test(start_paused = true)]
async fn m19_members_must_be_as_quick_before_a_leave_as_after_its_commit() {
    let mut fixture = TestCluster::of("vernemq", 1).await;
    for to in [SHOW, "GET /api/v1/listener/show", "GET /status.json"] {
        fixture.leaver().says(to, Says::Nothing);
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
