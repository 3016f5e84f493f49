//! The first part of the demo: applies and removes load, and verifies that both targets scale up and down.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use k8s_openapi::jiff::Timestamp;

use crate::cluster::{Cluster, kubectl, retry};
use crate::replay;
use crate::screen::{Tone, print_line, step};
use crate::table::{self, Rows};
use crate::workload::Workload;

pub(crate) const BROKERS: Workload = Workload {
    name: "vernemq",
    kind: "StatefulSet",
    replica_range: (1, 4), // 14 messages a second, 4 of them for each broker
};
const APP: Workload = Workload {
    name: "metrics-app",
    kind: "Deployment",
    replica_range: (2, 5), // minReplicas and maxReplicas: 5 to 35 is far below and far above the target of 20
};

/// The timeout for this part. On an idle machine it takes 75 seconds.
const LIMIT: Duration = Duration::from_secs(112);
/// How long the brokers stay at their peak before the MQTT publisher is stopped.
const AT_PEAK: Duration = Duration::from_secs(4);

pub(crate) const NEXT: &str = "\nNext: `KEEP=1 make demo` keeps the cluster running for you to explore; README.md has a first autoscaler for your own cluster.";

const LEGEND: &str = "
METRIC/TARGET compares the metric with its target, both per replica (avg); 500m is 0.5. DESIRED is what the operator
decided, and REPLICAS what the workload has (# is Ready, . is starting or stopping). REASON is shortened from the status.\n";

pub(crate) fn introduce() {
    let title = "MetricAutoscaler demo: workloads scale up and down on Prometheus metrics";
    let text = "
  part 1  vernemq      StatefulSet  one replica per 4 MQTT messages per second          examples/vernemq-publish-rate
          metrics-app  Deployment   scales up when a gauge exceeds 20, down when below  examples/fake-load
  part 2  etcd         StatefulSet  members leave the cluster before their pods stop    examples/etcd

Real: kube-apiserver and its controllers, Prometheus, the operator with the RBAC permissions of config/rbac, and the
etcd cluster of part 2. Simulated: the containers of part 1. Each of their pods is an idle process, and two
exporters serve the metrics that the pods would serve. No broker runs there, so vernemq has no spec.membership,
no spec.rebalance and no volume claims.
Everything runs on this machine, is not reachable from the network, and is removed at the end.

Time runs 15 times as fast: the durations in the examples are shortened. A query is sent every 1 s instead of every
15 s and looks back [4s] instead of minutes. A scale-down waits for 20 s of lower load (vernemq; by default 300 s) or 4 s
(the others). vernemq has cooldowns too: 2 s for scaling up (30 s in the example), 20 s for scaling down (300 s).
The second Deployment of fake-load is left out.
";
    print_line(Tone::Title, title);
    print_line(Tone::Plain, text);
    print_line(Tone::Title, "Setting up");
}

/// Runs the first part. Fails unless both targets scale up to their peak and back down.
pub(crate) async fn play(cluster: &Cluster) -> Result<()> {
    install(cluster).await?;
    let (began, sizes) = (Timestamp::now(), follow(cluster).await);
    print_line(Tone::Title, "\nThe autoscalers at a glance");
    print_line(Tone::Load, "$ kubectl get mas");
    print_line(Tone::Plain, &kubectl(&cluster.plane, "get mas").await?);
    print_line(Tone::Title, "The recent decisions of one autoscaler");
    print_line(Tone::Load, "$ kubectl describe mas vernemq  # an excerpt");
    print_line(
        Tone::Plain,
        &excerpt(&kubectl(&cluster.plane, "describe mas vernemq").await?),
    );
    let title = "Both workloads scaled up with their load and back down. Replica counts, read from the workloads:";
    let sizes = sizes?;
    replay::show(cluster, began).await?;
    print_line(Tone::ScaleUp, &format!("{title}{sizes}"));
    Ok(())
}

/// Returns the status fields `Decisions` and `Summary` from the output of `kubectl describe`.
pub(crate) fn excerpt(described: &str) -> String {
    let mut kept = Vec::new();
    let mut is_kept = false;
    for line in described.lines() {
        // A line that is indented further belongs to the field above it.
        if !line.starts_with("    ") {
            is_kept = line.starts_with("  Decisions:") || line.starts_with("  Summary:");
        }
        if is_kept {
            kept.push(line);
        }
    }
    kept.join("\n")
}

/// Applies both examples without load, and waits for their steady state.
async fn install(cluster: &Cluster) -> Result<()> {
    let apply = async |file| step(&format!("kubectl apply -f examples/{file}"), cluster.apply(file)).await;
    apply("vernemq-publish-rate/workload.yaml").await?;
    apply("fake-load/workload.yaml").await?;
    let query = "sum(fake_load) + sum(rate(vernemq_mqtt_publish_received[4s]))";
    let scraped = retry(|| cluster.prometheus.value(query));
    step("Prometheus has scraped both workloads", scraped).await?;
    apply("vernemq-publish-rate/autoscaler.yaml").await?;
    apply("fake-load/autoscaler.yaml").await?;
    let ready = retry(|| async {
        for workload @ Workload {
            name, replica_range, ..
        } in [BROKERS, APP]
        {
            let seen = workload.get(&cluster.plane.client_as_admin()).await?;
            let is_steady = seen.error().is_none() && seen.is_steady() && seen.ready == replica_range.0;
            ensure!(
                is_steady,
                "{name} did not reach a steady state: {}",
                seen.status["summary"]
            );
        }
        Ok(())
    });
    step("kubectl wait --for=condition=ScalingActive mas --all", ready).await?;
    let query = format!(
        "sum(metric_autoscaler_current_replicas{{name!='etcd'}} offset 1s) == {}",
        BROKERS.replica_range.0 + APP.replica_range.0
    );
    let recorded = retry(|| cluster.prometheus.value(&query));
    step("Prometheus records their replica counts", recorded)
        .await
        .map(drop)
}

/// Prints table rows until both targets are back at their minimum. Returns the replica counts that they went through.
async fn follow(cluster: &Cluster) -> Result<String> {
    let (client, began, zero) = (cluster.plane.client_as_admin(), Instant::now(), Timestamp::now());
    let mut targets = [BROKERS, APP].map(|workload| (Rows::new(workload.name, zero), workload, Vec::new()));
    let now = || table::clock(zero, Timestamp::now());
    let note = |command| print_line(Tone::Load, &format!("{:>4}  kubectl {command}", now()));
    let (mut peaked, mut stop) = (
        None,
        Some("scale deployment mqtt-publisher --replicas=0  # no more messages"),
    );
    print_line(Tone::Faint, LEGEND);
    print_line(Tone::Title, table::HEADING);
    loop {
        let (mut is_over, mut sizes) = (true, Vec::new());
        for (rows, workload, observations) in &mut targets {
            let seen = retry(|| workload.get(&client)).await?;
            let query = seen.metric["prometheus"]["query"].as_str().unwrap_or_default();
            if let Some((tone, row)) = rows.next(&seen, cluster.prometheus.value(query).await) {
                print_line(tone, &row);
            }
            is_over &= workload.has_scaled_up_and_down(observations) && seen.is_steady();
            observations.push(seen);
            let path = table::path(observations.iter().map(|seen| seen.replicas));
            sizes.push(format!("\n  {:12} {path}", workload.name));
        }
        let ([(.., brokers), _], sizes) = (&targets, sizes.concat());
        if is_over {
            return Ok(sizes);
        }
        ensure!(
            began.elapsed() < LIMIT,
            "timed out before both workloads scaled up and down:{sizes}"
        );
        if brokers.len() == 1 {
            note("apply -f examples/fake-load/extras/load.yaml  # the gauge oscillates between 5 and 35");
            cluster.apply("fake-load/extras/load.yaml").await?;
            note("apply -f examples/vernemq-publish-rate/extras/load.yaml  # 14 messages a second");
            cluster.apply("vernemq-publish-rate/extras/load.yaml").await?;
        }
        peaked = peaked.or(brokers
            .iter()
            .any(|it| it.ready >= BROKERS.replica_range.1)
            .then(Instant::now));
        if let Some(stop) = stop.take_if(|_| peaked.is_some_and(|at| at.elapsed() >= AT_PEAK)) {
            note(stop);
            kubectl(&cluster.plane, stop).await?;
        }
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

/// Prints the commands for exploring the cluster that `KEEP=1` leaves running.
pub(crate) fn print_exploration_hints(cluster: &Cluster) -> Result<()> {
    let title = "\nKEEP=1: the cluster and the load keep running. In another terminal:";
    let commands = format!(
        "  export KUBECONFIG={}
  alias kubectl={}
  kubectl get mas --watch
  kubectl scale deployment mqtt-publisher --replicas=2    # 28 messages a second: 7 brokers; 3 publishers: 10; 0: no load
  kubectl edit configmap fake-load                        # middle, amplitude and period of the sine wave
  Prometheus          {}
  operator's metrics  http://{}/metrics
  logs                {}",
        cluster.plane.kubeconfig_path().display(),
        Versions::Supported.locate(Program::Kubectl)?.display(),
        cluster.prometheus.url(),
        cluster.operator.address,
        cluster.plane.directory().display(),
    );
    print_line(Tone::Title, title);
    print_line(Tone::Load, &commands);
    print_line(Tone::Title, "Press Ctrl-C to stop the demo and remove everything.");
    Ok(())
}
