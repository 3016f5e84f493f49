//! What is shown, from top to bottom: load comes and goes, both targets follow, and whether they really did is checked.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::wait::within;
use k8s_openapi::jiff::Timestamp;

use crate::cluster::{Cluster, DEADLINE, PATIENCE};
use crate::screen::{Tone, say, step};
use crate::table::{self, Rows};
use crate::workload::Workload;

/// When the demo gives up. On an idle machine it takes 75 seconds.
const LIMIT_SECONDS: u64 = 112;
/// How long the brokers stay at their peak before their client leaves.
const AT_PEAK: Duration = Duration::from_secs(4);

pub(crate) const NEXT: &str =
    "\nNext: `KEEP=1 make demo` stays up for you to play with; README.md has a first autoscaler for your own cluster.";

pub(crate) fn introduce() {
    let title = "MetricAutoscaler demo: two workloads grow and shrink with what Prometheus says";
    let text = "
  vernemq      StatefulSet  an MQTT broker: one replica for each 0.06 messages a second   examples/vernemq-publish-rate
  metrics-app  Deployment   each pod shows a number: more of them above 20, fewer below   examples/fake-load

Real: etcd, kube-apiserver and its controllers, Prometheus, and the operator with exactly the rights of config/rbac.
Simulated: the containers. Pods become Ready on a node that does not exist (kwok), and two exporters show Prometheus
what the pods would show. Everything runs on this machine, reachable from nowhere else, and is removed at the end.

Time runs 15 times as fast: each duration in the examples is divided by 15. A query is asked every 1 s instead of
every 15 s and looks back [4s] instead of [1m]. A shrink waits for 20 s of lower load (vernemq; by default 300 s) or
4 s (metrics-app; set to 60 s). vernemq has cooldowns too: 2 s for growing (set to 30 s), 20 s for shrinking (300 s).
Nothing else differs, but two things are left out: nginx, the second Deployment of fake-load, and membership: no broker
runs in these pods that could leave before its pod goes.
";
    say(Tone::Title, title);
    say(Tone::Plain, text);
}

/// Fails unless both targets grow to their peak and shrink again.
pub(crate) async fn play(cluster: &Cluster) -> Result<()> {
    let mut workloads = [
        // 0.2 messages a second, 0.06 of them for each broker.
        Workload::new("vernemq", "StatefulSet", 1, 4),
        // minReplicas and maxReplicas: 5 to 35 is far below and far above the target of 20.
        Workload::new("metrics-app", "Deployment", 2, 5),
    ];
    install(cluster, &workloads).await?;
    let followed = follow(cluster, &mut workloads).await;
    let all = "Everything about one: what was measured, what was wanted, what limited it, and the last decisions";
    for (about, command) in [
        ("Both autoscalers at a glance", "get mas -A"),
        (
            "The same, with why it is Ready and what limits the size",
            "get mas -A -o wide",
        ),
        (all, "describe mas vernemq"),
    ] {
        say(Tone::Title, &format!("\n{about}"));
        say(Tone::Load, &format!("$ kubectl {command}"));
        let words: Vec<_> = command.split(' ').collect();
        say(Tone::Plain, cluster.kubectl(&words).await?.trim_end());
    }
    followed?;
    let lacks: Vec<_> = workloads.iter().filter_map(Workload::lacks).collect();
    if !lacks.is_empty() {
        bail!("{LIMIT_SECONDS} s of load have passed, and {}", lacks.join("; and "));
    }
    let title = "\nBoth grew with their load and shrank again. Their sizes, read from the workloads themselves:";
    say(Tone::Growth, title);
    for workload in workloads {
        say(Tone::Plain, &format!("  {:12} {}", workload.name, workload.path()));
    }
    Ok(())
}

/// Both examples, at rest without load.
async fn install(cluster: &Cluster, workloads: &[Workload]) -> Result<()> {
    let apply = async |file| {
        let what = format!("kubectl apply -f examples/{file}");
        step(cluster.began, &what, cluster.apply(file)).await
    };
    apply("vernemq-publish-rate/workload.yaml").await?;
    apply("fake-load/workload.yaml").await?;
    let scraped = async {
        let query = "sum(fake_load) + sum(rate(vernemq_mqtt_publish_received[4s]))";
        let known = within(DEADLINE, || cluster.prometheus.value(query)).await;
        known.map_err(|last| anyhow!("Prometheus has no answer to {query} ({last})"))
    };
    step(cluster.began, "Prometheus has the metrics of both", scraped).await?;
    apply("vernemq-publish-rate/autoscaler.yaml").await?;
    apply("fake-load/autoscaler.yaml").await?;
    let client = cluster.plane.client_as_admin();
    let at_floor = || async {
        for workload @ Workload { name, floor, .. } in workloads {
            let seen = workload.get(&client).await?;
            let rests = seen.trouble.is_none() && seen.is_at_rest() && seen.ready == *floor;
            ensure!(rests, "{name} did not come to rest at {floor} replicas: {seen:?}");
        }
        Ok(())
    };
    let wait = "kubectl wait --for=condition=Ready mas --all";
    let ready = async { within(DEADLINE, at_floor).await.map_err(Error::msg) };
    step(cluster.began, &format!("{wait:74}  # both metrics can be read"), ready).await
}

/// The table, until both targets are back at their floor or time is up.
async fn follow(cluster: &Cluster, workloads: &mut [Workload; 2]) -> Result<()> {
    let (client, began, zero) = (cluster.plane.client_as_admin(), Instant::now(), Timestamp::now());
    let mut rows = workloads.each_ref().map(|workload| Rows::new(workload.name, zero));
    let note = |command: &str| {
        let now = table::clock(zero, Timestamp::now());
        say(Tone::Load, &format!("{now:>4}  kubectl {command}"));
    };
    let mut look = async |workloads: &mut [Workload; 2]| {
        let mut is_over = true;
        for (workload, rows) in workloads.iter_mut().zip(&mut rows) {
            let seen = within(PATIENCE, || workload.get(&client)).await.map_err(Error::msg);
            let seen = seen.with_context(|| format!("failed to read {} and its autoscaler", workload.name))?;
            workload.observe(seen.replicas, seen.ready);
            is_over &= workload.has_returned && seen.is_at_rest();
            if let Some((tone, row)) = rows.news(&seen) {
                say(tone, &row);
            } else if rows.is_silent() {
                let total = cluster.prometheus.value(&seen.query).await;
                say(Tone::Faint, &rows.heartbeat(&seen, total));
            }
        }
        anyhow::Ok(is_over)
    };
    say(Tone::Faint, &format!("\n{}\n", table::LEGEND));
    say(Tone::Title, &table::heading());
    look(workloads).await?;
    note("apply -f examples/fake-load/load.yaml  # the number swings from 5 to 35");
    cluster.apply("fake-load/load.yaml").await?;
    note("apply -f examples/vernemq-publish-rate/load.yaml  # 0.2 messages a second");
    cluster.apply("vernemq-publish-rate/load.yaml").await?;
    let (mut publishes, mut peaked) = (true, None);
    while !look(workloads).await? && began.elapsed().as_secs() < LIMIT_SECONDS {
        if publishes && workloads[0].has_peaked && peaked.get_or_insert_with(Instant::now).elapsed() >= AT_PEAK {
            let stop = ["scale", "deployment", "mqtt-publisher", "--replicas=0"];
            note(&format!("{}  # no more messages", stop.join(" ")));
            cluster.kubectl(&stop).await?;
            publishes = false;
        }
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    Ok(())
}

/// Tells how to look around while it stays up.
pub(crate) fn invite(cluster: &Cluster, operator: SocketAddr) -> Result<()> {
    let title = "\nKEEP=1: everything stays up, and the load goes on. In another terminal:";
    let commands = format!(
        "  export KUBECONFIG={}
  alias kubectl={}
  kubectl get mas --watch
  kubectl scale deployment mqtt-publisher --replicas=2    # 0.4 messages a second: 7 brokers; 3 make it 10, 0 none
  kubectl edit configmap fake-load                        # middle, amplitude and period of the swing",
        cluster.plane.kubeconfig_path().display(),
        Versions::Supported.locate(Program::Kubectl)?.display(),
    );
    let places = format!(
        "  Prometheus          {}
  operator's metrics  http://{operator}/metrics
  operator's log      {}
  the other logs      {}",
        cluster.prometheus.url(),
        cluster.operator_log().display(),
        cluster.plane.directory().display(),
    );
    say(Tone::Title, title);
    say(Tone::Load, &commands);
    say(Tone::Plain, &places);
    say(Tone::Title, "Ctrl-C ends it, and removes everything.");
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use crate::cluster::REPOSITORY;

    /// The texts and sizes above, and the durations of `speed_up`, are about these lines.
    #[test]
    fn the_examples_are_what_the_demo_says_about_them() {
        let lines = [
            ("vernemq-publish-rate/autoscaler.yaml", "kind: StatefulSet"),
            ("vernemq-publish-rate/autoscaler.yaml", "minReplicas: 1"),
            ("vernemq-publish-rate/autoscaler.yaml", "[1m]"),
            ("vernemq-publish-rate/autoscaler.yaml", "averageValue: 60m"),
            ("vernemq-publish-rate/load.yaml", "replicas: 1"),
            ("vernemq-publish-rate/load.yaml", "sleep 5"),
            ("fake-load/autoscaler.yaml", "kind: Deployment"),
            ("fake-load/autoscaler.yaml", "minReplicas: 2"),
            ("fake-load/autoscaler.yaml", "maxReplicas: 5"),
            ("fake-load/autoscaler.yaml", "averageValue: 20"),
            ("fake-load/autoscaler.yaml", "stabilizationWindowSeconds: 60"),
            ("fake-load/load.yaml", "middle: \"20\""),
            ("fake-load/load.yaml", "amplitude: \"15\""),
            ("fake-load/load.yaml", "periodSeconds: \"600\""),
            ("vernemq-publish-rate/autoscaler.yaml", "scaleUpSeconds: 30\n"),
            ("vernemq-publish-rate/autoscaler.yaml", "scaleDownSeconds: 300\n"),
        ];
        for (file, line) in lines {
            let text = fs::read_to_string(format!("{REPOSITORY}/examples/{file}")).unwrap();
            assert!(text.contains(line), "{line:?} is no longer in {file}");
        }
        let brokers = format!("{REPOSITORY}/examples/vernemq-publish-rate/autoscaler.yaml");
        let text = fs::read_to_string(brokers).unwrap();
        assert!(
            !text.contains("stabilizationWindowSeconds"),
            "vernemq has the default window"
        );
    }
}
