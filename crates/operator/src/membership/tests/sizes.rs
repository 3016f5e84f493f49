//! Decisions and operations together, where a cluster may not rest at every size, and where a decision was held while a member was on
//! its way: a hold is no wish, neither for more members nor for fewer.

use autoscaler_core::Reading;
use autoscaler_core::membership::{Leave, Work};
use serde_json::{Value, json};

use super::cluster::TestCluster;
use super::cluster::decisions::{load, unread};
use crate::autoscaler::membership::CurrentOperation;

const INTERVAL: u32 = 5;

fn cluster(profile: &str, replicas: u32, behavior: &Value, cooldown: &Value) -> TestCluster {
    let mut cluster = TestCluster::of(profile, replicas);
    cluster.server.edit("web", |object| {
        let spec = &mut object["spec"];
        spec["intervalSeconds"] = json!(INTERVAL);
        (spec["behavior"], spec["cooldown"]) = (behavior.clone(), cooldown.clone());
    });
    cluster.take_over();
    cluster
}

/// The sizes one after the other, while every evaluation reads this.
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

/// etcd rests at 3, 5, 7 and 9: one pod a minute must not keep it at 5 for ever.
#[tokio::test(start_paused = true)]
async fn m20_a_limit_of_one_pod_at_a_time_does_not_keep_a_cluster_from_the_next_size() {
    let policy = json!({"type": "Pods", "value": 1, "periodSeconds": 60});
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0, "policies": [policy]}});
    let mut cluster = cluster("etcd", 7, &behavior, &json!({}));
    assert_eq!(sizes(&mut cluster, 3_600, |_, _| load(3.0)).await, [7, 6, 5, 4, 3]);
}

#[tokio::test(start_paused = true)]
async fn m20_a_source_that_is_away_for_a_minute_on_the_way_does_not_turn_round() {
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
async fn m20_a_leader_that_is_killed_on_the_way_does_not_turn_round() {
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

/// A load of 4 asks etcd for 5: a pod that takes two minutes to come in is waited for.
#[tokio::test(start_paused = true)]
async fn m5_who_comes_for_the_next_size_is_not_sent_away_again() {
    let mut cluster = cluster("etcd", 3, &no_windows(), &json!({}));
    cluster.lose(4);
    let read = |cluster: &mut TestCluster, second| {
        if second == 300 {
            cluster.find_after_the_next_look(4);
        }
        load(4.0)
    };
    assert_eq!(sizes(&mut cluster, 900, read).await, [3, 4, 5]);
}

/// A load within the tolerance of a size that is no size to rest at.
#[tokio::test(start_paused = true)]
async fn m20_a_load_that_is_within_the_tolerance_on_the_way_does_not_turn_round() {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0, "tolerance": "0.2"}});
    let mut cluster = cluster("etcd", 7, &behavior, &json!({}));
    assert_eq!(sizes(&mut cluster, 7_200, |_, _| load(5.0)).await, [7, 6, 5]);
}

/// Whatever fills the window with the present count while a member leaves: the metrics never asked for it.
async fn drains(mut happens: impl FnMut(&mut TestCluster, u32) -> Reading) {
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 300}});
    let mut cluster = cluster("vernemq", 3, &behavior, &json!({}));
    let mut began = None;
    // Its clients take three minutes to go.
    let read = |cluster: &mut TestCluster, second| {
        let is_leaving = matches!(&cluster.autoscaler.membership.current, CurrentOperation::Operation(current) if matches!(current.work, Work::Leave(Leave::Draining { .. })));
        if is_leaving && began.is_none() {
            began = Some(second);
        }
        began.map_or_else(|| load(2.0), |began| happens(cluster, second - began))
    };
    cluster.hesitate(std::time::Duration::from_secs(28));
    let sizes = sizes(&mut cluster, 3_600, read).await;
    let events = cluster.server.events();
    let notes = events.iter().map(|event| event["message"].to_string());
    let aborted: Vec<String> = notes.filter(|note| note.contains("given up")).collect();
    assert_eq!((sizes, aborted), (vec![3, 2], Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn m5_a_leader_that_is_killed_is_no_load_that_comes_back() {
    Box::pin(drains(|cluster, since| {
        if since == 0 {
            cluster.kill();
        }
        load(2.0)
    }))
    .await;
}

#[tokio::test(start_paused = true)]
async fn m5_a_source_that_was_away_for_a_minute_is_no_load_that_comes_back() {
    Box::pin(drains(|_, since| if since < 20 { unread() } else { load(2.0) })).await;
}

/// Who pauses a shrink has stopped it: what follows later has a cooldown of its own.
#[tokio::test(start_paused = true)]
async fn m20_a_pause_forgets_the_goal() {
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
            cluster.look_between().await;
            cluster.evaluate().await;
        }
    }
    assert_eq!(sizes(&mut cluster, 400, |_, _| load(1.0)).await, [3]);
}

/// Load that comes back takes a drain back, whatever else is measured and has no series.
#[tokio::test(start_paused = true)]
async fn m5_a_metric_that_may_be_missing_does_not_keep_load_from_coming_back() {
    for when_missing in ["Ignore", "Zero"] {
        let mut cluster = TestCluster::of("vernemq", 3);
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
        cluster.hesitate(std::time::Duration::from_secs(28));
        let read = |cluster: &mut TestCluster, _| {
            load(if cluster.autoscaler.membership.is_busy() {
                3.0
            } else {
                2.0
            })
        };
        assert_eq!(sizes(&mut cluster, 100, read).await, [3], "{when_missing}");
    }
}

/// Whoever takes a growth back has changed the size: that is decided on anew, with the cooldown that it has started.
#[tokio::test(start_paused = true)]
async fn r20_a_growth_that_a_person_takes_back_is_not_repeated_at_once() {
    for after in [3, 20] {
        let mut cluster = cluster("vernemq", 3, &no_windows(), &json!({"scaleUpSeconds": 600}));
        cluster.decide(load(4.0));
        while cluster.replicas() == 3 {
            cluster.look_between().await;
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
                "{second} s after it was taken back, {after} s after it began"
            );
        }
    }
}

/// etcd stays at 5 where 4 would do: nobody is asked but every five minutes (M14b).
#[tokio::test(start_paused = true)]
async fn m14b_a_cluster_at_rest_above_what_is_asked_for_is_left_alone() {
    let mut cluster = cluster("etcd", 5, &no_windows(), &json!({}));
    sizes(&mut cluster, 60, |_, _| load(4.0)).await;
    let before = cluster.looks();
    sizes(&mut cluster, 600, |_, _| load(4.0)).await;
    assert!(cluster.looks() - before <= 3, "{}", cluster.looks() - before);
}
