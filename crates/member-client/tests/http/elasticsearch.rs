//! The profile of `examples/elasticsearch`, on nodes of the double: one name comes on the list and goes off it, and the others stay.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::time::Duration;

use autoscaler_api::MembershipProfile;
use autoscaler_core::membership::{Effect, Fact, Operation, Reply};
use autoscaler_member_client::{ActRequest, Cluster, Compiled, Found, LookRequest, Members};
use autoscaler_testkit::elasticsearch::{Node, NodeOptions, exclude, excluded};
use autoscaler_testkit::wait::eventually;
use rstest::rstest;

use crate::operation::{operation, pod};
use crate::prometheus::Says;

const EXAMPLE: &str = include_str!("../../../../examples/elasticsearch/profile.yaml");

struct TestCluster {
    profile: Compiled,
    cluster: Cluster,
    nodes: Vec<Node>,
    operation: Operation,
}

impl TestCluster {
    /// Three nodes at 127.X.0.1 and on, whose cluster stands in this directory, and an operation on the last.
    fn three(at: u8, directory: &Path) -> Self {
        let mut spec = serde_saphyr::from_str::<MembershipProfile>(EXAMPLE).unwrap().spec;
        let ip = |ordinal: u8| IpAddr::from(Ipv4Addr::new(127, at, 0, ordinal + 1));
        let (mut port, mut nodes) = (0, Vec::new());
        for ordinal in 0..3 {
            let node = Node::start(NodeOptions {
                name: format!("broker-{ordinal}"),
                address: ip(ordinal),
                port,
                cluster: directory.to_owned(),
            });
            nodes.push(node.unwrap());
            port = nodes[0].address().port();
        }
        spec.member.port = port.into();
        let profile = Compiled::compile(&spec).unwrap();
        let cluster = Cluster {
            namespace: "shop".to_owned(),
            target: "broker".to_owned(),
            service: "headless".to_owned(),
            domain: "cluster.local".to_owned(),
            pods: (0..3).map(|ordinal| pod(ordinal.into(), ip(ordinal))).collect(),
            credential: None,
            tls: None,
        };
        Self {
            operation: operation(&profile, &cluster, 2),
            profile,
            cluster,
            nodes,
        }
    }

    async fn look(&self) -> Found {
        let (members, operation) = (Members::new().unwrap(), Some(&self.operation));
        let questions = Says(None);
        let request = LookRequest {
            profile: &self.profile,
            cluster: &self.cluster,
            about: Some(2),
            operation,
        };
        members.look(request, &questions).await
    }

    async fn wait(&self, what: &str, is_so: impl Fn(&Found) -> bool) {
        eventually(what, Duration::from_secs(30), || async {
            let found = self.look().await;
            is_so(&found).then_some(()).ok_or_else(|| format!("{found:?}"))
        })
        .await;
    }

    async fn act(&self, effect: Effect) -> Reply {
        let members = Members::new().unwrap();
        let request = ActRequest {
            profile: &self.profile,
            cluster: &self.cluster,
            operation: &self.operation,
            effect,
        };
        members.act(request, |_| true).await
    }
}

#[rstest]
#[case::no_list(201, None, ",broker-2", "")]
#[case::names_of_others(202, Some("retired,broker-22"), "retired,broker-22,broker-2", "retired,broker-22")]
#[tokio::test]
async fn m21_one_name_comes_on_the_list_and_goes_off_it_when_its_pod_is_gone(
    #[case] at: u8,
    #[case] before: Option<&str>,
    #[case] with: &str,
    #[case] after: &str,
) {
    let directory = tempfile::tempdir().unwrap();
    if let Some(list) = before {
        exclude(directory.path(), list).unwrap();
    }
    let mut fixture = TestCluster::three(at, directory.path());
    let list = || excluded(directory.path()).unwrap();
    let is_well = |found: &Found| {
        let agree = |view: &autoscaler_core::membership::View| view.lists.as_ref().map(Vec::len) == Some(3);
        found.views.iter().all(|view| agree(view) && view.is_healthy.is_yes())
    };
    fixture
        .wait("three nodes with data", |found| {
            is_well(found) && found.progress == Some(2)
        })
        .await;
    let found = fixture.look().await;
    assert_eq!((found.drained, found.subject.is_idle), (Fact::No, Fact::No));
    assert_eq!((found.residue, found.trouble), (vec![Fact::No], Vec::new()));

    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Expected);
    assert_eq!(list(), with);
    fixture
        .wait("it is empty", |found| {
            found.drained.is_yes() && found.subject.is_idle.is_yes()
        })
        .await;
    let found = fixture.look().await;
    assert_eq!((found.done, found.progress), (vec![Fact::Yes], Some(0)));

    // Nobody lists it any more, and its name is still there.
    drop((fixture.nodes.pop(), fixture.cluster.pods.pop()));
    let is_gone = |found: &Found| {
        found
            .views
            .iter()
            .all(|view| view.lists.as_ref().map(Vec::len) == Some(2))
    };
    fixture.wait("the others do not list it", is_gone).await;
    assert_eq!(fixture.look().await.residue, [Fact::Yes]);
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Expected);
    assert_eq!(list(), after);
    assert_eq!(fixture.look().await.residue, [Fact::No]);
}
