//! The final state of a case, which must not depend on where the leader was interrupted.

use std::collections::BTreeSet;

use autoscaler_testkit::wait::eventually_slowly;
use kube::ResourceExt;
use kube::api::ListParams;

use super::crash_case::CrashCase;
use super::member_cluster::TIMEOUT;

/// The replicas, members, claims, data and leftovers after the last operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct End {
    pub(crate) replicas: u32,
    pods: Vec<String>,
    claims: Vec<String>,
    /// The members that each pod lists.
    members: Vec<Vec<String>>,
    /// The clients that have a session.
    sessions: Vec<String>,
    /// The queued messages on all members.
    pub(crate) messages: Vec<String>,
    /// The listeners that are not running.
    pub(crate) residue: Vec<String>,
    finalizers: Vec<String>,
}

impl CrashCase {
    /// Waits for the steady state with `left` members, and returns that state.
    pub(crate) async fn end(&self, left: u32) -> End {
        self.wait_steady_with(left).await;
        let all = ListParams::default();
        let set = self.cluster.env.api("StatefulSet").get("broker").await.unwrap();
        let templates = set.data["spec"]["volumeClaimTemplates"].as_array().map_or(0, Vec::len);
        let wanted = self.cluster.ordinals(left).len() * templates;
        let claims = self.cluster.claims();
        let claims = eventually_slowly(&format!("{wanted} claims"), TIMEOUT, || async {
            let listed = claims.list(&all).await.map_err(|error| error.to_string())?;
            let names = sorted(listed.iter().map(ResourceExt::name_any));
            (names.len() == wanted)
                .then(|| names.clone())
                .ok_or(format!("{names:?}"))
        })
        .await;
        let pods = self.cluster.pods().list(&all).await.unwrap();
        let (mut members, mut sessions, mut messages) = (Vec::new(), Vec::new(), Vec::new());
        for ordinal in self.cluster.ordinals(left) {
            let broker = self.broker(ordinal).unwrap();
            let own = format!(".{}.", self.cluster.env.namespace);
            let listed = broker.members().await.unwrap().into_keys();
            members.push(listed.map(|member| member.replace(&own, ".")).collect());
            let inside = broker.inside().await.unwrap();
            for queue in inside.queues {
                sessions.push(queue.client);
                messages.extend(queue.messages);
            }
        }
        End {
            replicas: self.cluster.env.replicas("StatefulSet", "broker").await,
            pods: sorted(pods.iter().map(ResourceExt::name_any)),
            claims,
            members,
            sessions: sorted(sessions),
            messages: sorted(messages),
            residue: self.stopped_listeners(left).await,
            finalizers: self.cluster.finalizers().await,
        }
    }
}

fn sorted(names: impl IntoIterator<Item = String>) -> Vec<String> {
    names.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}
