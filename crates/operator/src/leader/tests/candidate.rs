//! Test helpers: an elector that the test drives directly, and accessors for the Lease on the scripted server.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::LeaseSpec;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::replica::settings;
use crate::api_server::guard::Fence;
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::scripted::lease::{NAME, NAMESPACE};
use crate::api_server::scripted::network::Network;
use crate::clock::Clock;
use crate::health::Checks;
use crate::leader::{Elector, Term, record};

/// An elector with its simulated network, fence and health checks.
pub(super) struct Candidate {
    pub(super) elector: Elector,
    pub(super) network: Network,
    pub(super) fence: Fence,
    pub(super) ready: Checks,
    _health: Checks,
}

impl Candidate {
    pub(super) fn new(server: &ScriptedServer, identity: &str) -> Self {
        let (network, health, ready) = (Network::new(), Checks::default(), Checks::default());
        let clock = Clock::simulated(0);
        let fence = Fence::closed(clock.clone());
        let client = server.client_behind(&network);
        let elector = Elector::new(client, clock, fence.clone(), settings(identity), &health, &ready);
        Self {
            elector,
            network,
            fence,
            ready,
            _health: health,
        }
    }

    pub(super) async fn acquire(&mut self) -> Term {
        self.elector
            .acquire(&CancellationToken::new())
            .await
            .expect("the shutdown token is never cancelled")
    }
}

/// Returns a server with the never-held Lease that the installation creates.
pub(super) fn server_with_fresh_lease() -> ScriptedServer {
    let server = ScriptedServer::without_lease();
    server.create_lease(record::missing(NAMESPACE, NAME));
    server
}

pub(super) fn spec(server: &ScriptedServer) -> LeaseSpec {
    server
        .lease()
        .and_then(|lease| lease.spec)
        .expect("a lease with a spec")
}

pub(super) fn edit_spec(server: &ScriptedServer, edit: impl FnOnce(&mut LeaseSpec)) {
    server.edit_lease(|lease| edit(lease.spec.get_or_insert_default()));
}

pub(super) fn epoch(server: &ScriptedServer) -> Option<i32> {
    server.lease()?.spec?.lease_transitions
}

pub(super) fn holder(server: &ScriptedServer) -> Option<String> {
    server.lease()?.spec?.holder_identity
}

/// Advances virtual time until the condition holds, and returns the elapsed time. Panics after 10 minutes.
pub(super) async fn until(condition: impl Fn() -> bool) -> Duration {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < Duration::from_mins(10), "waited for ten minutes");
        sleep(Duration::from_millis(10)).await;
    }
    began.elapsed()
}
