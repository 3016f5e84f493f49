//! The membership check: sends each read-only request of the profile once, and derives the facts for the core's
//! `World`.
//!
//! All responses are collected before any is evaluated, so the facts are a pure function of the responses.

mod read;
mod responses;

use std::collections::BTreeMap;
use std::time::Duration;

use autoscaler_core::Quantity;
use autoscaler_core::membership::{Fact, Gate, Leave, Operation, View, Work};
use futures::future::BoxFuture;

use crate::client::Client;
use crate::cluster::Cluster;
use crate::profile::Compiled;
use crate::request_context::RequestContext;

use responses::Responses;
pub(crate) use responses::query_member;

/// The timeout of one read-only request to a member.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// The timeout of a whole membership check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(6);

/// The timeout of a membership check that may lead to lowering the replica count. It is short because the check's
/// result must be at most two seconds old when the count is lowered (M2).
const PROOF_TIMEOUT: Duration = Duration::from_millis(1_500);

/// A source of PromQL results for a profile's gates and progress.
pub trait PromQlSource: Send + Sync {
    /// Runs an instant query, restricted to the cluster's namespace. Returns `None` unless the result is exactly one
    /// usable sample.
    fn ask<'a>(&'a self, query: &'a str) -> BoxFuture<'a, Option<f64>>;
}

/// The results of the queries in a profile's `moveClients.backlog`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BacklogReading {
    /// The number of messages that the member has queued since its start.
    pub added: i64,
    /// The number of those that it has neither delivered nor discarded.
    pub waiting: i64,
    /// The number of its offline sessions, if the profile counts them.
    pub sessions: Option<u32>,
}

/// The result of a membership check: the parts of the core's `World` that come from the profile.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// Each member's view of the cluster, in the order of the pods.
    pub views: Vec<View>,
    /// The facts about the member that [`CheckRequest::about`] names, which is called the subject.
    pub subject: MemberFacts,
    /// The state of each gate, in the profile's order.
    pub gates: Vec<Gate>,
    /// The result of each gate's PromQL query, by the name of the gate.
    pub gate_values: BTreeMap<String, Quantity>,
    /// Whether each drain step is done. Lists the operation's steps, or the profile's steps if there is no operation.
    pub done: Vec<Fact>,
    /// For each drain step, whether it has left an effect that undoing the step would remove.
    pub residue: Vec<Fact>,
    /// Whether every remaining member confirms that the subject has left.
    pub drained: Fact,
    /// The value of the profile's `progress`, which changes while a drain advances.
    pub progress: Option<i64>,
    /// The subject's backlog, if the profile has `moveClients.backlog` and all of its queries have a result.
    pub backlog: Option<BacklogReading>,
    /// One message for the user per failed request or unreadable response. The messages contain no response body and no
    /// secret.
    pub trouble: Vec<String>,
    /// The message about the first member that rejected the credential, if any.
    pub rejection: Option<String>,
}

/// The facts about the member that a membership check examines. They come from its responses and its pod's status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberFacts {
    /// Whether the kubelet reports the member as not running, and its port refuses connections.
    pub is_stopped: Fact,
    /// Whether the member reports that it is leaving.
    pub is_leaving: Fact,
    /// Whether the member is idle as the profile defines it, for example without clients.
    pub is_idle: Fact,
}

/// The input of a membership check.
#[derive(Debug, Clone, Copy)]
pub struct CheckRequest<'a> {
    /// The profile that defines the requests.
    pub profile: &'a Compiled,
    /// The `StatefulSet` and its pods.
    pub cluster: &'a Cluster,
    /// The ordinal of the subject, the member that the check examines. It is the operation's member, or a member that
    /// an earlier operation may have left half drained.
    pub about: Option<u32>,
    /// The operation in progress. If set, [`Found::done`] and [`Found::residue`] refer to the operation's steps, which
    /// may come from an older version of the profile (M9).
    pub operation: Option<&'a Operation>,
}

pub(crate) async fn run(client: &Client, request: CheckRequest<'_>, questions: &dyn PromQlSource) -> Found {
    let CheckRequest {
        profile,
        cluster,
        about,
        operation,
    } = request;
    let named = operation.filter(|operation| Some(operation.member.ordinal) == about);
    let name = named.map(|operation| operation.member.name.as_str());
    let context = RequestContext::new(&profile.0, cluster, about, name);
    let responses = Responses::collect(client, &context, questions, Limits::new(operation)).await;
    read::found(&context, &responses, profile, operation)
}

/// The timeouts of one membership check.
#[derive(Debug, Clone, Copy)]
struct Limits {
    members: Duration,
    prometheus: Duration,
    /// Whether the gates are queried. After the commit they are not (M19).
    queries_gates: bool,
}

impl Limits {
    /// Chooses the timeouts for the operation's phase.
    ///
    /// After the commit, Prometheus gets the short timeout. Otherwise a slow query would make the proof too old, and
    /// the member's pod could not be removed (M19). Members get the short timeout before the commit too, so that a
    /// leave does not start if they respond too slowly to finish it.
    fn new(operation: Option<&Operation>) -> Self {
        let (members, prometheus) = match operation.map(|operation| operation.work) {
            Some(Work::Leave(Leave::Draining { committed: true, .. } | Leave::Drained { .. } | Leave::Patched)) => {
                (PROOF_TIMEOUT, PROOF_TIMEOUT)
            }
            Some(Work::Leave(Leave::Gating | Leave::Draining { committed: false, .. })) => {
                (PROOF_TIMEOUT, CHECK_TIMEOUT)
            }
            Some(Work::Leave(_) | Work::Join(_) | Work::Forget) | None => (CHECK_TIMEOUT, CHECK_TIMEOUT),
        };
        Self {
            members,
            prometheus,
            queries_gates: operation.is_none_or(Operation::can_abort),
        }
    }
}
