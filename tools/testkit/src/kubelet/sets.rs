//! Generates StatefulSet manifests for [`super::Kubelet`]: simulated VerneMQ, and real VerneMQ, etcd, RabbitMQ,
//! Elasticsearch and OpenSearch.

mod elasticsearch;
mod etcd;
mod example;
mod rabbitmq;

use std::path::Path;

use serde_json::{Value, json};

pub use elasticsearch::elasticsearch;
pub use etcd::etcd;
pub use rabbitmq::{Secrets, rabbitmq};

/// The options for generating a StatefulSet.
#[derive(Debug, Clone)]
pub struct SetOptions<'a> {
    /// The name of the StatefulSet and of its Service.
    pub name: &'a str,
    /// The namespace of the StatefulSet.
    pub namespace: &'a str,
    /// The name of the test kubelet's node.
    pub node: &'a str,
    /// The initial replica count.
    pub replicas: u32,
    /// `persistentVolumeClaimRetentionPolicy.whenScaled`.
    pub when_scaled: &'a str,
    /// Whether the data is on a claim. Otherwise it is on an `emptyDir`, which is the default of VerneMQ's chart.
    pub has_claims: bool,
    /// `podManagementPolicy`.
    pub management: &'a str,
    /// `spec.ordinals.start`.
    pub start: u32,
    /// Additional flags for the program. They come last, but override an earlier flag only if the program allows
    /// repeats.
    pub flags: Vec<String>,
    /// VerneMQ only: `initialDelaySeconds` of the readiness probe (90 in the chart). It keeps clients away from a node
    /// that left the cluster and restarted. It is not applied on a container's first start.
    pub ready_after: u32,
    /// VerneMQ only: whether a preStop hook leaves the cluster, a common addition to the chart.
    pub leaves_in_pre_stop: bool,
    /// VerneMQ only: an object with the `readinessProbe` and `livenessProbe` that replace the defaults.
    pub probes: Value,
}

impl<'a> SetOptions<'a> {
    /// Returns the defaults of most charts: `OrderedReady`, and retained claims.
    pub fn new(name: &'a str, namespace: &'a str, node: &'a str, replicas: u32) -> Self {
        Self {
            name,
            namespace,
            node,
            replicas,
            when_scaled: "Retain",
            has_claims: true,
            management: "OrderedReady",
            start: 0,
            flags: Vec::new(),
            ready_after: 0,
            leaves_in_pre_stop: false,
            probes: Value::Null,
        }
    }

    /// Returns the DNS name of the pod with this ordinal.
    pub fn host(&self, ordinal: u32) -> String {
        let Self { name, namespace, .. } = self;
        format!("{name}-{ordinal}.{name}.{namespace}.svc.cluster.local")
    }
}

/// Returns a StatefulSet of simulated VerneMQ nodes, with their API recorded on port 8888.
///
/// `program` is the path of `vernemq-double`. The simulator's durations are a twentieth of VerneMQ's.
pub fn vernemq(options: &SetOptions<'_>, program: &Path) -> Value {
    let SetOptions { name, namespace, .. } = options;
    let node = format!("VerneMQ@$(POD_NAME).{name}.{namespace}.svc.cluster.local");
    let mut command = vec![
        program.display().to_string(),
        "node".to_owned(),
        "--discover".to_owned(),
        format!("--name={node}"),
        "--data-directory=$(VOLUME_DATA)".to_owned(),
        "--api-port=$(PORT_8888)".to_owned(),
        "--time-scale=0.05".to_owned(),
    ];
    if !options.flags.iter().any(|flag| flag.starts_with("--auth-mode")) {
        command.push("--auth-mode=noauth".to_owned());
    }
    command.extend(options.flags.iter().cloned());
    let mut container = json!({
        "name": "vernemq",
        "image": "vernemq/vernemq",
        "command": command,
        "ports": [{"name": "metrics", "containerPort": 8888}, {"name": "mqtt", "containerPort": 1883}],
        // The probe fails during a leave, as the guide's does.
        "readinessProbe": {
            "httpGet": {"path": "/health", "port": "metrics"}, "periodSeconds": 1, "failureThreshold": 1,
            "timeoutSeconds": 5,
            "initialDelaySeconds": options.ready_after,
        },
        "volumeMounts": [{"name": "data", "mountPath": "/vernemq/data"}],
    });
    for (name, probe) in options.probes.as_object().into_iter().flatten() {
        container[name] = probe.clone();
    }
    if options.leaves_in_pre_stop {
        let leave = [
            program.display().to_string().as_str(),
            "admin",
            "--node=$(POD_IP):44053",
            "--",
            "cluster",
            "leave",
            &format!("node={node}"),
            "-k",
            "-i",
            "1",
            "-t",
            "30",
        ]
        .map(str::to_owned);
        container["lifecycle"] = json!({"preStop": {"exec": {"command": leave}}});
    }
    let annotations = json!({
        "testkit.metricautoscaler.dev/record": "8888",
        "testkit.metricautoscaler.dev/first-probed-at-once": "true",
    });
    set(options, &container, &annotations)
}

fn set(options: &SetOptions<'_>, container: &Value, annotations: &Value) -> Value {
    let SetOptions {
        name,
        namespace,
        node,
        replicas,
        when_scaled,
        management,
        start,
        ..
    } = options;
    let mut set = json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {
            "replicas": replicas,
            "serviceName": name,
            "podManagementPolicy": management,
            "ordinals": {"start": start},
            "persistentVolumeClaimRetentionPolicy": {"whenScaled": when_scaled, "whenDeleted": "Retain"},
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}, "annotations": annotations},
                "spec": {
                    "nodeSelector": {"kubernetes.io/hostname": node},
                    "tolerations": [{"key": super::TAINT, "operator": "Exists"}],
                    "terminationGracePeriodSeconds": 20,
                    "containers": [container],
                    "volumes": [],
                },
            },
            "volumeClaimTemplates": [{
                "metadata": {"name": "data"},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
            }],
        },
    });
    if !options.has_claims {
        set["spec"]["volumeClaimTemplates"] = json!([]);
        add_empty_dir(&mut set, "data");
    }
    set
}

fn add_empty_dir(set: &mut Value, name: &str) {
    let volumes = set["spec"]["template"]["spec"]["volumes"].as_array_mut();
    volumes
        .expect("every set has a list of volumes")
        .push(json!({"name": name, "emptyDir": {}}));
}
