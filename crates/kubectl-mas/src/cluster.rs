//! Autoscalers from the cluster that kubectl would ask. Untyped, so that one which is malformed does not hide the others.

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

const NOT_INSTALLED: &str = "the cluster does not know the kind MetricAutoscaler: is the operator installed?";

const KINDS: [(&str, &str, &str); 5] = [
    (GROUP, v1beta1::VERSION, KIND),
    ("autoscaling", "v2", HPA),
    ("keda.sh", "v1alpha1", SCALED_OBJECT),
    ("apps", "v1", "Deployment"),
    ("apps", "v1", "StatefulSet"),
];

/// For one request.
const DEADLINE: Duration = Duration::from_secs(30);

/// As kubectl's `--chunk-size`.
const PAGE: u32 = 500;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Forbidden(String);

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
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
        let api = self.connect(false).await?(&ApiResource::erase::<MetricAutoscaler>(&()));
        answer(api.get(name)).await?.context(NOT_INSTALLED)
    }

    /// What is kept of each, by namespace and name.
    pub(crate) async fn list<T>(&self, all_namespaces: bool, keep: fn(&DynamicObject) -> T) -> Result<Vec<T>> {
        let api = self.connect(all_namespaces).await?(&ApiResource::erase::<MetricAutoscaler>(&()));
        pages(&api, keep).await?.context(NOT_INSTALLED)
    }

    /// Those of these kinds. A kind that the cluster does not know has none; one that may not be read is a warning.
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
                    // A kind that is not installed is forbidden too.
                    let served = answer(api.into_client().list_api_group_resources(&api_version)).await?;
                    warnings.extend(served.map(|_| format!("no {kind} is looked at: {error}")));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(manifests)
    }

    /// For an object that names none. A file needs no cluster, and so no kubeconfig.
    pub(crate) async fn namespace(&self) -> Result<String> {
        let is_asked_for = self.context.is_some() || self.kubeconfig.is_some();
        match (&self.namespace, self.config().await) {
            (Some(namespace), _) => Ok(namespace.clone()),
            (None, Ok(config)) => Ok(config.default_namespace),
            (None, Err(error)) if is_asked_for => Err(error.context("failed to read the kubeconfig")),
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

/// Nothing if the cluster does not know the kind.
async fn pages<T>(api: &Api<DynamicObject>, keep: impl Fn(&DynamicObject) -> T) -> Result<Option<Vec<T>>> {
    let (mut parameters, mut kept) = (ListParams::default().limit(PAGE), Vec::new());
    while let Some(page) = answer(api.list(&parameters)).await? {
        kept.extend(page.items.iter().map(&keep));
        match page.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => parameters = parameters.continue_token(&token),
            None => return Ok(Some(kept)),
        }
    }
    Ok(None)
}

/// Likewise.
async fn answer<T>(request: impl Future<Output = kube::Result<T>>) -> Result<Option<T>> {
    match timeout(DEADLINE, request)
        .await
        .context("the API server does not answer")?
    {
        Err(kube::Error::Api(status))
            if status.code == 404 && status.details.as_ref().is_none_or(|of| of.name.is_empty()) =>
        {
            Ok(None)
        }
        Err(kube::Error::Api(status)) if status.code == 403 => Err(Forbidden(status.message).into()),
        Err(kube::Error::Api(status)) => anyhow::bail!("{}", status.message),
        other => other.map(Some).context("failed to ask the API server"),
    }
}
