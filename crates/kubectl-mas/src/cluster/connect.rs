//! Creates the client of the API server from the kubeconfig and kubectl's connection flags.

use std::env;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use autoscaler_kubeconfig::proxy;
use kube::client::{Body, ConfigExt};
use kube::config::Kubeconfig;
use kube::{Client, Config};
use tower::Layer;

use crate::time;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct Flags {
    /// The namespace to use [default: the namespace of the context]
    #[arg(short, long, global = true)]
    pub(super) namespace: Option<String>,
    /// The kubeconfig context to use [default: the current context]
    #[arg(long, global = true)]
    pub(super) context: Option<String>,
    /// The kubeconfig file to use [default: $KUBECONFIG or ~/.kube/config]
    #[arg(long, global = true)]
    pub(super) kubeconfig: Option<PathBuf>,
    /// The user or service account to impersonate
    #[arg(long = "as", global = true, value_name = "USER")]
    user: Option<String>,
    /// A group to impersonate. Can be repeated
    #[arg(long = "as-group", global = true, value_name = "GROUP", requires = "user")]
    groups: Vec<String>,
    /// The timeout of one request to the API server, or 0 for none
    #[arg(long, global = true, default_value = "30s", value_parser = timeout, value_name = "DURATION")]
    pub(super) request_timeout: Duration,
}

impl Flags {
    pub(super) fn config(&self) -> Result<Config> {
        // kube repeats the cause in each error of the chain, so keep only the outermost.
        let mut config = self
            .read()
            .map_err(|error| anyhow!("failed to read the kubeconfig: {error}"))?;
        if self.user.is_some() {
            config.auth_info.impersonate.clone_from(&self.user);
            config.auth_info.impersonate_groups = Some(self.groups.clone());
        }
        if let Some(namespace) = &self.namespace {
            config.default_namespace.clone_from(namespace);
        }
        // kube would retry for minutes when the service proxy reports a Service without pods.
        config.default_retry = false;
        Ok(config)
    }

    fn read(&self) -> Result<Config> {
        let load = |kubeconfig| autoscaler_kubeconfig::load(&kubeconfig, self.context.as_deref());
        if let Some(listed) = self.listed_kubeconfig()? {
            return Ok(load(listed)?);
        }
        let default = Kubeconfig::read().and_then(load);
        if default.is_err()
            && self.context.is_none()
            && let Ok(mut config) = Config::incluster()
        {
            config.proxy_url = proxy::from_environment(&config.cluster_url)?;
            return Ok(config);
        }
        Ok(default?)
    }

    /// Reads the kubeconfig, if there is one.
    pub(super) fn kubeconfig(&self) -> Result<Option<Kubeconfig>> {
        Ok(self.listed_kubeconfig()?.or_else(|| Kubeconfig::read().ok()))
    }

    /// Reads the files that `--kubeconfig` or `KUBECONFIG` names.
    fn listed_kubeconfig(&self) -> Result<Option<Kubeconfig>> {
        Ok(match &self.kubeconfig {
            Some(path) => Some(Kubeconfig::read_from(path)?),
            None => autoscaler_kubeconfig::read_listed(&env::var_os("KUBECONFIG").unwrap_or_default())?,
        })
    }
}

/// Creates the client. `Client::try_from` alone would run a credential plugin three times, and each run can be slow or
/// ask the user to log in.
pub(super) fn client(mut config: Config) -> Result<Client> {
    let Some(program) = config.auth_info.exec.as_ref().and_then(|exec| exec.command.clone()) else {
        return Ok(Client::try_from(config)?);
    };
    let failed = |error| {
        anyhow!(
            "the credential plugin {program} in the kubeconfig failed: {}",
            root_cause(&error)
        )
    };
    // A plugin that returns a client certificate has no layer, because the certificate belongs to the TLS settings.
    let Some(credentials) = config.auth_layer().map_err(failed)? else {
        return Ok(Client::try_from(config)?);
    };
    config.auth_info.exec = None;
    let (namespace, anonymous) = (config.default_namespace.clone(), Client::try_from(config)?);
    let send = tower::service_fn(move |request: http::Request<Body>| {
        let client = anonymous.clone();
        async move { client.send(request).await.map_err(tower::BoxError::from) }
    });
    Ok(Client::new(credentials.layer(send), namespace))
}

pub(crate) fn root_cause(error: &kube::Error) -> String {
    anyhow::Chain::new(error).last().map_or_default(ToString::to_string)
}

/// Parses a timeout as kubectl does: a number without a unit means seconds.
fn timeout(text: &str) -> Result<Duration> {
    let seconds = text.trim().parse().ok().map(Duration::from_secs);
    let timeout = seconds.or_else(|| Some(time::duration(text).ok()?.unsigned_abs()));
    let timeout = timeout.context("write a duration such as 30s, or 0 for no timeout")?;
    Ok(if timeout.is_zero() { Duration::MAX } else { timeout })
}
