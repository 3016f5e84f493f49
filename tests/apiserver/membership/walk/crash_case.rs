//! Where a walk goes on: a cluster of which some are to go, one after the other, and operators whose every call is recorded.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::available_parallelism;
use std::time::Duration;

use autoscaler_api::MembershipProfile;
use autoscaler_api::profile::ProfileStep;
use autoscaler_testkit::kubelet::sets::SetOptions;
use autoscaler_testkit::recorder::{Call, Callee, Held, RecordedApi};
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::patiently;
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::super::member_cluster::{MemberCluster, PATIENCE};
use super::super::numbers::{Measured, Record};
use super::super::profiles::shipped;
use super::point::{END, Point, SOFT, effect, is_stored};
use crate::test_env::Operator;

/// So many at once: whoever is there mostly waits.
static TURNS: LazyLock<Semaphore> = LazyLock::new(|| {
    let cores = available_parallelism().map_or(1, usize::from);
    Semaphore::new(4 * cores)
});

/// See the module.
pub(in super::super) struct CrashCase {
    pub(in super::super) cluster: MemberCluster,
    api: RecordedApi,
    record: Record,
    /// How long what is sent may be under way, by the profile.
    pub(super) in_flight: Duration,
    /// What was acknowledged.
    pub(in super::super) published: Vec<String>,
    _turn: SemaphorePermit<'static>,
}

impl CrashCase {
    /// So many members, each with a session; what is sent may be under way for so many seconds.
    pub(in super::super) async fn new(name: &str, members: u32, in_flight: u32) -> Self {
        Self::of(name, members, in_flight, |_| ()).await
    }

    /// The same with a set that differs.
    pub(in super::super) async fn of(
        name: &str,
        members: u32,
        in_flight: u32,
        differ: impl Fn(&mut SetOptions<'_>),
    ) -> Self {
        let turn = TURNS.acquire().await.unwrap();
        let cluster = MemberCluster::of(name, members, differ).await;
        install_profile(&cluster, in_flight).await;
        let api = RecordedApi::start(cluster.env.plane, cluster.kubelet.log().clone());
        let mut case = Self {
            api,
            record: Record::of(&cluster).await,
            cluster,
            in_flight: Duration::from_secs(in_flight.into()),
            published: Vec::new(),
            _turn: turn,
        };
        for ordinal in case.cluster.ordinals(members) {
            case.publish(ordinal, &format!("client-{ordinal}")).await;
        }
        case
    }

    /// A session of a client that is away, at this member, with messages that wait for it.
    pub(in super::super) async fn publish(&mut self, ordinal: u32, client: &str) {
        let messages: Vec<String> = (0..3).map(|number| format!("{client}-{number}")).collect();
        let broker = self.broker(ordinal).unwrap();
        broker.connect(client).await.unwrap();
        broker.disconnect(client).await.unwrap();
        broker.publish(client, &messages).await.unwrap();
        self.published.extend(messages);
        self.published.sort();
    }

    pub(in super::super) fn broker(&self, ordinal: u32) -> Option<Broker> {
        let (namespace, pod) = (&self.cluster.env.namespace, format!("broker-{ordinal}"));
        let address = self.cluster.kubelet.address(namespace, &pod);
        address.map(|address| Broker::at(address.into()))
    }

    /// Its lease is long enough for a busy machine, and short enough to be waited for.
    pub(in super::super) async fn operator(&self, name: &str) -> Operator {
        self.operator_with(name, &[]).await
    }

    /// The same with further flags.
    pub(in super::super) async fn operator_with(&self, name: &str, flags: &[&str]) -> Operator {
        let env = &self.cluster.env;
        let flags = [&["--lease-duration", "15"], flags].concat();
        env.start_operator_via(self.api.address(), name, &flags).await
    }

    /// The same once it has the lease.
    pub(in super::super) async fn operator_that_leads(&self, name: &str) -> Operator {
        let operator = self.operator(name).await;
        let leases: Api<Lease> = Api::namespaced(self.cluster.env.client.clone(), &self.cluster.env.namespace);
        patiently(&format!("{name} leads"), PATIENCE, || async {
            let lease = leases
                .get("metric-autoscaler")
                .await
                .map_err(|error| error.to_string())?;
            let holder = lease.spec.and_then(|spec| spec.holder_identity).unwrap_or_default();
            // A suffix tells processes of one name apart.
            holder.starts_with(&format!("{name}_")).then_some(()).ok_or(holder)
        })
        .await;
        operator
    }

    /// The lease of a leader that was killed ends in a second: nobody is left who would count on it.
    pub(in super::super) async fn let_lease_expire(&self) {
        let env = &self.cluster.env;
        let leases: Api<Lease> = Api::namespaced(env.client.clone(), &env.namespace);
        let soon = Patch::Merge(json!({"spec": {"leaseDurationSeconds": 1}}));
        leases
            .patch("metric-autoscaler", &PatchParams::default(), &soon)
            .await
            .unwrap();
    }

    /// An autoscaler that wants what there is, by a profile whose times are short.
    pub(in super::super) async fn autoscale(&self) {
        let env = &self.cluster.env;
        let members = env.replicas("StatefulSet", "broker").await;
        self.shrink(members).await;
        let more = format!("  membership: {{profileName: {}}}\n", env.namespace);
        env.autoscale("broker", "StatefulSet", "broker", &more).await;
    }

    /// Asks for so many.
    pub(in super::super) async fn shrink(&self, to: u32) {
        self.cluster.env.set_load(f64::from(to) * 100.0).await;
    }

    /// Waits until there are so many, and nothing is under way.
    pub(in super::super) async fn rests_with(&self, members: u32) {
        self.cluster.wait_members(members).await;
        self.cluster.wait_rest().await;
        patiently("no finalizer", PATIENCE, || async {
            self.cluster.finalizers().await.is_empty()
        })
        .await;
    }

    /// The next call that does that is held at that side.
    pub(super) fn hold(&self, point: Point) -> Held {
        // A status that tells how the operation before this one has ended is not its end.
        let has_begun = AtomicBool::new(point.effect != END);
        let is_it = move |call: &Call| {
            let effect = effect(call).unwrap_or_default();
            has_begun.fetch_or(is_stored(&effect) && effect != END, Ordering::SeqCst);
            effect == point.effect && has_begun.load(Ordering::SeqCst)
        };
        self.cluster.kubelet.log().hold(point.side, is_it)
    }

    /// The same for each of these.
    pub(super) fn hold_all(&self, points: &[Point]) -> Vec<(Point, Held)> {
        points.iter().map(|point| (*point, self.hold(*point))).collect()
    }

    pub(in super::super) fn calls(&self) -> Vec<Call> {
        self.cluster.operators_calls()
    }

    /// How often this was sent, whether or not it arrived.
    pub(in super::super) fn tried(&self, wanted: &str) -> usize {
        let is_it = |call: &&Call| effect(call).as_deref() == Some(wanted);
        self.calls().iter().filter(is_it).count()
    }

    /// How often this arrived.
    pub(in super::super) fn times(&self, wanted: &str) -> usize {
        let is_it = |call: &&Call| call.is_passed_on && effect(call).as_deref() == Some(wanted);
        self.calls().iter().filter(is_it).count()
    }

    /// Listeners of so many pods that are closed, or suspended.
    pub(in super::super) async fn listeners_that_do_not_run(&self, pods: u32) -> Vec<String> {
        let mut found = Vec::new();
        for ordinal in self.cluster.ordinals(pods) {
            let inside = self.broker(ordinal).unwrap().inside().await.unwrap();
            let rows = inside.listeners.iter().filter(|row| row["status"] != "running");
            found.extend(rows.map(|row| format!("broker-{ordinal}: {row}")));
        }
        found
    }

    /// The steps of the profile of this case.
    pub(in super::super) async fn drain(&self) -> Vec<ProfileStep> {
        let profiles: Api<MembershipProfile> = Api::all(self.cluster.env.client.clone());
        let profile = profiles.get(&self.cluster.env.namespace).await.unwrap();
        profile.spec.drain.expect("steps")
    }

    /// Edits the profile of this case, as its admin does.
    pub(in super::super) async fn edit_profile(&self, spec: Value) {
        let env = &self.cluster.env;
        let profiles: Api<MembershipProfile> = Api::all(env.client.clone());
        let patch = Patch::Merge(json!({"spec": spec}));
        profiles
            .patch(&env.namespace, &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Whether this very call has been answered, or its pod is gone.
    pub(super) fn is_over(&self, call: &Call) -> bool {
        let is_it = |known: &&Call| (known.at, &known.path, &known.caller) == (call.at, &call.path, &call.caller);
        let is_answered = self.calls().iter().filter(is_it).any(|known| known.answered.is_some());
        let Callee { namespace, pod, .. } = &call.callee;
        let is_gone = pod.starts_with("broker-") && self.cluster.kubelet.address(namespace, pod).is_none();
        is_answered || is_gone
    }

    /// How often an operator asked the first member whom it lists.
    pub(super) fn looks(&self) -> usize {
        let is_look = |call: &&Call| call.callee.pod == "broker-0" && call.path.starts_with("/api/v1/cluster/show");
        self.calls().iter().filter(is_look).count()
    }

    /// What no final state shows.
    pub(in super::super) fn broken(&self) -> Vec<String> {
        let mut broken = self.record.broken(&self.cluster);
        // What may be repeated is, at most once for a crash; to leave for good is `broken_rules`' own.
        let too_often = self.soft_leaves().into_iter().filter(|(_, times)| *times > 2);
        broken.extend(too_often.map(|(pod, times)| format!("{pod} was made to leave softly {times} times")));
        broken
    }

    /// How often each pod was made to leave softly.
    fn soft_leaves(&self) -> BTreeMap<String, usize> {
        let mut times: BTreeMap<String, usize> = BTreeMap::new();
        let calls = self.calls().into_iter();
        for call in calls.filter(|call| call.is_passed_on && effect(call).as_deref() == Some(SOFT)) {
            *times.entry(call.callee.pod).or_default() += 1;
        }
        times
    }

    /// What was stored and done, in order: when, by whom, and whether it arrived.
    pub(in super::super) fn story(&self) -> Vec<String> {
        let told = |call: Call| {
            let effect = effect(&call)?;
            let Call { at, caller, callee, .. } = call;
            let (passed, heard) = (call.is_passed_on, call.heard);
            Some(format!(
                "{at} {caller} > {}: {effect}; arrived {passed}, heard {heard:?}",
                callee.pod
            ))
        };
        self.calls().into_iter().filter_map(told).collect()
    }

    /// What this operation adds to the numbers.
    pub(in super::super) fn measured(&self) -> Measured {
        let mut measured = self.record.measured(&self.cluster);
        let most = self.soft_leaves().into_values().max().unwrap_or(0);
        measured.most_repeats = most.saturating_sub(1);
        measured
    }
}

/// VerneMQ's own profile, for a cluster whose times are a twentieth of VerneMQ's.
async fn install_profile(cluster: &MemberCluster, in_flight: u32) {
    let namespace = &cluster.env.namespace;
    let mut profile = shipped();
    for (slow, quick) in [
        ("  name: vernemq\nspec:", format!("  name: {namespace}\nspec:")),
        ("gossipSeconds: 30", "gossipSeconds: 2".to_owned()),
        ("retrySeconds: 30", "retrySeconds: 2".to_owned()),
        ("timeoutSeconds: 60", "timeoutSeconds: 10".to_owned()),
        ("inFlightSeconds: 90", format!("inFlightSeconds: {in_flight}")),
        ("settleSeconds: 30", "settleSeconds: 2".to_owned()),
        // A client that does not go is waited for as long as the test wants.
        ("value: \"300\"", "value: \"100000\"".to_owned()),
    ] {
        assert!(profile.contains(slow), "{slow}");
        profile = profile.replace(slow, &quick);
    }
    cluster.env.create(&profile).await;
}
