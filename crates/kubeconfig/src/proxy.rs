//! Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` as kubectl does.
//!
//! The matchers of kube and hyper-util both differ from kubectl's, in subdomains, ports and loopback addresses.

use std::env;
use std::net::IpAddr;

use http::Uri;
use ipnet::IpNet;
use kube::config::KubeconfigError;

/// Returns the proxy that the variables select for `server`.
pub fn from_environment(server: &Uri) -> Result<Option<Uri>, KubeconfigError> {
    if is_exempt(server) {
        return Ok(None);
    }
    let name = if is_plain_http(server) {
        "HTTP_PROXY"
    } else {
        "HTTPS_PROXY"
    };
    let Some(proxy) = variable(name) else {
        return Ok(None);
    };
    let scheme = if proxy.contains("://") { "" } else { "http://" };
    let url = format!("{scheme}{proxy}").parse();
    url.map(Some).map_err(KubeconfigError::ParseProxyUrl)
}

/// Returns whether `server` is a loopback address, or matches `NO_PROXY`.
pub fn is_exempt(server: &Uri) -> bool {
    is_exempt_by(server, &variable("NO_PROXY").unwrap_or_default())
}

/// Returns the value of a variable, or of its lowercase form. An empty variable counts as unset.
fn variable(name: &str) -> Option<String> {
    let values = [env::var(name), env::var(name.to_lowercase())];
    values.into_iter().flatten().find(|value| !value.is_empty())
}

fn is_plain_http(server: &Uri) -> bool {
    server.scheme_str() == Some("http")
}

fn is_exempt_by(server: &Uri, no_proxy: &str) -> bool {
    let host = server.host().unwrap_or_default().to_lowercase();
    if host == "localhost" || ip_address(&host).is_some_and(|address| address.is_loopback()) {
        return true;
    }
    let default_port = if is_plain_http(server) { 80 } else { 443 };
    let port = server.port_u16().unwrap_or(default_port);
    no_proxy
        .to_lowercase()
        .split(',')
        .any(|entry| matches(entry.trim(), &host, port))
}

/// Returns whether one entry of `NO_PROXY` matches. A name is never resolved, so it matches no address or network.
fn matches(entry: &str, host: &str, port: u16) -> bool {
    if entry == "*" {
        return true;
    }
    // An entry with another port keeps it, and so matches no host. The end of a bare IPv6 address is not a port.
    let pattern = match entry.strip_suffix(&format!(":{port}")) {
        Some(pattern) if ip_address(entry).is_none() => pattern,
        _ => entry,
    };
    if let Some(address) = ip_address(host) {
        return ip_address(pattern) == Some(address)
            || entry.parse().is_ok_and(|network: IpNet| network.contains(&address));
    }
    let is_below = |domain: &str| !domain.is_empty() && host.ends_with(&format!(".{domain}"));
    match pattern.strip_prefix("*.").or_else(|| pattern.strip_prefix('.')) {
        Some(domain) => is_below(domain),
        None => host == pattern || is_below(pattern),
    }
}

fn ip_address(host: &str) -> Option<IpAddr> {
    let address: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results are those of kubectl 1.36.
    #[test]
    fn no_proxy_exempts_the_same_servers_as_in_kubectl() {
        for (server, no_proxy, exempt) in [
            ("localhost", "", true),
            ("127.1.2.3:6443", "", true),
            ("[::1]:6443", "", true),
            ("api.corp.test", "*", true),
            ("api.corp.test", "other, *", true),
            ("api.corp.test", "api.corp.test", true),
            ("api.corp.test", "corp.test", true),
            ("api.corp.test", ".corp.test", true),
            ("api.corp.test", "*.corp.test", true),
            ("api.corp.test", ",a b, CORP.test ,", true),
            ("api.corp.test", "corp.test:443", true),
            ("api.corp.test", "", false),
            ("api.corp.test", "corp.test:6443", false),
            ("api.corp.test", "orp.test", false),
            ("api.corp.test", "*corp.test", false),
            ("api.corp.test", ".api.corp.test", false),
            ("api.corp.test", "https://api.corp.test", false),
            ("api.corp.test", "192.0.2.0/24", false),
            ("api.corp.test.", ",", false),
            ("192.0.2.7:6443", "*", true),
            ("192.0.2.7:6443", "192.0.2.7", true),
            ("192.0.2.7:6443", "192.0.2.7:6443", true),
            ("192.0.2.7:6443", "192.0.2.1/24", true),
            ("192.0.2.7:6443", "192.0.2.7:443", false),
            ("192.0.2.7:6443", "192.0.2.8/29", false),
            ("192.0.2.7:6443", "192.0.2.*", false),
            ("192.0.2.7:6443", ".2.7", false),
            ("[2001:db8::443]", "2001:db8::443", true),
            ("[2001:db8::443]", "[2001:db8::443]:443", true),
            ("[2001:db8::443]", "2001:db8::/32", true),
            ("[2001:db8::443]", "2001:db8::443:443", false),
        ] {
            let url = format!("https://{server}").parse().unwrap();
            assert_eq!(is_exempt_by(&url, no_proxy), exempt, "{server} with {no_proxy}");
        }
    }
}
