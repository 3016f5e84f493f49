//! What people do by hand while members come and go: they scale, evict, annotate, and stop everything.

use std::collections::BTreeSet;

use autoscaler_api::conditions::reason;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::{DeleteParams, ListParams};

use super::walk::crash_case::CrashCase;
use super::walk::point::{COMMIT, FORGET, HARD, SOFT, effect};
use crate::test_env::assert_contains;

impl CrashCase {
    /// Whom survivors were told to forget.
    fn forgotten(&self) -> Vec<String> {
        let calls = self.cluster.operators_calls().into_iter();
        let told = calls.filter(|call| effect(call).as_deref() == Some(FORGET));
        told.map(|call| format!("{}: {}", call.callee.pod, call.path)).collect()
    }

    /// Claims by name and UID.
    async fn claims(&self) -> BTreeSet<String> {
        let claims = self.cluster.claims().list(&ListParams::default()).await.unwrap();
        let named = |claim: PersistentVolumeClaim| format!("{} {}", claim.name_any(), claim.uid().unwrap_or_default());
        claims.items.into_iter().map(named).collect()
    }
}

#[tokio::test]
async fn m10_a_person_scales_five_to_two_while_a_member_leaves_and_scaling_back_heals() {
    let case = CrashCase::of("hasty", 5, 15, |options| options.when_scaled = "Retain").await;
    let operator = case.leave_for_good(2).await;
    let claims = case.claims().await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let message = case.cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    assert_contains(&message, "If its volumes still exist, scale back up to restore it");
    assert_contains(
        &message,
        "with the annotation metricautoscaler.dev/forget: VerneMQ@broker-",
    );
    operator.wait_evaluations(3).await;
    assert_eq!(case.forgotten(), Vec::<String>::new());
    assert_eq!(case.claims().await, claims);
    assert_eq!(case.times(HARD), 1);

    env.set_load(500.0).await;
    let end = case.end(5).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.claims().await, claims);
    assert_eq!(case.forgotten(), Vec::<String>::new());
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

#[tokio::test]
async fn m10_a_member_that_a_person_names_is_forgotten_and_its_claim_is_left_to_them() {
    let case = CrashCase::of("named", 3, 15, |options| options.when_scaled = "Retain").await;
    case.cluster.give_rights_to_the_cluster().await;
    let env = &case.cluster.env;
    let claims = case.claims().await;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    case.cluster.wait_pods(2).await;
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    operator.wait_evaluations(3).await;
    assert_eq!(case.forgotten(), Vec::<String>::new());
    assert!(!env.events("broker", reason::UNDRAINED_REMOVAL).await.is_empty());

    let member = format!("VerneMQ@broker-2.broker.{}.svc.cluster.local", env.namespace);
    case.cluster
        .annotate(&format!("metricautoscaler.dev/forget={member}"))
        .await;
    let told = format!("{member} is forgotten by everybody");
    case.cluster.wait_result(&told).await;
    case.rests_with(2).await;
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    assert_eq!((case.forgotten().len(), case.claims().await), (1, claims));
    assert_contains(&case.cluster.describe().await, &told);

    // Whoever started on that claim would not join: what to do is told, and done.
    case.shrink(3).await;
    let message = case.cluster.wait_stable("False", reason::STALE_CLAIM).await;
    assert_contains(&message, "a claim of an earlier member is left at ordinal 2");
    let now = DeleteParams::default();
    case.cluster.claims().delete("data-broker-2", &now).await.unwrap();
    case.rests_with(3).await;
}

#[tokio::test]
async fn m14a_a_person_takes_an_operation_back_and_begins_it_again_by_annotations() {
    let case = CrashCase::new("annotated", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    let id = case.cluster.env.status("broker").await.operation.unwrap().id;
    assert_contains(
        &case.cluster.describe().await,
        &format!("the annotation metricautoscaler.dev/abort: {id} takes it back"),
    );
    case.cluster
        .annotate("metricautoscaler.dev/abort=at-another-time")
        .await;
    let ignored = "the annotation metricautoscaler.dev/abort: at-another-time is ignored";
    case.cluster.wait_describe(ignored).await;
    case.cluster.annotate(&format!("metricautoscaler.dev/abort={id}")).await;
    let message = case.cluster.wait_stable("True", reason::BACKING_OFF).await;
    assert_contains(&message, "a person asked for it");
    assert_contains(
        &message,
        &format!("the last one was taken back; the annotation metricautoscaler.dev/retry: {id} begins at once"),
    );
    assert_eq!(case.listeners_that_do_not_run(3).await, Vec::<String>::new());
    case.cluster.kubelet.log().clear();
    case.cluster.annotate(&format!("metricautoscaler.dev/retry={id}")).await;
    case.ends_whole(2).await;
    assert_eq!((case.times(SOFT), case.times(HARD)), (2, 1));
}

#[tokio::test]
async fn m9_replicas_that_a_person_raises_before_the_commit_take_it_back() {
    let case = CrashCase::new("raised", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.cluster.env.scale_by_hand("StatefulSet", "broker", 4).await;
    case.cluster.wait_result("somebody changed the replicas").await;
    case.ends_whole(4).await;
    assert_eq!((case.tried(COMMIT) > 0, case.times(HARD)), (true, 0));
}

#[tokio::test]
async fn m11_a_cluster_that_a_person_stops_is_left_alone_until_all_members_are_back() {
    let case = CrashCase::of("stopped", 3, 15, |options| options.when_scaled = "Retain").await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    let claims = case.claims().await;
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
    assert_eq!((case.claims().await, case.times(HARD)), (claims, 0));
    assert_eq!(case.forgotten(), Vec::<String>::new());
}

#[tokio::test]
async fn a_pod_that_is_evicted_or_cut_off_while_nothing_is_under_way_is_no_shrink() {
    // Those of the lost node are started again, and nobody leaves here but at the end.
    let case = CrashCase::of("evicted", 3, 15, |options| options.ready_after = 30).await;
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    let parameters = DeleteParams::default();
    case.cluster.pods().delete("broker-2", &parameters).await.unwrap();
    operator.wait_evaluations(3).await;
    case.ends_whole(3).await;

    // Its node is lost, and then fewer members would do.
    case.cluster.kubelet.lose().await.unwrap();
    case.shrink(2).await;
    operator.wait_evaluations(3).await;
    let stable = case.cluster.wait_stable("False", reason::MEMBERS_DISAGREE).await;
    assert_contains(&stable, "VerneMQ@broker-2.");
    assert_contains(
        &stable,
        "would leave, and nothing has been done yet; waiting until every pod is Ready",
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
    case.ends_whole(2).await;
}
