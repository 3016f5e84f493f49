//! Starts the operator's process, and reads its probes and metrics.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::process::{Process, ProcessError, ProcessSpec};
use crate::wait::{DEADLINE, eventually};
use crate::{http, ports};

/// A running operator.
#[derive(Debug)]
pub struct Operator {
    /// The operator's process.
    pub process: Arc<Process>,
    /// The address of the operator's metrics and probe endpoints.
    pub address: SocketAddr,
}

impl Operator {
    /// Starts the operator on a free port without waiting for it.
    pub fn spawn(spec: ProcessSpec) -> Result<Self, ProcessError> {
        let address = ports::free_address();
        let process = Arc::new(Process::spawn(&spec.arg(format!("--listen-address={address}")))?);
        Ok(Self { process, address })
    }

    /// Returns the HTTP status and body of one of the operator's endpoints.
    pub async fn get(&self, path: &str) -> Result<(u16, String), String> {
        let response = http::client(None)
            .get(format!("http://{}{path}", self.address))
            .send()
            .await;
        let response = response.map_err(|error| error.to_string())?;
        let status = response.status().as_u16();
        Ok((status, response.text().await.map_err(|error| error.to_string())?))
    }

    /// Returns the sum of the series of metric `name` that contain `label`. Waits if the operator is still starting.
    pub async fn metric(&self, name: &str, label: &str) -> f64 {
        let (_, text) = eventually("the operator serves its metrics", DEADLINE, || self.get("/metrics")).await;
        let fits = |line: &&str| line.split(['{', ' ']).next() == Some(name) && line.contains(label);
        let values = text
            .lines()
            .filter(fits)
            .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok());
        values.sum()
    }

    /// Waits for `count` more evaluations, whether or not they query a metric.
    pub async fn wait_evaluations(&self, count: u32) {
        let ended = || self.metric("metric_autoscaler_evaluations_total", "");
        let enough = ended().await + f64::from(count);
        eventually(&format!("{count} further evaluations"), DEADLINE, || async {
            let ended = ended().await;
            (ended >= enough).then_some(()).ok_or(format!("{ended} of {enough}"))
        })
        .await;
    }

    /// Waits until the operator is ready, as leader or as standby.
    pub async fn ready(&self) -> Result<(), ProcessError> {
        self.process.wait_ready(DEADLINE, || self.readiness()).await
    }

    /// Waits like [`Operator::ready`], but panics on failure.
    pub async fn wait_ready(&self) {
        self.ready().await.expect("the operator becomes ready");
    }

    /// Returns whether this replica is the leader.
    pub async fn leads(&self) -> bool {
        self.metric("metric_autoscaler_leader", "").await > 0.5
    }

    /// Waits until this replica is the leader, or with `leads` false, until it is not.
    pub async fn wait_leads(&self, leads: bool) {
        let what = if leads {
            "the replica leads"
        } else {
            "the replica stops leading"
        };
        eventually(what, DEADLINE, || async { self.leads().await == leads }).await;
    }

    /// Returns the number of API requests that the operator has sent to `deployments/scale`.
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
