//! Claims stay until their member has provably left, and then the operator deletes them (M26).

use std::collections::BTreeMap;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::Wait;
use autoscaler_testkit::recorder::{Held, Side};
use autoscaler_testkit::wait::eventually_slowly;
use kube::ResourceExt;
use kube::api::ListParams;
use rstest::rstest;
use serde_json::{Value, json};

use super::crash_case::CrashCase;
use super::member_cluster::{MemberCluster, TIMEOUT};
use super::point::{DELETE, INTEND_DELETE, effect};
use crate::install::manifests::guard;
use crate::test_env::{Operator, assert_contains};

impl MemberCluster {
    /// Returns the UID of every claim that is not being deleted, by its name.
    pub(crate) async fn claim_uids(&self) -> BTreeMap<String, String> {
        let claims = self.claims().list(&ListParams::default()).await.unwrap().into_iter();
        let kept = claims.filter(|claim| claim.metadata.deletion_timestamp.is_none());
        kept.map(|claim| (claim.name_any(), claim.uid().unwrap())).collect()
    }

    /// Waits until the status says how to bring members back, and runs that command.
    pub(crate) async fn restore_as_advised(&self) {
        let message = eventually_slowly("the status has a command", TIMEOUT, || async {
            let mut conditions = self.env.status("broker").await.conditions.into_iter();
            let healthy = conditions.find(|it| it.type_ == "MembershipHealthy" && it.message.contains(", run "));
            healthy.map(|it| it.message).ok_or("it has none")
        })
        .await;
        assert!(!message.contains("delet"), "{message}");
        let command = message.split_once(", run ").unwrap().1;
        self.env.shell(command.split(';').next().unwrap()).await;
    }

    /// Returns the StatefulSet as its manifest would have it.
    async fn manifest(&self) -> Value {
        let spec = self.env.api("StatefulSet").get("broker").await.unwrap().data["spec"].take();
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "broker"}, "spec": spec})
    }
}

impl CrashCase {
    /// Starts three members under an autoscaler that needs them all.
    async fn steady(name: &str) -> (Self, Operator) {
        let case = Self::new(name, 3, 15).await;
        let operator = case.operator("operator").await;
        case.autoscale().await;
        case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
        (case, operator)
    }

    /// Lets the third member leave, and holds the call that has this effect.
    async fn leave_until(&self, wanted: &'static str, side: Side) -> Held {
        let log = self.cluster.kubelet.log();
        let mut held = log.hold(side, move |call| effect(call).as_deref() == Some(wanted));
        self.recommend(2).await;
        held.reached(TIMEOUT).await.unwrap();
        held
    }

    /// Scales by hand, and waits until the StatefulSet has that many pods, Ready or not.
    async fn scale_by_hand(&self, replicas: u32) {
        self.cluster.env.scale_by_hand("StatefulSet", "broker", replicas).await;
        eventually_slowly(&format!("{replicas} pods"), TIMEOUT, || async {
            let pods = self.cluster.pods().list(&ListParams::default()).await.unwrap();
            pods.items.len() == replicas as usize
        })
        .await;
    }
}

/// A way to remove two of three members that no guard sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mistake {
    RecreatedWithoutReplicas,
    AutoscalerReverted,
    LoweredInADryRun,
    /// As in a namespaced installation, or just after the API server has restarted.
    LoweredWithoutTheGuard,
}

#[rstest]
#[case::recreated(Mistake::RecreatedWithoutReplicas)]
#[case::reverted(Mistake::AutoscalerReverted)]
#[case::dry_run(Mistake::LoweredInADryRun)]
#[case::no_guard(Mistake::LoweredWithoutTheGuard)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_claims_outlast_a_mistake_and_the_status_says_how_to_bring_their_members_back(#[case] mistake: Mistake) {
    let (case, operator) = CrashCase::steady("mistake").await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    if mistake != Mistake::LoweredWithoutTheGuard {
        guard::enforce(env).await;
        guard::wait_lowerable(env, "broker", 1, false).await;
    }
    // A low load must not make the operator give up the members, and a higher one would restore them.
    env.edit(
        "broker",
        json!({"spec": {"behavior": {"scaleDown": {"selectPolicy": "Disabled"}}}}),
    )
    .await;
    case.recommend(1).await;
    operator.wait_evaluations(3).await;
    let (claims, mut manifest) = (cluster.claim_uids().await, cluster.manifest().await);
    manifest["spec"]["replicas"] = json!(1);
    match mistake {
        Mistake::RecreatedWithoutReplicas => {
            env.typed("delete statefulset broker --cascade=orphan", "")
                .await
                .unwrap();
            manifest["spec"].as_object_mut().unwrap().remove("replicas");
        }
        Mistake::AutoscalerReverted => {
            env.typed("delete mas broker", "").await.unwrap();
            guard::wait_lowerable(env, "broker", 1, true).await;
        }
        Mistake::LoweredInADryRun => {
            env.edit("broker", json!({"spec": {"mode": "DryRun"}})).await;
            guard::wait_lowerable(env, "broker", 1, true).await;
        }
        Mistake::LoweredWithoutTheGuard => {}
    }
    env.typed("apply -f -", &manifest.to_string()).await.unwrap();
    cluster.wait_pods(1).await;
    if mistake == Mistake::AutoscalerReverted {
        case.autoscale().await;
    }
    cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    operator.wait_evaluations(3).await;
    assert_eq!((claims.len(), &cluster.claim_uids().await), (3, &claims));

    env.edit("broker", json!({"spec": {"minReplicas": 3, "mode": "DryRun"}}))
        .await;
    cluster.restore_as_advised().await;
    assert_eq!(case.end(3).await.messages, case.published);
    assert_eq!((cluster.claim_uids().await, case.tried(DELETE)), (claims, 0));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_retained_claims_need_no_step_in_two_cycles_of_scaling_down_and_up() {
    let (case, _operator) = CrashCase::steady("cycles").await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    guard::enforce(env).await;
    let mut before = cluster.claim_uids().await;
    for _ in 0..2 {
        case.recommend(2).await;
        case.assert_ends_intact(2).await;
        let old = before.remove("data-broker-2").unwrap();
        assert_eq!(cluster.claim_uids().await, before);
        case.recommend(3).await;
        case.assert_ends_intact(3).await;
        before = cluster.claim_uids().await;
        assert_ne!(before["data-broker-2"], old);
    }
    assert_eq!(case.times(DELETE), 2);
    assert_contains(&cluster.describe().await, "has left: data-broker-2");
    assert_eq!(env.shell("kubectl events --for mas/broker --types Warning").await, "");
}

/// The user raises the replicas after the operator's last check, or while no operator runs.
#[rstest]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_claim_stays_once_the_replicas_have_covered_its_ordinal_again(#[values(false, true)] crashes: bool) {
    let (case, mut operator) = CrashCase::steady("covered").await;
    let claims = case.cluster.claim_uids().await;
    let intent = case.leave_until(INTEND_DELETE, Side::After).await;
    if crashes {
        case.cluster.env.crash(operator).await;
        case.scale_by_hand(3).await;
        case.scale_by_hand(2).await;
        operator = case.operator("next").await;
    } else {
        case.scale_by_hand(3).await;
        intent.release();
        case.cluster.wait_stable("False", reason::LEFT_AND_STAYS).await;
        case.scale_by_hand(2).await;
    }
    case.cluster.wait_left(3).await;
    operator.wait_evaluations(3).await;
    assert_eq!((case.cluster.claim_uids().await, case.tried(DELETE)), (claims, 0));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_deletion_that_arrives_after_a_scale_up_is_reported_until_the_pod_has_a_new_claim() {
    let (case, _operator) = CrashCase::steady("late").await;
    let deletion = case.leave_until(DELETE, Side::Before).await;
    case.recommend(3).await;
    case.scale_by_hand(3).await;
    eventually_slowly("the new pod runs", TIMEOUT, || async { case.broker(2).is_some() }).await;
    deletion.release();
    case.cluster
        .wait_describe("delete its pod, and it joins on a new claim")
        .await;
    case.cluster.env.typed("delete pod broker-2", "").await.unwrap();
    case.assert_ends_intact(3).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_claim_that_replaces_the_members_own_is_not_deleted() {
    let (case, _operator) = CrashCase::steady("replaced").await;
    let deletion = case.leave_until(DELETE, Side::Before).await;
    let template = &case.cluster.manifest().await["spec"]["volumeClaimTemplates"][0];
    let restored = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-broker-2"}, "spec": template["spec"],
    });
    let env = &case.cluster.env;
    env.typed("replace --force -f -", &restored.to_string()).await.unwrap();
    let claims = case.cluster.claim_uids().await;
    deletion.release();
    case.cluster.wait_left(3).await;
    assert_eq!((claims.len(), &case.cluster.claim_uids().await), (3, &claims));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_user_can_keep_the_claim_until_its_deletion_is_stored() {
    let (case, _operator) = CrashCase::steady("kept-late").await;
    let claims = case.cluster.claim_uids().await;
    let intent = case.leave_until(INTEND_DELETE, Side::Before).await;
    case.cluster.ignore_gates("volume-claims").await;
    intent.release();
    case.cluster.wait_left(3).await;
    assert_eq!((case.cluster.claim_uids().await, case.tried(DELETE)), (claims, 0));
}

/// The role is that of 0.10.0, which may only read claims.
#[rstest]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m25_without_the_permission_only_a_statefulset_that_deletes_its_claims_scales_down(
    #[values("Retain", "Delete")] when_scaled: &'static str,
) {
    let env = crate::test_env::TestEnv::with_profiles("no-right");
    let cluster = MemberCluster::brokers(env, 3, |options| options.when_scaled = when_scaled).await;
    let role = "kubectl create role old --verb=get,list,patch --resource=pods,pdb,metricautoscalers
        kubectl create role claims --verb=get --resource=persistentvolumeclaims
        for role in old claims; do kubectl create rolebinding $role --role=$role --serviceaccount=$NS:metric-autoscaler; done";
    cluster.env.shell(role).await;
    let case = CrashCase::from_cluster(cluster, 3, 15).await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    if when_scaled == "Retain" {
        cluster
            .wait_held(3, "volume-claims", "metric-autoscaler-membership")
            .await;
        cluster.grant_permissions().await;
    }
    case.assert_ends_intact(2).await;
    assert_eq!(case.tried(DELETE), usize::from(when_scaled == "Retain"));
    let healthy = cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    assert_eq!(
        healthy.contains("whenScaled: Retain"),
        when_scaled == "Delete",
        "{healthy}"
    );
    if when_scaled == "Delete" {
        assert_eq!(env.shell("kubectl events --for mas/broker --types Warning").await, "");
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m26_rejected_deletion_is_reported_and_repeated() {
    let (case, _operator) = CrashCase::steady("rejected").await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    env.rights_are_missing();
    let deletion = case.leave_until(DELETE, Side::Before).await;
    let role = "kubectl create role reads --verb=get,list --resource=pods,pvc,pdb
        kubectl create rolebinding reads --role=reads --serviceaccount=$NS:metric-autoscaler
        kubectl delete rolebinding metric-autoscaler-membership";
    env.shell(role).await;
    eventually_slowly("the permission is gone", TIMEOUT, || async {
        let command = format!("auth can-i delete pvc --as={}", env.user());
        env.typed(&command, "").await.is_err()
    })
    .await;
    deletion.release();
    cluster
        .wait_describe(&cluster.wait_text(3, 2, &Wait::ClaimsDeleted))
        .await;
    cluster.wait_describe("cannot delete resource").await;
    cluster.grant_permissions().await;
    case.assert_ends_intact(2).await;
}

/// A quota lets the StatefulSet create the third claim, but not its pod.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m16_claim_of_a_withdrawn_join_stays_and_serves_the_next_join() {
    let case = CrashCase::new("withdrawn", 2, 15).await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    env.shell("kubectl create quota full --hard=pods=2").await;
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(3).await;
    eventually_slowly("the third claim is bound", TIMEOUT, || async {
        let claim = cluster.claims().get_opt("data-broker-2").await.unwrap();
        claim.and_then(|claim| claim.status?.phase).as_deref() == Some("Bound")
    })
    .await;
    case.recommend(2).await;
    cluster.wait_result("never joined").await;
    let claims = cluster.claim_uids().await;

    env.crash(operator).await;
    let _next = case.operator("next").await;
    env.shell("kubectl delete quota full").await;
    case.recommend(3).await;
    case.wait_steady_with(3).await;
    assert_eq!((cluster.claim_uids().await, case.tried(DELETE)), (claims, 0));
    assert_eq!(env.status("broker").await.membership.unwrap().withdrawn, None);
}
