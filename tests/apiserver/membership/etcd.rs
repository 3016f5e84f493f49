//! Real etcd as in `examples/etcd`, with and without TLS, scaled up and down by its profile while a client writes.

mod record;

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{AbortCause, Ended, Leave, Work};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::certificates::Authority;
use autoscaler_testkit::etcd::Writer;
use autoscaler_testkit::kubelet::sets::{SetOptions, etcd};
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::revisions::{Revision, Revisions};
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use super::member_cluster::{MemberCluster, TIMEOUT};
use crate::operator::Operator;
use crate::shared::repository;
use crate::test_env::assert_contains;
use record::{REMOVE, violations};

/// The port of etcd itself, where requests are not recorded.
const PORT: u16 = 12_379;

impl MemberCluster {
    /// Starts a real etcd cluster. With an `authority`, clients must present a certificate from that CA.
    pub(crate) async fn etcd(name: &str, members: u32, when_scaled: &str, authority: Option<&Authority>) -> Self {
        let program = Versions::Tested.locate(Program::Etcd).unwrap();
        let set = |options: &SetOptions<'_>, files: &Path| etcd(options, files, &program, authority).unwrap();
        let cluster = Box::pin(Self::start_with_set(name, 1, when_scaled, set)).await;
        for count in 2..=members {
            cluster.env.scale_by_hand("StatefulSet", "broker", count).await;
            cluster.wait_pods(count).await;
        }
        cluster.grant_permissions().await;
        cluster
    }

    pub(crate) fn writer(&self) -> Writer<impl AsyncFn(&str) -> Option<SocketAddr>> {
        Writer::new("broker", 5, async move |pod: &str| {
            let address = self.kubelet.address(&self.env.namespace, pod)?;
            Some((address, PORT).into())
        })
    }

    /// Waits for five members and then scales down to three while a client writes. Asserts that no write is lost.
    pub(crate) async fn assert_scale_cycle(&self) -> Vec<Revision> {
        let revisions = Revisions::watch(&self.env.plane, &self.env.namespace, "broker")
            .await
            .unwrap();
        let (reader, writer) = (self.writer(), self.writer());
        let joined = async |count: u32| {
            self.wait_pods(count).await;
            let agree = || reader.agree(usize::try_from(count).unwrap());
            eventually("every member lists the pods", TIMEOUT, agree).await;
            self.wait_steady().await;
        };
        let cycle = async {
            joined(5).await;
            self.env.set_load(300.0).await;
            joined(3).await;
        };
        tokio::select! {
            never = writer.write() => match never {},
            () = cycle => {}
        }

        let write_log = writer.into_write_log();
        assert!(
            write_log.written.len() > 100,
            "{} writes in all",
            write_log.written.len()
        );
        for pod in ["broker-0", "broker-1", "broker-2"] {
            assert_eq!(
                reader.lost(pod, &write_log).await.unwrap(),
                Vec::<String>::new(),
                "{pod}"
            );
        }
        assert_eq!(write_log.sizes().iter().max(), Some(&5), "{:?}", write_log.sizes());
        let revisions = revisions.seen().unwrap();
        assert_eq!(write_log.broken(&revisions), Vec::<String>::new());
        assert_eq!(self.finalizers().await, Vec::<String>::new());
        revisions
    }

    /// Starts an operator, waits until the members agree, and then scales the StatefulSet to one pod manually.
    async fn scaled_to_one(&self, load: f64) -> Operator {
        let operator = self.env.operator().await;
        self.autoscale_by("etcd", load).await;
        self.wait_healthy("True", reason::MEMBERS_AGREE).await;
        self.wait_steady().await;
        // Pause the autoscaler, because the operator could otherwise restore the replicas before the second pod is
        // gone.
        self.env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;
        self.env.wait_condition("broker", "Ready", "True", reason::PAUSED).await;
        self.env.scale_by_hand("StatefulSet", "broker", 1).await;
        self.wait_pods(1).await;
        self.env.edit("broker", json!({"spec": {"mode": "Active"}})).await;
        operator
    }

    /// Creates a copy of the built-in profile with `added` after the line `after`, and returns its name.
    async fn etcd_profile_with(&self, after: &str, added: &str) -> String {
        let name = self.env.cluster_name();
        let shipped = fs::read_to_string(repository().join("config/profiles/etcd.yaml")).unwrap();
        let own = shipped.replacen("name: etcd\n", &format!("name: {name}\n"), 1);
        let edited = own.replacen(after, &format!("{after}\n{added}"), 1);
        self.env.plane.apply(&edited).await.unwrap();
        name
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn real_etcd_scales_to_five_and_back_without_losing_writes() {
    let cluster = MemberCluster::etcd("etcd", 3, "Retain", None).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale_by("etcd", 500.0).await;
    let revisions = cluster.assert_scale_cycle().await;
    let warnings = cluster
        .env
        .shell("kubectl events --for mas/broker --types Warning")
        .await;
    assert_eq!(warnings, "", "ordinary joins and leaves give no warning");
    let log = fs::read_to_string(cluster.env.directory.join("operator.log")).unwrap();
    assert_eq!(
        log.lines().filter(|line| line.contains(": scaled namespace")).count(),
        4,
        "{log}"
    );
    assert_eq!(
        violations(&revisions, &cluster.kubelet.log().calls()),
        Vec::<String>::new()
    );

    // A removed member could not start on its old claim.
    assert_eq!(cluster.claim_uids().await.len(), 3);
    cluster.env.set_load(500.0).await;
    // An etcd member that starts from a large snapshot becomes ready only after the next write.
    let client = cluster.writer();
    tokio::select! {
        never = client.write() => match never {},
        () = cluster.wait_pods(5) => {}
    }
    eventually("every member lists the pods", TIMEOUT, || client.agree(5)).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn real_etcd_with_mutual_tls_scales_once_the_operator_has_certificates() {
    let authority = Authority::new().unwrap();
    let cluster = MemberCluster::etcd("etcd-tls", 3, "Delete", Some(&authority)).await;
    let directory = cluster.env.directory.join("credentials");
    fs::create_dir_all(&directory).unwrap();
    let file = |key: &str| directory.join(format!("{}.etcd-client.{key}", cluster.env.namespace));
    let flags = ["--credentials-dir", &directory.display().to_string()];
    let _operator = cluster.env.operator_with("operator", &flags).await;
    let profile = cluster
        .etcd_profile_with("port: 2379", "    tls: {name: etcd-client}")
        .await;
    cluster.autoscale_by(&profile, 500.0).await;

    let message = cluster.wait_healthy("False", reason::CREDENTIAL_MISSING).await;
    assert_contains(&message, &file("ca.crt").display().to_string());
    fs::write(file("ca.crt"), authority.pem()).unwrap();
    let message = cluster.wait_healthy("False", reason::MEMBER_SILENT).await;
    assert_contains(&message, "broker-0 ");
    assert_contains(&message, "client certificate");
    let own = authority.issue(&[]).unwrap();
    fs::write(file("tls.crt"), own.certificate).unwrap();
    let message = cluster.wait_healthy("False", reason::CREDENTIAL_MISSING).await;
    assert_contains(&message, &file("tls.key").display().to_string());
    fs::write(file("tls.key"), own.key).unwrap();
    cluster.assert_scale_cycle().await;
}

/// The first step of the built-in profile commits, so a gate keeps the leave in a phase in which it can be aborted.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn real_etcd_keeps_its_members_after_an_abort_and_its_writes_after_an_operator_crash() {
    let cluster = MemberCluster::etcd("etcd-crash", 5, "Retain", None).await;
    let env = &cluster.env;
    let gate = r#"  gates: [{name: open, at: Always, ask: {promql: 'sum(open{namespace="$(namespace)"})', expr: value == 1.0}}]"#;
    let profile = cluster.etcd_profile_with("quorum: Majority", gate).await;
    env.exporter.set("open", 0.0);
    let operator = env.operator().await;
    cluster.autoscale_by(&profile, 300.0).await;
    cluster.wait_stable("False", reason::GATE_CLOSED).await;
    env.set_load(500.0).await;
    let aborted = cluster.result_text(Work::Leave(Leave::Gating), 5, 4, Ended::Aborted(AbortCause::Load));
    cluster
        .wait_result(&aborted.replace(&cluster.member_name(4), "broker-4"))
        .await;
    assert_eq!(cluster.calls(REMOVE), 0);

    env.exporter.set("open", 1.0);
    let mut removal = cluster.kubelet.log().hold(Side::After, |call| call.path == REMOVE);
    let crash = async {
        removal.reached(TIMEOUT).await.unwrap();
        env.crash(operator).await;
        removal.release();
        env.operator_with("next", &[]).await
    };
    let (revisions, _next) = tokio::join!(Box::pin(cluster.assert_scale_cycle()), crash);
    assert_eq!(
        violations(&revisions, &cluster.kubelet.log().calls()),
        Vec::<String>::new()
    );
}

/// With only one or two of five members running, etcd cannot list its members, because that needs a majority of three.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m10_real_etcd_is_restored_after_manual_scale_down_to_one() {
    let cluster = MemberCluster::etcd("etcd-one", 5, "Retain", None).await;
    let _operator = cluster.scaled_to_one(500.0).await;
    cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    cluster.wait_pods(5).await;
    let reader = cluster.writer();
    eventually("every member lists the pods", TIMEOUT, || reader.agree(5)).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

/// The PVCs were deleted with the pods, so the operator cannot restore the members.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m10_operator_reports_that_it_cannot_restore_the_majority_of_a_real_etcd() {
    let cluster = MemberCluster::etcd("etcd-lost", 3, "Delete", None).await;
    let _operator = cluster.scaled_to_one(300.0).await;
    eventually("the lost majority is reported", TIMEOUT, || async {
        let text = cluster.describe().await;
        let is_reported = |line: &str| ["1 of 3", "majority", "claim"].iter().all(|term| line.contains(term));
        if text.lines().any(is_reported) {
            Ok(())
        } else {
            Err(text)
        }
    })
    .await;
}
