//! Real infrastructure for tests and the demo: a local control plane, Prometheus, a load generator and fault proxies.
//!
//! The product never depends on this crate. Every server listens only on loopback, and stops when the process that
//! started it exits for any reason.

#![expect(
    clippy::missing_panics_doc,
    reason = "each expect states an invariant of the testkit, and tests may panic"
)]

pub mod argo_cd;
pub mod audit;
pub mod auth_proxy;
pub mod certificates;
pub mod delivery;
pub mod elasticsearch;
pub mod environment;
pub mod etcd;
pub mod exporter;
pub mod fault_proxy;
pub mod hosts;
pub mod http;
pub mod http_server;
pub mod isolation;
pub mod kubelet;
pub mod label_proxy;
pub mod listener;
pub mod metrics_api;
pub mod mqtt;
pub mod node;
pub mod operator;
pub mod otlp;
pub mod plane;
pub mod ports;
pub mod process;
pub mod prometheus;
pub mod queues;
pub mod rabbitmq;
pub mod recorder;
pub mod remote_write;
pub mod revisions;
pub mod rights;
pub mod scrape_targets;
pub mod shape;
pub mod tcp_proxy;
pub mod thanos;
pub mod vernemq;
pub mod victoria_metrics;
pub mod wait;

mod background;
mod component;
mod scratch;

pub use http::install_crypto_provider;
use servers::cache;
pub use servers::{binaries, packages};
