//! Tests the built-in gates of a leave (M25).

use rstest::rstest;
use serde_json::{Value, json};

use super::cluster::{ACCESS_REVIEWS, TestCluster, WOULD_COMMIT, in_phase, is_act};

impl TestCluster {
    /// Returns three members whose autoscaler ignores no gate. The last member has this many clients.
    fn with_all_gates(clients: u32) -> Self {
        let cluster = Self::new(3);
        cluster.annotate("ignore-gates", "");
        cluster.clients().add(2, clients);
        cluster
    }

    /// Simulates this many seconds in which 2 members are desired, and an offline session gets a message in each.
    async fn queue_for(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.brokers.queue_message();
            self.turn(2).await;
        }
    }

    /// Asserts that no leave has begun, and that the status and one Warning name the gate.
    fn assert_held(&self, gate: &str, remedy: &str) {
        assert!(!self.autoscaler.membership.current.is_busy());
        assert!(!self.server.done().iter().any(|line| is_act(line)));
        let (reason, message) = self.condition("MembershipStable");
        assert_eq!(reason, "ShrinkHeld");
        let opt_out = format!("add {gate} to the annotation metricautoscaler.dev/ignore-gates");
        assert!(message.contains(remedy) && message.contains(&opt_out), "{message}");
        let events: Vec<String> = self.server.events().iter().map(|it| format!("{it:?}")).collect();
        let held: Vec<_> = events.iter().filter(|it| it.contains("ShrinkHeld")).collect();
        assert!(matches!(held[..], [only] if only.contains("Warning")), "{events:?}");
    }
}

fn http(path: &str) -> Value {
    json!({"httpGet": {"path": path, "port": 8888}})
}

#[rstest]
#[case::liveness(json!({"livenessProbe": http("/health"), "readinessProbe": http("/health")}), "liveness-probe", "/health/ping", 0)]
#[case::readiness(json!({"readinessProbe": http("/health/ping")}), "readiness-probe", "TCP port mqtt", 64)]
#[case::no_probes(json!({}), "readiness-probe", "TCP port mqtt", 64)]
#[tokio::test(start_paused = true)]
async fn m25_unsafe_probe_blocks_a_scale_down_until_its_gate_is_ignored(
    #[case] mut container: Value,
    #[case] gate: &str,
    #[case] remedy: &str,
    #[case] disconnects: usize,
) {
    let mut cluster = TestCluster::with_all_gates(64);
    container["name"] = json!("vernemq");
    cluster.containers = json!([container]);
    cluster.run_for(2, 60).await;
    cluster.assert_held(gate, remedy);
    assert!(cluster.condition("MembershipHealthy").1.contains(remedy));
    let writes = cluster.server.statuses().len();
    cluster.run_for(2, 4_000).await;
    assert_eq!(cluster.server.statuses().len(), writes);

    cluster.annotate("ignore-gates", &format!(" Clients,{} ", gate.to_uppercase()));
    cluster.until_steady(2).await;
    assert_eq!(cluster.disconnects(), disconnects);
}

#[tokio::test(start_paused = true)]
async fn m25_claim_that_the_operator_may_not_delete_blocks_a_scale_down_but_delays_no_scale_up() {
    let mut cluster = TestCluster::with_all_gates(0);
    let denied = json!({"spec": {}, "status": {"allowed": false}});
    cluster.server.serve(ACCESS_REVIEWS, denied);
    cluster.run_for(2, 60).await;
    cluster.assert_held("volume-claims", "metric-autoscaler-membership");
    cluster.turn(4).await;
    assert!(
        cluster.stable().contains("scaling up from 3 to 4"),
        "{}",
        cluster.stable()
    );
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn m25_growing_backlog_blocks_a_scale_down_until_it_stops_growing(#[values(0, 64)] clients: u32) {
    let mut cluster = TestCluster::with_all_gates(clients);
    cluster.queue_for(120).await;
    cluster.assert_held("backlog", "the backlog of web-2 is growing");
    // A new leader watches before it begins a leave.
    cluster.kill();
    cluster.queue_for(120).await;
    assert!(!cluster.autoscaler.membership.current.is_busy());
    cluster.until_steady(2).await;
}

#[tokio::test(start_paused = true)]
async fn m25_steady_backlog_delays_a_leave_by_half_a_minute_without_a_warning() {
    let mut cluster = TestCluster::with_all_gates(64);
    cluster.run_for(2, 1).await;
    // The checks of the watch schedule themselves.
    for _ in 0..36 {
        cluster.live().await;
    }
    assert!(cluster.autoscaler.membership.current.is_busy());
    cluster.until_steady(2).await;
    cluster.until_steady(1).await;
    let events = format!("{:?}", cluster.server.events());
    assert!(!events.contains("Warning"), "{events}");
}

#[rstest]
#[case::briefly(120, false)]
#[case::for_good(400, true)]
#[tokio::test(start_paused = true)]
async fn m25_backlog_that_grows_during_the_drain_postpones_the_commit(#[case] seconds: u32, #[case] aborts: bool) {
    let mut cluster = TestCluster::with_all_gates(64);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.queue_for(seconds).await;
    assert_eq!(cluster.members(), [0, 1, 2]);
    assert!(cluster.stable().contains("is growing"), "{}", cluster.stable());
    if aborts {
        assert_eq!(cluster.condition("MembershipStable").0, "BackingOff");
        assert!(cluster.excluded().is_empty());
    } else {
        assert!(cluster.finish_leave().await >= 29);
    }
}

#[tokio::test(start_paused = true)]
async fn m25_backlog_that_stays_unreadable_blocks_a_scale_down() {
    let mut cluster = TestCluster::with_all_gates(0);
    cluster.brokers.hide_backlog(true);
    cluster.run_for(2, 5).await;
    assert_eq!(cluster.condition("MembershipStable").0, "Stable");
    cluster.run_for(2, 15).await;
    cluster.assert_held("backlog", "cannot be read");
    cluster.brokers.hide_backlog(false);
    cluster.until_steady(2).await;
}
