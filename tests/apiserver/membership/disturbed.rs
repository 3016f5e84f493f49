//! What may go wrong around a member that leaves: nobody hears of what was done, survivors hear late, a leave is refused, moves
//! slowly or comes to nothing, the operator sleeps until who has left serves alone, the node is lost.

use autoscaler_api::conditions::reason;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Loss;
use autoscaler_testkit::wait::patiently;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::member_cluster::PATIENCE;
use super::walk::crash_case::CrashCase;
use super::walk::point::{EFFECTS, HARD, RESIZE, SOFT, effect};
use crate::test_env::assert_contains;

impl CrashCase {
    /// So many members, as one of them sees it.
    async fn wait_seen(&self, by: u32, members: usize) {
        patiently(&format!("broker-{by} lists {members}"), PATIENCE, || async {
            let broker = self.broker(by).ok_or("it does not run")?;
            let listed = broker.inside().await?.members;
            (listed.len() == members).then_some(()).ok_or(format!("{listed:?}"))
        })
        .await;
    }

    /// To leave for good gives up after so many seconds if a client does not go.
    async fn give_up_after(&self, seconds: &str) {
        let mut drain = json!(self.drain().await);
        let parameters = drain[1]["act"]["http"]["query"].as_array_mut().unwrap();
        let timeout = parameters.iter_mut().find(|parameter| parameter["name"] == "--timeout");
        timeout.expect("a timeout")["value"] = json!(seconds);
        self.edit_profile(json!({"drain": drain, "times": {"stallSeconds": 3}}))
            .await;
    }

    /// So many shrinks in a row were taken back, the last of them long ago.
    async fn was_taken_back(&self, times: u32) {
        let autoscalers = self.cluster.env.autoscalers();
        let generation = autoscalers.get("broker").await.unwrap().metadata.generation;
        let memory = json!({"aborts": times, "abortedAt": "2020-01-01T00:00:00Z", "abortedGeneration": generation});
        let patch = Patch::Merge(json!({"status": {"membership": memory}}));
        autoscalers
            .patch_status("broker", &PatchParams::default(), &patch)
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn m1_an_operator_that_hears_nothing_of_what_it_has_done_does_it_no_worse() {
    let case = CrashCase::new("unheard", 3, 15).await;
    for unheard in EFFECTS {
        let log = case.cluster.kubelet.log();
        log.lose(Loss::Reply, 1, move |call| effect(call).as_deref() == Some(unheard));
    }
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.shrink(2).await;
    case.ends_whole(2).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 1), "{:#?}", case.story());
}

#[tokio::test]
async fn m2_a_survivor_that_has_not_heard_of_it_yet_keeps_the_pod() {
    let case = CrashCase::new("late-news", 3, 15).await;
    // Half a minute here.
    let late = json!({"hears_after_seconds": 600});
    case.broker(0).unwrap().turn(late).await.unwrap();
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.shrink(2).await;
    case.wait_seen(1, 2).await;
    let listed = case.broker(0).unwrap().inside().await.unwrap().members;
    assert_eq!((listed.len(), case.times(RESIZE)), (3, 0));
    case.ends_whole(2).await;
}

#[tokio::test]
async fn a_leave_that_comes_to_nothing_is_told_with_what_to_do_and_begun_anew_after_it() {
    let case = CrashCase::new("given-up", 3, 15).await;
    case.give_up_after("2").await;
    let operator = case.leave_for_good(2).await;
    case.cluster.wait_stable("False", reason::STEP_STALLED).await;
    let advice = "restart its container: the operator then drains it again";
    assert_contains(&case.cluster.describe().await, advice);
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    let (namespace, kubelet) = (&case.cluster.env.namespace, &case.cluster.kubelet);
    kubelet.signal(namespace, "broker-2", Signal::KILL).unwrap();
    let end = case.end(2).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.times(HARD), 2, "{:#?}", case.story());
}

/// As after an upgrade to a VerneMQ that knows an argument no more: the listeners are closed, and the rest is a bad request.
#[tokio::test]
async fn m6_a_leave_that_is_refused_is_taken_back_and_the_third_time_a_person_is_asked() {
    let case = CrashCase::new("refused", 3, 15).await;
    case.give_up_after("soon").await;
    case.autoscale().await;
    case.was_taken_back(2).await;
    let operator = case.operator("operator").await;
    case.shrink(2).await;
    let message = case.cluster.wait_stable("True", reason::SHRINK_HELD).await;
    assert_contains(&message, "no shrink any more: the last 3 were taken back; find out why");
    assert_contains(&message, "the member refused");
    assert_eq!(case.listeners_that_do_not_run(3).await, Vec::<String>::new());
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(SOFT), case.times(HARD), case.times(RESIZE)), (1, 1, 0));

    case.give_up_after("300").await;
    let membership = case.cluster.env.status("broker").await.membership.unwrap();
    let retry = format!("metricautoscaler.dev/retry={}", membership.last_id.unwrap());
    case.cluster.annotate(&retry).await;
    case.ends_whole(2).await;
}

#[tokio::test]
async fn many_queues_of_clients_that_are_away_keep_the_pod_for_as_long_as_they_take_to_move() {
    let mut case = CrashCase::new("queues", 3, 15).await;
    for number in 0..20 {
        case.publish(2, &format!("away-{number}")).await;
    }
    case.edit_profile(json!({"times": {"stallSeconds": 3}})).await;
    let leaver = case.broker(2).unwrap();
    leaver.turn(json!({"queues_per_second": 0})).await.unwrap();
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.shrink(2).await;
    let message = case.cluster.wait_stable("False", reason::STEP_STALLED).await;
    assert_contains(&message, "has not moved for longer than the profile allows");
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    assert_eq!(leaver.inside().await.unwrap().queues.len(), 21);
    // For longer than a reply is waited for.
    leaver.turn(json!({"queues_per_second": 3})).await.unwrap();
    case.ends_whole(2).await;
    assert_eq!(case.times(HARD), 1);
}

/// A node that has left is started again by the kubelet, and Ready after `initialDelaySeconds`.
#[tokio::test]
async fn m2_whoever_serves_alone_by_now_is_kept_until_a_person_stops_it() {
    let case = CrashCase::of("alone", 3, 15, |options| options.ready_after = 10).await;
    let operator = case.leave_for_good(2).await;
    operator.process.pause().unwrap();
    case.let_leave(2).await;
    case.wait_seen(2, 1).await;
    // Until the kubelet has told that it is started again, its pod counts as Ready for what ran before.
    case.cluster.wait_started_again(2).await;
    operator.process.resume().unwrap();
    case.cluster.wait_stable("False", reason::LEAVER_SERVES_ALONE).await;
    assert_contains(&case.cluster.describe().await, "stop its process");
    assert_eq!(case.times(RESIZE), 0);
    let stop = ["node", "stop"].map(str::to_owned);
    case.broker(2).unwrap().vmq_admin(&stop).await.unwrap();
    case.ends_whole(2).await;
    assert_eq!(case.times(HARD), 1);
}

#[tokio::test]
async fn m4_the_node_is_lost_before_a_member_has_left_and_nobody_is_removed() {
    let case = CrashCase::of("lost-early", 3, 15, |options| options.when_scaled = "Retain").await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.cluster.kubelet.lose().await.unwrap();
    case.cluster.kubelet.log().clear();
    operator.wait_evaluations(5).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (0, 0));
    case.cluster.env.set_load(300.0).await;
    case.cluster.kubelet.heal().await.unwrap();
    case.ends_whole(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (0, 0));
}

/// As VerneMQ's chart has it: what a pod holds goes with the pod, and there is nothing that a new one could be refused with.
#[tokio::test]
async fn m16_a_cluster_without_claims_shrinks_and_grows_again() {
    let case = CrashCase::of("no-claims", 3, 15, |options| options.has_claims = false).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.shrink(2).await;
    case.ends_whole(2).await;
    case.shrink(3).await;
    case.ends_whole(3).await;
}

#[tokio::test]
async fn m19_a_prometheus_that_hangs_does_not_keep_who_has_left() {
    const LONGER_THAN_PATIENCE: &str = "3600";
    let case = CrashCase::new("hanging", 3, 15).await;
    let log = case.cluster.kubelet.log();
    log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(RESIZE));
    let flags = ["--query-timeout", LONGER_THAN_PATIENCE];
    let _operator = case.operator_with("operator", &flags).await;
    case.autoscale().await;
    case.shrink(2).await;
    patiently("it would lower the replicas", PATIENCE, || async {
        case.tried(RESIZE) > 0
    })
    .await;
    let (env, load) = (&case.cluster.env, case.cluster.env.load());
    env.proxy.inject_for(&load, Fault::Hang);
    env.proxy.forget();
    // What was edited is evaluated at once.
    env.edit("broker", json!({"spec": {"intervalSeconds": 3600}})).await;
    patiently("an evaluation waits", PATIENCE, || async {
        env.proxy.queries().contains(&load)
    })
    .await;
    log.clear();
    case.cluster.wait_members(2).await;
}
