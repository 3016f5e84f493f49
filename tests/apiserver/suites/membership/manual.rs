//! Manual changes during membership operations: the user scales, evicts, annotates, or stops the whole cluster.

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership::{cause_of, idle};
use autoscaler_core::membership::{AbortCause, Ended, Idle, Wait, Work};
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::DeleteParams;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::{COMMIT, FORGET, HARD, SOFT, effect};
use crate::test_env::assert_contains;

impl CrashCase {
    /// Returns the forget requests that survivors received.
    fn forgotten(&self) -> Vec<String> {
        let calls = self.cluster.operators_calls().into_iter();
        let requests = calls.filter(|call| effect(call).as_deref() == Some(FORGET));
        requests
            .map(|call| format!("{}: {}", call.callee.pod, call.path))
            .collect()
    }
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m10_manual_scale_down_during_a_leave_is_repaired_by_scaling_up() {
    let case = CrashCase::new("hasty", 5, 15).await;
    let operator = case.start_committed_leave(2).await;
    let claims = case.cluster.claim_uids().await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let message = case.cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    let advises_on = |ordinal| message.contains(&idle(&Idle::Undrained(case.cluster.member_name(ordinal))));
    assert!((2..5).any(advises_on), "{message}");
    operator.wait_evaluations(3).await;
    assert_eq!(case.forgotten(), Vec::<String>::new());
    assert_eq!(case.cluster.claim_uids().await, claims);
    assert_eq!(case.times(HARD), 1);

    env.set_load(500.0).await;
    let end = case.end(5).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.cluster.claim_uids().await, claims);
    assert_eq!(case.forgotten(), Vec::<String>::new());
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m10_forget_annotation_makes_the_cluster_forget_a_member_but_keeps_its_pvc() {
    let case = CrashCase::new("named", 3, 15).await;
    case.cluster.grant_cluster_permissions().await;
    let env = &case.cluster.env;
    let claims = case.cluster.claim_uids().await;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    operator.wait_evaluations(3).await;
    assert_eq!(case.forgotten(), Vec::<String>::new());
    assert!(!env.events("broker", reason::UNDRAINED_REMOVAL).await.is_empty());

    let member = case.cluster.member_name(2);
    case.cluster
        .annotate(&format!("metricautoscaler.dev/forget={member}"))
        .await;
    let result = case.cluster.result_text(Work::Forget, 3, 2, Ended::Done);
    case.cluster.wait_result(&result).await;
    case.wait_steady_with(2).await;
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    assert_eq!((case.forgotten().len(), case.cluster.claim_uids().await), (1, claims));
    assert_contains(&case.cluster.describe().await, &result);

    // A broker that starts on the old claim would not join, so the status advises deleting the claim.
    case.recommend(3).await;
    let message = case.cluster.wait_stable("False", reason::STALE_CLAIM).await;
    assert_contains(&message, &case.cluster.wait_text(2, 3, &Wait::StaleClaim));
    let now = DeleteParams::default();
    case.cluster.claims().delete("data-broker-2", &now).await.unwrap();
    case.wait_steady_with(3).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m14a_user_can_abort_and_retry_an_operation_with_annotations() {
    let case = CrashCase::new("annotated", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    let id = case.cluster.env.status("broker").await.operation.unwrap().id;
    assert_contains(
        &case.cluster.describe().await,
        &format!("metricautoscaler.dev/abort: {id}"),
    );
    case.cluster
        .annotate("metricautoscaler.dev/abort=at-another-time")
        .await;
    // The report that the annotation is ignored names both the wrong ID and the right one.
    eventually_slowly("the wrong ID is reported", TIMEOUT, || async {
        let text = case.cluster.describe().await;
        text.lines()
            .any(|line| line.contains("at-another-time") && line.contains(&id))
    })
    .await;
    case.cluster.annotate(&format!("metricautoscaler.dev/abort={id}")).await;
    let message = case.cluster.wait_stable("True", reason::BACKING_OFF).await;
    assert_contains(&message, &cause_of(AbortCause::Person));
    assert_contains(&message, &format!("metricautoscaler.dev/retry: {id}"));
    assert_eq!(case.stopped_listeners(3).await, Vec::<String>::new());
    case.cluster.kubelet.log().clear();
    case.cluster.annotate(&format!("metricautoscaler.dev/retry={id}")).await;
    case.assert_ends_intact(2).await;
    assert_eq!((case.times(SOFT), case.times(HARD)), (2, 1));
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m9_manual_scale_up_before_the_commit_aborts_the_leave() {
    let case = CrashCase::new("raised", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.cluster.env.scale_by_hand("StatefulSet", "broker", 4).await;
    case.cluster.wait_result(&cause_of(AbortCause::ReplicasChanged)).await;
    case.assert_ends_intact(4).await;
    assert_eq!((case.tried(COMMIT) > 0, case.times(HARD)), (true, 0));
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m11_operator_does_not_act_on_a_cluster_that_a_user_scaled_to_zero() {
    let case = CrashCase::new("stopped", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    let claims = case.cluster.claim_uids().await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 0).await;
    case.cluster.wait_pods(0).await;
    case.cluster.kubelet.log().clear();
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("StatefulSet", "broker").await, 0);
    env.set_load(300.0).await;
    env.scale_by_hand("StatefulSet", "broker", 3).await;
    let end = case.end(3).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!((case.cluster.claim_uids().await, case.times(HARD)), (claims, 0));
    assert_eq!(case.forgotten(), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn evicted_or_unreachable_pod_does_not_start_a_drain() {
    // The pods of the lost node restart and must become Ready soon. That is safe, because no member leaves until the
    // end.
    let case = CrashCase::with_options("evicted", 3, 15, |options| options.ready_after = 30).await;
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    let parameters = DeleteParams::default();
    case.cluster.pods().delete("broker-2", &parameters).await.unwrap();
    operator.wait_evaluations(3).await;
    case.assert_ends_intact(3).await;

    // Lose the node, and then lower the load.
    case.cluster.kubelet.lose().await.unwrap();
    case.recommend(2).await;
    operator.wait_evaluations(3).await;
    let stable = case.cluster.wait_stable("False", reason::MEMBERS_DISAGREE).await;
    assert_contains(&stable, "VerneMQ@broker-2.");
    assert_contains(&stable, &case.cluster.wait_text(3, 2, &Wait::Agreement));
    assert_eq!(
        case.cluster.env.status("broker").await.operation.unwrap().phase,
        "Gating"
    );
    case.cluster.wait_healthy("False", reason::MEMBER_SILENT).await;
    let acts = case.cluster.operators_calls();
    assert!(
        acts.iter().all(|call| !call.path.starts_with("/api/v1/cluster/leave")),
        "{acts:?}"
    );
    assert_eq!(case.cluster.env.replicas("StatefulSet", "broker").await, 3);
    assert!(
        acts.iter()
            .filter_map(effect)
            .all(|effect| !effect.starts_with("intend"))
    );
    case.cluster.kubelet.heal().await.unwrap();
    case.assert_ends_intact(2).await;
}
