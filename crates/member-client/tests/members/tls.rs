//! Tests TLS to members: certificate verification, the address that requests go to, and the messages for failed
//! handshakes.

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

use crate::cluster::{TestCluster, has_error};

/// A wildcard name that matches every pod of the fixture.
const MEMBERS: &str = "*.headless.shop.svc.cluster.local";
const LIST: &str = "POST /v3/cluster/member/list";

/// Returns an acceptor that presents `serving`, and requires a client certificate from the CA `clients`.
fn acceptor(serving: &Issued, clients: &Authority) -> TlsAcceptor {
    #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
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

/// Starts two mock etcd members, with a profile that requires TLS. The last member leaves.
async fn fixture(acceptor: Option<&TlsAcceptor>, tls: Option<Tls>, server_name: Option<&str>) -> TestCluster {
    let mut fixture = TestCluster::serving("etcd", 2, acceptor).await;
    let mut spec = fixture.profile.spec().clone();
    spec.member.tls = Some(TlsRule {
        name: "etcd-client".to_owned(),
        server_name: server_name.map(str::to_owned),
    });
    fixture.profile = Compiled::compile(&spec).unwrap();
    fixture.cluster.tls = tls;
    fixture.all_respond(
        LIST,
        &json!({"members": [{"ID": "1", "name": "broker-0"}, {"ID": "2", "name": "broker-1"}]}),
    );
    fixture.all_respond("POST /v3/cluster/member/remove", &json!({}));
    fixture.all_respond("GET /health", &json!({"health": "true"}));
    fixture
}

#[tokio::test(start_paused = true)]
async fn member_with_a_valid_certificate_receives_requests_at_its_pod_ip() {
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

/// A TLS misconfiguration between a member and the operator.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Misconfiguration {
    Authority,
    Name,
    Expired,
    NoClientCertificate,
    UntrustedClient,
    Plain,
}

#[rstest]
#[case::untrusted_ca(Misconfiguration::Authority, "ca.crt")]
#[case::wrong_name(Misconfiguration::Name, "tls.serverName")]
#[case::expired(Misconfiguration::Expired, "expired")]
#[case::no_client_certificate(Misconfiguration::NoClientCertificate, "client certificate")]
#[case::untrusted_client_certificate(Misconfiguration::UntrustedClient, "client certificate")]
#[case::plain_http(Misconfiguration::Plain, "TLS 1.2 or 1.3")]
#[tokio::test(start_paused = true)]
async fn member_whose_handshake_fails_gets_no_request_and_does_not_count_as_stopped(
    #[case] wrong: Misconfiguration,
    #[case] term: &str,
) {
    let (authority, stranger) = (Authority::new().unwrap(), Authority::new().unwrap());
    let serving = match wrong {
        Misconfiguration::Authority => stranger.issue(&[MEMBERS]),
        Misconfiguration::Name => authority.issue(&["headless.shop.svc.cluster.local", "127.0.0.1"]),
        Misconfiguration::Expired => authority.issue_until(&[MEMBERS], 2020),
        Misconfiguration::NoClientCertificate | Misconfiguration::UntrustedClient | Misconfiguration::Plain => {
            authority.issue(&[MEMBERS])
        }
    };
    let own = match wrong {
        Misconfiguration::NoClientCertificate => None,
        Misconfiguration::UntrustedClient => Some(stranger.issue(&[]).unwrap()),
        _ => Some(authority.issue(&[]).unwrap()),
    };
    let acceptor = (wrong != Misconfiguration::Plain).then(|| acceptor(&serving.unwrap(), &authority));
    let mut fixture = fixture(acceptor.as_ref(), Some(tls(&authority, own.as_ref())), None).await;
    fixture.cluster.pods[1].containers[0].is_running = false;
    let found = fixture.look().await;
    assert_eq!(found.trouble.len(), 2, "{:?}", found.trouble);
    assert!(
        has_error(&found, "broker-0", term) && has_error(&found, "broker-1", term),
        "{:?}",
        found.trouble
    );
    assert!(found.views.iter().all(|view| view.lists.is_none()));
    assert_eq!(found.subject.is_stopped, Fact::Unknown);
    assert_eq!(fixture.act(Effect::Drain(0)).await, Reply::Unclear);
    assert!(fixture.members.iter().all(|member| member.received().is_empty()));
}

#[tokio::test(start_paused = true)]
async fn member_with_a_closed_port_counts_as_stopped_when_tls_is_used() {
    let authority = Authority::new().unwrap();
    let mut fixture = fixture(None, Some(tls(&authority, None)), None).await;
    fixture.cluster.pods[1].containers[0].is_running = false;
    fixture.cluster.pods[1].ip = fixture.cluster.pods[1].ip.map(crate::safety::unused_ip_near);
    assert_eq!(fixture.look().await.subject.is_stopped, Fact::Yes);
}

#[tokio::test(start_paused = true)]
async fn missing_certificates_block_all_requests() {
    let fixture = fixture(None, None, None).await;
    let found = fixture.look().await;
    assert!(has_error(&found, "broker-0", "credential"), "{:?}", found.trouble);
    assert!(fixture.leaver().received().is_empty());
}

/// The author of a `StatefulSet` controls `serviceName`, and could choose a value that a URL parser treats as an
/// address.
#[rstest]
#[case::hexadecimal("0x7f000001")]
#[case::nothing("")]
#[case::another_port("etcd:80")]
#[tokio::test(start_paused = true)]
async fn invalid_server_name_blocks_the_request(#[case] service: &str) {
    let authority = Authority::new().unwrap();
    let mut fixture = fixture(None, Some(tls(&authority, None)), Some("$(service)")).await;
    fixture.cluster.service = service.to_owned();
    let found = fixture.look().await;
    assert!(has_error(&found, "broker-0", "DNS name"), "{:?}", found.trouble);
}
