//! What is shown, from top to bottom: load comes and goes, both targets follow, and whether they really did is checked.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use k8s_openapi::jiff::Timestamp;

use crate::cluster::{Cluster, kubectl, retry};
use crate::replay;
use crate::screen::{Tone, say, step};
use crate::table::{self, Rows};
use crate::workload::Workload;

pub(crate) const BROKERS: Workload = Workload {
    name: "vernemq",
    kind: "StatefulSet",
    sizes: (1, 4), // 0.2 messages a second, 0.06 of them for each broker
};
const APP: Workload = Workload {
    name: "metrics-app",
    kind: "Deployment",
    sizes: (2, 5), // minReplicas and maxReplicas: 5 to 35 is far below and far above the target of 20
};

/// When the demo gives up. On an idle machine it takes 75 seconds.
const LIMIT: Duration = Duration::from_secs(112);
/// How long the brokers stay at their peak before their client leaves.
const AT_PEAK: Duration = Duration::from_secs(4);

pub(crate) const NEXT: &str =
    "\nNext: `KEEP=1 make demo` stays up for you to play with; README.md has a first autoscaler for your own cluster.";

const LEGEND: &str = "
METRIC/TARGET is the metric against its target, both per replica (avg); 60m is 0.060. DESIRED is what the operator
decides, REPLICAS what the workload has: # is ready, . is starting or stopping. REASON is from the status, shortened.\n";

pub(crate) fn introduce() {
    let title = "MetricAutoscaler demo: workloads scale up and down with what Prometheus says";
    let text = "
  part 1  vernemq      StatefulSet  one replica for each 0.06 MQTT messages a second    examples/vernemq-publish-rate
          metrics-app  Deployment   each pod shows a number: more above 20, fewer below examples/fake-load
  part 2  etcd         StatefulSet  a cluster whose members leave before their pods go  examples/etcd

Real: kube-apiserver and its controllers, Prometheus, the operator with the RBAC permissions of config/rbac, and the
etcd cluster of part 2. Simulated: the containers of part 1. Their pods become Ready on a node that does not exist
(kwok), and two exporters show Prometheus what the pods would show. No broker runs there, so vernemq has no membership.
Everything runs on this machine, reachable from nowhere else, and is removed at the end.

Time runs 15 times as fast: each duration in the examples is divided by 15. A query is sent every 1 s instead of every
15 s and looks back [4s] instead of [1m]. A scale-down waits for 20 s of lower load (vernemq; by default 300 s) or 4 s
(the others). vernemq has cooldowns too: 2 s for scaling up (set to 30 s), 20 s for scaling down (300 s). The second
Deployment of fake-load is left out.
";
    say(Tone::Title, title);
    say(Tone::Plain, text);
    say(Tone::Title, "Setting up");
}

/// Fails unless both targets grow to their peak and shrink again.
pub(crate) async fn play(cluster: &Cluster) -> Result<()> {
    install(cluster).await?;
    let (began, sizes) = (Timestamp::now(), follow(cluster).await);
    let wide = "The same, with why it is Ready and what limits the size";
    let one = "Everything about one: what was measured, what was wanted, what limited it, and the last decisions";
    let commands = ["get mas -A", "get mas -A -o wide", "describe mas vernemq"];
    for (about, command) in ["The autoscalers at a glance", wide, one].into_iter().zip(commands) {
        say(Tone::Title, &format!("\n{about}"));
        say(Tone::Load, &format!("$ kubectl {command}"));
        say(Tone::Plain, kubectl(&cluster.plane, command).await?.trim_end());
    }
    let title = "Both grew with their load and shrank again. Their sizes, read from the workloads themselves:";
    let sizes = sizes?;
    replay::show(cluster, began).await?;
    say(Tone::Growth, &format!("{title}{sizes}"));
    Ok(())
}

/// Both examples, at rest without load.
async fn install(cluster: &Cluster) -> Result<()> {
    let apply = async |file| step(&format!("kubectl apply -f examples/{file}"), cluster.apply(file)).await;
    apply("vernemq-publish-rate/workload.yaml").await?;
    apply("fake-load/workload.yaml").await?;
    let query = "sum(fake_load) + sum(rate(vernemq_mqtt_publish_received[4s]))";
    let scraped = retry(|| cluster.prometheus.value(query));
    step("Prometheus has the metrics of both", scraped).await?;
    apply("vernemq-publish-rate/autoscaler.yaml").await?;
    apply("fake-load/autoscaler.yaml").await?;
    let ready = retry(|| async {
        for workload @ Workload { name, sizes, .. } in [BROKERS, APP] {
            let seen = workload.get(&cluster.plane.client_as_admin()).await?;
            let rests = seen.trouble().is_none() && seen.is_at_rest() && seen.ready == sizes.0;
            ensure!(rests, "{name} did not come to rest: {}", seen.status["summary"]);
        }
        Ok(())
    });
    step("kubectl wait --for=condition=Ready mas --all", ready).await?;
    let query = format!(
        "sum(metric_autoscaler_current_replicas{{name!='etcd'}} offset 1s) == {}",
        BROKERS.sizes.0 + APP.sizes.0
    );
    let recorded = retry(|| cluster.prometheus.value(&query));
    step("Prometheus records their sizes", recorded).await.map(drop)
}

/// The table, until both targets are back at their floor. Returns the sizes that they have had.
async fn follow(cluster: &Cluster) -> Result<String> {
    let (client, began, zero) = (cluster.plane.client_as_admin(), Instant::now(), Timestamp::now());
    let mut targets = [BROKERS, APP].map(|workload| (Rows::new(workload.name, zero), workload, Vec::new()));
    let now = || table::clock(zero, Timestamp::now());
    let note = |command| say(Tone::Load, &format!("{:>4}  kubectl {command}", now()));
    let (mut peaked, mut stop) = (
        None,
        Some("scale deployment mqtt-publisher --replicas=0  # no more messages"),
    );
    say(Tone::Faint, LEGEND);
    say(Tone::Title, table::HEADING);
    loop {
        let (mut is_over, mut sizes) = (true, Vec::new());
        for (rows, workload, looks) in &mut targets {
            let seen = retry(|| workload.get(&client)).await?;
            let query = seen.metric["prometheus"]["query"].as_str().unwrap_or_default();
            if let Some((tone, row)) = rows.next(&seen, cluster.prometheus.value(query).await) {
                say(tone, &row);
            }
            is_over &= workload.has_returned(looks) && seen.is_at_rest();
            looks.push(seen);
            let path = table::path(looks.iter().map(|seen| seen.replicas));
            sizes.push(format!("\n  {:12} {path}", workload.name));
        }
        let ([(.., brokers), _], sizes) = (&targets, sizes.concat());
        if is_over {
            return Ok(sizes);
        }
        ensure!(began.elapsed() < LIMIT, "not both have grown and shrunk:{sizes}");
        if brokers.len() == 1 {
            note("apply -f examples/fake-load/load.yaml  # the number swings from 5 to 35");
            cluster.apply("fake-load/load.yaml").await?;
            note("apply -f examples/vernemq-publish-rate/load.yaml  # 0.2 messages a second");
            cluster.apply("vernemq-publish-rate/load.yaml").await?;
        }
        peaked = peaked.or(brokers.iter().any(|it| it.ready >= BROKERS.sizes.1).then(Instant::now));
        if let Some(stop) = stop.take_if(|_| peaked.is_some_and(|at| at.elapsed() >= AT_PEAK)) {
            note(stop);
            kubectl(&cluster.plane, stop).await?;
        }
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

/// Tells how to look around while it stays up.
pub(crate) fn invite(cluster: &Cluster) -> Result<()> {
    let title = "\nKEEP=1: everything stays up, and the load goes on. In another terminal:";
    let commands = format!(
        "  export KUBECONFIG={}
  alias kubectl={}
  kubectl get mas --watch
  kubectl scale deployment mqtt-publisher --replicas=2    # 0.4 messages a second: 7 brokers; 3 make it 10, 0 none
  kubectl edit configmap fake-load                        # middle, amplitude and period of the swing
  Prometheus          {}
  operator's metrics  http://{}/metrics
  logs                {}",
        cluster.plane.kubeconfig_path().display(),
        Versions::Supported.locate(Program::Kubectl)?.display(),
        cluster.prometheus.url(),
        cluster.operator.address,
        cluster.plane.directory().display(),
    );
    say(Tone::Title, title);
    say(Tone::Load, &commands);
    say(Tone::Title, "Ctrl-C ends it, and removes everything.");
    Ok(())
}
