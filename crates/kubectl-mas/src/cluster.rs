//! Reads autoscalers from the cluster in the user's kubeconfig. Objects are untyped, so that one malformed object does
//! not hide the others.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use autoscaler_api::{GROUP, KIND, MetricAutoscaler, v1beta1};
use kube::api::ListParams;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client, Config};
use serde_json::json;
use tokio::time::timeout;

use crate::convert::{HPA, SCALED_OBJECT};
use crate::manifest::Manifest;

const NOT_INSTALLED: &str = "the cluster has no MetricAutoscaler CRD: is the operator installed?";

const KINDS: [(&str, &str, &str); 5] = [
    (GROUP, v1beta1::VERSION, KIND),
    ("autoscaling", "v2", HPA),
    ("keda.sh", "v1alpha1", SCALED_OBJECT),
    ("apps", "v1", "Deployment"),
    ("apps", "v1", "StatefulSet"),
];

/// The timeout of one API request.
const DEADLINE: Duration = Duration::from_secs(30);

/// The page size of list requests, equal to the default of kubectl's `--chunk-size`.
const PAGE: u32 = 500;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Forbidden(String);

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(crate) struct Cluster {
    /// The namespace to use [default: the namespace of the context]
    #[arg(short, long, global = true)]
    namespace: Option<String>,
    /// The kubeconfig context to use [default: the current context]
    #[arg(long, global = true)]
    context: Option<String>,
    /// The kubeconfig file to use [default: $KUBECONFIG or ~/.kube/config]
    #[arg(long, global = true)]
    kubeconfig: Option<PathBuf>,
}

impl Cluster {
    /// Fetches one `MetricAutoscaler`. `name` may have a kind prefix, as printed by `kubectl get -o name`.
    pub(crate) async fn get(&self, name: &str) -> Result<DynamicObject> {
        let name = name.rsplit('/').next().unwrap_or(name);
        let api = self.connect(false).await?(&ApiResource::erase::<MetricAutoscaler>(&()));
        send(api.get(name)).await?.context(NOT_INSTALLED)
    }

    /// Lists the MetricAutoscalers, ordered by namespace and name, and maps each with `keep`.
    pub(crate) async fn list<T>(&self, all_namespaces: bool, keep: fn(&DynamicObject) -> T) -> Result<Vec<T>> {
        let api = self.connect(all_namespaces).await?(&ApiResource::erase::<MetricAutoscaler>(&()));
        pages(&api, keep).await?.context(NOT_INSTALLED)
    }

    /// Lists the objects of these kinds. Skips a kind that is not installed. Also skips, with a warning, a kind that
    /// the user has no permission to list.
    pub(crate) async fn manifests(
        &self,
        all_namespaces: bool,
        kinds: &[&str],
        warnings: &mut Vec<String>,
    ) -> Result<Vec<Manifest>> {
        let (connect, mut manifests) = (self.connect(all_namespaces).await?, Vec::new());
        for (group, version, kind) in KINDS.into_iter().filter(|(.., kind)| kinds.contains(kind)) {
            let api = connect(&ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind)));
            let api_version = format!("{group}/{version}");
            let keep = |object: &DynamicObject| {
                let (mut metadata, spec) = (object.metadata.clone(), &object.data["spec"]);
                metadata.managed_fields = None;
                let status = json!({"history": object.data["status"]["history"]});
                Manifest::from(
                    json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec, "status": status}),
                )
            };
            match pages(&api, keep).await {
                Ok(found) => manifests.extend(found.into_iter().flatten()),
                Err(error) if error.is::<Forbidden>() => {
                    // A 403 is also returned for a kind that is not installed, so warn only if the API server serves
                    // the kind's API group.
                    let served = send(api.into_client().list_api_group_resources(&api_version)).await?;
                    warnings.extend(served.map(|_| format!("skipping all {kind} objects: {error}")));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(manifests)
    }

    /// Returns the namespace for manifests that have none. Falls back to `default` without a kubeconfig, because
    /// reading files needs no cluster.
    pub(crate) async fn namespace(&self) -> Result<String> {
        let is_explicit = self.context.is_some() || self.kubeconfig.is_some();
        match (&self.namespace, self.config().await) {
            (Some(namespace), _) => Ok(namespace.clone()),
            (None, Ok(config)) => Ok(config.default_namespace),
            (None, Err(error)) if is_explicit => Err(error.context("failed to read the kubeconfig")),
            (None, Err(_)) => Ok("default".to_owned()),
        }
    }

    async fn connect(&self, all_namespaces: bool) -> Result<impl Fn(&ApiResource) -> Api<DynamicObject>> {
        let config = self.config().await.context("failed to read the kubeconfig")?;
        let namespace = self.namespace.as_ref().unwrap_or(&config.default_namespace).clone();
        let client = Client::try_from(config)?;
        Ok(move |resource: &ApiResource| {
            if all_namespaces {
                Api::all_with(client.clone(), resource)
            } else {
                Api::namespaced_with(client.clone(), &namespace, resource)
            }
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

/// Lists all pages of a resource. Returns `None` if the kind is not installed.
async fn pages<T>(api: &Api<DynamicObject>, keep: impl Fn(&DynamicObject) -> T) -> Result<Option<Vec<T>>> {
    let (mut parameters, mut kept) = (ListParams::default().limit(PAGE), Vec::new());
    while let Some(page) = send(api.list(&parameters)).await? {
        kept.extend(page.items.iter().map(&keep));
        match page.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => parameters = parameters.continue_token(&token),
            None => return Ok(Some(kept)),
        }
    }
    Ok(None)
}

/// Awaits an API request with a timeout. Returns `None` if the kind is not installed.
async fn send<T>(request: impl Future<Output = kube::Result<T>>) -> Result<Option<T>> {
    match timeout(DEADLINE, request)
        .await
        .context("the API server did not respond in time")?
    {
        Err(kube::Error::Api(status))
            if status.code == 404 && status.details.as_ref().is_none_or(|of| of.name.is_empty()) =>
        {
            Ok(None)
        }
        Err(kube::Error::Api(status)) if status.code == 403 => Err(Forbidden(status.message).into()),
        Err(kube::Error::Api(status)) => anyhow::bail!("{}", status.message),
        other => other.map(Some).context("the request to the API server failed"),
    }
}
