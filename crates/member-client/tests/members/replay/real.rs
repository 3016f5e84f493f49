//! Connects the model to real member processes through the operator's member client.
//!
//! Kubernetes is not involved: the pods and their status come from the model.

use std::net::IpAddr;

use autoscaler_core::membership::{Effect, Operation, SubjectState, World};
use autoscaler_member_client::{self as members, ActRequest, CheckRequest, Compiled, Found, Members, Pod};
use autoscaler_testkit::hosts::new_address;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use model::{Action, Cluster, Flight};

use crate::operation::{operation, pod};
use crate::prometheus::StubPrometheus;

/// A cluster of processes.
pub(crate) trait Real {
    /// Returns whether real members take this action immediately and on their own, while the model needs a separate
    /// step.
    fn does_by_itself(action: Action) -> bool;

    /// Applies an action of the model to the processes.
    async fn carry_out(&mut self, before: &Cluster, action: Action);

    /// Returns the `World` that the operator would see. Facts about members come from the processes, and facts about
    /// Kubernetes from the model.
    async fn look(&self, model: &Cluster) -> World;
}

/// The operator's side of a replay: the profile, the client and the name of the `StatefulSet`.
#[derive(Clone)]
pub(crate) struct Operator {
    profile: Compiled,
    members: Members,
    set: &'static str,
}

impl Operator {
    pub(crate) fn new(profile: &str, set: &'static str) -> Self {
        Self {
            profile: members::built_in(profile).unwrap(),
            members: Members::new().unwrap(),
            set,
        }
    }

    /// Runs a membership check, and translates the member names to the model's.
    pub(crate) async fn look(&self, model: &Cluster, address: impl Fn(usize) -> Option<IpAddr>) -> World {
        let cluster = self.cluster(model, address);
        let stored = model.stored.as_ref().map(|operation| operation.member.ordinal);
        let about = stored.unwrap_or_else(|| model.replicas.into());
        let operation = operation(&self.profile, &cluster, about);
        let prometheus = StubPrometheus(Some(0.0));
        let request = CheckRequest {
            profile: &self.profile,
            cluster: &cluster,
            about: Some(about),
            operation: Some(&operation),
        };
        let look = self.members.look(request, &prometheus);
        let mut found = look.await;
        let names = found.views.iter_mut().filter_map(|view| view.lists.as_mut());
        for name in names.flatten() {
            let mut ordinals = 0..u32::from(u8::MAX);
            let ordinal = ordinals.find(|ordinal| Members::name(&self.profile, &cluster, *ordinal) == *name);
            *name = model::name(ordinal.unwrap());
        }
        world(model, found)
    }

    /// Returns a future that sends the act that the state machine requested.
    pub(crate) fn act(
        &self,
        model: &Cluster,
        flight: Flight,
        effect: Effect,
        address: impl Fn(usize) -> Option<IpAddr>,
    ) -> BoxFuture<'static, ()> {
        let cluster = self.cluster(model, address);
        let mut operation: Operation = operation(&self.profile, &cluster, flight.ordinal.into());
        // The member's pod may have been replaced since the request was sent.
        let pod = model.pods[usize::from(flight.ordinal)].filter(|pod| Some(pod.uid) == flight.uid);
        let known = cluster.pods.iter().find(|pod| pod.ordinal == u32::from(flight.ordinal));
        operation.member.uid = pod.and(known).map(|pod| pod.uid.clone());
        let Self { profile, members, .. } = self.clone();
        let act = async move {
            let request = ActRequest {
                profile: &profile,
                cluster: &cluster,
                operation: &operation,
                effect,
            };
            // The reply is ignored, because only a membership check shows whether the request took effect.
            members.act(request, |_| true).await;
        };
        act.boxed()
    }

    /// Returns the model's pods, with the IPs of the processes.
    fn cluster(&self, model: &Cluster, address: impl Fn(usize) -> Option<IpAddr>) -> members::Cluster {
        let pods = model.world().pods.into_iter().map(|state| {
            let runs_at = address(usize::try_from(state.ordinal).unwrap());
            // A pod without a process gets an unused address, which refuses connections.
            let mut pod = pod(state.ordinal, runs_at.unwrap_or_else(|| new_address().into()));
            pod.containers[0].is_running = runs_at.is_some();
            Pod {
                name: format!("{}-{}", self.set, state.ordinal),
                uid: state.uid,
                is_ready: state.is_ready,
                is_terminating: state.is_terminating,
                is_credential_withheld: false,
                ..pod
            }
        });
        members::Cluster {
            namespace: "default".to_owned(),
            target: self.set.to_owned(),
            service: self.set.to_owned(),
            domain: "cluster.local".to_owned(),
            pods: pods.collect(),
            credential: None,
            tls: None,
        }
    }
}

fn world(model: &Cluster, found: Found) -> World {
    let world = model.world();
    World {
        views: found.views,
        subject: SubjectState {
            is_stopped: found.subject.is_stopped,
            is_leaving: found.subject.is_leaving,
            is_idle: found.subject.is_idle,
            ..world.subject
        },
        done: found.done,
        residue: found.residue,
        drained: found.drained,
        ..world
    }
}
