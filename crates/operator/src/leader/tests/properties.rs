//! A property test of leader election under random faults in the network, the processes and the Lease. Writes of two
//! terms must never overlap, and there must be one leader after the faults end.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::TestCaseError;
use tokio::time::{Instant, sleep};

use super::replica::{Journal, LEASE, Replica};
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::scripted::network::{FAST, Way};

const REPLICAS: usize = 3;

/// One injected fault. The `usize` values are replica indices.
#[derive(Debug, Clone)]
enum Fault {
    Freeze(usize),
    Thaw(usize),
    Network { index: usize, there: Way, back: Way },
    Kill(usize),
    Terminate(usize),
    Edit(Edit),
    Delete,
}

/// A manual edit of the Lease by a user.
#[derive(Debug, Clone, Copy)]
enum Edit {
    EraseHolder,
    NameStranger,
    NameReplica(usize),
    Shorten,
    Label,
}

fn way() -> impl Strategy<Value = Way> {
    prop_oneof![
        2 => Just(FAST),
        2 => (0_u64..6_000).prop_map(|delay| Way::Open(Duration::from_millis(delay))),
        1 => (6_000_u64..60_000).prop_map(|delay| Way::Open(Duration::from_millis(delay))),
        2 => Just(Way::Held),
    ]
}

fn edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        Just(Edit::EraseHolder),
        Just(Edit::NameStranger),
        (0..REPLICAS).prop_map(Edit::NameReplica),
        Just(Edit::Shorten),
        Just(Edit::Label),
    ]
}

fn fault() -> impl Strategy<Value = Fault> {
    let replica = || 0..REPLICAS;
    prop_oneof![
        3 => replica().prop_map(Fault::Freeze),
        3 => replica().prop_map(Fault::Thaw),
        6 => (replica(), way(), way()).prop_map(|(index, there, back)| Fault::Network { index, there, back }),
        1 => replica().prop_map(Fault::Kill),
        2 => replica().prop_map(Fault::Terminate),
        3 => edit().prop_map(Fault::Edit),
        2 => Just(Fault::Delete),
    ]
}

/// Generates a sequence of faults, each with its delay after the previous one.
fn script() -> impl Strategy<Value = Vec<(Duration, Fault)>> {
    vec(((0_u64..16_000).prop_map(Duration::from_millis), fault()), 1..24)
}

struct World {
    server: ScriptedServer,
    journal: Journal,
    replicas: Vec<Replica>,
    started: usize,
}

impl World {
    fn new() -> Self {
        let mut world = Self {
            server: ScriptedServer::without_lease(),
            journal: Journal::default(),
            replicas: Vec::new(),
            started: 0,
        };
        for _ in 0..REPLICAS {
            let replica = world.replica();
            world.replicas.push(replica);
        }
        world
    }

    fn replica(&mut self) -> Replica {
        let (identity, permille) = (format!("replica-{}", self.started), [1, -1, 0][self.started % 3]);
        self.started += 1;
        Replica::start(&self.server, &self.journal, &identity, permille)
    }

    /// Starts a replacement immediately, as a Deployment would, and returns the old replica.
    fn replace(&mut self, index: usize) -> Replica {
        let successor = self.replica();
        std::mem::replace(&mut self.replicas[index], successor)
    }

    fn inject(&mut self, fault: &Fault) {
        match *fault {
            Fault::Freeze(index) => self.replicas[index].freeze(),
            Fault::Thaw(index) => self.replicas[index].thaw(),
            Fault::Network { index, there, back } => self.replicas[index].network.set(there, back),
            Fault::Kill(index) => self.replace(index).kill(),
            Fault::Terminate(index) => {
                let leaving = self.replace(index);
                leaving.thaw();
                leaving.terminate();
                tokio::spawn(leaving.ended());
            }
            Fault::Edit(edit) => {
                let names: Vec<_> = self.replicas.iter().map(|replica| replica.identity.clone()).collect();
                self.server.edit_lease(|lease| apply(edit, lease, &names));
            }
            Fault::Delete => self.server.delete_lease(),
        }
    }

    fn heal(&self) {
        for replica in &self.replicas {
            replica.network.set(FAST, FAST);
            replica.thaw();
        }
    }
}

fn apply(edit: Edit, lease: &mut Lease, names: &[String]) {
    let spec = lease.spec.get_or_insert_default();
    match edit {
        Edit::EraseHolder => spec.holder_identity = Some(String::new()),
        Edit::NameStranger => spec.holder_identity = Some("stranger".to_owned()),
        Edit::NameReplica(index) => spec.holder_identity = Some(names[index].clone()),
        Edit::Shorten => spec.lease_duration_seconds = Some(1),
        Edit::Label => lease
            .metadata
            .labels
            .get_or_insert_default()
            .extend([("edited".to_owned(), "yes".to_owned())]),
    }
}

async fn play(script: Vec<(Duration, Fault)>) -> Result<(), TestCaseError> {
    let mut world = World::new();
    for (after, fault) in script {
        sleep(after).await;
        world.inject(&fault);
    }
    world.heal();
    // Wait long enough for a Lease with an unknown holder to expire, for a new term to start, and for delayed requests
    // to arrive.
    sleep(LEASE * 6).await;
    let healed = Instant::now();
    sleep(LEASE).await;
    if let Some((one, other)) = world.journal.overlap() {
        prop_assert!(false, "{one:#?} and {other:#?} interleave");
    }
    let writes = world.journal.writes();
    let mut leaders: Vec<_> = writes
        .iter()
        .filter(|write| write.from > healed)
        .map(|write| &write.by)
        .collect();
    leaders.dedup();
    prop_assert_eq!(
        leaders.len(),
        1,
        "expected exactly one leader after the faults ended: {:?}",
        world.server.lease()
    );
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-extended"]
    fn writes_of_two_leadership_terms_never_overlap(script in script()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(play(script))?;
    }
}
