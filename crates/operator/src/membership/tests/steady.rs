//! Property tests of decisions and operations together. A constant load must lead straight to the replica count that it
//! needs, however the decisions are delayed. No member may be removed and then be needed again right afterwards.

use proptest::prelude::*;
use serde_json::json;

use super::cluster::TestCluster;
use super::cluster::decisions::{load, unread};

/// The autoscaler's settings, the load and the disturbances of one run.
#[derive(Debug, Clone)]
struct Scenario {
    replicas: u32,
    /// The initial recommendation, and the number of evaluations after which it changes permanently to `then`.
    first: (u32, u32),
    then: u32,
    interval: u32,
    /// The scale-up and scale-down cooldowns, in seconds.
    cooldowns: (u32, u32),
    windows: (u32, u32),
    pods_per_minute: u32,
    /// For each of the first evaluations, whether the metric is unreadable.
    unread: Vec<bool>,
    /// The seconds at which the leader is killed and replaced.
    killed: Vec<u32>,
    /// The seconds at which the user adds a replica.
    raised: Vec<u32>,
}

fn scenario() -> impl Strategy<Value = Scenario> {
    let pause = || prop_oneof![Just(0_u32), 0..400_u32];
    let load = (1..7_u32, (1..7_u32, 0..10_u32), 1..7_u32);
    let unread = proptest::collection::vec(proptest::bool::weighted(0.2), 0..40);
    let pauses = ((pause(), pause()), (pause(), pause()));
    let killed = proptest::collection::vec(1..2_000_u32, 0..4);
    let raised = proptest::collection::vec(1..2_000_u32, 0..3);
    (load, 5..90_u32, pauses, 1..4_u32, (unread, killed, raised)).prop_map(
        |((replicas, first, then), interval, (cooldowns, windows), pods_per_minute, (unread, killed, raised))| {
            Scenario {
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
            }
        },
    )
}

/// Runs a scenario. Returns the sequence of replica counts since the last change of the load or manual scale-up.
async fn sizes(scenario: &Scenario, profile: &str, goal: u32) -> Vec<u32> {
    let mut cluster = TestCluster::with_profile(profile, scenario.replicas);
    cluster.server.edit("web", |object| {
        let rules = |window: u32| {
            let policy = json!({"type": "Pods", "value": scenario.pods_per_minute, "periodSeconds": 60});
            json!({"stabilizationWindowSeconds": window, "policies": [policy]})
        };
        let spec = &mut object["spec"];
        spec["intervalSeconds"] = json!(scenario.interval);
        spec["cooldown"] = json!({"scaleUpSeconds": scenario.cooldowns.0, "scaleDownSeconds": scenario.cooldowns.1});
        spec["behavior"] = json!({"scaleUp": rules(scenario.windows.0), "scaleDown": rules(scenario.windows.1)});
    });
    cluster.take_over();
    let (first, evaluations) = scenario.first;
    let changes = evaluations * scenario.interval;
    let mut unread_at = scenario.unread.iter();
    let (mut sizes, mut steady_seconds) = (vec![scenario.replicas], 0);
    for second in 0..7_200 {
        if second == changes {
            sizes = vec![cluster.replicas()];
        }
        if scenario.raised.contains(&second) {
            cluster.scale_by_hand(cluster.replicas() + 1);
            sizes = vec![cluster.replicas()];
        }
        if scenario.raised.iter().any(|raised| *raised < second) && second % 60 == 0 {
            cluster.delete_the_pod_that_stays();
        }
        if scenario.killed.contains(&second) {
            cluster.kill();
        }
        let wanted = if second < changes { first } else { scenario.then };
        let read = (second % scenario.interval == 0).then(|| match unread_at.next() {
            Some(true) => unread(),
            Some(false) | None => load(f64::from(wanted)),
        });
        cluster.pass(read, &mut sizes).await;
        let is_there = cluster.replicas() == goal
            && scenario.raised.iter().all(|raised| *raised < second)
            && second > changes
            && !cluster.autoscaler.membership.current.is_busy();
        steady_seconds = if is_there { steady_seconds + 1 } else { 0 };
        if steady_seconds > 3 * scenario.interval {
            break;
        }
    }
    sizes
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-extended"]
    fn m20_constant_load_reaches_its_replica_count_without_reversing_direction(scenario in scenario()) {
        leads_straight(&scenario, "vernemq", scenario.then)?;
    }

    /// etcd allows 3, 5, 7 or 9 members.
    #[test]
    #[ignore = "slow: make test-extended"]
    fn m20_constant_load_reaches_an_allowed_member_count_without_reversing_direction(scenario in scenario()) {
        let allowed = |size: u32| size.max(3) | 1;
        let scenario = Scenario { replicas: allowed(scenario.replicas), ..scenario };
        leads_straight(&scenario, "etcd", allowed(scenario.then))?;
    }
}

#[test]
fn m14_scale_down_resumes_after_the_user_adds_a_replica_and_deletes_the_drained_pod() {
    let scenario = Scenario {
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
    leads_straight(&scenario, "etcd", 5).unwrap();
}

fn leads_straight(scenario: &Scenario, profile: &str, goal: u32) -> Result<(), TestCaseError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap();
    let sizes = runtime.block_on(sizes(scenario, profile, goal));
    let away = |size: u32| size.abs_diff(goal);
    // One operation may already have been in progress when the load changed.
    let begins = usize::from(sizes.len() > 1 && away(sizes[1]) > away(sizes[0]));
    let is_straight = sizes[begins..]
        .windows(2)
        .all(|pair| away(pair[0]) == away(pair[1]) + 1);
    prop_assert!(is_straight && sizes.last() == Some(&goal), "{:?}", sizes);
    Ok(())
}
