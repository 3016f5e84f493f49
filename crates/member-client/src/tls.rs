//! Members over TLS: whom they must prove to be, what they are shown, and what is told of one that is not believed.
//!
//! Certificates are for names, and requests go to the IPs of pods. The name is only what a certificate must be for. It is never
//! looked up, or whoever answers for DNS would decide who gets the secret. There is no way to do without the proof.

use std::fmt;
use std::sync::Arc;

use reqwest::Url;
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer};
use rustls::{CertificateError, ClientConfig, RootCertStore};

/// The authorities that members are checked by, and the certificate that they are shown. Nothing shows its key.
#[derive(Clone)]
pub struct Tls(Arc<ClientConfig>);

/// Why certificates cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// Nobody would be trusted.
    #[error("it does not hold PEM certificates of authorities")]
    Authorities,
    /// Nothing could be shown.
    #[error("it and its key do not make a PEM certificate with a private key")]
    Certificate,
}

impl Tls {
    /// Of what PEM files hold: the authorities, and the certificate with its key. It takes a fraction of a millisecond, and may be
    /// made anew for each look.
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
        // Each connection proves anew whose it is.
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

/// Whether a certificate can be for it, and a URL has it as a name: `0x7f.1` would be an address, and be gone to.
pub(crate) fn is_server_name(name: &str) -> bool {
    let is_host = |url: Url| url.domain() == Some(name);
    DnsName::try_from(name).is_ok() && Url::parse(&format!("https://{name}")).is_ok_and(is_host)
}

/// Why a member is not believed, or does not believe us.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HandshakeFailure {
    /// The template gives no name that a certificate can be for.
    Nameless,
    /// Its certificate is of an authority that is not trusted.
    Authority,
    /// Its certificate is for another name.
    Name,
    /// Its certificate has expired.
    Expired,
    /// Its certificate is not valid yet.
    Early,
    /// There is something else with its certificate.
    Certificate,
    /// It ended the handshake.
    Ours,
    /// It does not speak TLS, or none that we do.
    NoTls,
}

impl fmt::Display for HandshakeFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flaw = match self {
            Self::Nameless => return formatter.write_str("is not asked, for what tls.serverName gives is no DNS name"),
            Self::Ours => return formatter.write_str("refuses the certificate of the operator, or misses one"),
            Self::NoTls => return formatter.write_str("does not speak TLS 1.2 or 1.3"),
            Self::Authority => "an authority issued it that is not in ca.crt",
            Self::Name => "it is for another name than tls.serverName",
            Self::Expired => "it has expired",
            Self::Early => "it is not valid yet",
            Self::Certificate => "it is not one for a server",
        };
        write!(formatter, "has a certificate that is not trusted: {flaw}")
    }
}

impl From<&rustls::Error> for HandshakeFailure {
    fn from(error: &rustls::Error) -> Self {
        match error {
            rustls::Error::InvalidCertificate(flaw) => match flaw {
                CertificateError::UnknownIssuer | CertificateError::BadSignature => Self::Authority,
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => Self::Name,
                CertificateError::Expired | CertificateError::ExpiredContext { .. } => Self::Expired,
                CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => Self::Early,
                _ => Self::Certificate,
            },
            rustls::Error::AlertReceived(_) => Self::Ours,
            _ => Self::NoTls,
        }
    }
}

/// Another part of the process may have chosen it already.
pub(crate) fn use_ring() {
    if CryptoProvider::get_default().is_none() {
        // Losing a race against another thread leaves a provider installed, which is all that is wanted.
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
    fn files_without_certificates_are_refused(#[case] content: &str) {
        let authority = Authority::new().unwrap();
        let own = authority.issue(&[]).unwrap();
        let (trusted, certificate, key) = (authority.pem(), own.certificate.as_bytes(), own.key.as_bytes());
        let refused = |authorities: &str, own| Tls::new(authorities.as_bytes(), Some(own)).unwrap_err();
        assert_eq!(refused(content, (certificate, key)), TlsError::Authorities);
        assert_eq!(refused(&trusted, (content.as_bytes(), key)), TlsError::Certificate);
        assert_eq!(
            refused(&trusted, (certificate, content.as_bytes())),
            TlsError::Certificate
        );
    }

    #[test]
    fn the_key_of_another_certificate_is_refused() {
        let authority = Authority::new().unwrap();
        let (one, another) = (authority.issue(&[]).unwrap(), authority.issue(&[]).unwrap());
        let own = (one.certificate.as_bytes(), another.key.as_bytes());
        let refused = Tls::new(authority.pem().as_bytes(), Some(own)).unwrap_err();
        assert_eq!(refused, TlsError::Certificate);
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
    fn a_server_name_is_a_name_and_nothing_else(#[case] name: &str, #[case] is_one: bool) {
        assert_eq!(is_server_name(name), is_one);
    }
}
