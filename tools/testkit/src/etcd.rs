//! An etcd client that detects lost writes and records membership changes while the cluster scales.
//!
//! It writes consecutive keys through any member that is serving. Members are identified by their pod names, which the
//! etcd profile assigns. The caller supplies each pod's address.

mod write_log;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use reqwest::Client;
use serde_json::{Value, json};

use crate::http::{answer, client};
pub use write_log::{Members, Seen, WriteLog};

/// The interval between two writes. It defines the load, and does not wait for a condition.
const PACE: Duration = Duration::from_millis(50);
/// The request timeout. It is short because a member that was just removed may never respond.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// A client that writes continuously and logs acknowledged writes. `locate` returns a running pod's client address.
#[derive(Debug)]
pub struct Writer<L> {
    pods: Vec<String>,
    locate: L,
    client: Client,
    write_log: RefCell<WriteLog>,
}

impl<L: AsyncFn(&str) -> Option<SocketAddr>> Writer<L> {
    /// Creates a writer for the first `count` pods of the StatefulSet `set`. The pods need not exist yet.
    pub fn new(set: &str, count: u32, locate: L) -> Self {
        Self {
            pods: (0..count).map(|ordinal| format!("{set}-{ordinal}")).collect(),
            locate,
            client: client(None),
            write_log: RefCell::default(),
        }
    }

    /// Returns the recorded writes and membership changes.
    pub fn into_write_log(self) -> WriteLog {
        self.write_log.into_inner()
    }

    /// Writes keys until the future is dropped.
    pub async fn write(&self) -> Infallible {
        let mut pace = tokio::time::interval(PACE);
        let mut pods = self.pods.iter().cycle();
        let mut number: u64 = 0;
        loop {
            pace.tick().await;
            let (key, value) = (format!("{number:08}"), format!("{:012}", number * 31));
            number += 1;
            // Use the members round-robin; each forwards the write to the leader. Skip members that are absent or
            // leaving.
            for pod in pods.by_ref().take(self.pods.len()) {
                let put = self.ask(pod, "kv/put", &json!({"key": key, "value": value})).await;
                if put.is_ok() {
                    self.write_log.borrow_mut().written.insert(key, value);
                    self.record_members(pod).await;
                    break;
                }
            }
        }
    }

    async fn record_members(&self, pod: &str) {
        let asked = Timestamp::now();
        // A linearizable read returns the list that a quorum agreed on, or fails.
        if let Ok(members) = self.members(pod, true).await {
            self.write_log.borrow_mut().see(asked, members);
        }
    }

    /// Checks that each of the first `count` pods lists exactly those pods as members. The error shows a differing
    /// list.
    pub async fn agree(&self, count: usize) -> Result<(), String> {
        let pods: BTreeSet<String> = self.pods[..count].iter().cloned().collect();
        for pod in &pods {
            let listed = self.members(pod, false).await?;
            if listed.started != pods || listed.count != count {
                return Err(format!("{pod} has {listed:?}"));
            }
        }
        Ok(())
    }

    /// Returns the acknowledged keys that are missing on `pod` or have a different value there.
    pub async fn lost(&self, pod: &str, write_log: &WriteLog) -> Result<Vec<String>, String> {
        let read = self.read_all(pod).await?;
        let written = write_log.written.iter();
        let lost = written.filter(|(key, value)| read.get(*key) != Some(value));
        Ok(lost.map(|(key, _)| key.clone()).collect())
    }

    /// Returns the member list as `pod` reports it.
    async fn members(&self, pod: &str, linearizable: bool) -> Result<Members, String> {
        let request = json!({"linearizable": linearizable});
        let response = self.ask(pod, "cluster/member/list", &request).await?;
        let rows = response["members"].as_array().ok_or("no list")?;
        let text = |row: &Value, field: &str| row[field].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        Ok(Members {
            count: rows.len(),
            ids: rows.iter().filter_map(|row| text(row, "ID")).collect(),
            started: rows.iter().filter_map(|row| text(row, "name")).collect(),
            learners: rows.iter().filter(|row| row["isLearner"] == true).count(),
        })
    }

    /// Reads all keys from this member's store, with a linearizable read.
    async fn read_all(&self, pod: &str) -> Result<BTreeMap<String, String>, String> {
        // A zero byte as both key and range end selects all keys.
        let everything = json!({"key": "AA==", "range_end": "AA=="});
        let all = self.ask(pod, "kv/range", &everything).await?;
        let rows = all["kvs"].as_array().into_iter().flatten();
        let text = |row: &Value, field: &str| row[field].as_str().unwrap_or_default().to_owned();
        Ok(rows.map(|row| (text(row, "key"), text(row, "value"))).collect())
    }

    /// Sends a request to the JSON API of a member, such as `kv/range`.
    pub async fn ask(&self, pod: &str, what: &str, body: &Value) -> Result<Value, String> {
        let address = (self.locate)(pod).await;
        let address = address.ok_or_else(|| format!("{pod} is not running"))?;
        let request = self.client.post(format!("http://{address}/v3/{what}"));
        let response = answer(request.timeout(REQUEST_TIMEOUT).body(body.to_string())).await?;
        serde_json::from_str(&response).map_err(|error| error.to_string())
    }
}
