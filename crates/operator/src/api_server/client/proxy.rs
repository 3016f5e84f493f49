//! Connects to the API server directly, or through the proxy of the configuration.
//!
//! Only a configuration from a kubeconfig has a proxy. The in-cluster one ignores the proxy variables, because clusters
//! inject them into pods for Internet access, and such a proxy cannot reach the API server's Service.

use http::Uri;
use hyper_rustls::MaybeHttpsStream;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioIo;
use kube::Config;
use kube::client::ConfigExt;
use tokio::net::TcpStream;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceExt};

/// A connector whose streams lead to the API server. A stream has TLS only if the proxy itself requires it.
type Connector = BoxCloneSyncService<Uri, MaybeHttpsStream<TokioIo<TcpStream>>, BoxError>;

pub(super) fn connector(config: &Config, tcp: HttpConnector) -> kube::Result<Connector> {
    let Some(url) = &config.proxy_url else {
        return Ok(Connector::new(
            tcp.map_response(MaybeHttpsStream::Http).map_err(BoxError::from),
        ));
    };
    // The message omits the URL, because it may contain a password.
    let unsupported = || kube::Error::Service("the proxy's URL must begin with http://, https:// or socks5://".into());
    // The matcher only separates the credentials from the address.
    let matcher = Matcher::builder().all(url.to_string()).build_lossy();
    let proxy = matcher.intercept(&config.cluster_url).ok_or_else(unsupported)?;
    let address = proxy.uri().clone();
    tracing::info!(proxy = %address, "connecting to the API server through a proxy");
    match address.scheme_str() {
        Some("http" | "https") => {
            let mut tunnel = Tunnel::new(address, config.rustls_https_connector_with_connector(tcp)?);
            if let Some(credentials) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(credentials.clone());
            }
            Ok(Connector::new(tunnel.map_err(BoxError::from)))
        }
        Some("socks5" | "socks5h") => {
            let mut socks = SocksV5::new(address, tcp);
            if let Some((user, password)) = proxy.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            Ok(Connector::new(
                socks.map_response(MaybeHttpsStream::Http).map_err(BoxError::from),
            ))
        }
        _ => Err(unsupported()),
    }
}
