//! A node's command-line options and fault settings (knobs).

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The options of one node. The default ports are VerneMQ's.
#[derive(Debug, Clone, Args)]
pub struct NodeOptions {
    /// The node's name in the cluster: `VerneMQ@<host name>`.
    #[arg(long)]
    pub name: String,
    /// The pod's address.
    #[arg(long, env = "POD_IP")]
    pub address: IpAddr,
    /// The port of the HTTP API.
    #[arg(long, default_value_t = 8888)]
    pub api_port: u16,
    /// The port for all traffic between members (several ports in VerneMQ) and for simulated clients.
    #[arg(long, default_value_t = 44053)]
    pub peer_port: u16,
    /// The directory for the node's state and messages.
    #[arg(long)]
    pub data_directory: PathBuf,
    /// A directory with one file per host name, containing its address. It stands in for a headless Service's DNS.
    #[arg(long, env = "HOSTS")]
    pub hosts: PathBuf,
    /// Keep trying to join the first other host of the same Service, as VerneMQ's image does.
    #[arg(long)]
    pub discover: bool,
    /// The factor by which all of VerneMQ's durations are multiplied.
    #[arg(long, default_value_t = 1.0)]
    pub time_scale: f64,
    /// An API key that is added to the cluster a minute after the start, as the image does with `API_KEY`.
    #[arg(long)]
    pub api_key: Option<String>,
    /// Whether the API requires a key (`http_module.vmq_http_mgmt_api.auth.mode`).
    #[arg(long, value_enum, default_value_t = AuthMode::Apikey)]
    pub auth_mode: AuthMode,
    /// The prefix of every metric name: `vernemq_` since VerneMQ 2.0, and empty before.
    #[arg(long, default_value = "vernemq_")]
    pub prometheus_namespace: String,
    /// The initial fault settings, as JSON.
    #[arg(long, default_value = "{}", value_parser = Knobs::parse)]
    pub knobs: Knobs,
}

/// The authentication mode of the management API, named as in VerneMQ.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum AuthMode {
    /// Require one of the cluster's keys with scope `mgmt`.
    Apikey,
    /// Require no key.
    Noauth,
}

impl NodeOptions {
    pub(crate) fn api_address(&self) -> SocketAddr {
        (self.address, self.api_port).into()
    }

    pub(crate) fn peer_address(&self) -> SocketAddr {
        (self.address, self.peer_port).into()
    }

    /// Converts one of VerneMQ's durations to the simulator's time scale.
    pub(crate) fn scaled(&self, seconds: f64) -> Duration {
        Duration::try_from_secs_f64(seconds * self.time_scale).unwrap_or(Duration::MAX)
    }
}

/// Fault and timing settings, which tests can change at run time through `/knobs`. Durations are before time scaling.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is an independent setting")]
pub struct Knobs {
    /// The number of queues that a leave moves or replaces per second, without time scaling. 0 blocks it, and unset
    /// means unlimited.
    pub queues_per_second: Option<f64>,
    /// Whether the node reports that it is not ready, which blocks another node's leave indefinitely.
    pub not_ready: bool,
    /// Clients whose sessions survive the loss of their listener.
    pub stuck: BTreeSet<String>,
    /// The delay before the node applies membership changes from other nodes.
    pub hears_after_seconds: f64,
    /// The delay after a join until the node has the cluster's API keys. Real brokers took 6 to 13 seconds.
    pub hears_keys_after_seconds: f64,
    /// The time after which the API closes the connection without a reply. Work on the leaving node continues.
    pub reply_cut_seconds: f64,
    /// Whether the API drops its replies after executing the command.
    pub loses_replies: bool,
    /// The nodes that are partitioned from this one, in both directions.
    pub unreachable: BTreeSet<String>,
    /// Whether the node keeps running after it has left the cluster.
    pub lingers: bool,
    /// The duration of a graceful stop.
    pub stop_seconds: f64,
    /// Whether `/status.json` returns an error.
    pub status_fails: bool,
    /// Whether clients are served while a member is down (`allow_*_during_netsplit`).
    pub allow_during_netsplit: bool,
}

impl Default for Knobs {
    fn default() -> Self {
        Self {
            queues_per_second: None,
            not_ready: false,
            stuck: BTreeSet::new(),
            hears_after_seconds: 0.0,
            hears_keys_after_seconds: 10.0,
            reply_cut_seconds: 60.0,
            loses_replies: false,
            unreachable: BTreeSet::new(),
            lingers: false,
            stop_seconds: 2.0,
            status_fails: false,
            allow_during_netsplit: false,
        }
    }
}

impl Knobs {
    fn parse(text: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(text)
    }

    /// Returns these knobs with the fields in the JSON object `change` overridden.
    pub(crate) fn changed(&self, change: Value) -> Result<Self, serde_json::Error> {
        let mut all = serde_json::to_value(self)?;
        if let (Some(all), Value::Object(change)) = (all.as_object_mut(), change) {
            all.extend(change);
        }
        serde_json::from_value(all)
    }
}
