//! Tests the built-in gates of a leave (M25).

use rstest::rstest;
use serde_json::{Value, json};

use super::cluster::{ACCESS_REVIEWS, TestCluster, is_act};

impl TestCluster {
    /// Returns three members whose autoscaler ignores no gate. The last member has this many clients.
    pub(super) fn with_all_gates(clients: u32) -> Self {
        let cluster = Self::new(3);
        cluster.annotate("ignore-gates", "");
        cluster.clients().add(2, clients);
        cluster
    }

    /// Asserts that no leave has begun, and that the status and one Warning name the gate.
    pub(super) fn assert_held(&self, gate: &str, remedy: &str) {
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

    cluster.annotate("ignore-gates", &format!(" Clients,{} ", gate.to_uppercase()));
    cluster.until_steady(2).await;
    assert_eq!(cluster.disconnects(), disconnects);
}

#[tokio::test(start_paused = true)]
async fn m25_hold_by_an_unsafe_probe_writes_no_further_status_for_over_an_hour() {
    let mut cluster = TestCluster::with_all_gates(0);
    cluster.containers = json!([{"name": "vernemq"}]);
    cluster.run_for(2, 60).await;
    cluster.assert_held("readiness-probe", "TCP port mqtt");
    let writes = cluster.server.statuses().len();
    cluster.run_for(2, 4_000).await;
    assert_eq!(cluster.server.statuses().len(), writes);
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

#[tokio::test(start_paused = true)]
async fn m25_hold_ends_as_soon_as_no_scale_down_is_desired() {
    let mut cluster = TestCluster::with_all_gates(0);
    cluster.containers = json!([{"name": "vernemq"}]);
    cluster.run_for(2, 60).await;
    cluster.assert_held("readiness-probe", "TCP port mqtt");
    let checks = cluster.checks();
    cluster.run_for(3, 1).await;
    assert_eq!(cluster.condition("MembershipStable").0, "Stable");
    cluster.run_for(3, 60).await;
    assert_eq!(cluster.checks(), checks + 1);
}
