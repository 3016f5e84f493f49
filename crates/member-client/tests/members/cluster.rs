//! A test fixture: mock members, their pods, and an operation in which the last member leaves.

use std::time::Duration;

use autoscaler_core::membership::{Effect, Operation, Reply};
use autoscaler_member_client::{
    ActRequest, Acted, CheckRequest, Cluster, Compiled, Credential, Found, Members, built_in,
};
use serde_json::Value;
use tokio_rustls::TlsAcceptor;

use crate::clock::ClockStop;
use crate::member::{Member, members};
use crate::operation::{operation, pod};
use crate::prometheus::StubPrometheus;

/// A `StatefulSet` `broker` in the namespace `shop`, whose last member leaves. Its tests begin with a paused clock.
pub(crate) struct TestCluster {
    pub(crate) profile: Compiled,
    pub(crate) cluster: Cluster,
    pub(crate) members: Vec<Member>,
    pub(crate) operation: Operation,
    pub(crate) port: u16,
    clock_stop: Option<ClockStop>,
}

impl TestCluster {
    pub(crate) fn about<'a>(&'a self, about: Option<u32>, operation: Option<&'a Operation>) -> CheckRequest<'a> {
        CheckRequest {
            profile: &self.profile,
            cluster: &self.cluster,
            about,
            operation,
        }
    }

    /// Starts `count` mock members on a free port, for a built-in profile.
    pub(crate) async fn new(profile: &str, count: u8) -> Self {
        Self::serving(profile, count, None).await
    }

    /// Starts mock members like `new`. They serve TLS if `acceptor` is set, and the caller must then add TLS to the
    /// profile.
    pub(crate) async fn serving(profile: &str, count: u8, acceptor: Option<&TlsAcceptor>) -> Self {
        let mut spec = built_in(profile).unwrap().spec().clone();
        let (port, members) = members(count, acceptor).await;
        spec.member.port = i32::from(port);
        let profile = Compiled::compile(&spec).unwrap();
        let pods = (0..)
            .zip(&members)
            .map(|(ordinal, (ip, _))| pod(ordinal, *ip))
            .collect();
        let cluster = Cluster {
            namespace: "shop".to_owned(),
            target: "broker".to_owned(),
            service: "headless".to_owned(),
            domain: "cluster.local".to_owned(),
            pods,
            credential: None,
            tls: None,
        };
        let leaving = u32::from(count) - 1;
        let operation = operation(&profile, &cluster, leaving);
        Self {
            profile,
            cluster,
            members: members.into_iter().map(|(_, member)| member).collect(),
            operation,
            port,
            clock_stop: Some(ClockStop::new()),
        }
    }

    /// Lets the timeout of each further request expire as soon as the test has nothing else to do.
    pub(crate) fn let_time_pass(&mut self) {
        self.clock_stop = None;
    }

    /// Returns the leaving member.
    pub(crate) fn leaver(&self) -> &Member {
        self.members.last().unwrap()
    }

    /// Returns the member name for an ordinal.
    pub(crate) fn name(&self, ordinal: u32) -> String {
        Members::name(&self.profile, &self.cluster, ordinal)
    }

    pub(crate) fn names(&self, ordinals: impl IntoIterator<Item = u32>) -> Vec<String> {
        ordinals.into_iter().map(|ordinal| self.name(ordinal)).collect()
    }

    /// Sets every member's JSON response to the request `to`.
    pub(crate) fn all_respond(&self, to: &str, what: &Value) {
        for member in &self.members {
            member.respond_json(to, what.clone());
        }
    }

    pub(crate) async fn look(&self) -> Found {
        self.look_with(Some(0.0)).await
    }

    pub(crate) async fn look_with(&self, prometheus: Option<f64>) -> Found {
        let about = Some(self.operation.member.ordinal);
        let members = Members::new().unwrap();
        let request = CheckRequest {
            profile: &self.profile,
            cluster: &self.cluster,
            about,
            operation: Some(&self.operation),
        };
        members.look(request, &StubPrometheus(prometheus)).await
    }

    pub(crate) async fn act(&self, effect: Effect) -> Reply {
        self.act_if(effect, |_| true).await
    }

    pub(crate) async fn act_if(&self, effect: Effect, may_send: impl Fn(Duration) -> bool + Send + Sync) -> Reply {
        self.acted(effect, may_send).await.reply
    }

    pub(crate) async fn acted(&self, effect: Effect, may_send: impl Fn(Duration) -> bool + Send + Sync) -> Acted {
        let members = Members::new().unwrap();
        let request = ActRequest {
            profile: &self.profile,
            cluster: &self.cluster,
            operation: &self.operation,
            effect,
        };
        members.act(request, may_send).await
    }

    /// Sets the credential that is sent to the members.
    pub(crate) fn with_credential(mut self, secret: &str) -> Self {
        self.cluster.credential = Some(Credential::new(secret.as_bytes()).unwrap());
        self
    }
}

/// Returns whether a check reported an error about `pod` that contains `term`.
pub(crate) fn has_error(found: &Found, pod: &str, term: &str) -> bool {
    let mut errors = found.trouble.iter();
    errors.any(|error| error.starts_with(pod) && error.contains(term))
}
