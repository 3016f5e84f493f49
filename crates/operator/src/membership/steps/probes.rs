//! Warns of pod settings that break a leave: a liveness probe that would restart the member, and a preStop hook (M24).

use autoscaler_api::profile::FailingProbes;
use autoscaler_member_client::Compiled;
use k8s_openapi::api::core::v1::{Container, PodSpec, Probe};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

/// The seconds that the steps after `move` get before the container could restart.
const MARGIN: i64 = 30;

/// A liveness probe that would restart the member's container before the longest step `move` has ended.
#[derive(Debug)]
pub(super) struct UnsafeProbe {
    /// The seconds from the start of the drain within which `move` must end.
    pub seconds_for_move: i64,
    /// The cause and the remedy.
    pub warning: String,
}

impl UnsafeProbe {
    pub(super) fn find(pod: &PodSpec, profile: &Compiled) -> Option<Self> {
        let failing = profile.move_clients()?.failing_probes.as_ref()?;
        let total = i64::from(profile.machine().times.total.get());
        member_containers(pod, profile)
            .iter()
            .find_map(|container| Self::of(container, failing, total))
    }

    fn of(container: &Container, failing: &FailingProbes, total_seconds: i64) -> Option<Self> {
        let probe = container.liveness_probe.as_ref()?;
        let target = failing_path(probe, failing).or_else(|| failing_port(probe, container, failing))?;
        let period = i64::from(probe.period_seconds.unwrap_or(10).max(1));
        // The first failure can come at once.
        let restarts_after = period * (i64::from(probe.failure_threshold.unwrap_or(3)) - 1);
        let needed = total_seconds / 2 + MARGIN;
        if restarts_after >= needed {
            return None;
        }
        let threshold = total_seconds.max(needed + 2 * period) / period;
        let other_path = match &failing.safe_path {
            Some(path) => format!(", or probe {path} if your version serves it"),
            None => String::new(),
        };
        Some(Self {
            seconds_for_move: restarts_after - MARGIN,
            warning: format!(
                "the liveness probe on {target} can restart container {} after {restarts_after} s of a leave, so clients \
                 may be disconnected all at once, and a longer drain can lose data: set its failureThreshold to {threshold}{other_path}",
                container.name
            ),
        })
    }
}

/// Returns the warning about a preStop hook that removes the member from its cluster.
///
/// The hook matches if it contains the last two segments of the commit's path, such as `cluster leave` for
/// `/api/v1/cluster/leave`.
pub(super) fn leaving_hook(pod: &PodSpec, profile: &Compiled) -> Option<String> {
    let commit = profile
        .spec()
        .drain
        .iter()
        .flatten()
        .find(|step| step.commits == Some(true))?;
    let mut segments = commit.act.http.path.rsplit('/').filter(|it| !it.is_empty());
    let (verb, object) = (segments.next()?, segments.next()?);
    for container in &pod.containers {
        let Some(hook) = container.lifecycle.as_ref().and_then(|it| it.pre_stop.as_ref()) else {
            continue;
        };
        let arguments = hook.exec.iter().flat_map(|exec| exec.command.iter().flatten());
        let texts = arguments.chain(hook.http_get.iter().flat_map(|http| &http.path));
        let words = texts.flat_map(|text| text.split(|it: char| !it.is_ascii_alphanumeric()));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        if words.windows(2).any(|pair| pair == [object, verb]) {
            return Some(format!(
                "the preStop hook of container {} runs {object} {verb}, so a member also leaves at each restart or \
                 eviction, without the operator's checks, and may not rejoin: remove that hook",
                container.name
            ));
        }
    }
    None
}

/// Returns the container with the profile's name for it, or else the one with its port, or else all containers.
pub(super) fn member_containers<'a>(pod: &'a PodSpec, profile: &Compiled) -> &'a [Container] {
    let member = &profile.spec().member;
    let has_port = |it: &&Container| it.ports.iter().flatten().any(|port| port.container_port == member.port);
    let named = pod
        .containers
        .iter()
        .find(|it| Some(&it.name) == member.container.as_ref());
    match named.or_else(|| pod.containers.iter().find(has_port)) {
        Some(container) => std::slice::from_ref(container),
        None => &pod.containers,
    }
}

/// Returns the words of an exec probe's command.
fn words(probe: &Probe) -> impl Iterator<Item = &str> {
    let arguments = probe.exec.iter().flat_map(|exec| exec.command.iter().flatten());
    arguments.flat_map(|it| it.split([' ', '\n', '"', '\'', ';', '|', ')', '>']))
}

fn failing_path(probe: &Probe, failing: &FailingProbes) -> Option<String> {
    let mut paths: Vec<&str> = probe.http_get.iter().filter_map(|http| http.path.as_deref()).collect();
    for word in words(probe) {
        // In a URL, the path follows the port.
        if let Some((_, port_and_path)) = word.rsplit_once(':') {
            paths.extend(port_and_path.split_once('/').map(|(_, path)| path));
        }
    }
    let is_probed = |known: &&String| paths.iter().any(|path| bare(path) == bare(known));
    failing.paths.iter().find(is_probed).cloned()
}

/// Removes the query string and the outer slashes of a path.
fn bare(path: &str) -> &str {
    path.split_once('?').map_or(path, |(path, _)| path).trim_matches('/')
}

fn failing_port(probe: &Probe, container: &Container, failing: &FailingProbes) -> Option<String> {
    for word in words(probe).flat_map(|it| it.split([':', '/'])) {
        if word.parse::<u16>().is_ok() && failing.ports.iter().any(|port| port == word) {
            return Some(format!("port {word}"));
        }
    }
    let probed = match &probe.tcp_socket.as_ref()?.port {
        IntOrString::Int(number) => number.to_string(),
        IntOrString::String(name) => name.clone(),
    };
    let mut fails = failing.ports.contains(&probed);
    for port in container.ports.iter().flatten() {
        let aliases = [port.container_port.to_string(), port.name.clone().unwrap_or_default()];
        fails |= aliases.contains(&probed) && aliases.iter().any(|it| failing.ports.contains(it));
    }
    fails.then(|| format!("port {probed}"))
}

#[cfg(test)]
mod tests {
    use autoscaler_member_client::built_in;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    fn find(containers: &Value) -> Option<UnsafeProbe> {
        let pod = serde_json::from_value(json!({"containers": containers})).unwrap();
        UnsafeProbe::find(&pod, &built_in("vernemq").unwrap())
    }

    #[rstest]
    #[case(json!({"httpGet": {"path": "/health", "port": "api"}}), true)]
    #[case(json!({"httpGet": {"path": "health/?from=kubelet", "port": 8888}}), true)]
    #[case(json!({"httpGet": {"path": "/health/listeners", "port": 8888}}), true)]
    #[case(json!({"httpGet": {"path": "/health/ping", "port": 8888}}), false)]
    #[case(json!({"httpGet": {"path": "/healthz", "port": 8888}}), false)]
    #[case(json!({"tcpSocket": {"port": 1883}}), true)]
    #[case(json!({"tcpSocket": {"port": 11883}}), true)]
    #[case(json!({"tcpSocket": {"port": "tls"}}), true)]
    #[case(json!({"tcpSocket": {"port": 8888}}), false)]
    #[case(json!({"exec": {"command": ["sh", "-c", "curl -f 'http://$IP:8888/health' || exit 1"]}}), true)]
    #[case(json!({"exec": {"command": ["curl", "localhost:8888/health/ping"]}}), false)]
    #[case(json!({"exec": {"command": ["/health"]}}), false)]
    #[case(json!({"exec": {"command": ["nc", "-z", "localhost", "1883"]}}), true)]
    fn m24_only_a_probe_that_needs_the_mqtt_listeners_is_unsafe(#[case] probe: Value, #[case] is_unsafe: bool) {
        let ports = json!([{"name": "mqtt", "containerPort": 11883}, {"name": "tls", "containerPort": 8883}]);
        let container = json!({"name": "other", "ports": ports, "livenessProbe": probe});
        assert_eq!(find(&json!([container])).is_some(), is_unsafe);
        assert!(find(&json!([container, {"name": "vernemq", "readinessProbe": probe}])).is_none());
        assert!(find(&json!([container, {"name": "broker", "ports": [{"containerPort": 8888}]}])).is_none());
    }

    #[rstest]
    #[case("vernemq", json!({"exec": {"command": ["/bin/bash", "-c", "vmq-admin cluster leave node=$NODE -k"]}}), true)]
    #[case("vernemq", json!({"exec": {"command": ["/vernemq/bin/vmq-admin", "cluster", "leave"]}}), true)]
    #[case("vernemq", json!({"httpGet": {"path": "/api/v1/cluster/leave?node=a", "port": 8888}}), true)]
    #[case("vernemq", json!({"exec": {"command": ["sh", "-c", "vmq-admin cluster show; sleep 5"]}}), false)]
    #[case("vernemq", json!({"sleep": {"seconds": 5}}), false)]
    #[case("etcd", json!({"exec": {"command": ["sh", "-c", "etcdctl member  remove $ID"]}}), true)]
    fn m24_only_a_hook_that_leaves_the_cluster_is_unsafe(
        #[case] profile: &str,
        #[case] hook: Value,
        #[case] is_unsafe: bool,
    ) {
        let pod = json!({"containers": [{"name": "broker", "lifecycle": {"preStop": hook}}]});
        let warning = leaving_hook(&serde_json::from_value(pod).unwrap(), &built_in(profile).unwrap());
        assert_eq!(warning.is_some(), is_unsafe, "{warning:?}");
    }

    #[rstest]
    fn m24_advised_threshold_ends_the_warning(
        #[values(1, 7, 10, 900)] period: u32,
        #[values(30, 65, 100, 3600)] total: i64,
    ) {
        let profile = built_in("vernemq").unwrap();
        let failing = profile.move_clients().unwrap().failing_probes.as_ref().unwrap();
        let with = |threshold: u32| {
            let probe = json!({"tcpSocket": {"port": 1883}, "periodSeconds": period, "failureThreshold": threshold});
            let container = serde_json::from_value(json!({"name": "vernemq", "livenessProbe": probe})).unwrap();
            UnsafeProbe::of(&container, failing, total)
        };
        let warning = with(1).unwrap().warning;
        let advised = warning.rsplit([' ', ',']).find_map(|word| word.parse().ok());
        assert!(with(advised.unwrap()).is_none());
    }
}
