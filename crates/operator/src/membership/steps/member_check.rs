//! Runs one membership check: reads the target, queries the members and builds the state machine's `World`. It changes
//! nothing in the cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::gates::BuiltInGate;
use autoscaler_core::membership::{
    Clients, Event, Fact, Gate, Join, Leave, Operation, PodState, Step, SubjectState, View, Wish, Work, World,
    undrained,
};
use autoscaler_core::{Quantity, Reading, Replicas};
use autoscaler_member_client::{BacklogReading, CheckRequest, Found, Members, PromQlSource};
use autoscaler_promql::{PlannedQuery, Prometheus};
use futures::FutureExt;
use futures::future::BoxFuture;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::PodSpec;
use tokio::time::Instant;

use super::claims::{self, Claims};
use super::credentials::CredentialError;
use super::live_target::{ApiError, LiveTarget, Reader};
use super::{credentials, probes};
use crate::api_server::rbac::MissingBinding;
use crate::clock::BootTime;
use crate::context::Context;
use crate::membership::profiles::{CheckedProfile, ProfileError};
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::Estimate;
use crate::membership::state::intent::Intent;
use crate::membership::state::leftovers::disregard;
use crate::membership::state::parts::MembershipParts;
use crate::membership::state::pod_start::PodStart;

/// The result of a membership check.
#[derive(Debug)]
pub(super) struct MemberCheck {
    /// The monotonic time at which the check began. The age of its proof counts from here.
    pub at: BootTime,
    /// The current time for the state machine.
    pub now: Timestamp,
    pub live: LiveTarget,
    pub profile: Arc<CheckedProfile>,
    pub world: World,
    /// The ordinal of the member that the check examined: the operation's member, or the pod that was searched for
    /// leftover drain effects.
    pub about: u32,
    /// The time from which the examined member's pod has `stallSeconds` to join. `None` if it has no node (M8).
    pub pod_start: Option<Timestamp>,
    /// The ordinal of a member whose leave was just aborted, so that its readiness probe may not have succeeded yet.
    pub returning: Option<u32>,
    /// The name of a member that was removed without a drain.
    pub undrained: Option<String>,
    /// Messages for the user about failed requests and unreadable responses.
    pub trouble: Vec<String>,
    /// The result of each gate's PromQL query, by the name of the gate.
    pub gate_values: BTreeMap<String, Quantity>,
    /// The backlog of the examined member, if its profile reads one.
    pub backlog: Option<BacklogReading>,
    /// What the commit of the next leave would lose, while a scale-down is desired. `backlog.rs` sets it.
    pub estimate: Option<Estimate>,
    /// The built-in gates that are not open. `gates.rs` adds them.
    pub holds: Vec<Hold>,
    /// The message about a member that rejected the credential.
    pub rejection: Option<String>,
    /// An RBAC permission that the operator lacks, so that a part of the check could not run.
    pub missing_permission: Option<MissingBinding>,
    /// The nodes on which a member that is to be forgotten may still run.
    pub unreachable_nodes: Vec<String>,
    /// The PVCs of a leaving member.
    pub claims: Claims,
    /// Whether the operator would have to delete PVCs after a leave, but lacks the RBAC permission.
    pub cannot_delete_claims: bool,
    /// How to restore the members whose PVCs remain without a pod, if they may not have been drained.
    pub advice_to_restore: Option<String>,
}

impl MemberCheck {
    /// Returns the cause and the remedy if the examined member's liveness probe fails during a leave.
    pub(super) fn unsafe_liveness_probe(&self) -> Option<String> {
        self.pod_specs()
            .find_map(|spec| probes::failing_liveness(spec, &self.profile.compiled))
    }

    /// Returns the warning about a preStop hook that leaves the cluster.
    pub(super) fn leaving_hook(&self) -> Option<String> {
        let command = self.profile.compiled.spec().leave_in_hook(&self.live.workload)?;
        Some(format!(
            "a preStop hook runs {command}, so a member also leaves at each restart or eviction, without the operator's \
             checks, and may not rejoin: remove that hook"
        ))
    }

    /// Returns a built-in gate, unless it is open or ignored.
    pub(super) fn hold(&self, gate: BuiltInGate) -> Option<&Hold> {
        self.holds.iter().find(|hold| hold.gate == gate)
    }

    /// Returns the spec of the examined member's pod, and the pod template, because a service mesh rewrites a pod's probes.
    pub(super) fn pod_specs(&self) -> impl Iterator<Item = &PodSpec> {
        // The first pod stands in for one that has just left, or is about to join.
        let pod = self
            .live
            .pod_object(self.about)
            .or_else(|| self.live.pod_object(self.live.target.first_ordinal));
        let pod = pod.and_then(|pod| pod.spec.as_ref());
        pod.into_iter().chain(self.live.pod_template.as_deref())
    }

    /// Steps the state machine for `operation` with the result of this check.
    pub(super) fn step(&self, operation: &Operation) -> Step {
        let looked = Event::Looked(Box::new(self.world.clone()));
        self.profile
            .compiled
            .advance(operation, &looked, self.pod_start, self.now)
    }
}

/// A built-in gate that is not open, and that the user does not ignore.
#[derive(Debug, Clone)]
pub(super) struct Hold {
    pub gate: BuiltInGate,
    /// Whether the gate is known to be closed. Otherwise the operator cannot tell yet.
    pub is_closed: bool,
    /// The cause, the remedy and the opt-out.
    pub message: String,
}

impl Hold {
    pub(super) fn closed(gate: BuiltInGate, message: &str) -> Self {
        Self {
            gate,
            is_closed: true,
            message: gate.with_opt_out(message),
        }
    }
}

/// The reason why a membership check could not run.
#[derive(Debug, thiserror::Error)]
pub(super) enum CheckError {
    /// The profile cannot be used.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// A credential or certificate is missing or invalid.
    #[error(transparent)]
    Credential(#[from] CredentialError),
    /// A request to the API server failed or was denied.
    #[error(transparent)]
    LiveTarget(#[from] ApiError),
    /// The target does not exist.
    #[error("StatefulSet {0} does not exist")]
    NoTarget(String),
    /// The target is unknown, because the spec has been unreadable since this leader started.
    #[error("the spec cannot be read, so the operator does not know which target to check")]
    NoReference,
    /// The user has scaled the target to zero (M11).
    #[error("the target has spec.replicas 0, so no operation starts until you scale it up")]
    Stopped,
}

/// Runs a membership check. It examines the member of the operation in progress. Without an operation, it examines the
/// next pod that must be searched for leftover drain effects or, if there is none, the pod with the highest ordinal.
pub(super) async fn check_members(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    reference: &ScaleTargetRef,
    profile: Arc<CheckedProfile>,
    intent: &Intent,
) -> Result<MemberCheck, CheckError> {
    let at = context.clock.boot();
    let namespace = &parts.snapshot.namespace;
    let reader = reader(context, namespace, &reference.name);
    let live = read_target(context, &reader, parts, &profile).await?;
    let operation = parts.membership.current.get();
    let about = match operation {
        Some(operation) => operation.member.ordinal,
        None => (parts.membership.pods.leftovers.next(&live.target.ordinals())).ok_or(CheckError::Stopped)?,
    };
    let questions = ProfileQueries {
        prometheus: context.sources.client(parts.memory.sources.first(), namespace).ok(),
        limit: context.settings.query_timeout.min(Duration::from_secs(5)),
    };
    let request = CheckRequest {
        profile: &profile.compiled,
        cluster: &live.cluster,
        about: Some(about),
        operation,
    };
    let query_members = context.members.look(request, &questions);
    let (found, extra) = tokio::join!(query_members, extra(&reader, parts, &live, about, at));
    let trouble = found.trouble.clone();
    let gate_values = found.gate_values.clone();
    let rejection = found.rejection.clone();
    let backlog = found.backlog;
    let mut extra = extra?;
    let missing_permission = extra.missing_permission.take();
    let unreachable_nodes = extra.unreachable_nodes.clone().unwrap_or_default();
    let claims = extra.claims.clone();
    let cannot_delete_claims = extra.may_delete_claims == Some(false);
    if let Some(may_delete) = extra.may_delete_claims {
        parts.membership.checks.may_delete_claims = may_delete;
    }
    let in_flight = profile.compiled.machine().times.in_flight;
    extra.is_record_lost = parts.membership.pods.is_record_lost(in_flight, at);
    extra.epoch = context.epoch;
    let sizes = &profile.compiled.machine().sizes;
    let wish = intent.wish(parts.snapshot, parts.membership, live.target.replicas, sizes);
    let mut seen = world(&request, &live, found, extra, wish);
    if operation.is_none() && !parts.membership.pods.settled.is_new(about, &seen.target) {
        disregard(
            &mut seen.residue,
            profile.compiled.outliving().places(&profile.compiled.machine().drain),
        );
    }
    // Only the members' responses show that a member was removed without a drain. Look up whether its data still
    // exists, because that decides whether the cluster may forget it (M10).
    let left = undrained(&seen, |ordinal| {
        Members::name(&profile.compiled, &live.cluster, ordinal)
    });
    if operation.is_none()
        && let Some((ordinal, _)) = &left
    {
        seen.subject.has_stale_claim = Claims::read(&reader, &live, *ordinal).await?.data(&live);
    }
    let may_be_undrained = |ordinal| may_be_undrained(ordinal, &seen, &request, parts);
    let advice_to_restore = match operation.map(|operation| operation.work) {
        None | Some(Work::Leave(Leave::Gating) | Work::Join(Join::Gating)) => {
            claims::advice_to_restore(&reader, &live, may_be_undrained).await?
        }
        Some(Work::Leave(_) | Work::Join(_) | Work::Forget) => None,
    };
    if let Some(operation) = operation.filter(|operation| matches!(operation.work, Work::Join(_))) {
        let missing = missing(parts.membership, operation, &seen, &request);
        seen.views.extend(missing);
    }
    let pod_start = seen.subject.uid.as_ref().and_then(|uid| {
        // The pod may have been created after the pods were listed.
        let found = live
            .times
            .get(uid)
            .map_or(Some(PodStart::UNKNOWN), |times| times.start)?;
        Some(parts.membership.execution.first_start.record(uid, found, parts.began))
    });
    let gossip = profile.compiled.machine().times.gossip.duration();
    let returning = match parts.membership.past.aborts.last {
        Some(aborted) if parts.began.duration_since(aborted) < gossip => seen.target.ordinals().next_back(),
        _ => None,
    };
    Ok(MemberCheck {
        backlog,
        estimate: None,
        holds: Vec::new(),
        returning,
        pod_start,
        at,
        now: parts.began,
        undrained: left.map(|(_, name)| name),
        live,
        profile,
        world: seen,
        about,
        trouble,
        gate_values,
        rejection,
        missing_permission,
        unreachable_nodes,
        claims,
        cannot_delete_claims,
        advice_to_restore,
    })
}

/// Reads the target and the credential, and withholds the credential from new pods (M22).
async fn read_target(
    context: &Context,
    reader: &Reader<'_>,
    parts: &MembershipParts<'_>,
    profile: &CheckedProfile,
) -> Result<LiveTarget, CheckError> {
    let settings = &context.settings;
    let profile = &profile.compiled;
    let directory = settings.credentials_dir.as_deref();
    let credential = credentials::read(directory, reader.namespace, profile).await?;
    let tls = credentials::read_tls(directory, reader.namespace, profile).await?;
    let has_credential = credential.is_some();
    let live = reader.live_target(&settings.cluster_domain, credential, tls).await?;
    let mut live = live.ok_or_else(|| CheckError::NoTarget(reader.name.to_owned()))?;
    let newcomers = &parts.membership.pods.newcomers;
    let leaving = parts.membership.current.leaving();
    for pod in &mut live.cluster.pods {
        let times = live.times.get(&pod.uid).copied().unwrap_or_default();
        pod.is_credential_withheld = has_credential
            && leaving.is_none_or(|member| member.uid.as_ref() != Some(&pod.uid))
            && newcomers.is_new(&pod.uid, times, &profile.machine().times, parts.began);
    }
    Ok(live)
}

/// Returns whether the PVCs of an ordinal without a pod may belong to a member that was removed without a drain.
fn may_be_undrained(ordinal: u32, seen: &World, request: &CheckRequest<'_>, parts: &MembershipParts<'_>) -> bool {
    let (past, name) = (
        &parts.membership.past,
        Members::name(request.profile, request.cluster, ordinal),
    );
    if seen.views.iter().any(|view| view.lists(&name).is_yes()) {
        true
    } else if past.withdrawn == Some(ordinal) {
        false
    } else if request.profile.machine().can_forget {
        // The members may be silent because they lack this one.
        let was_member = |agreed: Replicas| ordinal - seen.target.first_ordinal < agreed.get();
        seen.views.iter().all(|view| view.lists.is_none()) && past.agreed.is_none_or(was_member)
    } else {
        // This cluster drops every stopped member, so its lists show nothing. Its health does, if claims are kept anyway.
        !(parts.snapshot.requests.ignores(BuiltInGate::VolumeClaims) && seen.is_in_order())
    }
}

/// Returns assumed member lists for the members whose pods are missing and are being restored by a join. Those members
/// were not drained, so they would still list the whole cluster.
fn missing(membership: &MembershipState, operation: &Operation, seen: &World, request: &CheckRequest<'_>) -> Vec<View> {
    let first = seen.target.first_ordinal;
    let agreed = membership.past.agreed.map_or(0, Replicas::get);
    let members = first..first.saturating_add(agreed);
    let names = members
        .clone()
        .map(|ordinal| Members::name(request.profile, request.cluster, ordinal));
    let names: Vec<String> = names.collect();
    let missing = members.filter(|ordinal| *ordinal >= operation.member.ordinal && seen.pod(*ordinal).is_none());
    let view = |ordinal| View {
        ordinal,
        lists: Some(names.clone()),
        is_healthy: Fact::Unknown,
    };
    missing.map(view).collect()
}

/// Reads the Kubernetes objects that only some phases need: PVCs, nodes, disruption budgets and the namespace.
async fn extra(
    reader: &Reader<'_>,
    parts: &MembershipParts<'_>,
    live: &LiveTarget,
    about: u32,
    at: BootTime,
) -> Result<Extra, ApiError> {
    let work = parts.membership.current.get().map(|operation| operation.work);
    let mut extra = Extra {
        uid: reader.pod(live, about).await?,
        ..Extra::default()
    };
    match work {
        Some(Work::Join(_)) => {
            extra.claim = Some(match Claims::read(reader, live, about).await?.are_stale() {
                Fact::Yes if parts.membership.past.withdrawn == Some(about) => Fact::No,
                are_stale => are_stale,
            });
        }
        Some(Work::Forget) => {
            extra.claim = Some(Claims::read(reader, live, about).await?.data(live));
            // Without the RBAC permission to list nodes, their state stays unknown. The check continues anyway, because
            // the operation can also end without that information.
            match reader.unreachable_nodes().await {
                Ok(nodes) => extra.unreachable_nodes = Some(nodes),
                Err(ApiError::Forbidden(permission)) => extra.missing_permission = Some(permission),
                Err(error) => return Err(error),
            }
        }
        Some(Work::Leave(Leave::Gating)) => extra.budgets = reader.budgets(live).await?,
        // A new leader may remove the pod while the stored operation is still in an earlier phase.
        Some(Work::Leave(_)) => {
            extra.claims = Claims::read(reader, live, about).await?;
            extra.claim = Some(extra.claims.data(live));
        }
        None => {}
    }
    if !parts.snapshot.requests.ignores(BuiltInGate::VolumeClaims) {
        extra.to_delete = extra.claims.retained(live.pod_object(about));
        let is_due = match work {
            // A permission that the operator has is confirmed only now and then (M14b).
            None => !parts.membership.checks.may_delete_claims || parts.membership.checks.is_permission_check_due(at),
            Some(work) => work == Work::Leave(Leave::Gating),
        };
        if is_due && live.workload.keeps_claims {
            extra.may_delete_claims = Some(claims::may_delete(reader).await?);
        }
    }
    if parts.snapshot.is_terminating() && work.is_some() {
        extra.is_namespace_going = reader.is_namespace_going().await?;
    }
    Ok(extra)
}

/// Returns a [`Reader`] for the target with this name.
pub(super) fn reader<'a>(context: &'a Context, namespace: &'a str, name: &'a str) -> Reader<'a> {
    Reader {
        client: &context.client,
        guard: &context.guard,
        namespace,
        name,
        is_namespaced: context.settings.namespace.is_some(),
    }
}

/// The facts of a check that come from neither the target nor the members.
#[derive(Debug, Clone, Default)]
struct Extra {
    /// The number of the leader's term.
    pub epoch: u64,
    /// The UID of the examined member's pod, if it exists.
    pub uid: Option<String>,
    /// Whether data of an earlier pod exists for the examined member's ordinal.
    pub claim: Option<Fact>,
    /// The PVCs of a leaving member.
    pub claims: Claims,
    /// The UIDs of those that the operator deletes after the leave.
    pub to_delete: Vec<String>,
    /// Whether the operator has the RBAC permission for that, if this check has asked.
    pub may_delete_claims: Option<bool>,
    /// The disruption budgets, as gates.
    pub budgets: Vec<Gate>,
    /// The nodes on which a deleted pod may still run, if the nodes were listed.
    pub unreachable_nodes: Option<Vec<String>>,
    /// Whether a request from before the status was lost may still arrive.
    pub is_record_lost: bool,
    /// Whether the namespace is being deleted.
    pub is_namespace_going: bool,
    /// A missing RBAC permission that kept the check from reading a field of this struct.
    pub missing_permission: Option<MissingBinding>,
}

/// Combines the facts from Kubernetes and from the members into the state machine's `World`.
fn world(request: &CheckRequest<'_>, live: &LiveTarget, found: Found, extra: Extra, wish: Wish) -> World {
    let pods: Vec<PodState> = pods(request);
    let is_ready = pods
        .iter()
        .any(|pod| Some(pod.ordinal) == request.about && pod.is_ready);
    let is_ready = is_ready && !may_be_removed_while_ready(request, &found);
    let mut target = live.target.clone();
    target.is_going |= extra.is_namespace_going;
    World {
        epoch: extra.epoch,
        target,
        pods,
        views: found.views,
        subject: SubjectState {
            uid: extra.uid,
            is_ready,
            is_stopped: found.subject.is_stopped,
            is_leaving: found.subject.is_leaving,
            is_idle: found.subject.is_idle,
            is_node_lost: extra.unreachable_nodes.is_some_and(|nodes| nodes.is_empty()),
            has_stale_claim: extra.claim.unwrap_or(Fact::Unknown),
            claims: extra.to_delete,
            is_claim_terminating: extra.claims.is_terminating(),
        },
        gates: found.gates.into_iter().chain(extra.budgets).collect(),
        done: found.done,
        residue: found.residue,
        drained: found.drained,
        progress: found.progress,
        clients: Clients::Moving,
        is_record_lost: extra.is_record_lost,
        wish,
    }
}

/// Returns whether the leaving member's pod may be removed although it is Ready (M2). The profile must set
/// `mayStayReady`, the member must be idle, and every drain step must still be in effect.
///
/// This does not apply in the phase `Verifying`. A pod that still exists then must count as Ready again, or the
/// operation could not end.
fn may_be_removed_while_ready(request: &CheckRequest<'_>, found: &Found) -> bool {
    let work = request.operation.map(|operation| operation.work);
    request.profile.may_stay_ready()
        && matches!(work, Some(Work::Leave(at)) if at != Leave::Verifying)
        && found.subject.is_idle.is_yes()
        && found.done.iter().all(|done| done.is_yes())
}

fn pods(request: &CheckRequest<'_>) -> Vec<PodState> {
    let state = |pod: &autoscaler_member_client::Pod| PodState {
        ordinal: pod.ordinal,
        uid: pod.uid.clone(),
        member: Members::name(request.profile, request.cluster, pod.ordinal),
        is_ready: pod.is_ready,
        is_terminating: pod.is_terminating,
    };
    request.cluster.pods.iter().map(state).collect()
}

/// The Prometheus client and the timeout for a profile's queries. They go to the same source as the autoscaler's first
/// query, because that source is assumed to scrape the members.
struct ProfileQueries {
    prometheus: Option<Arc<Prometheus>>,
    limit: Duration,
}

impl PromQlSource for ProfileQueries {
    fn ask<'a>(&'a self, query: &'a str) -> BoxFuture<'a, Option<f64>> {
        async move {
            let prometheus = self.prometheus.as_ref()?;
            let planned = PlannedQuery::new(query, None);
            match prometheus.read(&planned, Instant::now() + self.limit).await {
                Reading::Fresh { value, .. } => Some(value.as_f64()),
                _ => None,
            }
        }
        .boxed()
    }
}
