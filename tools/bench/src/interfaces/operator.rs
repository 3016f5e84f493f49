//! The operator's rows in the benchmark of interfaces. Each starts a new operator.

use std::env::current_exe;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use autoscaler_testkit::kubelet::Kubelet;
use autoscaler_testkit::kubelet::sets::{SetOptions, vernemq};
use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::wait::{DEADLINE, eventually_slowly};
use serde_json::json;

use super::SCALES;
use super::inputs::{FORECASTS, Service};
use super::setup::Setup;
use super::table::{Cost, Table};
use crate::cluster::OPERATOR;
use crate::running::operator_spec;
use crate::usage::Usage;

/// The members of the small StatefulSet.
const MEMBERS: u32 = 2;

/// Measures the start until every autoscaler has a decision, and then the requests for `/metrics`.
pub(super) async fn start_and_metrics(setup: &Setup, count: u32, table: &mut Table) -> Result<()> {
    let operator = spawn(setup, None)?;
    wait_for(setup, "--all-namespaces", "ScalingActive", count).await;
    let started = cost_since(&operator, 0.0)?;
    table.add("the operator's start", (count, "autoscalers"), started);
    for _ in 0..100 {
        let (status, _) = operator.get("/metrics").await.map_err(anyhow::Error::msg)?;
        ensure!(status == 200, "/metrics has responded with {status}");
    }
    let cost = cost_since(&operator, started.cpu_seconds)?;
    table.add("100 requests for `/metrics`", (count, "autoscalers"), cost);
    stop(operator).await
}

/// Measures the start until every autoscaler has a forecast.
pub(super) async fn forecasts(setup: &Setup, scale: u32, table: &mut Table) -> Result<()> {
    setup.create(Service::with_forecasts(scale)).await?;
    let namespace = Service::with_forecasts(scale).next().context("no service")?.namespace;
    let operator = spawn(setup, Some(&namespace))?;
    let count = scale * FORECASTS;
    wait_for(setup, &format!("--namespace={namespace}"), "ForecastAvailable", count).await;
    let cost = cost_since(&operator, 0.0)?;
    table.add("the start, and the first forecasts", (count, "autoscalers"), cost);
    stop(operator).await
}

/// Measures the checks of a healthy cluster of simulated VerneMQ nodes.
pub(super) async fn membership(setup: &Setup, table: &mut Table) -> Result<()> {
    let plane = &setup.plane;
    let kubelet = Kubelet::start(plane, "members").await?;
    plane.run(&["apply", "-f", "config/rbac/membership_role.yaml"]).await?;
    let binding = format!(
        "create clusterrolebinding members --clusterrole=metric-autoscaler-membership --serviceaccount={OPERATOR}:{OPERATOR}"
    );
    plane.run(&binding.split(' ').collect::<Vec<_>>()).await?;
    for members in SCALES.map(|scale| scale * MEMBERS) {
        let namespace = plane.namespace("members").await?;
        let mut options = SetOptions::new("broker", &namespace, kubelet.node(), members);
        options.has_claims = false;
        let set = vernemq(&options, &current_exe()?.with_file_name("vernemq-double"));
        plane.apply(&set.to_string()).await?;
        let ready = format!("--for=jsonpath={{.status.readyReplicas}}={members}");
        plane
            .run(&["wait", "statefulset/broker", "-n", &namespace, &ready, "--timeout=4m"])
            .await?;
        let autoscaler = json!({
            "apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler",
            "metadata": {"name": "broker", "namespace": namespace},
            "spec": {
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "broker"},
                "maxReplicas": 50, "intervalSeconds": 1, "membership": {"profileName": "vernemq"},
                "metrics": [{"prometheus": {"query": format!("vector({members})")}, "target": {"averageValue": 1}}],
            },
        });
        plane.apply(&autoscaler.to_string()).await?;
        let operator = spawn(setup, Some(&namespace))?;
        wait_for(setup, &format!("--namespace={namespace}"), "MembershipHealthy", 1).await;
        let before = cost_since(&operator, 0.0)?.cpu_seconds;
        tokio::time::sleep(Duration::from_secs(15)).await;
        let cost = cost_since(&operator, before)?;
        table.add(
            "15 s of `membership`, evaluated every second",
            (members, "members"),
            cost,
        );
        stop(operator).await?;
    }
    Ok(())
}

/// Starts an operator that allows an interval of one second.
fn spawn(setup: &Setup, namespace: Option<&str>) -> Result<Operator> {
    let (kubeconfig, source) = (setup.operator_kubeconfig(), setup.prometheus.url());
    let spec = operator_spec(&setup.operator, "operator", &kubeconfig, &source)
        .args(namespace.map(|name| format!("--namespace={name}")))
        .env("MIN_INTERVAL", "1")
        // A busy machine must not cost the operator its Lease.
        .env("LEASE_DURATION", "600")
        .env("API_TIMEOUT", "60");
    Ok(Operator::spawn(spec)?)
}

/// Stops the operator, so that it releases the Lease.
async fn stop(operator: Operator) -> Result<()> {
    let status = operator.process.terminate(DEADLINE).await;
    ensure!(status.is_some(), "the operator has not stopped");
    Ok(())
}

/// Waits until a condition is true for `count` autoscalers. It asks the API server, because `/metrics` would add to the
/// operator's cost.
async fn wait_for(setup: &Setup, scope: &str, condition: &str, count: u32) {
    let path = format!(r#"--output=jsonpath={{.items[*].status.conditions[?(@.type=="{condition}")].status}}"#);
    let attempt = async || {
        // Each list of a thousand autoscalers takes a second of CPU.
        tokio::time::sleep(Duration::from_secs(2)).await;
        let statuses = setup.plane.run(&["get", "mas", scope, &path]).await;
        let found = statuses.map_err(|error| error.to_string())?.matches("True").count();
        (found == count as usize)
            .then_some(())
            .ok_or(format!("{found} of {count}"))
    };
    eventually_slowly(condition, 3 * DEADLINE, attempt).await;
}

fn cost_since(operator: &Operator, cpu_seconds: f64) -> Result<Cost> {
    let usage = Usage::read(&[operator.process.pid()])?;
    Ok(Cost {
        cpu_seconds: usage.cpu_seconds - cpu_seconds,
        peak_mebibytes: usage.peak_mebibytes,
    })
}
