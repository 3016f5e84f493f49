//! Members over TLS: who is believed, at which address they are asked, and what is told of whoever is not believed.

use std::sync::Arc;

use autoscaler_api::profile::TlsRule;
use autoscaler_core::membership::{Effect, Fact, Reply};
use autoscaler_member_client::{Compiled, Tls};
use autoscaler_testkit::certificates::{Authority, Issued};
use rstest::rstest;
use rustls::RootCertStore;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ServerConfig, WebPkiClientVerifier};
use serde_json::json;
use tokio_rustls::TlsAcceptor;

use crate::cluster::TestCluster;

/// What the pods of the stage are called, each of them.
const MEMBERS: &str = "*.headless.shop.svc.cluster.local";
const LIST: &str = "POST /v3/cluster/member/list";

/// Shows a certificate, and wants one of this authority.
fn acceptor(serving: &Issued, clients: &Authority) -> TlsAcceptor {
    let provider = Arc::new(ring::default_provider());
    let certificate = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
    let mut trusted = RootCertStore::empty();
    trusted.add(certificate(&clients.pem())).unwrap();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(trusted), Arc::clone(&provider));
    let key = PrivateKeyDer::from_pem_slice(serving.key.as_bytes()).unwrap();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(verifier.build().unwrap())
        .with_single_cert(vec![certificate(&serving.certificate)], key);
    Arc::new(config.unwrap()).into()
}

fn tls(authority: &Authority, own: Option<&Issued>) -> Tls {
    let own = own.map(|own| (own.certificate.as_bytes(), own.key.as_bytes()));
    Tls::new(authority.pem().as_bytes(), own).unwrap()
}

/// Two members of etcd of which the last leaves, and a profile that wants TLS.
async fn fixture(acceptor: Option<&TlsAcceptor>, tls: Option<Tls>, server_name: Option<&str>) -> TestCluster {
    let mut fixture = TestCluster::serving("etcd", 2, acceptor).await;
    let mut spec = fixture.profile.spec().clone();
    spec.member.tls = Some(TlsRule {
        name: "etcd-client".to_owned(),
        server_name: server_name.map(str::to_owned),
    });
    fixture.profile = Compiled::compile(&spec).unwrap();
    fixture.cluster.tls = tls;
    fixture.all_say(
        LIST,
        &json!({"members": [{"ID": "1", "name": "broker-0"}, {"ID": "2", "name": "broker-1"}]}),
    );
    fixture.all_say("POST /v3/cluster/member/remove", &json!({}));
    fixture.all_say("GET /health", &json!({"health": "true"}));
    fixture
}

#[tokio::test]
async fn a_member_that_proves_its_name_is_asked_at_its_ip_and_told_to() {
    let authority = Authority::new().unwrap();
    let acceptor = acceptor(&authority.issue(&[MEMBERS]).unwrap(), &authority);
    let own = authority.issue(&[]).unwrap();
    let fixture = fixture(Some(&acceptor), Some(tls(&authority, Some(&own))), None).await;
    let found = fixture.look().await;
    assert_eq!(found.trouble, Vec::<String>::new());
    assert!(found.views.iter().all(|view| view.is_healthy == Fact::Yes));
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Expected);
    let shown = format!("{:?} {:?}", fixture.cluster, fixture.profile);
    assert!(!shown.contains("Key") && !shown.contains("Cert"), "{shown}");
}

/// What is wrong between a member and the operator.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Wrong {
    Authority,
    Name,
    Expired,
    NoneOfOurs,
    Ours,
    Plain,
}

#[rstest]
#[case::authority(
    Wrong::Authority,
    "has a certificate that is not trusted: an authority issued it that is not in ca.crt"
)]
#[case::name(
    Wrong::Name,
    "has a certificate that is not trusted: it is for another name than tls.serverName"
)]
#[case::expired(Wrong::Expired, "has a certificate that is not trusted: it has expired")]
#[case::none_of_ours(Wrong::NoneOfOurs, "refuses the certificate of the operator, or misses one")]
#[case::ours(Wrong::Ours, "refuses the certificate of the operator, or misses one")]
#[case::plain(Wrong::Plain, "does not speak TLS 1.2 or 1.3")]
#[tokio::test]
async fn without_trust_in_both_directions_nothing_is_asked_and_nobody_is_taken_for_stopped(
    #[case] wrong: Wrong,
    #[case] sentence: &str,
) {
    let (authority, stranger) = (Authority::new().unwrap(), Authority::new().unwrap());
    let serving = match wrong {
        Wrong::Authority => stranger.issue(&[MEMBERS]),
        Wrong::Name => authority.issue(&["headless.shop.svc.cluster.local", "127.0.0.1"]),
        Wrong::Expired => authority.issue_until(&[MEMBERS], 2020),
        Wrong::NoneOfOurs | Wrong::Ours | Wrong::Plain => authority.issue(&[MEMBERS]),
    };
    let own = match wrong {
        Wrong::NoneOfOurs => None,
        Wrong::Ours => Some(stranger.issue(&[]).unwrap()),
        _ => Some(authority.issue(&[]).unwrap()),
    };
    let acceptor = (wrong != Wrong::Plain).then(|| acceptor(&serving.unwrap(), &authority));
    let mut fixture = fixture(acceptor.as_ref(), Some(tls(&authority, own.as_ref())), None).await;
    fixture.cluster.pods[1].containers[0].is_running = false;
    let found = fixture.look().await;
    assert_eq!(
        found.trouble,
        [format!("broker-0 {sentence}"), format!("broker-1 {sentence}")]
    );
    assert!(found.views.iter().all(|view| view.lists.is_none()));
    assert_eq!(found.subject.is_stopped, Fact::Unknown);
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Unclear);
    assert!(fixture.members.iter().all(|member| member.heard().is_empty()));
}

#[tokio::test]
async fn a_member_that_nobody_listens_for_is_stopped_with_tls_too() {
    let authority = Authority::new().unwrap();
    let mut fixture = fixture(None, Some(tls(&authority, None)), None).await;
    fixture.cluster.pods[1].containers[0].is_running = false;
    fixture.cluster.pods[1].ip = fixture.cluster.pods[1].ip.map(crate::safety::next_to);
    assert_eq!(fixture.look().await.subject.is_stopped, Fact::Yes);
}

#[tokio::test]
async fn without_certificates_nobody_is_asked() {
    let fixture = fixture(None, None, None).await;
    let trouble = fixture.look().await.trouble;
    assert_eq!(trouble[0], "broker-0 is not asked, for the credential is missing");
    assert!(fixture.leaver().heard().is_empty());
}

/// A URL may have an address in other words, and whoever writes a `StatefulSet` chooses what its `serviceName` is.
#[rstest]
#[case::hexadecimal("0x7f000001")]
#[case::nothing("")]
#[case::another_port("etcd:80")]
#[tokio::test]
async fn a_server_name_that_is_none_leads_nowhere(#[case] service: &str) {
    let authority = Authority::new().unwrap();
    let mut fixture = fixture(None, Some(tls(&authority, None)), Some("$(service)")).await;
    fixture.cluster.service = service.to_owned();
    let sentence = "broker-0 is not asked, for what tls.serverName gives is no DNS name";
    assert_eq!(fixture.look().await.trouble[0], sentence);
}
