//! A real Thanos Query that reads Prometheus servers through Thanos sidecars.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::json;

use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::ports::free_address;
use crate::process::ProcessSpec;
use crate::prometheus::Prometheus;

/// A running Thanos Query and its sidecars. Dropping this stops them.
#[derive(Debug)]
pub struct Thanos {
    /// The address of the query API.
    pub address: SocketAddr,
    /// The sidecar of each server.
    pub sidecars: Vec<Component>,
    _query: Component,
}

impl Thanos {
    /// Starts the processes, with their logs in `directory`. Each server needs external labels, and those of a pair
    /// differ in `replica`.
    pub async fn start(servers: &[&Prometheus], directory: &Path) -> anyhow::Result<Self> {
        let program = Versions::Tested.locate(Program::Thanos)?;
        let spawn = |command: &str, http: SocketAddr, grpc: SocketAddr, arguments: &[String]| {
            let log = directory.join(format!("thanos-{command}-{}.log", http.port()));
            let spec = ProcessSpec::new("thanos", &program, log)
                .arg(command)
                .args([format!("--http-address={http}"), format!("--grpc-address={grpc}")])
                .args(arguments);
            let probe = Probe {
                request: client(None).get(format!("http://{http}/-/ready")),
                contains: "OK".to_owned(),
            };
            Component::spawn(spec, probe)
        };
        let (mut sidecars, mut endpoints) = (Vec::new(), Vec::new());
        for prometheus in servers {
            let store = free_address();
            let arguments = [
                format!("--prometheus.url={}", prometheus.url()),
                // The sidecar advertises no data until it has seen that Prometheus has some.
                "--prometheus.get_config_interval=2s".to_owned(),
            ];
            let sidecar = spawn("sidecar", free_address(), store, &arguments)?;
            sidecar.wait_ready().await?;
            sidecars.push(sidecar);
            // Use a strict endpoint, as the install guide recommends.
            endpoints.push(json!({"address": store, "strict": true}));
        }
        let arguments = [
            format!("--endpoint.sd-config={}", json!({"endpoints": endpoints})),
            "--query.replica-label=replica".to_owned(),
        ];
        let address = free_address();
        let query = spawn("query", address, free_address(), &arguments)?;
        query.wait_ready().await?;
        Ok(Self {
            address,
            sidecars,
            _query: query,
        })
    }
}
