//! A real Thanos Query that reads one Prometheus through a Thanos sidecar.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::json;

use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::ports::free_address;
use crate::process::ProcessSpec;
use crate::prometheus::Prometheus;

/// A running Thanos Query and its sidecar. Dropping this stops both.
#[derive(Debug)]
pub struct Thanos {
    /// The address of the query API.
    pub address: SocketAddr,
    _processes: [Component; 2],
}

impl Thanos {
    /// Starts both processes, with their logs in `directory`. The sidecar requires that `prometheus` has external labels.
    pub async fn start(prometheus: &Prometheus, directory: &Path) -> anyhow::Result<Self> {
        let program = Versions::Tested.locate(Program::Thanos)?;
        let spawn = |command: &str, http: SocketAddr, grpc: SocketAddr, arguments: &[String]| {
            let spec = ProcessSpec::new("thanos", &program, directory.join(format!("thanos-{command}.log")))
                .arg(command)
                .args([format!("--http-address={http}"), format!("--grpc-address={grpc}")])
                .args(arguments);
            let probe = Probe {
                request: client(None).get(format!("http://{http}/-/ready")),
                contains: "OK".to_owned(),
            };
            Component::spawn(spec, probe)
        };
        let (store, address) = (free_address(), free_address());
        let arguments = [
            format!("--prometheus.url={}", prometheus.url()),
            // The sidecar advertises no data until it has seen that Prometheus has some.
            "--prometheus.get_config_interval=2s".to_owned(),
        ];
        let sidecar = spawn("sidecar", free_address(), store, &arguments)?;
        sidecar.wait_ready().await?;
        // Use a strict endpoint, as the install guide recommends.
        let endpoints = json!({"endpoints": [{"address": store, "strict": true}]});
        let arguments = [format!("--endpoint.sd-config={endpoints}")];
        let query = spawn("query", address, free_address(), &arguments)?;
        query.wait_ready().await?;
        Ok(Self {
            address,
            _processes: [query, sidecar],
        })
    }
}
