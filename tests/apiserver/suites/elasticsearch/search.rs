//! A cluster of real Elasticsearch or OpenSearch nodes, and a client that writes documents and counts them.

use std::cell::RefCell;
use std::path::Path;
use std::time::Duration;

use autoscaler_testkit::elasticsearch::Server;
use autoscaler_testkit::http::{answer, client_without_timeout};
use autoscaler_testkit::kubelet::sets::{SetOptions, elasticsearch};
use autoscaler_testkit::wait::eventually_slowly;
use reqwest::Method;
use serde_json::{Value, json};

use crate::membership::member_cluster::{MemberCluster, TIMEOUT};

/// The port of the server itself, where requests are not recorded.
const PORT: u16 = 19_200;
pub(super) const EXCLUDE: &str = "cluster.routing.allocation.exclude._name";

pub(super) struct Search {
    pub(super) cluster: MemberCluster,
    pub(super) server: Server,
    client: reqwest::Client,
    /// The index and the ID of each acknowledged document.
    written: RefCell<Vec<Value>>,
}

impl Search {
    pub(super) async fn start(server: Server, nodes: u32) -> Self {
        let installed = tokio::task::spawn_blocking(move || server.locate()).await.unwrap();
        let installed = installed.unwrap_or_else(|error| panic!("{error}"));
        let set = |options: &SetOptions<'_>, files: &Path| elasticsearch(options, files, &installed).unwrap();
        let cluster = Box::pin(MemberCluster::start_with_set("search", nodes, "Retain", set)).await;
        cluster.grant_permissions().await;
        let search = Self {
            cluster,
            server,
            client: client_without_timeout(),
            written: RefCell::default(),
        };
        search.wait_health(nodes, "green").await;
        std::fs::remove_file(search.cluster.kubelet.directory().join("files/bootstrap")).unwrap();
        search
    }

    /// Sends a request to the first node, which never leaves.
    async fn try_send(&self, method: Method, path: &str, body: String) -> Result<Value, String> {
        let address = self.cluster.kubelet.address(&self.cluster.env.namespace, "broker-0");
        let url = format!("http://{}:{PORT}/{path}", address.ok_or("broker-0 does not run")?);
        let request = self
            .client
            .request(method, url)
            .header("content-type", "application/json");
        serde_json::from_str(&answer(request.body(body)).await?).map_err(|error| error.to_string())
    }

    pub(super) async fn get(&self, path: &str) -> Value {
        eventually_slowly(path, TIMEOUT, || self.try_send(Method::GET, path, String::new())).await
    }

    pub(super) async fn send(&self, method: Method, path: &str, body: Value) -> Value {
        self.try_send(method, path, body.to_string()).await.unwrap()
    }

    pub(super) async fn set(&self, setting: &str, value: Value) {
        self.send(
            Method::PUT,
            "_cluster/settings",
            json!({"persistent": {setting: value}}),
        )
        .await;
    }

    /// Limits the speed at which shards move, or lifts the limit with `null`.
    pub(super) async fn throttle(&self, bytes_per_second: Value) {
        self.set("indices.recovery.max_bytes_per_sec", bytes_per_second).await;
    }

    pub(super) async fn excluded(&self) -> Value {
        self.get("_cluster/settings?flat_settings=true").await["persistent"][EXCLUDE].clone()
    }

    pub(super) async fn shards_on(&self, node: &str) -> u32 {
        let rows = self.get(&format!("_cat/allocation/{node}?format=json")).await;
        rows[0]["shards"].as_str().unwrap().parse().unwrap()
    }

    /// Creates an index of 10,000 documents that do not compress well.
    pub(super) async fn create(&self, index: &str, shards: u32, replicas: u32) {
        let settings = json!({"settings": {"number_of_shards": shards, "number_of_replicas": replicas}});
        self.send(Method::PUT, index, settings).await;
        for first in (0..10_000).step_by(1000) {
            self.write(index, first..first + 1000).await.unwrap();
        }
        self.try_send(Method::POST, &format!("{index}/_flush"), String::new())
            .await
            .unwrap();
    }

    async fn write(&self, index: &str, ids: std::ops::Range<u64>) -> Result<(), String> {
        let document = |id: u64| {
            let words: Vec<_> = (1..12)
                .map(|word| format!("{:x}", (id * 12 + word).wrapping_mul(0x9e37_79b9_7f4a_7c15)))
                .collect();
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": id.to_string()}}),
                json!({"text": words.join(" ")})
            )
        };
        let body = ids.map(document).collect();
        let response = self.try_send(Method::POST, &format!("{index}/_bulk"), body).await?;
        let items = response["items"].as_array().unwrap().iter().map(|item| &item["index"]);
        let acknowledged = items.filter(|item| item["status"] == 201);
        let acknowledged = acknowledged.map(|item| json!({"_index": index, "_id": item["_id"]}));
        self.written.borrow_mut().extend(acknowledged);
        Ok(())
    }

    /// Runs `scenario` while each index gets 10 documents a second.
    pub(super) async fn under_writes(&self, indices: &[&str], scenario: impl Future<Output = ()>) {
        let before = self.written.borrow().len();
        let write = async {
            let (mut pace, mut first) = (tokio::time::interval(Duration::from_millis(500)), 1_000_000);
            loop {
                pace.tick().await;
                for index in indices {
                    // A write that fails is not acknowledged, so it does not count.
                    let _ = self.write(index, first..first + 5).await;
                }
                first += 5;
            }
        };
        tokio::select! {
            () = write => {}
            () = Box::pin(scenario) => {}
        }
        assert!(self.written.borrow().len() > before + 100);
    }

    /// Prints and returns how many of the acknowledged documents cannot be read.
    pub(super) async fn lost(&self, after: &str) -> usize {
        let (written, mut found) = (self.written.borrow().clone(), 0);
        for documents in written.chunks(5000) {
            let response = self
                .send(Method::POST, "_mget?_source=false", json!({"docs": documents}))
                .await;
            found += response["docs"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|it| it["found"] == true)
                .count();
        }
        println!("{:?}, {after}: {found} of {} documents", self.server, written.len());
        written.len() - found
    }

    pub(super) async fn wait_health(&self, nodes: u32, status: &str) {
        eventually_slowly(&format!("{nodes} nodes, {status}"), TIMEOUT, || async {
            let health = self.get("_cluster/health").await;
            let is_reached =
                health["number_of_nodes"] == nodes && health["status"] == status && health["relocating_shards"] == 0;
            is_reached.then_some(()).ok_or(health.to_string())
        })
        .await;
    }

    /// Sets the load for this many nodes, and waits until the operation has ended.
    pub(super) async fn scales_to(&self, nodes: u32) {
        self.cluster.env.set_load(f64::from(nodes) * 100.0).await;
        self.cluster.wait_pods(nodes).await;
        self.cluster.wait_steady().await;
        self.wait_health(nodes, "green").await;
    }
}
