//! Real etcd as `examples/etcd` has it, without TLS and with it, grown and shrunk by its profile while somebody writes to it.

mod record;

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::certificates::Authority;
use autoscaler_testkit::etcd::Writer;
use autoscaler_testkit::kubelet::sets::{SetOptions, etcd};
use autoscaler_testkit::revisions::{Revision, Revisions};
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use super::member_cluster::{MemberCluster, PATIENCE};
use crate::operator::Operator;
use crate::shared::repository;
use crate::test_env::assert_contains;
use record::broken;

/// Where the process listens itself: what is written is no call of the operator, and is not recorded.
const PORT: u16 = 12_379;

impl MemberCluster {
    /// The same with real etcd, whose clients show certificates of an authority if there is one.
    pub(super) async fn etcd(name: &str, members: u32, when_scaled: &str, authority: Option<&Authority>) -> Self {
        let [program] = Versions::Tested.locate_all([Program::Etcd]).await.unwrap();
        let set = |options: &SetOptions<'_>, files: &Path| etcd(options, files, &program, authority).unwrap();
        let cluster = Box::pin(Self::raise(name, 1, when_scaled, set)).await;
        for count in 2..=members {
            cluster.env.scale_by_hand("StatefulSet", "broker", count).await;
            cluster.wait_pods(count).await;
        }
        cluster.give_rights().await;
        cluster
    }

    pub(super) fn writer(&self) -> Writer<impl AsyncFn(&str) -> Option<SocketAddr>> {
        Writer::new("broker", 5, async move |pod: &str| {
            let address = self.kubelet.address(&self.env.namespace, pod)?;
            Some((address, PORT).into())
        })
    }

    /// From three members to five and back to three while somebody writes.
    pub(super) async fn comes_and_goes(&self) -> Vec<Revision> {
        let revisions = Revisions::watch(self.env.plane, &self.env.namespace, "broker")
            .await
            .unwrap();
        let (reader, writer) = (self.writer(), self.writer());
        let joined = async |count: u32| {
            self.wait_pods(count).await;
            let agree = || reader.agree(usize::try_from(count).unwrap());
            eventually("every member lists the pods", PATIENCE, agree).await;
            self.wait_rest().await;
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

    /// A person does that to members that agree.
    async fn scaled_to_one(&self, load: f64) -> Operator {
        let operator = self.env.operator().await;
        self.autoscale_by("etcd", load).await;
        self.wait_healthy("True", reason::MEMBERS_AGREE).await;
        self.wait_rest().await;
        // Else it might be quick enough to keep the second pod.
        self.env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;
        self.env.wait_condition("broker", "Ready", "True", reason::PAUSED).await;
        self.env.scale_by_hand("StatefulSet", "broker", 1).await;
        self.wait_pods(1).await;
        self.env.edit("broker", json!({"spec": {"mode": "Active"}})).await;
        operator
    }

    /// The shipped profile with TLS, under a name of this test environment.
    async fn encrypted_profile(&self) -> String {
        let name = self.env.cluster_name();
        let shipped = fs::read_to_string(repository().join("config/profiles/etcd.yaml")).unwrap();
        let own = shipped.replacen("name: etcd\n", &format!("name: {name}\n"), 1);
        let encrypted = own.replacen("port: 2379\n", "port: 2379\n    tls: {name: etcd-client}\n", 1);
        self.env.plane.apply(&encrypted).await.unwrap();
        name
    }
}

#[tokio::test]
async fn real_etcd_becomes_five_members_and_three_again_and_every_write_is_kept() {
    let cluster = MemberCluster::etcd("etcd", 3, "Delete", None).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale_by("etcd", 500.0).await;
    let revisions = cluster.comes_and_goes().await;
    assert_eq!(broken(&revisions, &cluster.kubelet.log().calls()), Vec::<String>::new());
}

#[tokio::test]
async fn real_etcd_that_wants_certificates_does_the_same_once_the_operator_has_them() {
    let authority = Authority::new().unwrap();
    let cluster = MemberCluster::etcd("etcd-tls", 3, "Delete", Some(&authority)).await;
    let directory = cluster.env.directory.join("credentials");
    fs::create_dir_all(&directory).unwrap();
    let file = |key: &str| directory.join(format!("{}.etcd-client.{key}", cluster.env.namespace));
    let flags = ["--credentials-dir", &directory.display().to_string()];
    let _operator = cluster.env.operator_with("operator", &flags).await;
    cluster.autoscale_by(&cluster.encrypted_profile().await, 500.0).await;

    let told = cluster.wait_healthy("False", reason::CREDENTIAL_MISSING).await;
    assert_contains(&told, &format!("there is no file {}", file("ca.crt").display()));
    fs::write(file("ca.crt"), authority.pem()).unwrap();
    let told = cluster.wait_healthy("False", reason::MEMBER_SILENT).await;
    assert_contains(&told, "broker-0 refuses the certificate of the operator, or misses one");
    let own = authority.issue(&[]).unwrap();
    fs::write(file("tls.crt"), own.certificate).unwrap();
    let told = cluster.wait_healthy("False", reason::CREDENTIAL_MISSING).await;
    assert_contains(&told, &format!("there is no file {}", file("tls.key").display()));
    fs::write(file("tls.key"), own.key).unwrap();
    cluster.comes_and_goes().await;
}

/// One of five tells nothing, and neither do two: only with three is there a majority.
#[tokio::test]
async fn m10_real_etcd_that_a_person_scales_from_five_to_one_is_brought_back() {
    let cluster = MemberCluster::etcd("etcd-one", 5, "Retain", None).await;
    let _operator = cluster.scaled_to_one(500.0).await;
    cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    cluster.wait_pods(5).await;
    let reader = cluster.writer();
    eventually("every member lists the pods", PATIENCE, || reader.agree(5)).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

/// Their claims went with them, so nothing of ours can bring them back.
#[tokio::test]
async fn m10_real_etcd_without_a_majority_says_what_is_to_be_done() {
    let cluster = MemberCluster::etcd("etcd-lost", 3, "Delete", None).await;
    let _operator = cluster.scaled_to_one(300.0).await;
    let told = "only 1 of 3 members are left, which is no majority, and the claim of the next one is gone";
    eventually(told, PATIENCE, || async {
        let text = cluster.describe().await;
        if text.contains(told) { Ok(()) } else { Err(text) }
    })
    .await;
}
