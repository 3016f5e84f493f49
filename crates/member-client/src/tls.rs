//! TLS for requests to members: server verification, the client certificate, and messages for failed handshakes.
//!
//! Requests go to pod IPs, and the server name is used only to verify the certificate. The name is never resolved,
//! because the DNS server could then choose who receives the credential. Verification cannot be turned off.

use std::fmt;
use std::sync::Arc;

use reqwest::Url;
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer};
use rustls::{CertificateError, ClientConfig, RootCertStore};

/// The CAs that verify members, and the operator's client certificate. `Debug` output hides the key.
#[derive(Clone)]
pub struct Tls(Arc<ClientConfig>);

/// Why certificates cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// The CA file is empty or invalid.
    #[error("the file does not contain valid PEM CA certificates")]
    Authorities,
    /// The client certificate or its key is invalid, or they do not match.
    #[error("the client certificate or its private key is not valid PEM, or the two do not match")]
    Certificate,
}

impl Tls {
    /// Builds the configuration from PEM data: the CAs, and optionally a client certificate and its key. This takes
    /// less than a millisecond, so each membership check can rebuild the configuration.
    pub fn new(authorities: &[u8], own: Option<(&[u8], &[u8])>) -> Result<Self, TlsError> {
        let mut trusted = RootCertStore::empty();
        for authority in CertificateDer::pem_slice_iter(authorities) {
            let added = authority.map(|authority| trusted.add(authority));
            added.ok().and_then(Result::ok).ok_or(TlsError::Authorities)?;
        }
        if trusted.is_empty() {
            return Err(TlsError::Authorities);
        }
        use_ring();
        #[expect(deprecated, reason = "`use_ring` has installed the provider that it needs")]
        let config = ClientConfig::builder().with_root_certificates(trusted);
        let mut config = match own {
            Some((certificate, key)) => {
                let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(certificate).collect();
                let chain = chain.map_err(|_| TlsError::Certificate)?;
                let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| TlsError::Certificate)?;
                let config = config.with_client_auth_cert(chain, key);
                config.map_err(|_| TlsError::Certificate)?
            }
            None => config.with_no_client_auth(),
        };
        // Without session resumption, every connection verifies the member's certificate.
        config.resumption = Resumption::disabled();
        Ok(Self(Arc::new(config)))
    }

    pub(crate) fn config(&self) -> ClientConfig {
        (*self.0).clone()
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Tls")
    }
}

/// Returns whether `name` is a DNS name, and a URL parser does not mistake it for an IP address. For example, `0x7f.1`
/// would be parsed as an IP address, and the request would go to that address.
pub(crate) fn is_server_name(name: &str) -> bool {
    let is_host = |url: Url| url.domain() == Some(name);
    DnsName::try_from(name).is_ok() && Url::parse(&format!("https://{name}")).is_ok_and(is_host)
}

/// The reason why a TLS handshake with a member failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HandshakeFailure {
    /// `tls.serverName` does not render to a DNS name.
    InvalidServerName,
    /// The member's certificate was issued by an untrusted CA.
    UntrustedCa,
    /// The member's certificate does not match the server name.
    NameMismatch,
    /// The member's certificate has expired.
    Expired,
    /// The member's certificate is not valid yet.
    NotYetValid,
    /// The member's certificate is invalid for another reason.
    InvalidCertificate,
    /// The member aborted the handshake, usually because the operator's client certificate is missing or untrusted.
    ClientRejected,
    /// The member supports no TLS version that the operator supports.
    NoTls,
}

impl fmt::Display for HandshakeFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flaw = match self {
            Self::InvalidServerName => {
                return formatter.write_str("is not queried, because tls.serverName does not render to a DNS name");
            }
            Self::ClientRejected => {
                return formatter.write_str("rejects the operator's client certificate, or requires one");
            }
            Self::NoTls => return formatter.write_str("does not speak TLS 1.2 or 1.3"),
            Self::UntrustedCa => "its CA is not in ca.crt",
            Self::NameMismatch => "it does not match tls.serverName",
            Self::Expired => "it has expired",
            Self::NotYetValid => "it is not valid yet",
            Self::InvalidCertificate => "it is not a valid server certificate",
        };
        write!(formatter, "has a certificate that is not trusted: {flaw}")
    }
}

impl From<&rustls::Error> for HandshakeFailure {
    fn from(error: &rustls::Error) -> Self {
        match error {
            rustls::Error::InvalidCertificate(flaw) => match flaw {
                CertificateError::UnknownIssuer | CertificateError::BadSignature => Self::UntrustedCa,
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                    Self::NameMismatch
                }
                CertificateError::Expired | CertificateError::ExpiredContext { .. } => Self::Expired,
                CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => Self::NotYetValid,
                _ => Self::InvalidCertificate,
            },
            rustls::Error::AlertReceived(_) => Self::ClientRejected,
            _ => Self::NoTls,
        }
    }
}

/// Installs `ring` as the process-wide crypto provider, unless a provider is installed already.
pub(crate) fn use_ring() {
    if CryptoProvider::get_default().is_none() {
        // This fails only if another thread has just installed a provider, which is fine.
        #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
        let _ = ring::default_provider().install_default();
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_testkit::certificates::Authority;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::nothing("")]
    #[case::no_pem("not PEM")]
    #[case::no_certificate("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")]
    fn files_without_certificates_are_rejected(#[case] content: &str) {
        let authority = Authority::new().unwrap();
        let own = authority.issue(&[]).unwrap();
        let (trusted, certificate, key) = (authority.pem(), own.certificate.as_bytes(), own.key.as_bytes());
        let error = |authorities: &str, own| Tls::new(authorities.as_bytes(), Some(own)).unwrap_err();
        assert_eq!(error(content, (certificate, key)), TlsError::Authorities);
        assert_eq!(error(&trusted, (content.as_bytes(), key)), TlsError::Certificate);
        assert_eq!(
            error(&trusted, (certificate, content.as_bytes())),
            TlsError::Certificate
        );
    }

    #[test]
    fn key_of_another_certificate_is_rejected() {
        let authority = Authority::new().unwrap();
        let (one, another) = (authority.issue(&[]).unwrap(), authority.issue(&[]).unwrap());
        let own = (one.certificate.as_bytes(), another.key.as_bytes());
        let error = Tls::new(authority.pem().as_bytes(), Some(own)).unwrap_err();
        assert_eq!(error, TlsError::Certificate);
    }

    #[rstest]
    #[case("etcd-0.etcd.shop.svc.cluster.local", true)]
    #[case("x", true)]
    #[case("0x7f000001", false)]
    #[case("127.1", false)]
    #[case("::1", false)]
    #[case("etcd..svc", false)]
    #[case("*.etcd", false)]
    #[case("Etcd", false)]
    #[case("etcd/path", false)]
    #[case("user@etcd", false)]
    fn server_name_must_be_a_plain_dns_name(#[case] name: &str, #[case] is_one: bool) {
        assert_eq!(is_server_name(name), is_one);
    }
}
