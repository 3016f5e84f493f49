//! A real single-node VictoriaMetrics. It scrapes every second, and accepts remote write.

use std::fs;
use std::net::SocketAddr;

use serde_json::json;

use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::ports::free_address;
use crate::process::ProcessSpec;
use crate::scrape_targets::ScrapeTargets;
use crate::scratch::Scratch;

/// A running server. Dropping it stops the server and removes its data.
#[derive(Debug)]
pub struct VictoriaMetrics {
    /// The server process, which tests can stop and restart.
    pub server: Component,
    /// The address of its HTTP API.
    pub address: SocketAddr,
    /// The targets that it scrapes.
    pub targets: ScrapeTargets,
    _scratch: Scratch,
}

impl VictoriaMetrics {
    /// Starts a server, and returns when it is ready.
    pub async fn start() -> anyhow::Result<Self> {
        let program = tokio::task::spawn_blocking(|| Versions::default().locate(Program::VictoriaMetrics)).await??;
        let scratch = Scratch::new("testkit-victoria-metrics-")?;
        let (directory, address) = (scratch.path(), free_address());
        let targets = ScrapeTargets::create(directory.join("targets"))?;
        let (data, file) = (directory.join("data"), directory.join("scrape.yml"));
        let configuration = json!({"global": {"scrape_interval": "1s"}, "scrape_configs": targets.scrape_configs()});
        fs::write(&file, configuration.to_string())?;
        let spec = ProcessSpec::new("victoria-metrics", program, directory.join("victoria-metrics.log"))
            .arg(format!("-httpListenAddr={address}"))
            .arg(format!("-storageDataPath={}", data.display()))
            .arg(format!("-promscrape.config={}", file.display()))
            // VictoriaMetrics uses this flag instead of `refresh_interval`, which its strict parsing rejects.
            .args([
                "-promscrape.fileSDCheckInterval=1s",
                "-promscrape.config.strictParse=false",
            ])
            .arg("-memory.allowedBytes=256MiB");
        let probe = Probe {
            request: client(None).get(format!("http://{address}/flags")),
            contains: data.display().to_string(),
        };
        let server = Component::spawn(spec, probe)?;
        server.wait_ready().await?;
        Ok(Self {
            server,
            address,
            targets,
            _scratch: scratch,
        })
    }
}
