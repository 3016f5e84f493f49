//! Something happens while a member leaves: before the commit, with its listeners closed already, the operation is taken back
//! and nothing is left of it; after it, it is finished.

use autoscaler_testkit::recorder::Loss;
use autoscaler_testkit::wait::patiently;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{DeleteParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use super::member_cluster::PATIENCE;
use super::numbers;
use super::walk::crash_case::CrashCase;
use super::walk::point::{COMMIT, REOPEN, RESIZE, SOFT, effect};

/// What happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Happens {
    Rollout,
    /// The pod of the member is made anew.
    Eviction,
    Deletion,
    Bounds,
    Profile,
    /// Another one is named.
    OtherProfile,
    Pause,
    /// `spec.membership` is removed, and nothing else is to scale it.
    Membership,
    Load,
    /// An HPA for the same set.
    Rival,
    /// A person annotates it.
    Abort,
    /// Prometheus tells of a netsplit.
    Netsplit,
}

impl CrashCase {
    /// An operation that has closed the listeners of its member, and cannot store that it will make it leave for good.
    pub(super) async fn before_the_commit(&self) {
        let log = self.cluster.kubelet.log();
        log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(COMMIT));
        self.autoscale().await;
        self.shrink(2).await;
        patiently("it would commit", PATIENCE, || async { self.tried(COMMIT) > 0 }).await;
        assert!(!self.listeners_that_do_not_run(3).await.is_empty());
    }

    pub(super) async fn happens(&self, what: Happens) {
        let env = &self.cluster.env;
        let template = json!({"metadata": {"annotations": {"rolled": "out"}}});
        match what {
            Happens::Rollout => {
                let patch = Patch::Merge(json!({"spec": {"template": template}}));
                let sets = env.api("StatefulSet");
                sets.patch("broker", &PatchParams::default(), &patch).await.unwrap();
            }
            Happens::Eviction => {
                let pods = self.cluster.pods();
                pods.delete("broker-2", &DeleteParams::default()).await.unwrap();
            }
            Happens::Deletion => self.delete().await,
            Happens::Bounds => env.edit("broker", json!({"spec": {"minReplicas": 3}})).await,
            Happens::Profile => self.edit_profile(json!({"times": {"stallSeconds": 299}})).await,
            Happens::OtherProfile => {
                let other = json!({"spec": {"membership": {"profileName": "vernemq"}}});
                env.edit("broker", other).await;
            }
            Happens::Pause => env.edit("broker", json!({"spec": {"mode": "Paused"}})).await,
            Happens::Membership => {
                let plain = json!({"spec": {"membership": null, "mode": "Paused"}});
                env.edit("broker", plain).await;
            }
            Happens::Load => env.set_load(300.0).await,
            Happens::Rival => env.create(&self.rival()).await,
            Happens::Netsplit => self.cluster.shut_the_gate().await,
            Happens::Abort => {
                let id = env.status("broker").await.operation.unwrap().id;
                self.cluster.annotate(&format!("metricautoscaler.dev/abort={id}")).await;
            }
        }
    }

    fn rival(&self) -> String {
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

    /// What no operator keeps anywhere else.
    pub(super) async fn wipe_the_status(&self) {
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

    /// Nothing is said of members any more.
    async fn wait_let_go(&self) {
        patiently("the operation is over", PATIENCE, || async {
            let operation = self.cluster.env.status("broker").await.operation;
            let is_over = operation.is_none() && self.cluster.finalizers().await.is_empty();
            is_over.then_some(()).ok_or(format!("{operation:?}"))
        })
        .await;
    }

    async fn wait_gone(&self) {
        patiently("the autoscaler is gone", PATIENCE, || async {
            let found = self.cluster.env.autoscalers().get_opt("broker").await;
            found.is_ok_and(|found| found.is_none())
        })
        .await;
    }
}

#[rstest]
#[case::m9_a_rollout_begins(Happens::Rollout)]
#[case::m3_the_pod_is_made_anew(Happens::Eviction)]
#[case::m13_the_autoscaler_is_deleted(Happens::Deletion)]
#[case::m9_the_minimum_is_raised(Happens::Bounds)]
#[case::m9_the_profile_is_edited(Happens::Profile)]
#[case::m9_another_profile_is_named(Happens::OtherProfile)]
#[case::m9_it_is_paused(Happens::Pause)]
#[case::m9_membership_is_removed(Happens::Membership)]
#[case::m5_the_load_comes_back(Happens::Load)]
#[case::m12_another_autoscaler_comes(Happens::Rival)]
#[case::m14a_a_person_takes_it_back(Happens::Abort)]
#[case::m19_a_gate_closes(Happens::Netsplit)]
#[tokio::test]
async fn what_happens_before_the_commit_takes_a_closed_door_back(#[case] what: Happens) {
    let case = CrashCase::new("midway", 3, 15).await;
    let _operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.happens(what).await;
    let happened = Timestamp::now();
    match what {
        Happens::Deletion => case.wait_gone().await,
        Happens::Membership => case.wait_let_go().await,
        _ => case.cluster.wait_rest().await,
    }
    case.cluster.wait_members(3).await;
    assert_eq!(case.listeners_that_do_not_run(3).await, Vec::<String>::new());
    assert_eq!(case.cluster.env.replicas("StatefulSet", "broker").await, 3);
    assert_eq!((case.times(RESIZE), case.cluster.calls("--kill_sessions")), (0, 0));
    assert_eq!(case.broken(), Vec::<String>::new());
    if what != Happens::Deletion {
        assert_eq!(case.cluster.finalizers().await, Vec::<String>::new());
    }
    // A pod that is made anew has new listeners.
    let is_made_anew = matches!(what, Happens::Rollout | Happens::Eviction);
    assert!(is_made_anew || case.times(REOPEN) > 0, "{what:?}");
    assert!(case.times(SOFT) == 1, "{what:?}");
    let mut aborted = case.measured();
    aborted.aborts = 1;
    if what == Happens::Netsplit {
        let last = case
            .calls()
            .into_iter()
            .rfind(|call| effect(call).as_deref() == Some(COMMIT));
        aborted.went_on_after_a_gate = last.unwrap().at.duration_since(happened).max(SignedDuration::ZERO);
    }
    numbers::tell("aborted", aborted);
}

#[tokio::test]
async fn m13_an_autoscaler_that_is_deleted_after_the_commit_removes_the_member_first() {
    let case = CrashCase::new("deleted", 3, 15).await;
    let log = case.cluster.kubelet.log();
    log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(RESIZE));
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.shrink(2).await;
    patiently("it would lower the replicas", PATIENCE, || async {
        case.tried(RESIZE) > 0
    })
    .await;
    case.delete().await;
    case.cluster.kubelet.log().clear();
    case.wait_gone().await;
    case.cluster.wait_members(2).await;
    assert_eq!(case.broken(), Vec::<String>::new());
}

#[rstest]
#[case::on_the_highest_pod(3)]
#[case::on_another_pod_for_a_person_has_added_one(4)]
#[tokio::test]
async fn m13_what_is_left_of_an_operation_is_found_and_taken_back_although_the_status_is_lost(#[case] members: u32) {
    let case = CrashCase::new("forgotten", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    operator.process.kill();
    case.wipe_the_status().await;
    // Nobody wants another one after it.
    case.shrink(members).await;
    case.cluster.env.scale_by_hand("StatefulSet", "broker", members).await;
    case.let_lease_expire().await;
    let _next = case.operator("next").await;
    case.cluster.wait_result("what an earlier operation had left of").await;
    case.ends_whole(members).await;
    assert!(case.times(REOPEN) > 0);
    assert_eq!((case.times(RESIZE), case.cluster.calls("--kill_sessions")), (0, 0));
}
