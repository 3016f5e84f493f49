//! Answers: is the operator's process ready, and what do its metrics say?

use std::net::SocketAddr;
use std::time::Duration;

use crate::process::{Process, ProcessError, ProcessSpec};
use crate::wait::eventually;
use crate::{http, ports};

const DEADLINE: Duration = Duration::from_mins(1);

/// A running operator.
#[derive(Debug)]
pub struct Operator {
    /// Its process.
    pub process: Process,
    /// Of its metrics and probes.
    pub address: SocketAddr,
}

impl Operator {
    /// Starts it on a free port, and does not wait.
    pub fn spawn(spec: ProcessSpec) -> Result<Self, ProcessError> {
        let address = ports::free_address();
        let process = Process::spawn(&spec.arg(format!("--listen-address={address}")))?;
        Ok(Self { process, address })
    }

    /// The text behind one of its endpoints, with the HTTP status.
    pub async fn get(&self, path: &str) -> Result<(u16, String), String> {
        let answer = http::client(None)
            .get(format!("http://{}{path}", self.address))
            .send()
            .await;
        let answer = answer.map_err(|error| error.to_string())?;
        let status = answer.status().as_u16();
        Ok((status, answer.text().await.map_err(|error| error.to_string())?))
    }

    /// One of its own metrics, summed over the series that have `label` in them. One that has just been started is waited for.
    pub async fn metric(&self, name: &str, label: &str) -> f64 {
        let (_, text) = eventually("it serves its metrics", DEADLINE, || self.get("/metrics")).await;
        let fits = |line: &&str| line.split(['{', ' ']).next() == Some(name) && line.contains(label);
        let values = text
            .lines()
            .filter(fits)
            .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok());
        values.sum()
    }

    /// Waits for so many further evaluations, whether or not they ask for a metric.
    pub async fn wait_evaluations(&self, count: u32) {
        let ended = || self.metric("metric_autoscaler_evaluations_total", "");
        let enough = ended().await + f64::from(count);
        eventually(&format!("{count} further evaluations"), DEADLINE, || async {
            let ended = ended().await;
            (ended >= enough).then_some(()).ok_or(format!("{ended} of {enough}"))
        })
        .await;
    }

    /// Waits until it leads, or stands by.
    pub async fn ready(&self) -> Result<(), ProcessError> {
        self.process.wait_ready(DEADLINE, || self.readiness()).await
    }

    /// The same, for a test.
    pub async fn wait_ready(&self) {
        self.ready().await.expect("the operator becomes ready");
    }

    /// Whether it is the leader.
    pub async fn leads(&self) -> bool {
        self.metric("metric_autoscaler_leader", "").await > 0.5
    }

    /// Waits until it is the leader.
    pub async fn wait_leads(&self, leads: bool) {
        let what = if leads { "it leads" } else { "it leads no more" };
        eventually(what, DEADLINE, || async { self.leads().await == leads }).await;
    }

    /// How many sizes it has tried to write.
    pub async fn scale_writes(&self) -> f64 {
        self.metric("metric_autoscaler_api_requests_total", "resource=\"deployments/scale\"")
            .await
    }

    async fn readiness(&self) -> Result<(), String> {
        match self.get("/readyz").await? {
            (200, _) => Ok(()),
            (status, text) => Err(format!("{status}: {text}")),
        }
    }
}
