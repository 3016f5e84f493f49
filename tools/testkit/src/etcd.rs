//! Answers: has etcd lost anything of what it acknowledged, and who belonged to it meanwhile? A client that writes a number after
//! the other, through whichever member serves, while the cluster grows and shrinks.
//!
//! Knows members by the names of their pods, which their profile gives them; where a pod is to be reached says whoever asks.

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

/// Between two writes: this is the load, and not a wait.
const PACE: Duration = Duration::from_millis(50);
/// A member that has just been removed may not answer any more.
const ANSWER: Duration = Duration::from_secs(3);

/// See the module. `locate` tells the address for clients of a pod that runs.
#[derive(Debug)]
pub struct Writer<L> {
    pods: Vec<String>,
    locate: L,
    client: Client,
    write_log: RefCell<WriteLog>,
}

impl<L: AsyncFn(&str) -> Option<SocketAddr>> Writer<L> {
    /// For the first `count` pods of a set, whether they are there or not.
    pub fn new(set: &str, count: u32, locate: L) -> Self {
        Self {
            pods: (0..count).map(|ordinal| format!("{set}-{ordinal}")).collect(),
            locate,
            client: client(None),
            write_log: RefCell::default(),
        }
    }

    /// What was noted.
    pub fn into_write_log(self) -> WriteLog {
        self.write_log.into_inner()
    }

    /// Writes for ever.
    pub async fn write(&self) -> Infallible {
        let mut pace = tokio::time::interval(PACE);
        let mut pods = self.pods.iter().cycle();
        let mut number: u64 = 0;
        loop {
            pace.tick().await;
            let (key, value) = (format!("{number:08}"), format!("{:012}", number * 31));
            number += 1;
            // In turn: each of them forwards it to the one that leads. One that is not there, or is about to go, is passed over.
            for pod in pods.by_ref().take(self.pods.len()) {
                let put = self.ask(pod, "kv/put", &json!({"key": key, "value": value})).await;
                if put.is_ok() {
                    self.write_log.borrow_mut().written.insert(key, value);
                    self.look(pod).await;
                    break;
                }
            }
        }
    }

    async fn look(&self, pod: &str) {
        let asked = Timestamp::now();
        // What the leader has agreed on with a majority, or nothing.
        if let Ok(members) = self.members(pod, true).await {
            self.write_log.borrow_mut().see(asked, members);
        }
    }

    /// Whether each of the first `count` pods lists exactly these as members; else what one of them lists.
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

    /// What was acknowledged, and this pod does not have as it was written.
    pub async fn lost(&self, pod: &str, write_log: &WriteLog) -> Result<Vec<String>, String> {
        let read = self.read_all(pod).await?;
        let written = write_log.written.iter();
        let lost = written.filter(|(key, value)| read.get(*key) != Some(value));
        Ok(lost.map(|(key, _)| key.clone()).collect())
    }

    /// Who belongs to the cluster as one member knows it.
    async fn members(&self, pod: &str, linearizable: bool) -> Result<Members, String> {
        let question = json!({"linearizable": linearizable});
        let answer = self.ask(pod, "cluster/member/list", &question).await?;
        let rows = answer["members"].as_array().ok_or("no list")?;
        let text = |row: &Value, field: &str| row[field].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        Ok(Members {
            count: rows.len(),
            ids: rows.iter().filter_map(|row| text(row, "ID")).collect(),
            started: rows.iter().filter_map(|row| text(row, "name")).collect(),
            learners: rows.iter().filter(|row| row["isLearner"] == true).count(),
        })
    }

    /// All that is stored, from this member's own store once it is as new as a majority's.
    async fn read_all(&self, pod: &str) -> Result<BTreeMap<String, String>, String> {
        // From the first key (a zero) to the end (a zero as well).
        let everything = json!({"key": "AA==", "range_end": "AA=="});
        let all = self.ask(pod, "kv/range", &everything).await?;
        let rows = all["kvs"].as_array().into_iter().flatten();
        let text = |row: &Value, field: &str| row[field].as_str().unwrap_or_default().to_owned();
        Ok(rows.map(|row| (text(row, "key"), text(row, "value"))).collect())
    }

    /// Sends a request to the JSON API of a member, such as `kv/range`.
    pub async fn ask(&self, pod: &str, what: &str, body: &Value) -> Result<Value, String> {
        let address = (self.locate)(pod).await;
        let address = address.ok_or_else(|| format!("{pod} does not run"))?;
        let request = self.client.post(format!("http://{address}/v3/{what}"));
        let said = answer(request.timeout(ANSWER).body(body.to_string())).await?;
        serde_json::from_str(&said).map_err(|error| error.to_string())
    }
}
