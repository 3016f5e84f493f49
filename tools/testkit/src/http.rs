//! The HTTP client that this crate uses for readiness probes and PromQL.
//!
//! Connections are not pooled, except in a process with a single runtime. A pooled connection would belong to one
//! test's runtime and be dead in the next test.

use std::time::Duration;

use reqwest::{Certificate, Client, RequestBuilder};

/// The request timeout. A loopback server either responds quickly or is not ready.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns a client that trusts only the CA `authority` (DER). Without a CA it supports only plain HTTP.
pub(crate) fn client(authority: Option<&[u8]>) -> Client {
    with_pool_size(0, authority)
}

/// Returns a plain HTTP client that pools connections, for a process with a single runtime.
pub fn pooled_client() -> Client {
    with_pool_size(usize::MAX, None)
}

fn with_pool_size(idle: usize, authority: Option<&[u8]>) -> Client {
    install_crypto_provider();
    let authority = authority.map(|der| Certificate::from_der(der).expect("the authority was generated here"));
    Client::builder()
        .tls_certs_only(authority)
        .no_proxy()
        .pool_max_idle_per_host(idle)
        .timeout(TIMEOUT)
        .build()
        .expect("a client without system certificates can always be built")
}

/// Installs ring as the process's TLS provider unless one is installed, because kube panics if the choice is ambiguous.
pub fn install_crypto_provider() {
    #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
    let _ = rustls::crypto::ring::default_provider().install_default();
}

/// Sends the request and returns the body of a 2xx response. Otherwise returns the status and body, or the error.
pub async fn answer(request: RequestBuilder) -> Result<String, String> {
    let response = request.send().await.map_err(|error| error.to_string())?;
    let status = response.status();
    let body = response.text().await.map_err(|error| error.to_string())?;
    if status.is_success() {
        Ok(body)
    } else {
        Err(format!("{status}: {body}"))
    }
}
