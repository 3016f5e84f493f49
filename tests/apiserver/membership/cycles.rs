//! The VerneMQ example's autoscaler and probes through several cycles, in which each step meets the state that the
//! earlier ones have left. `suites/vernemq/cycles.rs` takes the same steps with real brokers.

use std::cell::Cell;
use std::time::Duration;

use autoscaler_api::KIND;
use autoscaler_api::conditions::reason;
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::{Value, json};

use super::crash_case::CrashCase;
use super::member_cluster::{MemberCluster, TIMEOUT};
use super::probes;
use crate::test_env::{Operator, assert_contains};

/// The example's target value, in messages a second for each broker.
const TARGET: u32 = 4;
/// A scale-down cooldown that outlasts the test, so that a scale-down begins only when the test allows it.
const LONG_COOLDOWN: u32 = 86_400;

/// Returns the example's autoscaler with this cluster's names, and with times that suit a test.
pub(crate) fn example(cluster: &MemberCluster) -> Value {
    let namespace = &cluster.env.namespace;
    let example = include_str!("../../../examples/vernemq-publish-rate/autoscaler.yaml")
        .replace(" name: vernemq", " name: broker")
        .replace(r#""default"}[4m]"#, &format!(r#""{namespace}"}}[10s]"#));
    let mut autoscaler: Value = serde_saphyr::from_str(&example).unwrap();
    autoscaler["metadata"]["namespace"] = json!(namespace);
    let spec = &mut autoscaler["spec"];
    spec["membership"]["profileName"] = json!(namespace);
    spec["intervalSeconds"] = json!(2);
    spec["cooldown"] = json!({"scaleUpSeconds": 5, "scaleDownSeconds": LONG_COOLDOWN});
    spec["behavior"] = json!({"scaleDown": {"stabilizationWindowSeconds": 0}});
    autoscaler
}

/// A cluster of one broker with connected clients, and a profile that is named after its namespace.
pub(crate) struct Cycles<'a> {
    pub(crate) cluster: &'a MemberCluster,
    /// Sets the number of messages that are published in a second.
    pub(crate) set_rate: &'a dyn Fn(u32),
    /// The profile's `waitSeconds` for the leaves that finish.
    pub(crate) move_wait: u32,
}

impl Cycles<'_> {
    /// Creates the autoscaler, and takes all steps. Three brokers remain.
    pub(crate) async fn run(&self, autoscaler: &Value) {
        let operator = self.cluster.env.operator().await;
        self.cluster.env.create(&autoscaler.to_string()).await;
        tokio::select! {
            () = self.watch_status(&operator) => {}
            () = Box::pin(self.steps(&operator)) => {}
        }
    }

    async fn steps(&self, operator: &Operator) {
        let cluster = self.cluster;
        self.scale_up(2).await;
        self.scale_up(3).await;

        cluster.set_move_wait(240).await;
        self.begin_scale_down(2).await;
        cluster.wait_unready(2).await;
        operator.wait_evaluations(3).await;
        assert_contains(&cluster.env.status("broker").await.summary.unwrap(), "step move");
        (self.set_rate)(3 * TARGET - 1);
        self.wait_current(3, "fully undone: the metrics no longer call for it")
            .await;
        cluster.set_move_wait(self.move_wait).await;
        self.scale_up(4).await;

        self.begin_scale_down(2).await;
        // The cooldown applies to a fall beyond the goal of these leaves.
        (self.set_rate)(TARGET - 1);
        self.wait_current(2, &cluster.left_text(3)).await;
        self.scale_up(3).await;

        let decisions = cluster.env.status("broker").await.decisions;
        let changes = ["2 -> 3", "3 -> 4", "4 -> 3", "3 -> 2", "2 -> 3"];
        assert_eq!(decisions.len(), changes.len(), "{decisions:#?}");
        for (line, change) in decisions.iter().zip(changes) {
            assert!(
                line.contains(change) && !line.contains("blocks scaling down"),
                "{decisions:#?}"
            );
        }
    }

    /// Raises the load, and waits for the join and its rebalance.
    async fn scale_up(&self, to: u32) {
        let last_rebalance = async || self.autoscaler().await["status"]["rebalance"]["lastTime"].take();
        let before = last_rebalance().await;
        (self.set_rate)(to * TARGET - 1);
        self.wait_current(to, &self.cluster.joined_text(to)).await;
        self.cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await;
        let after = last_rebalance().await;
        assert!(after.as_str() > before.as_str(), "{before} {after}");
    }

    /// Lowers the load, and lifts the cooldown until the first leave has begun. The edit also ends a backoff (M6).
    async fn begin_scale_down(&self, to: u32) {
        let env = &self.cluster.env;
        let cooldown = |seconds: u32| json!({"spec": {"cooldown": {"scaleDownSeconds": seconds}}});
        (self.set_rate)(to * TARGET - 2);
        // A new proposal alone is written only once a minute, but each edit causes a write (R24).
        let seconds = Cell::new(LONG_COOLDOWN);
        eventually_slowly(
            &format!("the cooldown delays a scale-down to {to}"),
            TIMEOUT,
            || async {
                env.edit("broker", cooldown(seconds.replace(seconds.get() - 1))).await;
                let summary = env.status("broker").await.summary.unwrap();
                let is_held = summary.contains(&format!("instead of {to}: the scaleDown cooldown"));
                is_held.then_some(()).ok_or(summary)
            },
        )
        .await;
        env.edit("broker", cooldown(0)).await;
        self.cluster.wait_stable("False", reason::MEMBER_LEAVING).await;
        env.edit("broker", cooldown(LONG_COOLDOWN)).await;
    }

    /// Waits until an operation has ended with `result`, there are `count` brokers, and the status says so.
    async fn wait_current(&self, count: u32, result: &str) {
        self.cluster.wait_result(result).await;
        assert_eq!(self.cluster.env.replicas("StatefulSet", "broker").await, count);
        self.cluster.wait_pods(count).await;
        eventually_slowly(&format!("the status shows {count} brokers"), TIMEOUT, || async {
            let autoscaler = self.autoscaler().await;
            let status = &autoscaler["status"];
            let is_current = status["observedGeneration"] == autoscaler["metadata"]["generation"]
                && status["currentReplicas"] == count
                && status["desiredReplicas"] == count
                && status["membership"]["agreed"] == count
                && status["operation"].is_null();
            is_current.then_some(()).ok_or(status.to_string())
        })
        .await;
    }

    /// Panics as soon as a status is rejected, or names the cooldown or a lower count on the way down to two brokers.
    /// Never returns.
    async fn watch_status(&self, operator: &Operator) {
        let env = &self.cluster.env;
        loop {
            operator.wait_evaluations(1).await;
            let invalid = operator
                .metric("metric_autoscaler_status_writes_total", "invalid")
                .await;
            assert!(invalid < 1.0, "{:#?}", env.invalid_statuses());
            let status = env.status("broker").await;
            if status.operation.is_some_and(|it| it.kind == "Leave") && status.current_replicas > Some(2) {
                let text = format!("{:?} {:?}", status.summary, status.conditions);
                assert!(!text.contains("scaleDown cooldown"), "{text}");
                assert!(status.desired_replicas >= Some(2), "{text}");
            }
        }
    }

    async fn autoscaler(&self) -> Value {
        json!(self.cluster.env.api(KIND).get("broker").await.unwrap())
    }
}

/// Connects each offline device to the next broker in turn, and retries once a second. Never returns.
async fn reconnect_devices(case: &CrashCase) {
    let mut turn = 0;
    loop {
        let brokers: Vec<_> = (0..4).filter_map(|ordinal| case.broker(ordinal)).collect();
        for broker in &brokers {
            let Ok(inside) = broker.inside().await else { continue };
            for queue in inside.queues {
                if !queue.is_online && queue.client.starts_with("device-") {
                    turn += 1;
                    // A leaving broker refuses the client.
                    let _ = brokers[turn % brokers.len()].connect(&queue.client).await;
                }
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn example_keeps_scaling_after_rebalances_and_an_aborted_leave() {
    let case = CrashCase::with_options("cycles", 1, 15, |options| options.probes = probes::example()).await;
    let cluster = &case.cluster;
    cluster.edit_profile(json!({"times": {"gossipSeconds": 30}})).await;
    for number in 0..36 {
        case.broker(0)
            .unwrap()
            .connect(&format!("device-{number}"))
            .await
            .unwrap();
    }
    let cycles = Cycles {
        cluster,
        set_rate: &|rate| {
            cluster
                .env
                .exporter
                .set_rate("vernemq_mqtt_publish_received", rate.into());
        },
        move_wait: 8,
    };
    let autoscaler = example(cluster);
    tokio::select! {
        () = reconnect_devices(&case) => {}
        () = cycles.run(&autoscaler) => {}
    }
    let end = case.end(3).await;
    assert_eq!(end.messages, case.published);
    assert_eq!(end.residue, [""; 0]);
}
