//! Starts the control plane, Prometheus and the operator, and applies the examples to them.

use std::time::Duration;

use anyhow::{Error, Result, ensure};
use autoscaler_testkit::binaries::Versions;
use autoscaler_testkit::kubelet::Kubelet;
use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::process::ProcessSpec;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::{Attempt, within};
use serde_json::{Deserializer, Value, json};

use crate::screen::step;

/// The name of the operator's binary, namespace and service account.
const OPERATOR: &str = "metric-autoscaler";

pub(crate) struct Cluster {
    pub(crate) operator: Operator,
    pub(crate) kubelet: Kubelet,
    pub(crate) plane: ControlPlane,
    pub(crate) prometheus: Prometheus,
}

impl Cluster {
    /// Starts the cluster, and installs the operator with the same commands that a user would run.
    pub(crate) async fn start() -> Result<Self> {
        let start = ControlPlane::start(
            PlaneOptions::default()
                .with_versions(Versions::Supported)
                .with_scheduler(),
        );
        let what = "etcd, kube-apiserver, kube-controller-manager and kube-scheduler";
        let plane = step(what, Box::pin(start)).await?;
        let kubelet = Kubelet::start(&plane, "processes").await?;
        let start = Prometheus::start(PrometheusOptions::default().with_versions(Versions::Supported));
        let prometheus = step("Prometheus, and the exporters for the pods", start).await?;
        for command in [
            "apply -k config/crd                 # the kind MetricAutoscaler (mas)",
            "create namespace metric-autoscaler",
            "apply -k config/rbac                # the operator's RBAC permissions",
        ] {
            step(&format!("kubectl {command}"), kubectl(&plane, command)).await?;
        }
        // The CRD becomes Established shortly before the API server serves it.
        retry(|| kubectl(&plane, "get mas -A")).await?;
        let token = plane.service_account_token(OPERATOR, OPERATOR, Duration::from_hours(24));
        let [kubeconfig, log] = ["operator.kubeconfig", "operator.log"].map(|name| plane.directory().join(name));
        plane.write_kubeconfig(&kubeconfig, &token.await?)?;
        let spec = ProcessSpec::new(OPERATOR, std::env::current_exe()?.with_file_name(OPERATOR), log)
            .args(["--kubeconfig", &kubeconfig.display().to_string()])
            .arg("--export-values")
            .args(["--prometheus-url", &prometheus.url(), "--min-interval", "1"]);
        let operator = Operator::spawn(spec)?;
        step(&format!("{OPERATOR:43} # the operator starts"), operator.ready()).await?;
        prometheus.add_target(OPERATOR, operator.address, &[])?;
        Ok(Self {
            operator,
            kubelet,
            plane,
            prometheus,
        })
    }

    /// Applies a file from `examples`, with the changes that the demo's introduction lists.
    pub(crate) async fn apply(&self, file: &str) -> Result<String> {
        let command = format!("create --dry-run=client -ojson -f examples/{file}");
        let text = kubectl(&self.plane, &command).await?;
        let text = text.replace("[2m]", "[4s]").replace("[4m]", "[4s]");
        let mut objects: Vec<Value> = Deserializer::from_str(&text).into_iter().collect::<Result<_, _>>()?;
        objects.retain(|object| object["metadata"]["name"] != "nginx");
        for object in &mut objects {
            speed_up(object);
            if let Some(claims) = object.pointer_mut("/spec/volumeClaimTemplates") {
                *claims = json!([]);
            }
            if let Some(pod) = object.pointer_mut("/spec/template/spec") {
                // The kubelet has no images, and its node has a taint.
                *pod = json!({
                    "containers": [{"name": "idle", "image": "none", "command": ["sleep", "infinity"]}],
                    "tolerations": [{"operator": "Exists"}],
                });
            }
        }
        let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
        Ok(self.plane.apply(&list.to_string()).await?)
    }
}

/// Runs a kubectl command line as the demo displays it, ignoring a trailing `#` comment.
pub(crate) async fn kubectl(plane: &ControlPlane, command: &str) -> Result<String> {
    let words: Vec<_> = command.split_whitespace().take_while(|word| *word != "#").collect();
    let output = plane.kubectl(&words).await?;
    ensure!(output.success, "kubectl {command}: {}", output.stderr.trim());
    Ok(output.stdout)
}

/// Retries `attempt` with a generous timeout, because the machine may be busy.
pub(crate) async fn retry<O: Attempt, F: Future<Output = O>>(attempt: impl FnMut() -> F) -> Result<O::Value> {
    within(Duration::from_secs(90), attempt).await.map_err(Error::msg)
}

/// Divides each duration by 15, including defaults, so that the default interval becomes the schema's minimum of 1 s.
fn speed_up(object: &mut Value) {
    if let Some(period) = object.pointer_mut("/data/periodSeconds") {
        *period = json!("40");
    }
    if object["kind"] == "MetricAutoscaler" {
        let spec = &mut object["spec"];
        let policy = |kind, value| json!({"type": kind, "value": value, "periodSeconds": 1});
        let window = spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"].as_u64();
        spec["intervalSeconds"] = json!(1);
        spec["behavior"] = json!({
            "scaleUp": {"policies": [policy("Pods", 4), policy("Percent", 100)]},
            "scaleDown": {"policies": [policy("Percent", 100)], "stabilizationWindowSeconds": window.unwrap_or(300) / 15},
        });
        if let Some(cooldown) = spec.get_mut("cooldown") {
            *cooldown = json!({"scaleUpSeconds": 2, "scaleDownSeconds": 20});
        }
        if spec["scaleTargetRef"]["name"] == "etcd" {
            spec["metrics"][0]["target"]["averageValue"] = json!("100k");
            spec["maxReplicas"] = json!(5);
            spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"] = json!(4);
            spec["cooldown"] = Value::Null;
        } else {
            spec["membership"] = Value::Null;
            spec["rebalance"] = Value::Null;
        }
    }
}
