//! Finds the probes that break a leave: a liveness probe that fails during it, and a readiness probe that does not (M25).

use autoscaler_api::profile::FailingProbes;
use autoscaler_member_client::Compiled;
use k8s_openapi::api::core::v1::{Container, PodSpec, Probe};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

/// Returns the cause and the remedy if a liveness probe would restart a leaving member.
pub(super) fn failing_liveness(pod: &PodSpec, profile: &Compiled) -> Option<String> {
    let failing = profile.move_clients()?.failing_probes.as_ref()?;
    let total = i64::from(profile.machine().times.total.get());
    let mut containers = member_containers(pod, profile).iter();
    containers.find_map(|container| restart_warning(container, failing, total))
}

/// Describes a container's liveness probe, if it fails during a leave and does not last for nine tenths of `total_seconds`.
fn restart_warning(container: &Container, failing: &FailingProbes, total_seconds: i64) -> Option<String> {
    let probe = container.liveness_probe.as_ref()?;
    let target = failing_target(probe, container, failing)?;
    let period = i64::from(probe.period_seconds.unwrap_or(10).max(1));
    // The first failure can come at once.
    let restarts_after = period * (i64::from(probe.failure_threshold.unwrap_or(3)) - 1);
    let needed = total_seconds * 9 / 10;
    if restarts_after >= needed {
        return None;
    }
    let threshold = total_seconds.max(needed + 2 * period) / period;
    let other_path = match &failing.safe_path {
        Some(path) => format!(", or probe {path} if your version serves it"),
        None => String::new(),
    };
    Some(format!(
        "the liveness probe on {target} can restart container {} after {restarts_after} s of a leave, which disconnects \
         all its clients at once and loses data: set its failureThreshold to {threshold}{other_path}",
        container.name
    ))
}

/// Returns the cause and the remedy unless one of the specs has a readiness probe that is known to fail during a leave.
pub(super) fn passing_readiness<'a>(pods: impl Iterator<Item = &'a PodSpec>, profile: &Compiled) -> Option<String> {
    let failing = profile.move_clients()?.failing_probes.as_ref()?;
    let mut containers = pods.flat_map(|pod| member_containers(pod, profile));
    let fails = |it: &Container| failing_target(it.readiness_probe.as_ref()?, it, failing);
    if containers.any(|container| fails(container).is_some()) {
        return None;
    }
    let advised = match failing.ports.first() {
        Some(port) => format!("TCP port {port}"),
        None => failing.paths.first()?.clone(),
    };
    Some(format!(
        "no readiness probe fails during a leave, so the Service keeps sending clients to a member that refuses them, and \
         they stay offline for minutes: probe {advised} for readiness"
    ))
}

/// Returns the path or the port of a probe, if it fails during a leave.
fn failing_target(probe: &Probe, container: &Container, failing: &FailingProbes) -> Option<String> {
    failing_path(probe, failing).or_else(|| failing_port(probe, container, failing))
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

    fn find(containers: &Value) -> Option<String> {
        let pod = serde_json::from_value(json!({"containers": containers})).unwrap();
        failing_liveness(&pod, &built_in("vernemq").unwrap())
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
    fn m25_only_a_probe_that_needs_the_mqtt_listeners_fails(#[case] probe: Value, #[case] is_unsafe: bool) {
        let ports = json!([{"name": "mqtt", "containerPort": 11883}, {"name": "tls", "containerPort": 8883}]);
        let container = json!({"name": "other", "ports": ports, "livenessProbe": probe});
        assert_eq!(find(&json!([container])).is_some(), is_unsafe);
        let pod = json!({"containers": [{"name": "other", "ports": ports, "readinessProbe": probe}]});
        let pod: PodSpec = serde_json::from_value(pod).unwrap();
        let passes = passing_readiness([&pod].into_iter(), &built_in("vernemq").unwrap());
        assert_eq!(passes.is_none(), is_unsafe);
        assert!(find(&json!([container, {"name": "vernemq", "readinessProbe": probe}])).is_none());
        assert!(find(&json!([container, {"name": "broker", "ports": [{"containerPort": 8888}]}])).is_none());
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
            restart_warning(&container, failing, total)
        };
        let warning = with(1).unwrap();
        let advised = warning.rsplit([' ', ',']).find_map(|word| word.parse().ok());
        assert!(with(advised.unwrap()).is_none());
    }
}
