//! Reads objects from the cluster in the user's kubeconfig. Objects are untyped, so that one malformed object does not
//! hide the others.

mod connect;

use anyhow::{Context, Result, anyhow, bail, ensure};
use autoscaler_api::{GROUP, KIND, VERSION};
use kube::api::ListParams;
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client, ResourceExt, discovery};
use serde_json::json;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use self::connect::root_cause;
use crate::manifest::{AUTOSCALERS, HPA, Identity, Manifest, SCALED_OBJECT};

const NOT_INSTALLED: &str = "the cluster has no MetricAutoscaler CRD: is the operator installed?";

/// The API group, the version and the name of a kind.
pub(crate) type Kind = (&'static str, &'static str, &'static str);

const KINDS: [Kind; 5] = [
    (GROUP, VERSION, KIND),
    ("autoscaling", "v2", HPA),
    ("keda.sh", "v1alpha1", SCALED_OBJECT),
    ("apps", "v1", "Deployment"),
    ("apps", "v1", "StatefulSet"),
];

/// The page size of list requests, equal to the default of kubectl's `--chunk-size`.
const PAGE: u32 = 500;

/// The API server's message for a request that the user has no RBAC permission for.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Forbidden(String);

#[derive(Debug, clap::Args)]
pub(crate) struct Cluster {
    #[command(flatten)]
    flags: connect::Flags,
    #[arg(skip)]
    connection: OnceCell<Connection>,
}

struct Connection {
    client: Client,
    server: String,
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.server)
    }
}

impl Cluster {
    /// Fetches one `MetricAutoscaler`.
    pub(crate) async fn get(&self, name: &str) -> Result<DynamicObject> {
        let api = self.api(KINDS[0], false).await?;
        self.send(api.get(name)).await?.context(NOT_INSTALLED)
    }

    /// Lists the MetricAutoscalers, ordered by namespace and name, and maps each with `keep`.
    pub(crate) async fn list<T>(
        &self,
        all_namespaces: bool,
        labels: Option<&str>,
        keep: impl Fn(&DynamicObject) -> T,
    ) -> Result<Vec<T>> {
        self.pages(KINDS[0], all_namespaces, labels, keep)
            .await?
            .context(NOT_INSTALLED)
    }

    /// Lists the objects of these kinds. Skips a kind that is not installed. Also skips, with a warning, a kind that
    /// the user has no permission to list, but fails if that leaves no kind of autoscaler.
    pub(crate) async fn manifests(
        &self,
        all_namespaces: bool,
        kinds: &[&str],
        warnings: &mut Vec<String>,
    ) -> Result<Vec<Manifest>> {
        let (mut manifests, mut may_list) = (Vec::new(), false);
        for of @ (group, version, kind) in KINDS.into_iter().filter(|(.., kind)| kinds.contains(kind)) {
            let api_version = format!("{group}/{version}");
            let keep = |object: &DynamicObject| {
                let (mut metadata, spec) = (object.metadata.clone(), &object.data["spec"]);
                let managers = metadata.managed_fields.take().unwrap_or_default();
                let mut status = json!({"history": object.data["status"]["history"]});
                if AUTOSCALERS.contains(&kind)
                    && let Some(conditions) = object.data["status"].get("conditions")
                {
                    status["conditions"] = conditions.clone();
                }
                let mut manifest = Manifest::from(
                    json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec, "status": status}),
                );
                manifest.is_server_side_applied = managers.iter().any(|it| it.operation.as_deref() == Some("Apply"));
                manifest
            };
            match self.pages(of, all_namespaces, None, keep).await {
                Ok(found) => {
                    may_list |= found.is_some() && AUTOSCALERS.contains(&kind);
                    manifests.extend(found.into_iter().flatten());
                }
                Err(error) if error.is::<Forbidden>() => {
                    // A 403 is also returned for a kind that is not installed, so warn only if the API server serves
                    // the kind's API group.
                    let served = self
                        .send(self.client().await?.list_api_group_resources(&api_version))
                        .await?;
                    warnings.extend(served.map(|_| format!("skipping all {kind} objects: {error}")));
                }
                Err(error) => return Err(error),
            }
        }
        let scope = if all_namespaces {
            "in all namespaces"
        } else {
            "in this namespace"
        };
        ensure!(
            may_list,
            "you have no RBAC permission to list any kind of autoscaler {scope}"
        );
        Ok(manifests)
    }

    /// Lists all pages of a kind, and maps each object with `keep`. Returns `None` if the kind is not installed.
    pub(crate) async fn pages<T>(
        &self,
        kind: Kind,
        all_namespaces: bool,
        labels: Option<&str>,
        keep: impl Fn(&DynamicObject) -> T,
    ) -> Result<Option<Vec<T>>> {
        let api = self.api(kind, all_namespaces).await?;
        let mut kept = Vec::new();
        let mut parameters = ListParams::default().limit(PAGE);
        parameters.label_selector = labels.map(str::to_owned);
        while let Some(page) = self.send(api.list(&parameters)).await? {
            kept.extend(page.items.iter().map(&keep));
            match page.metadata.continue_.filter(|token| !token.is_empty()) {
                Some(token) => parameters = parameters.continue_token(&token),
                None => return Ok(Some(kept)),
            }
        }
        Ok(None)
    }

    /// Returns whether an object exists. Like the HPA controller, this ignores the version of the API group, and accepts
    /// a kind in lower case.
    pub(crate) async fn has(&self, api_version: &str, [namespace, kind, name]: Identity<'_>) -> Result<bool> {
        let client = self.client().await?;
        let group = api_version.rsplit_once('/').map_or("", |(group, _)| group);
        let discover = async {
            match discovery::group(client, group).await {
                Err(kube::Error::Discovery(_)) => Ok(Vec::new()),
                found => Ok(found?.resources_by_stability()),
            }
        };
        let resources = self.send(discover).await?.unwrap_or_default();
        let Some((resource, _)) = resources.iter().find(|(it, _)| it.kind.eq_ignore_ascii_case(kind)) else {
            return Ok(false);
        };
        let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, resource);
        Ok(self.send(api.get_metadata_opt(name)).await?.flatten().is_some())
    }

    /// Returns the names of the namespaces.
    pub(crate) async fn namespaces(&self) -> Result<Vec<String>> {
        let names = self
            .pages(("", "v1", "Namespace"), true, None, ResourceExt::name_any)
            .await?;
        Ok(names.unwrap_or_default())
    }

    /// Returns the names of the contexts in the kubeconfig.
    pub(crate) fn contexts(&self) -> Result<Vec<String>> {
        let contexts = self.flags.kubeconfig()?.unwrap_or_default().contexts;
        Ok(contexts.into_iter().map(|context| context.name).collect())
    }

    /// Returns the name that the kubeconfig has for the cluster.
    pub(crate) fn name(&self) -> Option<String> {
        let config = self.flags.kubeconfig().ok()??;
        let chosen = self.flags.context.clone().or(config.current_context)?;
        Some(
            config
                .contexts
                .into_iter()
                .find(|it| it.name == chosen)?
                .context?
                .cluster,
        )
    }

    /// Returns the namespace from `-n`.
    pub(crate) fn given_namespace(&self) -> Option<&str> {
        self.flags.namespace.as_deref()
    }

    /// Returns the namespace for manifests that have none. Falls back to `default` without a kubeconfig, because
    /// reading files needs no cluster.
    pub(crate) fn namespace(&self) -> Result<String> {
        let is_explicit = self.flags.context.is_some() || self.flags.kubeconfig.is_some();
        match (self.given_namespace(), self.flags.config()) {
            (Some(namespace), _) => Ok(namespace.to_owned()),
            (None, Ok(config)) => Ok(config.default_namespace),
            (None, Err(error)) if is_explicit => Err(error),
            (None, Err(_)) => Ok("default".to_owned()),
        }
    }

    pub(crate) async fn client(&self) -> Result<&Client> {
        Ok(&self.connection().await?.client)
    }

    /// Awaits an API request with a timeout. Returns `None` if the kind is not installed.
    pub(crate) async fn send<T>(&self, request: impl Future<Output = kube::Result<T>>) -> Result<Option<T>> {
        let server = &self.connection().await?.server;
        let limit = self.flags.request_timeout;
        let Ok(result) = timeout(limit, request).await else {
            bail!("the API server {server} did not respond within {limit:?} (--request-timeout)");
        };
        match result {
            Ok(found) => Ok(Some(found)),
            Err(kube::Error::Api(status)) => match status.code {
                404 if status.details.as_ref().is_none_or(|of| of.name.is_empty()) => Ok(None),
                403 => Err(Forbidden(status.message).into()),
                _ => Err(anyhow!(status.message)),
            },
            Err(error) => bail!("the request to the API server {server} failed: {}", root_cause(&error)),
        }
    }

    async fn connection(&self) -> Result<&Connection> {
        let connect = async || {
            let config = self.flags.config()?;
            let mut server = config.cluster_url.to_string().trim_end_matches('/').to_owned();
            if let Some(proxy) = config.proxy_url.as_ref().and_then(http::Uri::host) {
                server = format!("{server} (through the proxy {proxy})");
            }
            let client = connect::client(config)?;
            Ok(Connection { client, server })
        };
        self.connection.get_or_try_init(connect).await
    }

    async fn api(&self, (group, version, kind): Kind, all_namespaces: bool) -> Result<Api<DynamicObject>> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
        let client = self.client().await?.clone();
        Ok(if all_namespaces {
            Api::all_with(client, &resource)
        } else {
            Api::default_namespaced_with(client, &resource)
        })
    }
}
