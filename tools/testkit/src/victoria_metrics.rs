//! A real single-node VictoriaMetrics from Debian's package. It scrapes every second, and accepts remote write.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde_json::json;

use crate::binaries::BinaryError;
use crate::cache::{self, print_progress};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::packages::{Manager, PackageError};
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
    /// Returns the path of the program, and unpacks the package into the cache on first use. Blocks.
    pub fn locate() -> anyhow::Result<PathBuf> {
        let cache = cache::directory().ok_or(BinaryError::NoCache)?;
        let root = cache::fill_once::<PackageError>(&cache.join("tools/victoria-metrics-debian"), |root| {
            print_progress("unpacking victoria-metrics (first time only; needs Debian or Ubuntu) ...");
            Manager::Apt.unpack(&["victoria-metrics"], root)
        })?;
        Ok(root.join("usr/bin/victoria-metrics"))
    }

    /// Starts a server, and returns when it is ready.
    pub async fn start() -> anyhow::Result<Self> {
        let program = tokio::task::spawn_blocking(Self::locate).await??;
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
