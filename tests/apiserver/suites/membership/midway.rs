//! Disturbances during a leave. Before the commit, the operator aborts the leave and reopens the member's listeners.
//! After the commit, it finishes the leave.

use autoscaler_core::membership::{AbortCause, Ended, Leave, Work};
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::recorder::Loss;
use autoscaler_testkit::wait::eventually_slowly;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{DeleteParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::numbers;
use crate::membership::point::{COMMIT, REOPEN, RESIZE, SOFT, effect};

/// An event that disturbs a leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disturbance {
    Rollout,
    /// The member's pod is deleted and recreated.
    Eviction,
    Deletion,
    Bounds,
    Profile,
    /// The autoscaler switches to another profile.
    OtherProfile,
    Pause,
    /// `spec.membership` is removed, and the autoscaler is paused so that it does not scale directly.
    Membership,
    Load,
    /// An HPA targets the same StatefulSet.
    ConflictingHpa,
    /// The user sets the `abort` annotation.
    Abort,
    /// Prometheus reports a netsplit.
    Netsplit,
}

impl CrashCase {
    /// Starts a leave and holds it between the soft leave and the commit, by dropping the status write that commits.
    pub(crate) async fn before_the_commit(&self) {
        self.before_the_commit_towards(2).await;
    }

    async fn before_the_commit_towards(&self, members: u32) {
        let log = self.cluster.kubelet.log();
        log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(COMMIT));
        self.autoscale().await;
        self.recommend(members).await;
        eventually_slowly("the operator tries to commit", TIMEOUT, || async {
            self.tried(COMMIT) > 0
        })
        .await;
        assert!(!self.stopped_listeners(3).await.is_empty());
    }

    pub(crate) async fn disturb(&self, disturbance: Disturbance) {
        let env = &self.cluster.env;
        let template = json!({"metadata": {"annotations": {"rolled": "out"}}});
        match disturbance {
            Disturbance::Rollout => {
                let patch = Patch::Merge(json!({"spec": {"template": template}}));
                let sets = env.api("StatefulSet");
                sets.patch("broker", &PatchParams::default(), &patch).await.unwrap();
            }
            Disturbance::Eviction => {
                let pods = self.cluster.pods();
                pods.delete("broker-2", &DeleteParams::default()).await.unwrap();
            }
            Disturbance::Deletion => self.delete().await,
            Disturbance::Bounds => env.edit("broker", json!({"spec": {"minReplicas": 3}})).await,
            Disturbance::Profile => self.edit_profile(json!({"times": {"stallSeconds": 299}})).await,
            Disturbance::OtherProfile => {
                let other = json!({"spec": {"membership": {"profileName": "vernemq"}}});
                env.edit("broker", other).await;
            }
            Disturbance::Pause => env.edit("broker", json!({"spec": {"mode": "Paused"}})).await,
            Disturbance::Membership => {
                let plain = json!({"spec": {"membership": null, "mode": "Paused"}});
                env.edit("broker", plain).await;
            }
            Disturbance::Load => env.set_load(300.0).await,
            Disturbance::ConflictingHpa => env.create(&self.conflicting_hpa()).await,
            Disturbance::Netsplit => self.cluster.close_gate().await,
            Disturbance::Abort => {
                let id = env.status("broker").await.operation.unwrap().id;
                self.cluster.annotate(&format!("metricautoscaler.dev/abort={id}")).await;
            }
        }
    }

    fn conflicting_hpa(&self) -> String {
        let namespace = &self.cluster.env.namespace;
        let hpa = json!({
            "apiVersion": "autoscaling/v2",
            "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "theirs", "namespace": namespace},
            "spec": {
                "maxReplicas": 10,
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "broker"},
            },
        });
        hpa.to_string()
    }

    /// Deletes the operation and the membership history from the status, which is their only copy.
    pub(crate) async fn wipe_the_status(&self) {
        let nothing = Patch::Merge(json!({"status": {"operation": null, "membership": null}}));
        let autoscalers = self.cluster.env.autoscalers();
        autoscalers
            .patch_status("broker", &PatchParams::default(), &nothing)
            .await
            .unwrap();
    }

    async fn delete(&self) {
        let autoscalers = self.cluster.env.autoscalers();
        autoscalers.delete("broker", &DeleteParams::default()).await.unwrap();
    }

    /// Waits until the autoscaler has no operation and no finalizer.
    async fn wait_released(&self) {
        eventually_slowly("the operation is over", TIMEOUT, || async {
            let operation = self.cluster.env.status("broker").await.operation;
            let is_over = operation.is_none() && self.cluster.finalizers().await.is_empty();
            is_over.then_some(()).ok_or(format!("{operation:?}"))
        })
        .await;
    }

    async fn wait_gone(&self) {
        eventually_slowly("the autoscaler is gone", TIMEOUT, || async {
            let found = self.cluster.env.autoscalers().get_opt("broker").await;
            found.is_ok_and(|found| found.is_none())
        })
        .await;
    }
}

#[rstest]
#[case::m9_rollout_begins(Disturbance::Rollout)]
#[case::m3_pod_is_recreated(Disturbance::Eviction)]
#[case::m13_autoscaler_is_deleted(Disturbance::Deletion)]
#[case::m9_minimum_is_raised(Disturbance::Bounds)]
#[case::m9_profile_is_edited(Disturbance::Profile)]
#[case::m9_profile_name_changes(Disturbance::OtherProfile)]
#[case::m9_autoscaler_is_paused(Disturbance::Pause)]
#[case::m9_membership_is_removed(Disturbance::Membership)]
#[case::m5_load_returns(Disturbance::Load)]
#[case::m12_conflicting_hpa_appears(Disturbance::ConflictingHpa)]
#[case::m14a_user_requests_abort(Disturbance::Abort)]
#[case::m19_gate_closes(Disturbance::Netsplit)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn disturbance_before_the_commit_aborts_the_leave_and_reopens_listeners(#[case] disturbance: Disturbance) {
    let case = CrashCase::new("midway", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.disturb(disturbance).await;
    let happened = Timestamp::now();
    match disturbance {
        Disturbance::Deletion => case.wait_gone().await,
        Disturbance::Membership => case.wait_released().await,
        _ => case.cluster.wait_steady().await,
    }
    case.cluster.wait_members(3).await;
    assert_eq!(case.stopped_listeners(3).await, Vec::<String>::new());
    assert_eq!(case.cluster.env.replicas("StatefulSet", "broker").await, 3);
    assert_eq!((case.times(RESIZE), case.cluster.calls("--kill_sessions")), (0, 0));
    assert_eq!(case.violations(), Vec::<String>::new());
    if disturbance != Disturbance::Deletion {
        assert_eq!(case.cluster.finalizers().await, Vec::<String>::new());
    }
    // A recreated pod has new listeners, so the operator need not reopen them.
    let is_recreated = matches!(disturbance, Disturbance::Rollout | Disturbance::Eviction);
    assert!(is_recreated || case.times(REOPEN) > 0, "{disturbance:?}");
    assert!(case.times(SOFT) == 1, "{disturbance:?}");
    let mut aborted = case.measured();
    aborted.aborts = 1;
    if disturbance == Disturbance::Netsplit {
        let last = case
            .calls()
            .into_iter()
            .rfind(|call| effect(call).as_deref() == Some(COMMIT));
        aborted.gate_reaction = last.unwrap().at.duration_since(happened).max(SignedDuration::ZERO);
    }
    numbers::record_part("aborted", aborted);
}

/// Only a recommendation other than the 3 present members is probed.
#[rstest]
#[case::any_size(json!({"allowed": "Any"}), 2, 4)]
#[case::rounded_up_to_an_odd_size(json!({"allowed": "Odd"}), 1, 2)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m5_returning_load_aborts_the_leave_although_its_probes_time_out(
    #[case] sizes: serde_json::Value,
    #[case] low: u32,
    #[case] returned: u32,
) {
    let case = CrashCase::new("unprobed", 3, 15).await;
    case.edit_profile(json!({"sizes": sizes})).await;
    let operator = case.operator("operator").await;
    case.before_the_commit_towards(low).await;
    let env = &case.cluster.env;
    env.proxy.inject_for("\"probe\"", Fault::Hang);
    // An incomplete result that still recommends fewer members does not abort the leave.
    operator.wait_evaluations(4).await;
    assert_eq!(case.times(REOPEN), 0);

    case.recommend(returned).await;
    let aborted = Ended::Aborted(AbortCause::Load);
    let result = case.cluster.result_text(Work::Leave(Leave::Gating), 3, 2, aborted);
    case.cluster.wait_result(&result).await;
    assert_eq!(case.stopped_listeners(3).await, Vec::<String>::new());
    assert_eq!(case.cluster.calls("--kill_sessions"), 0);
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m13_deletion_of_an_autoscaler_waits_for_its_committed_leave_to_finish() {
    let case = CrashCase::new("deleted", 3, 15).await;
    let log = case.cluster.kubelet.log();
    log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(RESIZE));
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    eventually_slowly("the operator tries to lower the replicas", TIMEOUT, || async {
        case.tried(RESIZE) > 0
    })
    .await;
    case.delete().await;
    case.cluster.kubelet.log().clear();
    case.wait_gone().await;
    case.cluster.wait_members(2).await;
    assert_eq!(case.violations(), Vec::<String>::new());
}

#[rstest]
#[case::on_the_highest_pod(3)]
#[case::on_a_lower_pod_after_manual_scale_up(4)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m13_uncommitted_leave_is_undone_after_the_status_is_lost(#[case] members: u32) {
    let case = CrashCase::new("forgotten", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.cluster.env.crash(operator).await;
    case.wipe_the_status().await;
    // Match the load to the member count, so that no new operation starts.
    case.recommend(members).await;
    case.cluster.env.scale_by_hand("StatefulSet", "broker", members).await;
    let _next = case.operator("next").await;
    let undone = Ended::Aborted(AbortCause::Leftover);
    let result = case.cluster.result_text(Work::Leave(Leave::Gating), 3, 2, undone);
    case.cluster.wait_result(&result).await;
    case.assert_ends_intact(members).await;
    assert!(case.times(REOPEN) > 0);
    assert_eq!((case.times(RESIZE), case.cluster.calls("--kill_sessions")), (0, 0));
}
