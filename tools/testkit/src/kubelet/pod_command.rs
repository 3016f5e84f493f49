//! Translates a pod spec into the command and environment of a local process.
//!
//! The pod has one container, whose command is a program on this machine; the image is ignored. Nothing can be mounted,
//! so volumes are directories passed in `VOLUME_<NAME>` variables (upper case). If a port such as 8888 is recorded, the
//! recorder listens on it, and the process listens on the port in `PORT_8888` instead.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Container, EnvVar, Pod, Probe};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

/// The annotation that lists the ports whose calls are recorded, separated by commas.
pub(super) const RECORD: &str = "testkit.metricautoscaler.dev/record";

/// The annotation that skips `initialDelaySeconds` on a container's first start, so that the delay applies only to
/// restarts. The value is ignored.
const PROBED_AT_ONCE: &str = "testkit.metricautoscaler.dev/first-probed-at-once";

/// The offset from a recorded port to the port that the process listens on.
const INNER_PORT_OFFSET: u16 = 10_000;

/// The reason why this kubelet cannot run a pod.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum PodCommandError {
    #[error("the test kubelet requires exactly one container per pod")]
    Containers,
    #[error("the container needs a command, because the test kubelet has no images")]
    NoCommand,
    #[error("the test kubelet cannot interpret {0}")]
    Unsupported(String),
}

/// A pod's HTTP or TCP probe.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct LocalProbe {
    pub(super) port: u16,
    /// `None` for a TCP probe.
    pub(super) path: Option<String>,
    pub(super) delay: Duration,
    /// The initial delay on the container's first start. `delay` applies to restarts.
    pub(super) first_delay: Duration,
    pub(super) period: Duration,
    pub(super) timeout: Duration,
    pub(super) failures: u32,
    pub(super) successes: u32,
}

/// The process that a pod spec translates to.
#[derive(Debug, Clone)]
pub(super) struct PodCommand {
    pub(super) container: String,
    pub(super) image: String,
    pub(super) program: PathBuf,
    pub(super) arguments: Vec<String>,
    pub(super) environment: BTreeMap<String, String>,
    pub(super) readiness: Option<LocalProbe>,
    pub(super) liveness: Option<LocalProbe>,
    pub(super) pre_stop: Option<Vec<String>>,
    pub(super) restarts: bool,
    /// The recorded ports, each as (the port that clients use, the port that the process listens on).
    pub(super) recorded: Vec<(u16, u16)>,
}

/// The local resources assigned to a pod.
#[derive(Debug)]
pub(super) struct Place<'a> {
    pub(super) address: Ipv4Addr,
    pub(super) hosts: &'a Path,
    /// A directory for each volume.
    pub(super) volumes: BTreeMap<String, PathBuf>,
}

impl PodCommand {
    pub(super) fn new(pod: &Pod, place: &Place<'_>) -> Result<Self, PodCommandError> {
        let spec = pod.spec.as_ref().ok_or(PodCommandError::Containers)?;
        let [container] = spec.containers.as_slice() else {
            return Err(PodCommandError::Containers);
        };
        let recorded = recorded(pod)?;
        let annotations = pod.metadata.annotations.as_ref();
        let is_at_once = annotations.is_some_and(|all| all.contains_key(PROBED_AT_ONCE));
        let environment = environment(pod, container, place, &recorded);
        let expand = |text: &String| expanded(text, &environment);
        let command: Vec<String> = container
            .command
            .iter()
            .flatten()
            .chain(container.args.iter().flatten())
            .map(expand)
            .collect();
        let (program, arguments) = command.split_first().ok_or(PodCommandError::NoCommand)?;
        let hook = container
            .lifecycle
            .as_ref()
            .and_then(|lifecycle| lifecycle.pre_stop.as_ref());
        let pre_stop = hook.and_then(|hook| hook.exec.as_ref()?.command.as_ref());
        let probe = |probe| local_probe(probe, container, &recorded, is_at_once);
        Ok(Self {
            container: container.name.clone(),
            image: container.image.clone().unwrap_or_default(),
            program: program.into(),
            arguments: arguments.to_vec(),
            readiness: container.readiness_probe.as_ref().map(probe).transpose()?,
            liveness: container.liveness_probe.as_ref().map(probe).transpose()?,
            pre_stop: pre_stop.map(|command| command.iter().map(expand).collect()),
            restarts: spec.restart_policy.as_deref() != Some("Never"),
            recorded,
            environment,
        })
    }
}

fn recorded(pod: &Pod) -> Result<Vec<(u16, u16)>, PodCommandError> {
    let annotation = pod.metadata.annotations.as_ref().and_then(|all| all.get(RECORD));
    let ports = annotation
        .map_or("", String::as_str)
        .split(',')
        .filter(|port| !port.is_empty());
    let parse = |port: &str| {
        let port: Option<u16> = port.trim().parse().ok();
        let inner = port.and_then(|port| port.checked_add(INNER_PORT_OFFSET));
        port.zip(inner)
            .ok_or_else(|| PodCommandError::Unsupported(format!("the annotation {RECORD}")))
    };
    ports.map(parse).collect()
}

/// Builds the process's environment. The container's own variables come last, and may refer to earlier ones.
fn environment(
    pod: &Pod,
    container: &Container,
    place: &Place<'_>,
    recorded: &[(u16, u16)],
) -> BTreeMap<String, String> {
    let field = |path: &str| match path {
        "metadata.name" => pod.metadata.name.clone(),
        "metadata.namespace" => pod.metadata.namespace.clone(),
        "metadata.uid" => pod.metadata.uid.clone(),
        "status.podIP" => Some(place.address.to_string()),
        "spec.nodeName" => pod.spec.as_ref()?.node_name.clone(),
        _ => None,
    };
    let built_in = [
        ("POD_NAME", field("metadata.name")),
        ("POD_NAMESPACE", field("metadata.namespace")),
        ("POD_UID", field("metadata.uid")),
        ("POD_IP", field("status.podIP")),
        ("HOSTS", Some(place.hosts.display().to_string())),
    ];
    let mut all: BTreeMap<String, String> = built_in
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect();
    all.extend(
        recorded
            .iter()
            .map(|(port, inner)| (format!("PORT_{port}"), inner.to_string())),
    );
    for (name, directory) in &place.volumes {
        let name = name.to_uppercase().replace(['-', '.'], "_");
        all.insert(format!("VOLUME_{name}"), directory.display().to_string());
    }
    for EnvVar {
        name,
        value,
        value_from,
        ..
    } in container.env.iter().flatten()
    {
        let from_field = value_from
            .as_ref()
            .and_then(|from| field(&from.field_ref.as_ref()?.field_path));
        let value = value.as_ref().map(|value| expanded(value, &all)).or(from_field);
        all.insert(name.clone(), value.unwrap_or_default());
    }
    all
}

fn local_probe(
    probe: &Probe,
    container: &Container,
    recorded: &[(u16, u16)],
    is_at_once: bool,
) -> Result<LocalProbe, PodCommandError> {
    let unsupported = || PodCommandError::Unsupported("a probe other than httpGet and tcpSocket".to_owned());
    let (port, path) = match (&probe.http_get, &probe.tcp_socket) {
        (Some(http), _) => (&http.port, Some(http.path.clone().unwrap_or_default())),
        (None, Some(tcp)) => (&tcp.port, None),
        (None, None) => return Err(unsupported()),
    };
    let port = match port {
        IntOrString::Int(port) => Some(*port),
        IntOrString::String(name) => {
            let mut ports = container.ports.iter().flatten();
            ports
                .find(|port| port.name.as_ref() == Some(name))
                .map(|port| port.container_port)
        }
    };
    let port = port.and_then(|port| u16::try_from(port).ok()).ok_or_else(unsupported)?;
    // Probe the inner port, so that probes are not recorded as calls.
    let inner = recorded
        .iter()
        .find(|(outer, _)| *outer == port)
        .map_or(port, |(_, inner)| *inner);
    let number =
        |value: Option<i32>, default: u32| value.and_then(|value| u32::try_from(value).ok()).unwrap_or(default);
    let seconds = |value, default| Duration::from_secs(number(value, default).into());
    let delay = seconds(probe.initial_delay_seconds, 0);
    Ok(LocalProbe {
        port: inner,
        path,
        delay,
        first_delay: if is_at_once { Duration::ZERO } else { delay },
        period: seconds(probe.period_seconds, 10),
        timeout: seconds(probe.timeout_seconds, 1),
        failures: number(probe.failure_threshold, 3),
        successes: number(probe.success_threshold, 1),
    })
}

/// Expands `$(NAME)` references. References to unknown variables stay unchanged.
fn expanded(text: &str, variables: &BTreeMap<String, String>) -> String {
    let replace = |text: String, (name, value): (&String, &String)| text.replace(&format!("$({name})"), value);
    variables.iter().fold(text.to_owned(), replace)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod_command(container: &serde_json::Value) -> Result<PodCommand, PodCommandError> {
        let pod = serde_json::from_value(json!({
            "metadata": {"name": "db-1", "namespace": "x", "uid": "u", "annotations": {RECORD: "2379"}},
            "spec": {"containers": [container]},
        }));
        let place = Place {
            address: Ipv4Addr::new(127, 1, 2, 3),
            hosts: Path::new("/hosts"),
            volumes: BTreeMap::from([("data".to_owned(), PathBuf::from("/claims/1"))]),
        };
        PodCommand::new(&pod.unwrap(), &place)
    }

    #[test]
    fn placeholders_in_a_command_expand_to_the_pods_address_ports_and_volumes() {
        let pod_command = pod_command(&json!({
            "name": "db", "command": ["/bin/db", "--data=$(VOLUME_DATA)"], "args": ["--at=$(POD_IP):$(PORT_2379)", "$(ME)"],
            "env": [{"name": "ME", "value": "$(POD_NAME).svc"}],
        }));
        let pod_command = pod_command.unwrap();
        assert_eq!(pod_command.program, Path::new("/bin/db"));
        assert_eq!(
            pod_command.arguments,
            ["--data=/claims/1", "--at=127.1.2.3:12379", "db-1.svc"]
        );
    }

    #[test]
    fn readiness_probe_uses_the_unrecorded_port_and_the_kubernetes_defaults() {
        let probe = json!({"httpGet": {"port": "client", "path": "/health"}});
        let ports = json!([{"name": "client", "containerPort": 2379}]);
        let pod_command =
            pod_command(&json!({"name": "db", "command": ["db"], "ports": ports, "readinessProbe": probe}));
        let probe = pod_command.unwrap().readiness.unwrap();
        assert_eq!((probe.port, probe.path.as_deref()), (12_379, Some("/health")));
        assert_eq!(
            (probe.period, probe.failures, probe.successes),
            (Duration::from_secs(10), 3, 1)
        );
    }

    #[test]
    fn annotation_skips_the_initial_delay_of_the_readiness_probe_only_on_the_first_start() {
        let probe = json!({"httpGet": {"port": 80}, "initialDelaySeconds": 90});
        let mut pod = json!({
            "metadata": {"name": "db-1"}, "spec": {"containers": [{"name": "db", "command": ["db"], "readinessProbe": probe}]},
        });
        let delays = |pod: &serde_json::Value| {
            let place = Place {
                address: Ipv4Addr::new(127, 1, 2, 3),
                hosts: Path::new("/hosts"),
                volumes: BTreeMap::new(),
            };
            let pod = serde_json::from_value(pod.clone()).unwrap();
            let probe = PodCommand::new(&pod, &place).unwrap().readiness.unwrap();
            (probe.first_delay.as_secs(), probe.delay.as_secs())
        };
        assert_eq!(delays(&pod), (90, 90));
        pod["metadata"]["annotations"] = json!({PROBED_AT_ONCE: "true"});
        assert_eq!(delays(&pod), (0, 90));
    }

    #[test]
    fn pod_without_a_command_or_with_an_exec_probe_is_rejected() {
        assert_eq!(
            pod_command(&json!({"name": "db"})).unwrap_err(),
            PodCommandError::NoCommand
        );
        let exec = json!({"exec": {"command": ["true"]}});
        assert!(pod_command(&json!({"name": "db", "command": ["db"], "readinessProbe": exec})).is_err());
    }
}
