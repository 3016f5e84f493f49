//! The HTTP clients of this crate and of the tests. They ignore the user's proxy variables.
//!
//! Connections are not pooled, except in a process with a single runtime. A pooled connection would belong to one
//! test's runtime and be dead in the next test.

use std::time::Duration;

use reqwest::{Certificate, Client, ClientBuilder, RequestBuilder};

/// The request timeout. It is shorter than the deadline of a wait, so that the wait can poll again.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Returns a client that trusts only the CA `authority` (DER). Without a CA it supports only plain HTTP.
pub(crate) fn client(authority: Option<&[u8]>) -> Client {
    build(Client::builder().pool_max_idle_per_host(0).timeout(TIMEOUT), authority)
}

/// Returns a plain HTTP client that pools connections, for a process with a single runtime.
pub fn pooled_client() -> Client {
    build(Client::builder().timeout(TIMEOUT), None)
}

/// Returns a [`pooled_client`] for requests that may take long.
pub fn client_without_timeout() -> Client {
    build(Client::builder(), None)
}

fn build(builder: ClientBuilder, authority: Option<&[u8]>) -> Client {
    install_crypto_provider();
    let authority = authority.map(|der| Certificate::from_der(der).expect("the authority was generated here"));
    builder
        .tls_certs_only(authority)
        .no_proxy()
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
