//! A cluster with test data, and operators whose calls are all recorded.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use autoscaler_api::MembershipProfile;
use autoscaler_api::profile::ProfileStep;
use autoscaler_testkit::kubelet::sets::SetOptions;
use autoscaler_testkit::recorder::{Call, Callee, Held, RecordedApi};
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::Api;
use serde_json::Value;

use super::member_cluster::{MemberCluster, TIMEOUT};
use super::numbers::{Measured, Record};
use super::point::{DELETE, END, HARD, Point, RESIZE, SOFT, effect, is_stored};
use super::profiles::shipped;
use crate::test_env::Operator;

/// A cluster of simulated brokers with its own fast profile, and a recording proxy in front of the API server.
pub(crate) struct CrashCase {
    pub(crate) cluster: MemberCluster,
    api: RecordedApi,
    record: Record,
    /// The flags of every operator.
    flags: &'static [&'static str],
    /// The profile's `inFlightSeconds`: how long after it was sent a request may still arrive.
    pub(crate) in_flight: Duration,
    /// Whether the autoscaler ignores the gate `volume-claims`.
    pub(crate) keeps_claims: bool,
    /// The messages that the brokers acknowledged.
    pub(crate) published: Vec<String>,
}

impl CrashCase {
    /// Starts `members` brokers with one session each. `in_flight` is the profile's `inFlightSeconds`.
    pub(crate) async fn new(name: &str, members: u32, in_flight: u32) -> Self {
        Self::with_options(name, members, in_flight, |_| ()).await
    }

    /// Starts a case whose StatefulSet options are changed by `customize`.
    pub(crate) async fn with_options(
        name: &str,
        members: u32,
        in_flight: u32,
        customize: impl Fn(&mut SetOptions<'_>),
    ) -> Self {
        let cluster = MemberCluster::with_options(name, members, customize).await;
        Self::from_cluster(cluster, members, in_flight).await
    }

    /// Starts a case on running brokers.
    pub(crate) async fn from_cluster(cluster: MemberCluster, members: u32, in_flight: u32) -> Self {
        install_profile(&cluster, in_flight).await;
        let api = RecordedApi::start(&cluster.env.plane, cluster.kubelet.log().clone());
        let mut case = Self {
            api,
            flags: &[],
            record: Record::start(&cluster).await,
            cluster,
            in_flight: Duration::from_secs(in_flight.into()),
            keeps_claims: false,
            published: Vec::new(),
        };
        for ordinal in case.cluster.ordinals(members) {
            case.publish(ordinal, &format!("client-{ordinal}")).await;
        }
        case
    }

    /// Creates an offline session with three queued messages on the member with this ordinal.
    pub(crate) async fn publish(&mut self, ordinal: u32, client: &str) {
        let messages: Vec<String> = (0..3).map(|number| format!("{client}-{number}")).collect();
        let broker = self.broker(ordinal).unwrap();
        broker.connect(client).await.unwrap();
        broker.disconnect(client).await.unwrap();
        broker.publish(client, &messages).await.unwrap();
        self.published.extend(messages);
        self.published.sort();
    }

    pub(crate) fn broker(&self, ordinal: u32) -> Option<Broker> {
        let (namespace, pod) = (&self.cluster.env.namespace, format!("broker-{ordinal}"));
        let address = self.cluster.kubelet.address(namespace, &pod);
        address.map(|address| Broker::at(address.into()))
    }

    /// Gives the operators a Lease that expires soon, because the walk waits for that at each of its points.
    pub(crate) fn with_expiring_lease(mut self) -> Self {
        self.flags = &["--lease-duration=15", "--api-timeout=2.5"];
        self
    }

    /// Starts an operator whose requests are recorded.
    pub(crate) async fn operator(&self, name: &str) -> Operator {
        self.operator_with(name, &[]).await
    }

    /// Starts an operator with additional flags.
    pub(crate) async fn operator_with(&self, name: &str, flags: &[&str]) -> Operator {
        let env = &self.cluster.env;
        let flags = [self.flags, flags].concat();
        env.start_operator_via(self.api.address(), name, &flags).await
    }

    /// Starts an operator, and waits until it holds the Lease.
    pub(crate) async fn operator_that_leads(&self, name: &str) -> Operator {
        let operator = self.operator(name).await;
        let leases = self.cluster.env.leases();
        eventually_slowly(&format!("{name} leads"), TIMEOUT, || async {
            let lease = leases
                .get("metric-autoscaler")
                .await
                .map_err(|error| error.to_string())?;
            let holder = lease.spec.and_then(|spec| spec.holder_identity).unwrap_or_default();
            // The holder identity is the name and a suffix that is unique to the process.
            holder.starts_with(&format!("{name}_")).then_some(()).ok_or(holder)
        })
        .await;
        operator
    }

    /// Creates an autoscaler with this case's profile, and a load that matches the current member count.
    pub(crate) async fn autoscale(&self) {
        let env = &self.cluster.env;
        let members = env.replicas("StatefulSet", "broker").await;
        self.recommend(members).await;
        let more = format!("  membership: {{profileName: {}}}\n", env.namespace);
        env.autoscale("broker", "StatefulSet", "broker", &more).await;
        if self.keeps_claims {
            self.cluster.ignore_gates("volume-claims").await;
        }
    }

    /// Sets the load so that the metric recommends `to` replicas.
    pub(crate) async fn recommend(&self, to: u32) {
        self.cluster.env.set_load(f64::from(to) * 100.0).await;
    }

    /// Waits for this member count, with no operation in progress and no finalizer.
    pub(crate) async fn wait_steady_with(&self, members: u32) {
        self.cluster.wait_members(members).await;
        self.cluster.wait_steady().await;
        eventually_slowly("no finalizer", TIMEOUT, || async {
            self.cluster.finalizers().await.is_empty()
        })
        .await;
    }

    /// Makes the proxy hold the next call that has the point's effect, at the point's side.
    pub(crate) fn hold(&self, point: Point) -> Held {
        // A status write may still carry the previous operation's result. It counts as `END` only after this one has
        // begun.
        let has_begun = AtomicBool::new(point.effect != END);
        let matches_point = move |call: &Call| {
            let effect = effect(call).unwrap_or_default();
            has_begun.fetch_or(is_stored(&effect) && effect != END, Ordering::SeqCst);
            effect == point.effect && has_begun.load(Ordering::SeqCst)
        };
        self.cluster.kubelet.log().hold(point.side, matches_point)
    }

    /// Makes the proxy hold one call for each point.
    pub(crate) fn hold_all(&self, points: &[Point]) -> Vec<(Point, Held)> {
        points.iter().map(|point| (*point, self.hold(*point))).collect()
    }

    pub(crate) fn calls(&self) -> Vec<Call> {
        self.cluster.operators_calls()
    }

    /// Counts the calls with this effect that were sent, including those that never arrived.
    pub(crate) fn tried(&self, wanted: &str) -> usize {
        let is_wanted = |call: &&Call| effect(call).as_deref() == Some(wanted);
        self.calls().iter().filter(is_wanted).count()
    }

    /// Counts the calls with this effect that arrived.
    pub(crate) fn times(&self, wanted: &str) -> usize {
        let is_wanted = |call: &&Call| call.is_passed_on && effect(call).as_deref() == Some(wanted);
        self.calls().iter().filter(is_wanted).count()
    }

    /// Returns the closed or suspended listeners of the first `pods` pods.
    pub(crate) async fn stopped_listeners(&self, pods: u32) -> Vec<String> {
        let mut found = Vec::new();
        for ordinal in self.cluster.ordinals(pods) {
            let inside = self.broker(ordinal).unwrap().inside().await.unwrap();
            let rows = inside.listeners.iter().filter(|row| row["status"] != "running");
            found.extend(rows.map(|row| format!("broker-{ordinal}: {row}")));
        }
        found
    }

    /// Returns the drain steps of this case's profile.
    pub(crate) async fn drain(&self) -> Vec<ProfileStep> {
        let profiles: Api<MembershipProfile> = Api::all(self.cluster.env.client.clone());
        let profile = profiles.get(&self.cluster.env.namespace).await.unwrap();
        profile.spec.drain.expect("steps")
    }

    /// Applies a merge patch to the spec of this case's profile.
    pub(crate) async fn edit_profile(&self, spec: Value) {
        self.cluster.edit_profile(spec).await;
    }

    /// Returns whether this call has received its response, or its pod is gone.
    pub(crate) fn is_over(&self, call: &Call) -> bool {
        let is_same = |known: &&Call| (known.at, &known.path, &known.caller) == (call.at, &call.path, &call.caller);
        let is_answered = self
            .calls()
            .iter()
            .filter(is_same)
            .any(|known| known.answered.is_some());
        let Callee { namespace, pod, .. } = &call.callee;
        let is_gone = pod.starts_with("broker-") && self.cluster.kubelet.address(namespace, pod).is_none();
        is_answered || is_gone
    }

    /// Counts the membership checks, by the member list requests that the first member received.
    pub(crate) fn membership_checks(&self) -> usize {
        let is_check = |call: &&Call| call.callee.pod == "broker-0" && call.path.starts_with("/api/v1/cluster/show");
        self.calls().iter().filter(is_check).count()
    }

    /// Returns the rule violations during the run, which the final state would not show.
    pub(crate) fn violations(&self) -> Vec<String> {
        let mut violations = self.record.violations(&self.cluster);
        // A crash may repeat the soft leave once. `broken_rules` has already checked the hard leave.
        let too_often = self.soft_leaves().into_iter().filter(|(_, times)| *times > 2);
        violations.extend(too_often.map(|(pod, times)| format!("{pod} received the soft leave {times} times")));
        violations.extend(self.early_deletions());
        violations
    }

    /// Returns the deletions of claims whose member had not been told to leave, or whose pod had not been removed.
    fn early_deletions(&self) -> Vec<String> {
        let (mut left, mut removed, mut early) = (None, None, Vec::new());
        for call in self.calls().into_iter().filter(|call| call.is_passed_on) {
            match effect(&call).as_deref() {
                Some(HARD) => left = Some(call.callee.pod),
                Some(RESIZE) => removed.clone_from(&left),
                Some(DELETE)
                    if removed
                        .as_ref()
                        .is_none_or(|pod| !call.path.contains(&format!("/data-{pod}"))) =>
                {
                    early.push(format!("{} was deleted, but its member had not left", call.path));
                }
                _ => {}
            }
        }
        early
    }

    /// Counts the soft leaves that each pod received.
    fn soft_leaves(&self) -> BTreeMap<String, usize> {
        let mut times: BTreeMap<String, usize> = BTreeMap::new();
        let calls = self.calls().into_iter();
        for call in calls.filter(|call| call.is_passed_on && effect(call).as_deref() == Some(SOFT)) {
            *times.entry(call.callee.pod).or_default() += 1;
        }
        times
    }

    /// Returns one line per effect, in order: its time, caller and recipient, and whether it arrived.
    pub(crate) fn trace(&self) -> Vec<String> {
        let line = |call: Call| {
            let effect = effect(&call)?;
            let Call { at, caller, callee, .. } = call;
            let (passed, heard) = (call.is_passed_on, call.heard);
            Some(format!(
                "{at} {caller} > {}: {effect}; arrived {passed}, response {heard:?}",
                callee.pod
            ))
        };
        self.calls().into_iter().filter_map(line).collect()
    }

    /// Returns this case's measurements for the table in `numbers.rs`.
    pub(crate) fn measured(&self) -> Measured {
        let mut measured = self.record.measured(&self.cluster);
        let most = self.soft_leaves().into_values().max().unwrap_or(0);
        measured.most_repeats = most.saturating_sub(1);
        measured
    }
}

/// Creates a copy of the VerneMQ profile with short times, because the simulator runs 20 times faster than VerneMQ.
pub(crate) async fn install_profile(cluster: &MemberCluster, in_flight: u32) {
    let namespace = &cluster.env.namespace;
    let mut profile = shipped();
    for (slow, quick) in [
        ("  name: vernemq\nspec:", format!("  name: {namespace}\nspec:")),
        ("gossipSeconds: 30", "gossipSeconds: 2".to_owned()),
        ("retrySeconds: 30", "retrySeconds: 2".to_owned()),
        ("waitSeconds: 30", "waitSeconds: 2".to_owned()),
        ("timeoutSeconds: 60", "timeoutSeconds: 10".to_owned()),
        ("inFlightSeconds: 90", format!("inFlightSeconds: {in_flight}")),
        ("settleSeconds: 30", "settleSeconds: 2".to_owned()),
        // The hard leave waits for a stuck client for as long as the test needs.
        ("value: \"300\"", "value: \"100000\"".to_owned()),
    ] {
        assert!(profile.contains(slow), "{slow}");
        profile = profile.replace(slow, &quick);
    }
    cluster.env.create(&profile).await;
}
