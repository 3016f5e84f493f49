//! Says why a request got no response. It never quotes the error, which can contain the URL and its parameters.

use std::error::Error;
use std::{io, iter};

use autoscaler_core::{Failure, FailureClass};
use rustls::CertificateError;

/// Classifies a request that got no response. A connection that was closed early also counts as unreachable.
pub(super) fn not_sent(error: Option<&reqwest::Error>) -> Failure {
    if error.is_some_and(|error| error.is_timeout() && !error.is_connect()) {
        return Failure::of(FailureClass::Timeout);
    }
    let class = FailureClass::Unreachable;
    Failure::of(class).because(error.and_then(why).unwrap_or(class.describe()))
}

fn why(error: &reqwest::Error) -> Option<&'static str> {
    if error.is_dns() {
        return Some("the source's host name is unknown");
    }
    if error.is_timeout() {
        return Some("the source did not accept the connection in time");
    }
    iter::successors(error.source(), |outer| cause(*outer)).find_map(|inner| {
        if let Some(tls) = inner.downcast_ref() {
            return Some(tls_problem(tls));
        }
        match inner.downcast_ref::<io::Error>()?.kind() {
            io::ErrorKind::ConnectionRefused => Some("the source refused the connection"),
            io::ErrorKind::UnexpectedEof if error.is_connect() => {
                Some("the source closed the connection during the TLS handshake")
            }
            _ => None,
        }
    })
}

/// Returns the next error of a chain. `io::Error::source` would skip the error that it wraps.
fn cause<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a (dyn Error + 'static)> {
    match error.downcast_ref().and_then(io::Error::get_ref) {
        Some(wrapped) => Some(wrapped),
        None => error.source(),
    }
}

fn tls_problem(error: &rustls::Error) -> &'static str {
    match error {
        rustls::Error::InvalidCertificate(flaw) => match flaw {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                "the TLS certificate of the source has expired"
            }
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                "the TLS certificate of the source is not valid for the host in its URL"
            }
            CertificateError::Other(other) if other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) => {
                "the TLS certificate of the source is that of a CA (CA:TRUE): give the source one with CA:FALSE"
            }
            _ => "the TLS certificate of the source is not trusted: configure the CA file of its issuer",
        },
        rustls::Error::InvalidMessage(_) => "the source does not respond with TLS, so its URL may need http://",
        _ => "the TLS handshake failed, so the source may need a valid client certificate",
    }
}
