//! The two pitfalls described in `profiles.md` on real RabbitMQ: data that reaches a member while it leaves, and
//! a degraded cluster that needs a new member.

use std::process::Command;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::rabbitmq::Rabbitmq;
use autoscaler_testkit::recorder::Side;

use super::contents::Contents;
use super::{COOKIE, CREDENTIAL};
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::shared::repository;

impl MemberCluster {
    /// Sets the share of memory above which the first node raises an alarm and blocks publishers.
    fn set_memory_watermark(&self, share: &str) {
        let rabbitmq = Rabbitmq::locate().unwrap();
        let host = format!("broker-0.broker.{}.svc.cluster.local", self.env.namespace);
        let call = format!(
            "{{ok, _}} = net_kernel:start(['test@{host}', longnames]), \
             ok = rpc:call('rabbit@{host}', vm_memory_monitor, set_vm_memory_high_watermark, [{share}]), halt()."
        );
        let mut erl = Command::new("erl");
        erl.env("PATH", rabbitmq.path())
            .env("HOSTS", self.kubelet.directory().join("hosts"));
        erl.args(["-noinput", "-hidden", "-dist_listen", "false", "-setcookie", COOKIE]);
        erl.args(["-epmd_module", "pod_epmd", "-start_epmd", "false", "-pa"])
            .arg(rabbitmq.modules());
        let output = erl
            .args(["-eval", &call])
            .current_dir(&self.env.directory)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

#[tokio::test]
#[ignore = "needs RabbitMQ: make test-rabbitmq"]
async fn queues_declared_during_a_leave_keep_their_messages() {
    let cluster = MemberCluster::rabbitmq("rabbitmq-traps", 3).await;
    cluster.wait_nodes(3).await;
    let (env, contents) = (&cluster.env, Contents::new(&cluster));
    // Allow two and three nodes, which is enough for this test.
    let shipped = std::fs::read_to_string(repository().join("config/profiles/rabbitmq.yaml")).unwrap();
    let own = shipped.replacen("  name: rabbitmq\n", &format!("  name: {}\n", env.cluster_name()), 1);
    env.plane.apply(&own.replace("[3, 5, 7, 9]", "[2, 3]")).await.unwrap();
    let _operator = cluster.operator_with_credential("rabbitmq-sidecar", CREDENTIAL).await;

    let log = cluster.kubelet.log();
    let mut drain = log.hold(Side::Before, |call| call.path == "/drain");
    let mut shrink_call = log.hold(Side::After, |call| call.path.starts_with("/shrink"));
    cluster.autoscale_by(&env.cluster_name(), 200.0).await;
    // The step `grow` is done, and this queue has its only replica on the leaving node.
    drain.reached(TIMEOUT).await.unwrap();
    contents.declare(2, "after-grow", 1).await;
    drain.release();
    // The node is drained and empty, and still gets a replica of this queue.
    shrink_call.reached(TIMEOUT).await.unwrap();
    contents.declare(0, "after-shrink", 3).await;
    shrink_call.release();
    cluster.wait_nodes(2).await;
    cluster.wait_steady().await;
    assert!(cluster.calls("/shrink") > 1);
    // RabbitMQ lists the node until it is forgotten. The operator must not report that as an undrained removal.
    assert!(env.events("broker", reason::UNDRAINED_REMOVAL).await.is_empty());
    assert_eq!(
        contents
            .readable(&["after-grow".to_owned(), "after-shrink".to_owned()])
            .await,
        20
    );

    cluster.set_memory_watermark("0.0");
    contents.wait_alarm().await;
    env.set_load(300.0).await;
    cluster.wait_nodes(3).await;
    // The expected text names a VerneMQ member.
    let joined = cluster.joined_text(3).replace("VerneMQ@", "rabbit@");
    cluster.wait_result(&joined).await;
    contents.wait_alarm().await;
}
