//! Generates the serving certificates and the service account signing key of a throwaway control plane.
//!
//! Each control plane has its own CA. Keys are elliptic, because an RSA key adds up to half a second to a Go server's
//! start. Not for production use.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose, date_time_ymd};
use rustls::ServerConfig;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The DNS name that the API server expects in the certificate of the aggregated metrics API ([`crate::metrics_api`]).
pub(crate) const METRICS_SERVICE: &str = "metrics.default.svc";

/// The DNS name at which pods reach a Prometheus that requires authentication ([`crate::auth_proxy`]).
pub(crate) const GUARDED_PROMETHEUS: &str = "prometheus.example.com";

/// The address at which a real node ([`crate::node`]) reaches the API server.
pub(crate) const NODE_ADDRESS: &str = "10.250.0.1";

/// The names and addresses in the control plane's serving certificate.
const SERVERS: [&str; 7] = [
    "127.0.0.1",
    "localhost",
    "kubernetes.default.svc",
    "10.96.0.1",
    NODE_ADDRESS,
    METRICS_SERVICE,
    GUARDED_PROMETHEUS,
];

/// An error while generating or writing certificates.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// The certificate or key could not be generated.
    #[error("failed to generate a certificate")]
    Generate(#[from] rcgen::Error),
    /// A file could not be written.
    #[error("failed to write a certificate")]
    Write(#[from] io::Error),
}

/// A CA for the servers and clients of a test.
#[derive(Debug)]
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: rcgen::Certificate,
}

/// A certificate that is valid for both servers and clients, with its private key.
#[derive(Debug, Clone)]
pub struct Issued {
    /// The certificate in PEM format, without the CA's.
    pub certificate: String,
    /// The private key in PEM format.
    pub key: String,
}

impl Authority {
    /// Creates a self-signed CA with a new key.
    pub fn new() -> Result<Self, CertificateError> {
        let key = KeyPair::generate()?;
        let parameters = authority_parameters()?;
        let certificate = parameters.self_signed(&key)?;
        let issuer = Issuer::new(parameters, key);
        Ok(Self { issuer, certificate })
    }

    /// Returns the CA certificate in PEM format.
    pub fn pem(&self) -> String {
        self.certificate.pem()
    }

    /// Issues a certificate for these DNS names and IP addresses.
    pub fn issue(&self, names: &[&str]) -> Result<Issued, CertificateError> {
        self.issue_until(names, 4000)
    }

    /// Issues a certificate for `names` that expires on 1 January of `year`.
    pub fn issue_until(&self, names: &[&str], year: i32) -> Result<Issued, CertificateError> {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut parameters = CertificateParams::new(names)?;
        parameters
            .distinguished_name
            .push(DnType::CommonName, "metricautoscaler testkit server");
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.not_after = date_time_ymd(year, 1, 1);
        let key = KeyPair::generate()?;
        Ok(Issued {
            certificate: parameters.signed_by(&key, &self.issuer)?.pem(),
            key: key.serialize_pem(),
        })
    }
}

/// The CA, serving certificate and token signing key of one control plane, as PEM files in one directory.
#[derive(Debug, Clone)]
pub struct Certificates {
    directory: PathBuf,
    authority_der: Vec<u8>,
    authority_pem: String,
}

impl Certificates {
    /// Writes a CA, a serving certificate for loopback and the in-cluster names, and a token signing key.
    pub fn generate(directory: &Path) -> Result<Self, CertificateError> {
        fs::create_dir_all(directory)?;
        let authority = Authority::new()?;
        let serving = authority.issue(&SERVERS)?;
        let signing_key = KeyPair::generate()?;

        let made = Self {
            directory: directory.to_owned(),
            authority_der: authority.certificate.der().to_vec(),
            authority_pem: authority.pem(),
        };
        fs::write(made.authority_file(), &made.authority_pem)?;
        fs::write(made.serving_file(), serving.certificate)?;
        fs::write(made.serving_key_file(), serving.key)?;
        fs::write(made.signing_key_file(), signing_key.serialize_pem())?;
        fs::write(made.signing_public_key_file(), signing_key.public_key_pem())?;
        Ok(made)
    }

    /// Rotates the key that signs service account tokens. Old tokens stay valid until
    /// [`Certificates::distrust_old_signing_keys`]. Servers pick up both changes at their next start.
    pub(crate) fn renew_signing_key(&self) -> Result<(), CertificateError> {
        let key = KeyPair::generate()?;
        let trusted = fs::read_to_string(self.signing_public_key_file())?;
        fs::write(self.signing_key_file(), key.serialize_pem())?;
        fs::write(self.signing_public_key_file(), key.public_key_pem() + &trusted)?;
        Ok(())
    }

    /// Removes all but the newest key from the trusted token signing keys.
    pub(crate) fn distrust_old_signing_keys(&self) -> Result<(), CertificateError> {
        const END: &str = "-----END PUBLIC KEY-----";
        let trusted = fs::read_to_string(self.signing_public_key_file())?;
        let newest = trusted.split_inclusive(END).next().unwrap_or_default();
        fs::write(self.signing_public_key_file(), format!("{newest}\n"))?;
        Ok(())
    }

    /// Returns the path of the CA certificate.
    pub fn authority_file(&self) -> PathBuf {
        self.directory.join("ca.crt")
    }

    /// Returns the CA certificate in DER format.
    pub fn authority_der(&self) -> &[u8] {
        &self.authority_der
    }

    /// Returns the CA certificate in PEM format.
    pub fn authority_pem(&self) -> &str {
        &self.authority_pem
    }

    /// Returns the path of the control plane's serving certificate.
    pub fn serving_file(&self) -> PathBuf {
        self.directory.join("serving.crt")
    }

    /// Returns the path of the serving certificate's private key.
    pub fn serving_key_file(&self) -> PathBuf {
        self.directory.join("serving.key")
    }

    /// Returns the path of the key that signs service account tokens.
    pub fn signing_key_file(&self) -> PathBuf {
        self.directory.join("service-account.key")
    }

    /// Returns the path of the public keys that verify service account tokens.
    pub fn signing_public_key_file(&self) -> PathBuf {
        self.directory.join("service-account.pub")
    }

    /// Returns a TLS configuration for testkit servers that the control plane or its clients connect to.
    pub(crate) fn server_config(&self) -> Arc<ServerConfig> {
        let certificate = CertificateDer::from_pem_file(self.serving_file());
        let key = PrivateKeyDer::from_pem_file(self.serving_key_file());
        #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring knows the default versions of TLS")
            .with_no_client_auth()
            .with_single_cert(
                vec![certificate.expect("the plane wrote its certificate")],
                key.expect("the plane wrote its key"),
            );
        Arc::new(config.expect("certificate and key were made together"))
    }
}

fn authority_parameters() -> Result<CertificateParams, rcgen::Error> {
    let mut parameters = CertificateParams::new(Vec::new())?;
    parameters
        .distinguished_name
        .push(DnType::CommonName, "metricautoscaler testkit");
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(parameters)
}
