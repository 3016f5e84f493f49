//! Reads from the cluster the workload that `init` is about: its size, its pods and its Services.

use anyhow::{Context, Result, bail, ensure};
use kube::core::{ApiResource, DynamicObject};
use kube::{Api, ResourceExt};
use regex_lite::Regex;
use serde_json::{Value, json};

use super::names;
use crate::cluster::Cluster;
use crate::replay::fetch::queries::pod_names;

#[derive(Debug)]
pub(super) struct Target {
    pub(super) api_version: String,
    pub(super) kind: String,
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) replicas: u32,
    /// The workload. Its pod template is that of a real pod if there is one, because admission adds sidecars and requests.
    pub(super) object: Value,
    /// A regular expression for the names of its pods, past and future.
    pub(super) pods: String,
    /// The labels of its selector, unless they also select other pods.
    pub(super) labels: Vec<(String, String)>,
    /// The Services that lead only to its pods.
    pub(super) services: Vec<Service>,
}

#[derive(Debug)]
pub(super) struct Service {
    pub(super) name: String,
    /// The names and the numbers of its ports.
    pub(super) ports: Vec<String>,
}

impl Target {
    /// Reads the workload that the words name, such as `deployment/web`, `sts web`, or `web` for a Deployment.
    pub(super) async fn read(cluster: &Cluster, words: &[String], warnings: &mut Vec<String>) -> Result<Self> {
        let written = words.join("/");
        let (kind, name) = written.split_once('/').unwrap_or(("deployment", &written));
        ensure!(
            !name.is_empty() && !name.contains('/'),
            "name one workload, such as deployment/web"
        );
        let resource = scalable_kind(cluster, kind).await?;
        let namespace = cluster.namespace()?;
        let api = Api::<DynamicObject>::namespaced_with(cluster.client().await?.clone(), &namespace, &resource);
        let missing = || format!("the namespace {namespace} has no {} {name}", resource.kind);
        let found = cluster.send(api.get_opt(name)).await?.flatten().with_context(missing)?;
        let scale = cluster.send(api.get_scale(name)).await?.with_context(missing)?;
        let selector = scale.status.and_then(|status| status.selector).unwrap_or_default();

        let mut own = Vec::new();
        if !selector.is_empty() {
            own = list(cluster, "Pod", Some(&selector), warnings).await;
        }
        let own_names: Vec<&str> = own.iter().filter_map(|pod| pod["metadata"]["name"].as_str()).collect();
        let pods = pattern(&resource.kind, name, &own_names);
        let regex = Regex::new(&format!("^(?:{pods})$"))?;
        let is_own = |pod: &Value| regex.is_match(pod["metadata"]["name"].as_str().unwrap_or_default());
        let mut object = serde_json::to_value(found)?;
        if let Some(pod) = own
            .iter()
            .filter(|pod| is_own(pod))
            .max_by_key(|pod| pod["metadata"]["creationTimestamp"].as_str())
        {
            object["spec"]["template"] = pod.clone();
        }

        let mut services = Vec::new();
        for service in list(cluster, "Service", None, warnings).await {
            let wanted = service["spec"]["selector"].as_object().into_iter().flatten();
            let wanted: Vec<_> = wanted.filter_map(|(key, value)| Some((key, value.as_str()?))).collect();
            let labels = &object["spec"]["template"]["metadata"]["labels"];
            if wanted.is_empty() || wanted.iter().any(|(key, value)| labels[*key] != *value) {
                continue;
            }
            let selector: Vec<_> = wanted.iter().map(|(key, value)| format!("{key}={value}")).collect();
            if list(cluster, "Pod", Some(&selector.join(",")), warnings)
                .await
                .iter()
                .all(is_own)
            {
                services.push(Service::new(&service));
            }
        }
        let label = |term: &str| {
            let (key, value) = term.split_once('=').filter(|(key, _)| !key.ends_with('!'))?;
            Some((key.to_owned(), value.to_owned()))
        };
        let mut labels = Vec::new();
        if own.iter().all(is_own) {
            labels = selector
                .split(',')
                .map(label)
                .collect::<Option<_>>()
                .unwrap_or_default();
        }
        Ok(Self {
            api_version: resource.api_version,
            kind: resource.kind,
            name: name.to_owned(),
            replicas: scale.spec.and_then(|spec| spec.replicas).map_or(0, i32::unsigned_abs),
            namespace,
            object,
            pods,
            labels,
            services,
        })
    }

    fn containers(&self) -> impl Iterator<Item = &Value> {
        let containers = &self.object["spec"]["template"]["spec"]["containers"];
        containers.as_array().into_iter().flatten()
    }

    /// Returns whether the kubelet's probes request this path.
    pub(super) fn is_probed_at(&self, path: &str) -> bool {
        let probes = self
            .containers()
            .flat_map(|it| [&it["readinessProbe"], &it["livenessProbe"]]);
        probes.into_iter().any(|probe| probe["httpGet"]["path"] == path)
    }

    /// Returns whether its name or its command line is that of a queue's worker.
    pub(super) fn sounds_like_worker(&self) -> bool {
        let lists = self.containers().flat_map(|it| [&it["command"], &it["args"]]);
        let words = lists.filter_map(Value::as_array).flatten().filter_map(Value::as_str);
        words.chain([self.name.as_str()]).any(names::mentions_worker)
    }

    /// Returns whether its pods have an extended resource such as a GPU, which may do the work in place of the CPU.
    pub(super) fn has_accelerator(&self) -> bool {
        let limits = self.containers().filter_map(|it| it["resources"]["limits"].as_object());
        limits.flatten().any(|(resource, _)| resource.contains('/'))
    }
}

impl Service {
    fn new(service: &Value) -> Self {
        let ports = service["spec"]["ports"].as_array().into_iter().flatten();
        let words = |port: &Value| [Some(port["port"].to_string()), port["name"].as_str().map(str::to_owned)];
        Self {
            name: service["metadata"]["name"].as_str().unwrap_or_default().to_owned(),
            ports: ports.flat_map(words).flatten().collect(),
        }
    }
}

/// Lists objects of the core group. Without them, `init` only finds fewer metrics, so a failure is a warning.
async fn list(cluster: &Cluster, kind: &'static str, labels: Option<&str>, warnings: &mut Vec<String>) -> Vec<Value> {
    let keep = |it: &DynamicObject| {
        let metadata =
            json!({"name": it.name_any(), "labels": it.labels(), "creationTimestamp": it.creation_timestamp()});
        json!({"metadata": metadata, "spec": it.data["spec"]})
    };
    let listed = cluster.pages(("", "v1", kind), false, labels, keep).await;
    let warning = listed
        .as_ref()
        .err()
        .map(|error| format!("cannot list the {kind}s: {error:#}"));
    warnings.extend(warning.filter(|it| !warnings.contains(it)));
    listed.ok().flatten().unwrap_or_default()
}

/// Finds a kind by any name that kubectl accepts, such as `deploy`, `Deployment` or `rollouts.argoproj.io`.
async fn scalable_kind(cluster: &Cluster, written: &str) -> Result<ApiResource> {
    let lower = written.to_ascii_lowercase();
    let (word, wanted_group) = lower.split_once('.').unwrap_or((&lower, ""));
    let client = cluster.client().await?;
    let groups = cluster.send(client.list_api_groups()).await?.unwrap_or_default().groups;
    let mut versions: Vec<_> = groups
        .into_iter()
        .filter_map(|it| it.preferred_version)
        .map(|it| it.group_version)
        .collect();
    versions.push("v1".to_owned());
    versions.sort_by_key(|version| (version != "apps/v1", version != "v1"));
    for api_version in versions {
        let (group, version) = autoscaler_api::split_api_version(&api_version);
        if ![group, "", &format!("{version}.{group}")].contains(&wanted_group) {
            continue;
        }
        let listed = if group.is_empty() {
            cluster.send(client.list_core_api_resources(version)).await
        } else {
            cluster.send(client.list_api_group_resources(&api_version)).await
        };
        // An aggregated API that is down must not hide the others.
        let resources = listed.ok().flatten().unwrap_or_default().resources;
        let Some(found) = resources.iter().find(|it| {
            let mut names = [&it.name, &it.singular_name]
                .into_iter()
                .chain(it.short_names.iter().flatten());
            !it.name.contains('/') && (it.kind.eq_ignore_ascii_case(word) || names.any(|name| name == word))
        }) else {
            continue;
        };
        ensure!(
            resources.iter().any(|it| it.name == format!("{}/scale", found.name)),
            "a {} cannot be scaled, because it has no scale subresource: name a workload, such as deployment/web",
            found.kind
        );
        return Ok(ApiResource {
            group: group.to_owned(),
            version: version.to_owned(),
            api_version: api_version.clone(),
            kind: found.kind.clone(),
            plural: found.name.clone(),
        });
    }
    bail!("the cluster has no kind {written}: see kubectl api-resources")
}

/// Returns a regular expression for the names of a workload's pods. A custom resource often creates its pods through
/// another workload, whose kind and name the present pods show.
fn pattern(kind: &str, name: &str, pods: &[&str]) -> String {
    let matching = |pattern: &str| {
        let regex = Regex::new(&format!("^(?:{pattern})$")).ok();
        regex.map_or(0, |regex| pods.iter().filter(|pod| regex.is_match(pod)).count())
    };
    let usual = pod_names(kind, name);
    let Some(first) = pods.first().filter(|_| matching(&usual) == 0) else {
        return usual;
    };
    let beginnings = || first.match_indices('-').map(|(end, _)| &first[..end]);
    let kinds = ["Deployment", "StatefulSet", "ReplicaSet"].into_iter();
    let known = kinds.flat_map(|kind| beginnings().map(move |name| pod_names(kind, name)));
    let any = beginnings()
        .rev()
        .map(|name| format!("{}-[a-z0-9]+", regex_lite::escape(name)));
    known.chain(any).find(|it| matching(it) == pods.len()).unwrap_or(usual)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::beside_a_canary("Deployment", &["web-canary-5d8f7-bcdfg", "web-5d8f7-bcdfg"], "Deployment", "web")]
    #[case::without_pods("StatefulSet", &[], "StatefulSet", "web")]
    #[case::through_a_stateful_set("Cluster", &["web-connect-0", "web-connect-1"], "StatefulSet", "web-connect")]
    #[case::through_a_deployment("Proxy", &["my-web-5d8f7-bcdfg"], "Deployment", "my-web")]
    #[case::directly("CloneSet", &["web-bcdfg", "web-x2456"], "ReplicaSet", "web")]
    fn pod_names_follow_the_present_pods(
        #[case] kind: &str,
        #[case] pods: &[&str],
        #[case] like: &str,
        #[case] name: &str,
    ) {
        assert_eq!(pattern(kind, "web", pods), pod_names(like, name));
    }
}
