//! The second part of the demo: a real etcd cluster scales up and down under writes. Each member leaves the cluster
//! before its pod is removed.

use std::cell::Cell;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Error, Result, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::etcd::Writer;
use autoscaler_testkit::kubelet::sets::{self, SetOptions};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use crate::cluster::{Cluster, kubectl, retry};
use crate::screen::{Tone, print_line, step};
use crate::table;
use crate::workload::{Observation, Workload};

const ETCD: Workload = Workload {
    name: "etcd",
    kind: "StatefulSet",
    replica_range: (3, 5),
};
/// The client port of each etcd member.
const PORT: u16 = 12_379;
/// The timeout for this part. On an idle machine it takes a minute.
const LIMIT: Duration = Duration::from_mins(4);
/// The key that the reader fetches repeatedly to create load. Its value is 100 kB.
const LARGE: &str = "large000";

const INTRODUCTION: &str = "
Nothing is simulated here but the kubelet, which runs each pod as a process. The members are real etcd servers, and
Prometheus scrapes them. A client writes 20 keys a second throughout. The autoscaler is from examples/etcd, with
spec.membership: members join and leave one at a time, and a pod is removed only after the others confirm that its
member has left. Its target is 100 kB a second for each member instead of 10 MB, and it stops at 5 members.
";
const HEADING: &str = "TIME  REPLICAS  MEMBERS, AS ETCD LISTS THEM  KEYS  OPERATION";

/// The etcd cluster.
pub(crate) struct Members<'a> {
    cluster: &'a Cluster,
}

impl<'a> Members<'a> {
    /// Starts the first member. The autoscaler adds the others while the first part of the demo runs.
    pub(crate) async fn start(cluster: &'a Cluster) -> Result<Self> {
        let kubelet = &cluster.kubelet;
        let mut options = SetOptions::new(ETCD.name, "default", kubelet.node(), 1);
        options.has_claims = false;
        let program = Versions::Supported.locate(Program::Etcd)?;
        let set = sets::etcd(&options, &kubelet.directory().join("files"), &program, None)?;
        cluster.plane.apply(&set.to_string()).await?;
        let binding = "create rolebinding membership --clusterrole=metric-autoscaler-membership \
            --serviceaccount=metric-autoscaler:metric-autoscaler";
        kubectl(&cluster.plane, binding).await?;
        cluster.apply("etcd/autoscaler.yaml").await?;
        Ok(Self { cluster })
    }

    /// Keeps the scrape targets in line with the running pods until the future is dropped. Returns only on an error.
    pub(crate) async fn discover(&self) -> Result<()> {
        let mut scraped = [None; ETCD.replica_range.1 as usize];
        loop {
            for (ordinal, known) in scraped.iter_mut().enumerate() {
                let pod = format!("etcd-{ordinal}");
                let (prometheus, address) = (&self.cluster.prometheus, self.address(&pod));
                match (std::mem::replace(known, address), address) {
                    (None, Some(new)) => {
                        prometheus.add_target("etcd", new, &[("namespace", "default"), ("pod", &pod)])?;
                    }
                    (Some(old), None) => prometheus.remove_target("etcd", old)?,
                    _ => {}
                }
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    fn address(&self, pod: &str) -> Option<SocketAddr> {
        Some((self.cluster.kubelet.address("default", pod)?, PORT).into())
    }

    fn client(&self) -> Writer<impl AsyncFn(&str) -> Option<SocketAddr>> {
        Writer::new(ETCD.name, ETCD.replica_range.1, async |pod: &str| self.address(pod))
    }

    /// Fails unless the cluster scales up and down again, and every remaining member has every acknowledged key.
    pub(crate) async fn play(&self) -> Result<()> {
        print_line(
            Tone::Title,
            "\nA real etcd cluster scales from 3 to 5 to 3 members under writes",
        );
        print_line(Tone::Plain, INTRODUCTION);
        let (writer, reader) = (self.client(), self.client());
        step("etcd has 3 members", retry(|| reader.agree(3))).await?;
        let large = json!({"key": LARGE, "value": "0".repeat(133_332)});
        retry(|| reader.ask("etcd-0", "kv/put", &large)).await?;
        let is_reading = Cell::new(true);
        let sizes = tokio::select! {
            never = writer.write() => match never {},
            never = Self::read(&reader, &is_reading) => match never {},
            sizes = Box::pin(self.follow(&reader, &is_reading)) => sizes?,
        };
        let log = writer.into_write_log();
        for pod in ["etcd-0", "etcd-1", "etcd-2"] {
            let lost = reader.lost(pod, &log).await.map_err(Error::msg)?;
            ensure!(lost.is_empty(), "{pod} lacks {} acknowledged keys", lost.len());
        }
        let count = log.written.len();
        print_line(
            Tone::ScaleUp,
            &format!("\netcd went {sizes}. Each remaining member has all {count} acknowledged keys."),
        );
        Ok(())
    }

    /// Reads the large key five times a second while `is_reading` is set. A read does not wait for the earlier ones, so
    /// the load does not fall on a busy machine.
    async fn read(reader: &Writer<impl AsyncFn(&str) -> Option<SocketAddr>>, is_reading: &Cell<bool>) -> Infallible {
        let large = json!({"key": LARGE, "serializable": true});
        let mut pace = tokio::time::interval(Duration::from_millis(200));
        let mut reads = FuturesUnordered::new();
        loop {
            tokio::select! {
                _ = pace.tick() => {
                    if is_reading.get() {
                        reads.push(reader.ask("etcd-0", "kv/range", &large));
                    }
                }
                // A read may fail while a member joins.
                Some(_) = reads.next() => {}
            }
        }
    }

    /// Prints a row for each change, and clears `is_reading` when the cluster reaches its peak. Returns the replica
    /// counts that the cluster went through.
    async fn follow(
        &self,
        reader: &Writer<impl AsyncFn(&str) -> Option<SocketAddr>>,
        is_reading: &Cell<bool>,
    ) -> Result<String> {
        let (client, began, zero) = (self.cluster.plane.client_as_admin(), Instant::now(), Timestamp::now());
        let now = || table::clock(zero, Timestamp::now());
        let (mut observations, mut last) = (Vec::new(), String::new());
        let mut pace = tokio::time::interval(Duration::from_millis(200));
        print_line(Tone::Title, HEADING);
        print_line(Tone::Load, &format!("{:>4}  a client reads 500 kB a second", now()));
        loop {
            pace.tick().await;
            let seen = retry(|| ETCD.get(&client)).await?;
            let (is_steady, (tone, operation)) = (seen.status["operation"].is_null(), operation(&seen));
            let (members, keys) = retry(|| members_and_key_count(reader)).await?;
            let columns = format!("{:<8}  {members:27}", seen.replicas);
            if std::mem::replace(&mut last, format!("{columns}{operation}")) != last {
                print_line(tone, &format!("{:>4}  {columns}  {keys:>4}  {operation}", now()));
            }
            if is_steady && seen.ready == ETCD.replica_range.1 && is_reading.replace(false) {
                print_line(Tone::Load, &format!("{:>4}  the client stops reading", now()));
            }
            ensure!(
                began.elapsed() < LIMIT,
                "etcd did not scale up and down: {}",
                seen.status["summary"]
            );
            observations.push(seen);
            if is_steady && ETCD.has_scaled_up_and_down(&observations) {
                return Ok(table::path(observations.iter().map(|seen| seen.replicas)));
            }
        }
    }
}

/// Describes the operation in `status.operation`.
fn operation(seen: &Observation) -> (Tone, String) {
    let field = |name: &str| seen.status["operation"][name].as_str().unwrap_or_default();
    let (tone, verb) = match field("kind") {
        "Join" => (Tone::ScaleUp, "joins"),
        "Leave" => (Tone::ScaleDown, "leaves"),
        _ => return (Tone::Plain, "none".to_owned()),
    };
    let stage = match (verb, field("phase")) {
        (_, "Gating") => "checking that the cluster is healthy",
        ("joins", "Patched") => "its pod is added",
        (_, "Draining" | "Drained") => "removing the member from etcd",
        (_, "Patched" | "Gone") => "the others confirm that it left; removing its pod",
        (_, "Settling" | "Verifying") => "all members agree; watching them for 10 s",
        (_, other) => other,
    };
    (tone, format!("{} {verb}: {stage}", field("member")))
}

/// Returns the members' ordinals and the number of written keys, as reported by `etcd-0`.
async fn members_and_key_count(
    reader: &Writer<impl AsyncFn(&str) -> Option<SocketAddr>>,
) -> Result<(String, String), String> {
    let listed = reader.ask("etcd-0", "cluster/member/list", &json!({})).await?;
    // A member that was added but has not started has no name yet.
    let ordinal = |member: &Value| member["name"].as_str().unwrap_or("new").replace("etcd-", "");
    let mut members: Vec<_> = listed["members"]
        .as_array()
        .into_iter()
        .flatten()
        .map(ordinal)
        .collect();
    members.sort();
    // The writer's keys are the digits from 00000000 on, read as base64.
    let written = json!({"key": "00000000", "range_end": "99999999", "count_only": true, "serializable": true});
    let count = reader.ask("etcd-0", "kv/range", &written).await?;
    Ok((
        format!("etcd-{{{}}}", members.join(",")),
        count["count"].as_str().unwrap_or("0").to_owned(),
    ))
}
