//! Tests decisions and operations together. Covers profiles that allow only some member counts, and decisions to keep
//! the replica count that are made during an operation. Such a decision must scale the cluster neither up nor down.

use autoscaler_api::conditions::reason;
use autoscaler_core::Reading;
use autoscaler_core::membership::{Leave, Work};
use serde_json::{Value, json};

use super::cluster::TestCluster;
use super::cluster::decisions::{load, unread};
use crate::membership::state::CurrentOperation;

const INTERVAL: u32 = 5;

fn cluster(profile: &str, replicas: u32, behavior: &Value, cooldown: &Value) -> TestCluster {
    let mut cluster = TestCluster::with_profile(profile, replicas);
    cluster.server.edit("web", |object| {
        let spec = &mut object["spec"];
        spec["intervalSeconds"] = json!(INTERVAL);
        (spec["behavior"], spec["cooldown"]) = (behavior.clone(), cooldown.clone());
    });
    cluster.take_over();
    cluster
}

/// Runs for `seconds`, with readings from `read`. Returns the sequence of replica counts.
async fn sizes(
    cluster: &mut TestCluster,
    seconds: u32,
    mut read: impl FnMut(&mut TestCluster, u32) -> Reading,
) -> Vec<u32> {
    let mut sizes = vec![cluster.replicas()];
    for second in 0..seconds {
        let load = (second % INTERVAL == 0).then(|| read(cluster, second));
        cluster.pass(load, &mut sizes).await;
    }
    sizes
}

fn no_windows() -> Value {
    json!({"scaleDown": {"stabilizationWindowSeconds": 0}})
}

/// etcd allows 3, 5, 7 or 9 members. A limit of one pod per minute must not prevent the step from 5 to 3.
#[tokio::test(start_paused = true)]
async fn m20_rate_limit_of_one_pod_does_not_prevent_reaching_an_allowed_member_count() {
    let policy = json!({"type": "Pods", "value": 1, "periodSeconds": 60});
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0, "policies": [policy]}});
    let mut cluster = cluster("etcd", 7, &behavior, &json!({}));
    assert_eq!(sizes(&mut cluster, 3_600, |_, _| load(3.0)).await, [7, 6, 5, 4, 3]);
}

#[tokio::test(start_paused = true)]
async fn m20_source_outage_at_an_intermediate_member_count_does_not_reverse_a_scale_down() {
    let mut cluster = cluster("etcd", 5, &no_windows(), &json!({}));
    let mut failures = 0;
    let read = |cluster: &mut TestCluster, _| {
        if cluster.replicas() == 4 && failures < 10 {
            failures += 1;
            return unread();
        }
        load(3.0)
    };
    assert_eq!(sizes(&mut cluster, 3_600, read).await, [5, 4, 3]);
}

#[tokio::test(start_paused = true)]
async fn m20_leader_crash_at_an_intermediate_member_count_does_not_reverse_a_scale_down() {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 300}});
    let mut cluster = cluster("etcd", 5, &behavior, &json!({}));
    let mut is_killed = false;
    let read = |cluster: &mut TestCluster, _| {
        if cluster.replicas() == 4 && !std::mem::replace(&mut is_killed, true) {
            cluster.kill();
        }
        load(3.0)
    };
    assert_eq!(sizes(&mut cluster, 3_600, read).await, [5, 4, 3]);
}

/// A recommendation of 4 is rounded up to 5 for etcd. The operator must wait for the fifth pod, which joins late.
#[tokio::test(start_paused = true)]
async fn m5_slowly_joining_pod_is_kept_if_an_allowed_member_count_needs_it() {
    let mut cluster = cluster("etcd", 3, &no_windows(), &json!({}));
    cluster.prevent_join(4);
    let read = |cluster: &mut TestCluster, second| {
        if second == 300 {
            cluster.join_after_next_check(4);
        }
        load(4.0)
    };
    assert_eq!(sizes(&mut cluster, 900, read).await, [3, 4, 5]);
}

/// At 6 members, which etcd does not allow, the load is within the tolerance.
#[tokio::test(start_paused = true)]
async fn m20_tolerance_at_an_intermediate_member_count_does_not_reverse_a_scale_down() {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0, "tolerance": "0.2"}});
    let mut cluster = cluster("etcd", 7, &behavior, &json!({}));
    assert_eq!(sizes(&mut cluster, 7_200, |_, _| load(5.0)).await, [7, 6, 5]);
}

/// Asserts that a leave completes despite the disturbance `happens`, which fills the stabilization window with the
/// current replica count. The metrics never recommended that count, so it must not abort the leave.
async fn drains(mut happens: impl FnMut(&mut TestCluster, u32) -> Reading) {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 300}});
    let mut cluster = cluster("vernemq", 3, &behavior, &json!({}));
    let mut began = None;
    // The drain requests are delayed below, so that the leave spans several evaluations.
    let read = |cluster: &mut TestCluster, second| {
        let is_leaving = matches!(&cluster.autoscaler.membership.current, CurrentOperation::Operation(current) if matches!(current.work, Work::Leave(Leave::Draining { .. })));
        if is_leaving && began.is_none() {
            began = Some(second);
        }
        began.map_or_else(|| load(2.0), |began| happens(cluster, second - began))
    };
    cluster.delay_acts(std::time::Duration::from_secs(28));
    let sizes = sizes(&mut cluster, 3_600, read).await;
    let events = cluster.server.events();
    let is_abort =
        |event: &&Value| event["reason"] == reason::OPERATION_ABORTING || event["reason"] == reason::OPERATION_ABORTED;
    let aborted: Vec<&Value> = events.iter().filter(is_abort).collect();
    assert_eq!((sizes, aborted), (vec![3, 2], Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn m5_leader_crash_does_not_abort_a_leave() {
    Box::pin(drains(|cluster, since| {
        if since == 0 {
            cluster.kill();
        }
        load(2.0)
    }))
    .await;
}

#[tokio::test(start_paused = true)]
async fn m5_source_outage_does_not_abort_a_leave() {
    Box::pin(drains(|_, since| if since < 20 { unread() } else { load(2.0) })).await;
}

#[tokio::test(start_paused = true)]
async fn m5_fallback_that_needs_the_member_aborts_its_leave() {
    let mut cluster = cluster("vernemq", 3, &no_windows(), &json!({}));
    cluster.server.edit("web", |object| {
        object["spec"]["fallback"] = json!({"afterSeconds": 1, "minReplicas": 3});
    });
    cluster.take_over();
    cluster.delay_acts(std::time::Duration::from_secs(28));
    let mut has_begun = false;
    let read = |cluster: &mut TestCluster, _| {
        has_begun |= cluster.autoscaler.membership.current.is_busy();
        if has_begun { unread() } else { load(2.0) }
    };
    assert_eq!(sizes(&mut cluster, 200, read).await, [3]);
    assert!(has_begun);
}

/// A pause ends the series of leaves, so a later scale-down must wait for its own cooldown.
#[tokio::test(start_paused = true)]
async fn m20_pausing_cancels_the_remaining_leaves_of_a_scale_down() {
    let mut cluster = cluster("vernemq", 4, &no_windows(), &json!({"scaleDownSeconds": 600}));
    cluster
        .until(
            1,
            |current| matches!(current, CurrentOperation::Operation(current) if current.work == Work::Leave(Leave::Gone)),
        )
        .await;
    assert_eq!(cluster.replicas(), 3);
    for (mode, evaluations) in [("Paused", 100), ("Active", 1)] {
        cluster.server.edit("web", |object| {
            object["spec"]["mode"] = json!(mode);
            object["metadata"]["generation"] = json!(evaluations);
        });
        for _ in 0..evaluations {
            cluster.run_membership_check().await;
            cluster.evaluate().await;
        }
    }
    assert_eq!(sizes(&mut cluster, 400, |_, _| load(1.0)).await, [3]);
}

/// Returning load aborts a drain even if another metric has no series.
#[tokio::test(start_paused = true)]
async fn m5_returning_load_aborts_a_leave_even_if_an_optional_metric_is_missing() {
    for when_missing in ["Ignore", "Zero"] {
        let mut cluster = TestCluster::with_profile("vernemq", 3);
        cluster.server.edit("web", |object| {
            let errors = json!({
                "name": "errors", "prometheus": {"query": "sum(errors)"}, "target": {"averageValue": 100},
                "whenMissing": when_missing,
            });
            let spec = &mut object["spec"];
            spec["intervalSeconds"] = json!(INTERVAL);
            spec["behavior"] = no_windows();
            spec["metrics"].as_array_mut().unwrap().push(errors);
        });
        cluster.take_over();
        cluster.delay_acts(std::time::Duration::from_secs(28));
        let read = |cluster: &mut TestCluster, _| {
            load(if cluster.autoscaler.membership.current.is_busy() {
                3.0
            } else {
                2.0
            })
        };
        assert_eq!(sizes(&mut cluster, 100, read).await, [3], "{when_missing}");
    }
}

/// Reverting a scale-up by hand is a change of the replica count. So it starts a cooldown and requires a new decision.
#[tokio::test(start_paused = true)]
async fn r20_scale_up_reverted_by_the_user_is_not_repeated_at_once() {
    for after in [3, 20] {
        let mut cluster = cluster("vernemq", 3, &no_windows(), &json!({"scaleUpSeconds": 600}));
        cluster.decide(load(4.0));
        while cluster.replicas() == 3 {
            cluster.run_membership_check().await;
        }
        for _ in 0..after {
            cluster.live().await;
        }
        cluster.scale_by_hand(3);
        for second in 0..300 {
            if second % 60 == 59 {
                cluster.decide(load(4.0));
            }
            cluster.live().await;
            assert_eq!(
                cluster.replicas(),
                3,
                "{second} s after the revert, which came {after} s after the scale-up"
            );
        }
    }
}

/// etcd stays at 5 although the metrics recommend 4. That is a steady state, with a check every five minutes (M14b).
#[tokio::test(start_paused = true)]
async fn m14b_members_are_checked_rarely_if_the_recommended_count_is_not_allowed() {
    let mut cluster = cluster("etcd", 5, &no_windows(), &json!({}));
    sizes(&mut cluster, 60, |_, _| load(4.0)).await;
    let before = cluster.checks();
    sizes(&mut cluster, 600, |_, _| load(4.0)).await;
    assert!(cluster.checks() - before <= 3, "{}", cluster.checks() - before);
}
