//! Tests of TLS: the trusted CAs, the client certificate, and the rotation of both without a restart.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use autoscaler_core::{Evidence, FailureClass, Quantity, Reading};
use autoscaler_promql::{ClientCertificate, PlannedQuery, Prometheus, SourceConfig, SourceError};
use autoscaler_testkit::wait::DEADLINE;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use rustls::RootCertStore;
use rustls::crypto::ring;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ServerConfig, WebPkiClientVerifier};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;

/// A CA that issues certificates for 127.0.0.1.
struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: rcgen::Certificate,
}

struct Leaf {
    certificate: rcgen::Certificate,
    key: KeyPair,
}

impl Authority {
    fn new() -> Self {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let certificate = parameters.self_signed(&key).unwrap();
        Self {
            issuer: Issuer::new(parameters, key),
            certificate,
        }
    }

    fn issue(&self) -> Leaf {
        let key = KeyPair::generate().unwrap();
        let parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        let certificate = parameters.signed_by(&key, &self.issuer).unwrap();
        Leaf { certificate, key }
    }
}

impl Leaf {
    fn der(&self) -> CertificateDer<'static> {
        self.certificate.der().clone()
    }
}

/// A TLS server that requires a client certificate, and responds to every query with 42.
struct Server {
    port: u16,
    config: Arc<Mutex<Arc<ServerConfig>>>,
    shown: Arc<Mutex<Vec<CertificateDer<'static>>>>,
}

impl Server {
    async fn start(serving: &Leaf, clients: &Authority) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let config = Arc::new(Mutex::new(server_config(serving, clients)));
        let shown = Arc::default();
        let server = Self {
            port,
            config: Arc::clone(&config),
            shown: Arc::clone(&shown),
        };
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let config = Arc::clone(&config.lock().unwrap());
                tokio::spawn(serve(stream, config, Arc::clone(&shown)));
            }
        });
        server
    }

    fn shows(&self, serving: &Leaf, clients: &Authority) {
        *self.config.lock().unwrap() = server_config(serving, clients);
    }

    fn shown(&self) -> Vec<CertificateDer<'static>> {
        self.shown.lock().unwrap().clone()
    }
}

fn server_config(serving: &Leaf, clients: &Authority) -> Arc<ServerConfig> {
    #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
    let provider = Arc::new(ring::default_provider());
    let mut roots = RootCertStore::empty();
    roots.add(clients.certificate.der().clone()).unwrap();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider))
        .build()
        .unwrap();
    let key = PrivateKeyDer::try_from(serving.key.serialize_der()).unwrap();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap();
    Arc::new(
        config
            .with_client_cert_verifier(verifier)
            .with_single_cert(vec![serving.der()], key)
            .unwrap(),
    )
}

async fn serve(stream: TcpStream, config: Arc<ServerConfig>, shown: Arc<Mutex<Vec<CertificateDer<'static>>>>) {
    let Ok(mut stream) = TlsAcceptor::from(config).accept(stream).await else {
        return;
    };
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
    shown.lock().unwrap().extend(certificates);
    let _ = stream.read(&mut [0; 4096]).await;
    let body = r#"{"status":"success","data":{"resultType":"scalar","result":[1,"42"]}}"#;
    let head = format!(
        "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let _ = stream.write_all(format!("{head}{body}").as_bytes()).await;
    let _ = stream.shutdown().await;
}

/// The CA, certificate and key files of a client.
struct Files {
    directory: TempDir,
}

impl Files {
    fn new() -> Self {
        Self {
            directory: tempfile::tempdir().unwrap(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn trust(&self, ca: &Authority) {
        fs::write(self.path("ca.crt"), ca.certificate.pem()).unwrap();
    }

    fn show(&self, leaf: &Leaf) {
        fs::write(self.path("tls.crt"), leaf.certificate.pem()).unwrap();
        fs::write(self.path("tls.key"), leaf.key.serialize_pem()).unwrap();
    }

    fn config(&self, server: &Server) -> SourceConfig {
        SourceConfig {
            certificate_authority_file: Some(self.path("ca.crt")),
            client_certificate: Some(ClientCertificate {
                certificate_file: self.path("tls.crt"),
                key_file: self.path("tls.key"),
            }),
            ..SourceConfig::new(format!("https://127.0.0.1:{}", server.port))
        }
    }
}

/// Reads a query that is unique for each `number`, so that no cached response is used.
async fn read(prometheus: &Prometheus, number: u32) -> Reading {
    let deadline = Instant::now() + DEADLINE;
    prometheus
        .read(&PlannedQuery::new(&format!("m{number}"), None), deadline)
        .await
}

fn fresh_42() -> Reading {
    Reading::Fresh {
        value: Quantity::from_units(42),
        evidence: Evidence::Unprobed,
    }
}

#[track_caller]
fn assert_untrusted(reading: Reading) {
    let Reading::Failed(failure) = reading else {
        panic!("the query must fail: {reading:?}");
    };
    assert_eq!((failure.class, failure.status), (FailureClass::Unreachable, None));
    assert!(failure.detail.is_some_and(|detail| detail.contains("not trusted")));
}

#[tokio::test]
async fn source_signed_by_the_configured_ca_receives_the_client_certificate() {
    let (ca, files) = (Authority::new(), Files::new());
    let (serving, own) = (ca.issue(), ca.issue());
    let server = Server::start(&serving, &ca).await;
    files.trust(&ca);
    files.show(&own);
    let prometheus = Prometheus::new(files.config(&server)).unwrap();
    assert_eq!(read(&prometheus, 1).await, fresh_42());
    assert_eq!(server.shown(), [own.der()]);
}

#[tokio::test]
async fn source_signed_by_another_ca_is_unreachable_and_gets_no_certificate() {
    let (ca, other_ca, files) = (Authority::new(), Authority::new(), Files::new());
    let server = Server::start(&other_ca.issue(), &ca).await;
    files.trust(&ca);
    files.show(&ca.issue());
    let prometheus = Prometheus::new(files.config(&server)).unwrap();
    assert_untrusted(read(&prometheus, 1).await);
    assert_eq!(server.shown(), []);
}

/// `openssl req -x509` creates such a certificate.
#[tokio::test]
async fn source_that_serves_the_certificate_of_a_ca_gets_a_message_with_that_cause() {
    let (ca, files) = (Authority::new(), Files::new());
    let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let certificate = parameters.self_signed(&key).unwrap();
    fs::write(files.path("ca.crt"), certificate.pem()).unwrap();
    let server = Server::start(&Leaf { certificate, key }, &ca).await;
    files.show(&ca.issue());
    let reading = read(&Prometheus::new(files.config(&server)).unwrap(), 1).await;
    assert!(format!("{reading:?}").contains("CA:TRUE"), "{reading:?}");
}

#[tokio::test]
async fn rotated_ca_is_trusted_without_a_restart() {
    let (first, second, files) = (Authority::new(), Authority::new(), Files::new());
    let server = Server::start(&first.issue(), &first).await;
    files.trust(&first);
    files.show(&first.issue());
    let prometheus = Prometheus::new(files.config(&server)).unwrap();
    assert_eq!(read(&prometheus, 1).await, fresh_42());
    server.shows(&second.issue(), &first);
    assert_untrusted(read(&prometheus, 2).await);
    files.trust(&second);
    assert_eq!(read(&prometheus, 3).await, fresh_42());
}

#[tokio::test]
async fn rotated_client_certificate_is_used_once_its_key_is_rotated_too() {
    let (ca, files) = (Authority::new(), Files::new());
    let (old, new) = (ca.issue(), ca.issue());
    let server = Server::start(&ca.issue(), &ca).await;
    files.trust(&ca);
    files.show(&old);
    let prometheus = Prometheus::new(files.config(&server)).unwrap();
    assert_eq!(read(&prometheus, 1).await, fresh_42());
    fs::write(files.path("tls.crt"), new.certificate.pem()).unwrap();
    assert_eq!(read(&prometheus, 2).await, fresh_42());
    fs::write(files.path("tls.key"), new.key.serialize_pem()).unwrap();
    assert_eq!(read(&prometheus, 3).await, fresh_42());
    assert_eq!(server.shown(), [old.der(), old.der(), new.der()]);
}

#[tokio::test]
async fn creating_a_client_fails_if_the_ca_or_key_file_is_invalid() {
    let (ca, files) = (Authority::new(), Files::new());
    let server = Server::start(&ca.issue(), &ca).await;
    files.show(&ca.issue());
    for content in [
        "",
        "not PEM",
        "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
    ] {
        fs::write(files.path("ca.crt"), content).unwrap();
        let error = Prometheus::new(files.config(&server)).unwrap_err();
        assert!(
            matches!(error, SourceError::Content { .. } | SourceError::Client(_)),
            "{content}: {error}"
        );
    }
    files.trust(&ca);
    fs::write(files.path("tls.key"), "").unwrap();
    let error = Prometheus::new(files.config(&server)).unwrap_err();
    assert!(matches!(error, SourceError::Content { .. }), "{error}");
}
