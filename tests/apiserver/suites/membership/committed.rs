//! Disturbances after the commit. A committed leave cannot be aborted, so the operator must finish it.

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::Wait;
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::{Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use super::midway::Disturbance;
use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::{HARD, REOPEN, RESIZE, effect};
use crate::targets::writers::policies::{self, allow_only};
use crate::test_env::{Operator, assert_contains};

/// The ID of a client that never disconnects. Its session keeps the member from finishing its leave.
/// The space keeps the step `move` from disconnecting this client.
const STUCK_CLIENT: &str = "it stays";

impl CrashCase {
    /// Starts three members and a committed leave of the last one, which a stuck client blocks.
    pub(crate) async fn with_committed_leave(name: &str) -> (Self, Operator) {
        let case = Self::new(name, 3, 15).await;
        let operator = case.start_committed_leave(2).await;
        (case, operator)
    }

    /// Starts an operator that scales down towards `to` members, and blocks its first leave after the commit.
    pub(crate) async fn start_committed_leave(&self, to: u32) -> Operator {
        let operator = self.operator("operator").await;
        self.autoscale().await;
        let members = self.cluster.env.replicas("StatefulSet", "broker").await;
        let leaver = self.broker(members - 1).unwrap();
        let gates = if self.keeps_claims {
            "clients,volume-claims"
        } else {
            "clients"
        };
        self.cluster.ignore_gates(gates).await;
        leaver.connect(STUCK_CLIENT).await.unwrap();
        leaver.turn(json!({"stuck": [STUCK_CLIENT]})).await.unwrap();
        self.recommend(to).await;
        // Until its listeners are gone, the broker cancels the leave if the caller closes the connection.
        eventually_slowly("the member has closed its listeners", TIMEOUT, || async {
            let found = leaver.inside().await;
            found.is_ok_and(|found| found.listeners.iter().all(|row| row["type"] != "mqtt"))
        })
        .await;
        operator
    }

    /// Disconnects the stuck client, so that the member can finish its leave.
    pub(crate) async fn unblock_leave(&self, ordinal: u32) {
        self.broker(ordinal).unwrap().disconnect(STUCK_CLIENT).await.unwrap();
    }

    /// Waits for this member count, and asserts that no message is lost, all listeners run and no rule was violated.
    pub(crate) async fn assert_ends_intact(&self, members: u32) {
        let end = self.end(members).await;
        assert_eq!((end.messages, end.residue), (self.published.clone(), Vec::new()));
        assert_eq!(self.violations(), Vec::<String>::new());
    }
}

#[rstest]
#[case::m9_minimum_is_raised(Disturbance::Bounds, 3)]
#[case::m9_profile_is_edited(Disturbance::Profile, 2)]
#[case::m9_autoscaler_is_paused(Disturbance::Pause, 2)]
#[case::m5_load_returns(Disturbance::Load, 3)]
#[case::m12_conflicting_hpa_appears(Disturbance::ConflictingHpa, 2)]
#[case::m14a_user_requests_abort(Disturbance::Abort, 2)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn committed_leave_finishes_despite_a_disturbance(#[case] disturbance: Disturbance, #[case] members: u32) {
    let (case, operator) = CrashCase::with_committed_leave("committed").await;
    case.disturb(disturbance).await;
    operator.wait_evaluations(3).await;
    case.cluster.assert_committed().await;
    assert_eq!((case.times(RESIZE), case.times(REOPEN)), (0, 0));
    case.unblock_leave(2).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(members).await;
    assert_eq!(case.times(HARD), 1);
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn pod_is_kept_while_its_sessions_cannot_be_moved() {
    let case = CrashCase::new("stays", 3, 15).await;
    case.edit_profile(json!({"times": {"stallSeconds": 3}})).await;
    let operator = case.start_committed_leave(2).await;
    let message = case.cluster.wait_stable("False", reason::STEP_STALLED).await;
    assert_contains(
        &message,
        &case.cluster.wait_text(3, 2, &Wait::Stalled("hard".to_owned())),
    );
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    case.unblock_leave(2).await;
    case.assert_ends_intact(2).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn denied_scale_down_after_a_leave_is_reported_and_retried() {
    let (case, _operator) = CrashCase::with_committed_leave("denied-size").await;
    let env = &case.cluster.env;
    allow_only(env, ("StatefulSet", "broker"), ">= 3", 2).await;
    case.unblock_leave(2).await;
    let message = env
        .wait_condition("broker", "AbleToScale", "False", reason::FAILED_UPDATE_SCALE)
        .await;
    assert_contains(&message, policies::REASON);
    let binding = ["delete", "validatingadmissionpolicybinding", &env.namespace];
    assert!(env.plane.kubectl(&binding).await.unwrap().success);
    case.assert_ends_intact(2).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m18_status_reports_that_an_unavailable_lower_ordinal_pod_blocks_the_removal_of_a_pod() {
    let case = CrashCase::new("lingers", 3, 15).await;
    case.edit_profile(json!({"times": {"stallSeconds": 3}})).await;
    let operator = case.start_committed_leave(2).await;
    let available_after = async |seconds: u32| {
        let patch = Patch::Merge(json!({"spec": {"minReadySeconds": seconds}}));
        let sets = case.cluster.env.api("StatefulSet");
        sets.patch("broker", &PatchParams::default(), &patch).await.unwrap();
    };
    available_after(1_000_000).await;
    case.unblock_leave(2).await;
    let message = case.cluster.wait_stable("False", reason::LEAVER_LINGERS).await;
    assert_contains(&message, &case.cluster.wait_text(3, 2, &Wait::LeaverLingers));
    // No other member starts to leave meanwhile.
    case.recommend(1).await;
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 1));
    available_after(0).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(1).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m13_committed_leave_is_resumed_after_the_status_is_lost() {
    let (case, operator) = CrashCase::with_committed_leave("wiped").await;
    case.cluster.env.crash(operator).await;
    case.wipe_the_status().await;
    let _next = case.operator("next").await;
    eventually_slowly("the new leader resumes the leave", TIMEOUT, || async {
        let status = case.cluster.env.status("broker").await;
        let doing = status.operation.map(|operation| format!("{operation:?}"));
        doing
            .filter(|doing| doing.contains("committed"))
            .ok_or_else(|| format!("{:?}", status.conditions))
    })
    .await;
    case.unblock_leave(2).await;
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1);
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m14_operation_continues_on_an_orphaned_and_recreated_statefulset() {
    let (case, operator) = CrashCase::with_committed_leave("orphaned").await;
    let env = &case.cluster.env;
    let kubectl = async |arguments: &[&str], input: &str| {
        let arguments = [arguments, &["-n", &env.namespace]].concat();
        let done = env.plane.kubectl_with_input(&arguments, input).await.unwrap();
        assert!(done.success, "{}", done.stderr);
        done.stdout
    };
    let set = kubectl(&["get", "statefulset", "broker", "-o", "json"], "").await;
    kubectl(&["delete", "statefulset", "broker", "--cascade=orphan"], "").await;
    let mut set: serde_json::Value = serde_json::from_str(&set).unwrap();
    set["status"] = json!({});
    let metadata = set["metadata"].as_object_mut().unwrap();
    metadata.retain(|field, _| field == "name" || field == "namespace");
    kubectl(&["create", "-f", "-"], &set.to_string()).await;
    operator.wait_evaluations(3).await;
    case.unblock_leave(2).await;
    case.cluster.wait_left(3).await;
    case.cluster.wait_members(2).await;
    assert_eq!(case.times(HARD), 1, "{:#?}", case.trace());
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m14_member_recreated_by_a_rollout_rejoins_and_leaves_again() {
    let (case, _operator) = CrashCase::with_committed_leave("rolled").await;
    let before = case.cluster.pods().get("broker-2").await.unwrap().metadata.uid;
    case.disturb(Disturbance::Rollout).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;
    let calls = case.cluster.operators_calls().into_iter();
    let recipients = calls.filter(|call| effect(call).as_deref() == Some(HARD));
    let recipients: Vec<String> = recipients.map(|call| call.callee.uid).collect();
    // The old pod and the recreated pod each receive the hard leave once.
    assert_eq!(
        (recipients.len(), recipients.first()),
        (2, before.as_ref()),
        "{recipients:?}"
    );
    assert_ne!(recipients[0], recipients[1]);
}
