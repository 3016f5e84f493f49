//! Runs the VerneMQ profile against the VerneMQ simulator, which also tracks messages, so that the tests can detect
//! data loss.

use autoscaler_core::membership::{Effect, Fact, Reply};
use autoscaler_member_client::{ActRequest, CheckRequest, Cluster, Credential, Found, Members, Pod};
use autoscaler_testkit::vernemq::Nodes;
use autoscaler_testkit::wait::{DEADLINE, eventually};

use crate::clock::without_timeout;
use crate::cluster::has_error;
use crate::operation::{operation, pod};
use crate::program::program;
use crate::prometheus::StubPrometheus;

const SOFT: Effect = Effect::Drain(0);
const HARD: Effect = Effect::Drain(1);

/// Three nodes, the last of which leaves.
struct TestCluster {
    nodes: Nodes,
    cluster: Cluster,
}

impl TestCluster {
    async fn open() -> Self {
        let mut nodes = Nodes::new(&program()).unwrap();
        for name in ["0", "1", "2"] {
            nodes.start(name).await.unwrap();
            nodes.agree().await.unwrap();
        }
        let pods = (0..3).map(|ordinal| Pod {
            name: format!("vernemq-{ordinal}"),
            ..pod(ordinal, nodes.address(&ordinal.to_string()).unwrap().into())
        });
        let cluster = Cluster {
            namespace: "default".to_owned(),
            target: "vernemq".to_owned(),
            service: "vernemq".to_owned(),
            domain: "cluster.local".to_owned(),
            pods: pods.collect(),
            credential: None,
            tls: None,
        };
        Self { nodes, cluster }
    }

    async fn look(&self) -> Found {
        let profile = autoscaler_member_client::built_in("vernemq").unwrap();
        let operation = operation(&profile, &self.cluster, 2);
        let members = Members::new().unwrap();
        let request = CheckRequest {
            profile: &profile,
            cluster: &self.cluster,
            about: Some(2),
            operation: Some(&operation),
        };
        without_timeout(members.look(request, &StubPrometheus(Some(0.0)))).await
    }

    async fn act(&self, effect: Effect) -> Reply {
        let profile = autoscaler_member_client::built_in("vernemq").unwrap();
        let operation = operation(&profile, &self.cluster, 2);
        let members = Members::new().unwrap();
        let request = ActRequest {
            profile: &profile,
            cluster: &self.cluster,
            operation: &operation,
            effect,
        };
        without_timeout(members.act(request, |_| true)).await.reply
    }

    async fn until(&self, what: &str, holds: impl Fn(&Found) -> bool + Copy) -> Found {
        eventually(what, DEADLINE, || async {
            let found = self.look().await;
            if holds(&found) {
                Ok(found)
            } else {
                Err(format!("{found:?}"))
            }
        })
        .await
    }

    /// Queues a message for an offline client's session on the leaving member.
    async fn with_a_message(self) -> Self {
        let broker = self.nodes.broker("2");
        broker.connect("client").await.unwrap();
        broker.disconnect("client").await.unwrap();
        broker.publish("client", &["message".to_owned()]).await.unwrap();
        self
    }
}

#[tokio::test]
async fn two_step_leave_moves_queued_messages_to_the_remaining_members() {
    let mut fixture = TestCluster::open().await.with_a_message().await;
    let found = fixture.look().await;
    assert_eq!(found.trouble, Vec::<String>::new());
    assert!(
        found
            .views
            .iter()
            .all(|view| view.is_healthy == Fact::Yes && view.lists.as_ref().unwrap().len() == 3)
    );
    assert_eq!((&found.done, found.drained), (&vec![Fact::No, Fact::No], Fact::No));
    assert_eq!((found.subject.is_leaving, found.subject.is_idle), (Fact::No, Fact::Yes));

    assert_eq!(fixture.act(SOFT).await, Reply::Expected);
    let found = fixture.until("suspended", |found| found.done[0].is_yes()).await;
    assert_eq!((found.residue[0], found.subject.is_leaving), (Fact::Yes, Fact::No));

    // The reply is ignored, because the node may exit before it responds.
    fixture.act(HARD).await;
    assert_eq!(fixture.nodes.exited("2").await, Some(0));
    fixture.cluster.pods[2].containers[0].is_running = false;
    let found = fixture.until("drained", |found| found.drained.is_yes()).await;
    assert_eq!((found.done[1], found.subject.is_stopped), (Fact::Yes, Fact::Yes));
    assert_eq!(fixture.nodes.messages().await.unwrap(), ["message"]);
}

#[tokio::test]
async fn undo_of_the_first_drain_step_leaves_no_listener_suspended() {
    let fixture = TestCluster::open().await;
    assert_eq!(fixture.act(SOFT).await, Reply::Expected);
    fixture.until("suspended", |found| found.residue[0].is_yes()).await;
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Expected);
    let found = fixture.until("running", |found| found.residue[0].is_no()).await;
    assert_eq!(found.done[0], Fact::No);
}

#[tokio::test]
async fn node_that_restarts_after_leaving_runs_as_a_cluster_of_its_own() {
    let mut fixture = TestCluster::open().await.with_a_message().await;
    fixture.act(HARD).await;
    assert_eq!(fixture.nodes.exited("2").await, Some(0));
    fixture.nodes.start("2").await.unwrap();
    let found = fixture.until("drained", |found| found.drained.is_yes()).await;
    assert_eq!((found.subject.is_stopped, found.subject.is_idle), (Fact::No, Fact::Yes));
    assert_eq!(
        found.views[2].lists.as_ref().unwrap().len(),
        1,
        "the node lists only itself"
    );
    fixture.nodes.broker("2").connect("another").await.unwrap();
    fixture
        .until("the isolated node has a client", |found| found.subject.is_idle.is_no())
        .await;
}

#[tokio::test]
async fn forget_request_removes_a_member_without_a_pod_from_the_cluster() {
    let mut fixture = TestCluster::open().await;
    fixture.nodes.kill("2");
    fixture.cluster.pods.pop();
    let down = |found: &Found| found.views.iter().all(|view| view.is_healthy.is_no());
    fixture.until("the survivors see the node as down", down).await;
    assert_eq!(fixture.act(Effect::Forget).await, Reply::Expected);
    let forgotten = |found: &Found| {
        found
            .views
            .iter()
            .all(|view| view.lists.as_ref().is_some_and(|lists| lists.len() == 2))
    };
    let found = fixture.until("the node is forgotten", forgotten).await;
    assert_eq!(found.drained, Fact::Yes);
}

#[tokio::test]
async fn wrong_api_key_is_reported_as_rejected() {
    let mut nodes = Nodes::new(&program()).unwrap().with_flags(&["--auth-mode=apikey"]);
    nodes.start("0").await.unwrap();
    let mut fixture = TestCluster {
        cluster: Cluster {
            namespace: "default".to_owned(),
            target: "vernemq".to_owned(),
            service: "vernemq".to_owned(),
            domain: "cluster.local".to_owned(),
            pods: vec![pod(2, nodes.address("0").unwrap().into())],
            credential: Some(Credential::new(b"wrong").unwrap()),
            tls: None,
        },
        nodes,
    };
    let found = fixture.look().await;
    assert_eq!(found.views[0].lists, None);
    assert!(has_error(&found, "broker-2", "(HTTP 401)"), "{:?}", found.trouble);
    assert_eq!(fixture.act(HARD).await, Reply::Refused);
    fixture.cluster.pods.clear();
    drop(fixture.nodes);
}
