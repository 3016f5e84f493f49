//! The HTTP client and credentials of a source. They are rebuilt when a credential file changes, and after many
//! large responses.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use reqwest::header::{AUTHORIZATION, HeaderName, HeaderValue};
use reqwest::{Certificate, Identity, redirect};
use rustls::crypto::{CryptoProvider, ring};

use super::config::Settings;
use super::files::{self, Stamp};
use super::{ClientCertificate, SourceError};
use crate::user_input;

/// The idle timeout of a connection. It is longer than the usual interval, so that the next evaluation can reuse the
/// connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);
/// The TCP keep-alive time, which detects a dead peer even on an idle connection.
const KEEP_ALIVE: Duration = Duration::from_secs(30);
/// The sizes of a connection's read buffer that matter. hyper grows it to fit a response, and never shrinks it.
const READ_BUFFER: Range<usize> = (64 << 10)..(400 << 10);
/// The growth of the read buffers at which the connections are replaced. Otherwise 512 of them could keep 200 MiB.
const MAX_BUFFER_GROWTH: usize = 32 << 20;

/// An HTTP client with one version of the credentials.
pub(super) struct Connection {
    pub(super) client: prometheus_http_query::Client,
    pub(super) credentials: Vec<(HeaderName, HeaderValue)>,
    /// The versions of the files that this connection was built from, in the order of [`Settings::files`].
    stamps: Vec<Option<Stamp>>,
    /// The most by which responses can have grown the read buffers, in bytes.
    buffer_growth: AtomicUsize,
}

/// The holder of the current connection, which replaces it when a credential file changes.
pub(super) struct Connections(Mutex<State>);

struct State {
    current: Arc<Connection>,
    /// The file versions that last failed to load. They are not retried or logged again.
    failed: Option<Vec<Option<Stamp>>>,
}

impl std::fmt::Debug for Connections {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Connections").finish_non_exhaustive()
    }
}

impl Connections {
    pub(super) fn open(settings: &Settings) -> Result<Self, SourceError> {
        let current = Arc::new(Connection::open(settings)?);
        Ok(Self(Mutex::new(State { current, failed: None })))
    }

    /// Returns the connection for the current files. If they are unusable, for example halfway through a rotation,
    /// returns the last working connection.
    pub(super) fn current(&self, settings: &Settings) -> Arc<Connection> {
        let stamps = stamps(settings);
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let has_room = state.current.buffer_growth.load(Ordering::Relaxed) < MAX_BUFFER_GROWTH;
        if state.current.stamps == stamps && has_room || state.failed.as_ref() == Some(&stamps) {
            return Arc::clone(&state.current);
        }
        match Connection::open(settings) {
            Ok(connection) => {
                *state = State {
                    current: Arc::new(connection),
                    failed: None,
                }
            }
            Err(error) => {
                tracing::warn!(%error, "the changed credentials of the source are unusable; keeping the previous ones");
                state.failed = Some(stamps);
            }
        }
        Arc::clone(&state.current)
    }
}

impl Connection {
    fn open(settings: &Settings) -> Result<Self, SourceError> {
        // Record the file versions before reading the files. If a file changes in between, the next request detects
        // that.
        let stamps = stamps(settings);
        let client = http_client(settings)?;
        let client =
            prometheus_http_query::Client::from(client, settings.url.as_str()).map_err(|_| SourceError::Url {
                reason: "it is not a base URL",
            })?;
        let token = settings
            .bearer_token_file
            .iter()
            .map(|path| Ok((AUTHORIZATION, bearer(path)?)));
        let headers = settings
            .header_files
            .iter()
            .map(|(name, path)| Ok((name.clone(), secret(name, path)?)));
        Ok(Self {
            client,
            credentials: token.chain(headers).collect::<Result<_, SourceError>>()?,
            stamps,
            buffer_growth: AtomicUsize::new(0),
        })
    }

    /// Records that a response of this size was read.
    pub(super) fn has_read(&self, bytes: usize) {
        let growth = bytes.min(READ_BUFFER.end).saturating_sub(READ_BUFFER.start);
        self.buffer_growth.fetch_add(growth, Ordering::Relaxed);
    }
}

fn stamps(settings: &Settings) -> Vec<Option<Stamp>> {
    settings.files().map(|path| Stamp::new(path)).collect()
}

fn http_client(settings: &Settings) -> Result<reqwest::Client, SourceError> {
    match &settings.certificate_authority_file {
        Some(path) => client_with_cas(Some(ca_certificates(path)?), settings),
        // Fall back to the built-in CAs, because the container image has no system CAs.
        None if settings.is_encrypted() => {
            client_with_cas(None, settings).or_else(|_| client_with_cas(Some(built_in_cas()), settings))
        }
        None => client_with_cas(Some(Vec::new()), settings),
    }
}

/// Returns Mozilla's root CAs. They are compiled in, so they do not depend on the build machine, and appear in the
/// image's bill of materials.
fn built_in_cas() -> Vec<Certificate> {
    let all = webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter();
    all.filter_map(|der| Certificate::from_der(der).ok()).collect()
}

/// Builds a client that trusts these CAs, or the system's if `None`. It uses HTTP/1.1, with one connection for each
/// request in flight, so that a stalled connection does not stall the other requests.
fn client_with_cas(
    ca_certificates: Option<Vec<Certificate>>,
    settings: &Settings,
) -> Result<reqwest::Client, SourceError> {
    use_ring();
    let mut client = reqwest::Client::builder()
        .http1_only()
        .redirect(redirect::Policy::none())
        .connect_timeout(settings.connect_timeout)
        .pool_idle_timeout(IDLE_TIMEOUT)
        .pool_max_idle_per_host(*settings.concurrency.end() as usize)
        .tcp_keepalive(KEEP_ALIVE);
    if !settings.uses_proxy_variables {
        client = client.no_proxy();
    }
    if let Some(ca_certificates) = ca_certificates {
        client = client.tls_certs_only(ca_certificates);
    }
    if let Some(certificate) = &settings.client_certificate {
        client = client.identity(identity(certificate)?);
    }
    client.build().map_err(|error| SourceError::Client(error.without_url()))
}

/// Installs `ring` as the crypto provider, unless one is installed already. A second provider in the process makes kube
/// panic at startup.
fn use_ring() {
    if CryptoProvider::get_default().is_none() {
        // An error only means that another thread has just installed a provider, which is fine.
        #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
        let _ = ring::default_provider().install_default();
    }
}

fn ca_certificates(path: &Path) -> Result<Vec<Certificate>, SourceError> {
    let reject = |reason| unusable(path, reason);
    let certificates =
        Certificate::from_pem_bundle(pem(path)?.as_bytes()).map_err(|_| reject("it does not hold PEM certificates"))?;
    if certificates.is_empty() {
        return Err(reject("it holds no certificate"));
    }
    Ok(certificates)
}

fn identity(
    ClientCertificate {
        certificate_file,
        key_file,
    }: &ClientCertificate,
) -> Result<Identity, SourceError> {
    let both = pem(certificate_file)? + &pem(key_file)?;
    let reason = "it must hold a PEM certificate, and the key file must hold a PEM private key";
    Identity::from_pem(both.as_bytes()).map_err(|_| unusable(certificate_file, reason))
}

fn bearer(path: &Path) -> Result<HeaderValue, SourceError> {
    let token = user_input::token(&read(path)?).map_err(|reason| unusable(path, reason))?;
    let value = HeaderValue::try_from(format!("Bearer {token}"));
    let mut value = value.map_err(|_| unusable(path, "it does not hold a token"))?;
    value.set_sensitive(true);
    Ok(value)
}

fn secret(name: &HeaderName, path: &Path) -> Result<HeaderValue, SourceError> {
    let value = user_input::credential(name.as_str(), &read(path)?).map_err(|reason| unusable(path, reason))?;
    let value = HeaderValue::try_from(value).ok().filter(|value| !value.is_empty());
    let mut value = value.ok_or_else(|| unusable(path, "it does not hold the value of a header, on one line"))?;
    value.set_sensitive(true);
    Ok(value)
}

fn pem(path: &Path) -> Result<String, SourceError> {
    user_input::pem(&read(path)?).map_err(|reason| unusable(path, reason))
}

fn unusable(path: &Path, reason: &'static str) -> SourceError {
    SourceError::Content {
        path: path.to_owned(),
        reason,
    }
}

fn read(path: &Path) -> Result<Vec<u8>, SourceError> {
    files::read(path).map_err(|source| SourceError::Read {
        path: path.to_owned(),
        source,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SourceConfig;

    #[test]
    fn client_can_be_built_with_all_built_in_cas() {
        let public = built_in_cas();
        assert!(public.len() > 100, "{}", public.len());
        let settings = Settings::new(SourceConfig::new("https://127.0.0.1")).unwrap();
        client_with_cas(Some(public), &settings).unwrap();
    }
}
