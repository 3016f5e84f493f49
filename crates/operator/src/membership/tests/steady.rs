//! Decisions and operations together: whatever holds a decision back, and whenever it falls, a load that stays the same leads
//! straight to its size. Nobody is made to leave who is wanted a moment later.

use proptest::prelude::*;
use serde_json::json;

use super::cluster::TestCluster;
use super::cluster::decisions::{load, unread};

/// What a person may have set, and what happens.
#[derive(Debug, Clone)]
struct Story {
    replicas: u32,
    /// What the load asks for, and for how many evaluations, before it changes for good.
    first: (u32, u32),
    then: u32,
    interval: u32,
    /// Up and down.
    cooldowns: (u32, u32),
    windows: (u32, u32),
    pods_per_minute: u32,
    /// Of the first evaluations, those whose metric cannot be read.
    unread: Vec<bool>,
    /// Seconds at which the leader is killed, and another one takes over.
    killed: Vec<u32>,
    /// Seconds at which a person adds a replica.
    raised: Vec<u32>,
}

fn story() -> impl Strategy<Value = Story> {
    let pause = || prop_oneof![Just(0_u32), 0..400_u32];
    let load = (1..7_u32, (1..7_u32, 0..10_u32), 1..7_u32);
    let unread = proptest::collection::vec(proptest::bool::weighted(0.2), 0..40);
    let pauses = ((pause(), pause()), (pause(), pause()));
    let killed = proptest::collection::vec(1..2_000_u32, 0..4);
    let raised = proptest::collection::vec(1..2_000_u32, 0..3);
    (load, 5..90_u32, pauses, 1..4_u32, (unread, killed, raised)).prop_map(
        |((replicas, first, then), interval, (cooldowns, windows), pods_per_minute, (unread, killed, raised))| Story {
            replicas,
            first,
            then,
            interval,
            cooldowns,
            windows,
            pods_per_minute,
            unread,
            killed,
            raised,
        },
    )
}

/// The sizes since the load changed for good: the one that was there, and those that were written.
async fn sizes(story: &Story, profile: &str, goal: u32) -> Vec<u32> {
    let mut cluster = TestCluster::of(profile, story.replicas);
    cluster.server.edit("web", |object| {
        let rules = |window: u32| {
            let policy = json!({"type": "Pods", "value": story.pods_per_minute, "periodSeconds": 60});
            json!({"stabilizationWindowSeconds": window, "policies": [policy]})
        };
        let spec = &mut object["spec"];
        spec["intervalSeconds"] = json!(story.interval);
        spec["cooldown"] = json!({"scaleUpSeconds": story.cooldowns.0, "scaleDownSeconds": story.cooldowns.1});
        spec["behavior"] = json!({"scaleUp": rules(story.windows.0), "scaleDown": rules(story.windows.1)});
    });
    cluster.take_over();
    let (first, evaluations) = story.first;
    let changes = evaluations * story.interval;
    let mut unread_at = story.unread.iter();
    let (mut sizes, mut rests) = (vec![story.replicas], 0);
    for second in 0..7_200 {
        if second == changes {
            sizes = vec![cluster.replicas()];
        }
        if story.raised.contains(&second) {
            cluster.scale_by_hand(cluster.replicas() + 1);
            sizes = vec![cluster.replicas()];
        }
        if story.raised.iter().any(|raised| *raised < second) && second % 60 == 0 {
            cluster.delete_the_pod_that_stays();
        }
        if story.killed.contains(&second) {
            cluster.kill();
        }
        let wanted = if second < changes { first } else { story.then };
        let read = (second % story.interval == 0).then(|| match unread_at.next() {
            Some(true) => unread(),
            Some(false) | None => load(f64::from(wanted)),
        });
        cluster.pass(read, &mut sizes).await;
        let is_there = cluster.replicas() == goal
            && story.raised.iter().all(|raised| *raised < second)
            && second > changes
            && !cluster.autoscaler.membership.is_busy();
        rests = if is_there { rests + 1 } else { 0 };
        if rests > 3 * story.interval {
            break;
        }
    }
    sizes
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn m20_a_steady_load_leads_straight_to_its_size(story in story()) {
        leads_straight(&story, "vernemq", story.then)?;
    }

    /// etcd rests at 3, 5, 7 and 9.
    #[test]
    fn m20_a_steady_load_leads_straight_to_the_next_size_to_rest_at(story in story()) {
        let at_rest = |size: u32| size.max(3) | 1;
        let story = Story { replicas: at_rest(story.replicas), ..story };
        leads_straight(&story, "etcd", at_rest(story.then))?;
    }
}

#[test]
fn m14_a_replica_that_is_added_after_a_commit_goes_again_once_the_pod_of_the_leaver_is_deleted() {
    let story = Story {
        replicas: 5,
        first: (6, 3),
        then: 4,
        interval: 58,
        cooldowns: (0, 270),
        windows: (0, 0),
        pods_per_minute: 3,
        unread: Vec::new(),
        killed: Vec::new(),
        raised: vec![295],
    };
    leads_straight(&story, "etcd", 5).unwrap();
}

fn leads_straight(story: &Story, profile: &str, goal: u32) -> Result<(), TestCaseError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap();
    let sizes = runtime.block_on(sizes(story, profile, goal));
    let away = |size: u32| size.abs_diff(goal);
    // One member may have been on its way when the load changed.
    let begins = usize::from(sizes.len() > 1 && away(sizes[1]) > away(sizes[0]));
    let is_straight = sizes[begins..]
        .windows(2)
        .all(|pair| away(pair[0]) == away(pair[1]) + 1);
    prop_assert!(is_straight && sizes.last() == Some(&goal), "{:?}", sizes);
    Ok(())
}
