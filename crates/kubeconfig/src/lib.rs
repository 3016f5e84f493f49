//! Turns a kubeconfig into the configuration of a client, with the proxy that kubectl would use.
//!
//! This replaces kube's `Config::from_custom_kubeconfig`. Its choice of a proxy cannot be corrected afterwards, because
//! it fails on values of `NO_PROXY` that kubectl accepts, such as one with a trailing comma.
//! So when kube supports a new field of a kubeconfig's cluster, [`load`] must copy it too.

pub mod proxy;

use std::env;
use std::ffi::OsStr;

use kube::Config;
use kube::config::{ExecAuthCluster, Kubeconfig, KubeconfigError};

/// Merges the files in a value of `KUBECONFIG`. Like kubectl, skips missing ones. Returns `None` if none exists.
pub fn read_listed(list: &OsStr) -> Result<Option<Kubeconfig>, KubeconfigError> {
    let mut merged: Option<Kubeconfig> = None;
    for path in env::split_paths(list).filter(|path| path.exists()) {
        let mut file = Kubeconfig::read_from(path)?;
        // kubectl writes an unset context as "", which must not hide the context of a later file.
        file.current_context.take_if(|name| name.is_empty());
        merged = Some(merged.unwrap_or_default().merge(file)?);
    }
    Ok(merged)
}

/// Returns the configuration of the named context, or else of the current one.
pub fn load(kubeconfig: &Kubeconfig, context: Option<&str>) -> Result<Config, KubeconfigError> {
    let name = context
        .or(kubeconfig.current_context.as_deref())
        .ok_or(KubeconfigError::CurrentContextNotSet)?;
    let context = kubeconfig.contexts.iter().find(|named| named.name == name);
    let context = context
        .and_then(|named| named.context.as_ref())
        .ok_or_else(|| KubeconfigError::LoadContext(name.to_owned()))?;
    let cluster = kubeconfig.clusters.iter().find(|named| named.name == context.cluster);
    let cluster = cluster
        .and_then(|named| named.cluster.as_ref())
        .ok_or_else(|| KubeconfigError::LoadClusterOfContext(context.cluster.clone()))?;
    let user = kubeconfig
        .auth_infos
        .iter()
        .find(|named| Some(&named.name) == context.user.as_ref());

    let server = cluster.server.as_ref().ok_or(KubeconfigError::MissingClusterUrl)?;
    let mut config = Config::new(server.parse().map_err(KubeconfigError::ParseClusterUrl)?);
    if let Some(namespace) = &context.namespace {
        config.default_namespace.clone_from(namespace);
    }
    config.accept_invalid_certs = cluster.insecure_skip_tls_verify.unwrap_or_default();
    config.disable_compression = cluster.disable_compression.unwrap_or_default();
    config.tls_server_name.clone_from(&cluster.tls_server_name);
    config.proxy_url = match cluster.proxy_url.as_deref() {
        None | Some("") => proxy::from_environment(&config.cluster_url)?,
        Some(url) => Some(url.parse().map_err(KubeconfigError::ParseProxyUrl)?),
    };

    // This conversion reads the CA bundle from its file, or decodes it.
    let cluster = ExecAuthCluster::try_from(cluster)?;
    if let Some(bundle) = &cluster.certificate_authority_data {
        let blocks = pem::parse_many(bundle).map_err(KubeconfigError::ParseCertificates)?;
        let certificates = blocks.into_iter().filter(|block| block.tag() == "CERTIFICATE");
        config.root_cert = Some(certificates.map(pem::Pem::into_contents).collect());
    }
    config.auth_info = user.and_then(|named| named.auth_info.clone()).unwrap_or_default();
    if let Some(plugin) = &mut config.auth_info.exec
        && plugin.provide_cluster_info
    {
        plugin.cluster = Some(cluster);
    }
    Ok(config)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KUBECONFIG: &str = "
current-context: full
contexts:
- {name: bare, context: {cluster: bare}}
- {name: full, context: {cluster: full, user: me, namespace: shop}}
- {name: dangling, context: {cluster: absent}}
clusters:
- {name: bare, cluster: {server: 'https://localhost'}}
- name: full
  cluster:
    server: https://localhost:6443
    proxy-url: socks5://localhost:1080
    tls-server-name: kubernetes
    insecure-skip-tls-verify: true
    disable-compression: true
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCkFRSUQKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
users:
- {name: me, user: {exec: {command: login, provideClusterInfo: true}}}
";

    fn config(context: Option<&str>) -> Result<Config, KubeconfigError> {
        load(&Kubeconfig::from_yaml(KUBECONFIG)?, context)
    }

    #[test]
    fn current_context_provides_every_setting() {
        let config = config(None).unwrap();
        assert_eq!(config.cluster_url, "https://localhost:6443");
        assert_eq!(config.default_namespace, "shop");
        assert_eq!(config.proxy_url.unwrap(), "socks5://localhost:1080");
        assert_eq!(config.tls_server_name.unwrap(), "kubernetes");
        assert_eq!(config.root_cert.unwrap(), [[1, 2, 3]]);
        assert!(config.accept_invalid_certs && config.disable_compression);
        assert!(config.auth_info.exec.unwrap().cluster.is_some());
    }

    #[test]
    fn named_context_takes_nothing_from_the_current_one() {
        let config = config(Some("bare")).unwrap();
        assert_eq!(config.default_namespace, "default");
        assert_eq!((config.proxy_url, config.root_cert), (None, None));
        assert!(!config.accept_invalid_certs && config.auth_info.exec.is_none());
    }

    #[test]
    fn error_names_a_missing_context_or_cluster() {
        for context in ["absent", "dangling"] {
            assert!(config(Some(context)).unwrap_err().to_string().ends_with("absent"));
        }
    }
}
