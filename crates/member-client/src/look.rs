//! One look at a cluster: every question of the profile is asked once, and every fact that the core's world needs of it is
//! read from the answers. Changes nothing.
//!
//! Asking comes first and reading afterwards, so that what the answers mean is a function of them.

mod answers;
mod read;

use std::time::Duration;

use autoscaler_core::membership::{Fact, Gate, Leave, Operation, View, Work};
use futures::future::BoxFuture;

use crate::client::Client;
use crate::cluster::Cluster;
use crate::profile::Compiled;
use crate::request_context::RequestContext;

use answers::Answers;
pub(crate) use answers::ask_member;

/// How long one member has to answer one question.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// How long all questions of a look may take.
const LOOK_TIMEOUT: Duration = Duration::from_secs(6);

/// The same where the replicas may be lowered on what is found: that must not be older than two seconds then (M2).
const PROOF_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Asks Prometheus for one number.
pub trait Questions: Send + Sync {
    /// The answer to an instant query, confined to the namespace of the cluster. None if there is no sample, more than one,
    /// or none that can be known.
    fn ask<'a>(&'a self, query: &'a str) -> BoxFuture<'a, Option<f64>>;
}

/// What a look found: the parts of the core's `World` that a profile knows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// What each member believes, in the order of the pods.
    pub views: Vec<View>,
    /// What is known of the member that the look is about.
    pub subject: MemberFacts,
    /// The gates of the profile, in its order.
    pub gates: Vec<Gate>,
    /// Of each step of the operation (of the profile, without one) whether it is done.
    pub done: Vec<Fact>,
    /// Of each step whether what its undo takes back is left.
    pub residue: Vec<Fact>,
    /// Whether every survivor affirms that the member is gone.
    pub drained: Fact,
    /// The number that shows a drain going on.
    pub progress: Option<i64>,
    /// Who could not be asked, or what could not be read, one sentence each, for people. By class and code: no body, no
    /// secret.
    pub trouble: Vec<String>,
    /// The sentence about a member that rejected the credential, if any did.
    pub rejection: Option<String>,
}

/// The member that a look is about, as far as it can be asked itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberFacts {
    /// The kubelet reports it as not running, and its port refuses connections.
    pub is_stopped: Fact,
    /// It is in the middle of leaving, by its own account.
    pub is_leaving: Fact,
    /// No client is connected to it.
    pub is_idle: Fact,
}

/// What to look at.
#[derive(Debug, Clone, Copy)]
pub struct LookRequest<'a> {
    /// How its members are spoken to.
    pub profile: &'a Compiled,
    /// The cluster.
    pub cluster: &'a Cluster,
    /// The ordinal of the member that an operation is about, or that may be left over from one.
    pub about: Option<u32>,
    /// With one, `done` and `residue` are about its steps, which may be those of an older profile (M9).
    pub operation: Option<&'a Operation>,
}

pub(crate) async fn look(client: &Client, request: LookRequest<'_>, questions: &dyn Questions) -> Found {
    let LookRequest {
        profile,
        cluster,
        about,
        operation,
    } = request;
    let named = operation.filter(|operation| Some(operation.member.ordinal) == about);
    let name = named.map(|operation| operation.member.name.as_str());
    let context = RequestContext::new(&profile.0, cluster, about, name);
    let answers = Answers::collect(client, &context, questions, Limits::of(operation)).await;
    read::found(&context, &answers, profile, operation)
}

/// How long the answers of one look may take.
#[derive(Debug, Clone, Copy)]
struct Limits {
    members: Duration,
    prometheus: Duration,
    /// Whether the gates are asked at all: nothing that cannot be taken back waits for them (M19).
    asks_gates: bool,
}

impl Limits {
    /// A member that has left must not be stranded because somebody is slow (M19). So Prometheus is not waited for once that
    /// is under way, and members must be as quick before it begins as they have to be then.
    fn of(operation: Option<&Operation>) -> Self {
        let (members, prometheus) = match operation.map(|operation| operation.work) {
            Some(Work::Leave(Leave::Draining { committed: true, .. } | Leave::Drained { .. } | Leave::Patched)) => {
                (PROOF_TIMEOUT, PROOF_TIMEOUT)
            }
            Some(Work::Leave(Leave::Gating | Leave::Draining { committed: false, .. })) => {
                (PROOF_TIMEOUT, LOOK_TIMEOUT)
            }
            Some(Work::Leave(_) | Work::Join(_) | Work::Forget) | None => (LOOK_TIMEOUT, LOOK_TIMEOUT),
        };
        Self {
            members,
            prometheus,
            asks_gates: operation.is_none_or(Operation::can_abort),
        }
    }
}
