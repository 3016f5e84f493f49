//! Sends a membership profile's HTTP requests to cluster members, on behalf of the core's state machine.
//!
//! - [`Compiled`] is a validated `MembershipProfile` with compiled templates and CEL expressions.
//! - [`Members::look`] runs a membership check: it queries each member at its pod IP, and returns facts for the core's
//!   `World`.
//! - [`Members::act`] sends one act (a drain step, its undo, or a request to forget a member) and classifies the
//!   response.
//! - [`Members::connections`], [`Members::clients`] and [`Members::disconnect`] send the requests that move clients.
//! - [`built_in`] returns a built-in profile.
//!
//! This crate makes no decisions, stores nothing, has no Kubernetes client and does not read the wall clock. It never
//! treats an unknown fact as true.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

mod act;
mod check;
mod client;
mod cluster;
mod compile;
mod expression;
mod profile;
mod rebalance;
mod request_context;
mod shipped;
mod template;
mod tls;

pub use act::{ActRequest, Acted};
pub use check::{BacklogReading, CheckRequest, Found, MemberFacts, PromQlSource};
pub use client::MembersError;
pub use cluster::{Cluster, Container, Credential, CredentialError, Pod};
pub use profile::Compiled;
pub use rebalance::{ClientId, RebalanceMember};
pub use shipped::{BUILT_IN, built_in, built_in_for};
pub use tls::{Tls, TlsError};

use std::time::Duration;

use client::Client;

/// The client that queries cluster members and sends them acts.
#[derive(Debug, Clone)]
pub struct Members(Client);

impl Members {
    /// Creates a client, which all clusters can share.
    pub fn new() -> Result<Self, MembersError> {
        Client::new().map(Self)
    }

    /// Returns the member name for an ordinal, whether or not the pod exists.
    pub fn name(profile: &Compiled, cluster: &Cluster, ordinal: u32) -> String {
        request_context::member_ref(&profile.0, cluster, ordinal).name
    }

    /// Runs one membership check: sends the profile's read-only requests and evaluates the responses.
    pub async fn look(&self, request: CheckRequest<'_>, questions: &dyn PromQlSource) -> Found {
        check::run(&self.0, request, questions).await
    }

    /// Sends one act to a member: a drain step, its undo, or a request to forget a member.
    ///
    /// Calls `may_send` with the request's timeout just before each request. The callback must check that this operator
    /// replica is still the leader, and that the request will time out before the profile's `inFlightSeconds` have
    /// passed (M15). If a request is not sent, the reply is `Unclear`.
    pub async fn act(&self, request: ActRequest<'_>, may_send: impl Fn(Duration) -> bool + Send + Sync) -> Acted {
        act::act(&self.0, request, may_send).await
    }

    /// Returns the number of client connections of a member.
    pub async fn connections(&self, member: RebalanceMember<'_>) -> Result<u32, String> {
        member.connections(&self.0).await
    }

    /// Lists some connected clients of a member, and leaves out those whose IDs are not safe to send.
    pub async fn clients(&self, member: RebalanceMember<'_>) -> Result<Vec<ClientId>, String> {
        member.clients(&self.0).await
    }

    /// Asks a member to disconnect a client. Only the connection counts show whether it did.
    pub async fn disconnect(&self, member: RebalanceMember<'_>, id: &ClientId) -> Result<(), String> {
        member.disconnect(&self.0, id).await
    }
}
