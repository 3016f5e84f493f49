//! Autoscalers from the cluster that kubectl would ask. Untyped, so that one which is malformed does not hide the others.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use autoscaler_api::MetricAutoscaler;
use kube::api::ListParams;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::{ApiResource, DynamicObject};
use kube::{Api, Client, Config};
use tokio::time::timeout;

/// For one request.
const DEADLINE: Duration = Duration::from_secs(30);

/// As kubectl's `--chunk-size`.
const PAGE: u32 = 500;

#[derive(Debug, clap::Args)]
pub(crate) struct Cluster {
    /// The namespace, instead of that of the context
    #[arg(short, long, global = true)]
    namespace: Option<String>,
    /// The context of the kubeconfig, instead of the current one
    #[arg(long, global = true)]
    context: Option<String>,
    /// The kubeconfig, instead of $KUBECONFIG or ~/.kube/config
    #[arg(long, global = true)]
    kubeconfig: Option<PathBuf>,
}

impl Cluster {
    /// `name` may be as `kubectl get -o name` prints it.
    pub(crate) async fn get(&self, name: &str) -> Result<DynamicObject> {
        let name = name.rsplit('/').next().unwrap_or(name);
        answer(self.api(false).await?.get(name)).await
    }

    /// What is kept of each, by namespace and name.
    pub(crate) async fn list<T>(&self, all_namespaces: bool, keep: fn(&DynamicObject) -> T) -> Result<Vec<T>> {
        let (api, mut kept) = (self.api(all_namespaces).await?, Vec::new());
        let mut parameters = ListParams::default().limit(PAGE);
        loop {
            let page = answer(api.list(&parameters)).await?;
            kept.extend(page.items.iter().map(keep));
            match page.metadata.continue_.filter(|token| !token.is_empty()) {
                Some(token) => parameters = parameters.continue_token(&token),
                None => return Ok(kept),
            }
        }
    }

    async fn api(&self, all_namespaces: bool) -> Result<Api<DynamicObject>> {
        let config = self.config().await.context("failed to read the kubeconfig")?;
        let namespace = self.namespace.as_ref().unwrap_or(&config.default_namespace).clone();
        let (client, resource) = (Client::try_from(config)?, ApiResource::erase::<MetricAutoscaler>(&()));
        Ok(if all_namespaces {
            Api::all_with(client, &resource)
        } else {
            Api::namespaced_with(client, &namespace, &resource)
        })
    }

    async fn config(&self) -> Result<Config> {
        let options = KubeConfigOptions {
            context: self.context.clone(),
            ..KubeConfigOptions::default()
        };
        Ok(match (&self.kubeconfig, &self.context) {
            (Some(path), _) => Config::from_custom_kubeconfig(Kubeconfig::read_from(path)?, &options).await?,
            (None, Some(_)) => Config::from_kubeconfig(&options).await?,
            (None, None) => Config::infer().await?,
        })
    }
}

async fn answer<T>(request: impl Future<Output = kube::Result<T>>) -> Result<T> {
    match timeout(DEADLINE, request)
        .await
        .context("the API server does not answer")?
    {
        Err(kube::Error::Api(status)) if status.code == 404 && status.details.is_none() => {
            anyhow::bail!("the cluster does not know the kind MetricAutoscaler: is the operator installed?")
        }
        Err(kube::Error::Api(status)) => anyhow::bail!("{}", status.message),
        other => other.context("failed to ask the API server"),
    }
}
