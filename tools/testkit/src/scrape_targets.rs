//! The scrape targets of a monitoring server, as files for file-based service discovery.

use std::fs;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde_json::{Value, json};

/// A directory with one file for each scrape target. The server sees a change within a second.
#[derive(Debug, Clone)]
pub struct ScrapeTargets(PathBuf);

impl ScrapeTargets {
    pub(crate) fn create(directory: PathBuf) -> io::Result<Self> {
        fs::create_dir(&directory)?;
        Ok(Self(directory))
    }

    /// Returns the `scrape_configs` that discover these targets.
    pub(crate) fn scrape_configs(&self) -> Value {
        json!([{
            "job_name": "testkit",
            "honor_labels": true,
            "file_sd_configs": [{"files": [self.0.join("*.json")], "refresh_interval": "1s"}],
        }])
    }

    /// Adds a target, with `job` and further labels on every series. The exporter's own labels take precedence
    /// (`honor_labels`), so one exporter can stand for many pods.
    pub fn add(&self, job: &str, target: SocketAddr, labels: &[(&str, &str)]) -> io::Result<()> {
        let mut all = serde_json::Map::new();
        for (name, value) in [("job", job)].iter().chain(labels) {
            all.insert((*name).to_owned(), json!(value));
        }
        let path = self.file(job, target);
        // Write and then rename, so that the server never reads a partial file.
        let aside = path.with_extension("new");
        let group = json!([{"targets": [target.to_string()], "labels": all}]);
        fs::write(&aside, group.to_string())?;
        fs::rename(aside, path)
    }

    /// Removes a target. Its series become stale.
    pub fn remove(&self, job: &str, target: SocketAddr) -> io::Result<()> {
        fs::remove_file(self.file(job, target))
    }

    fn file(&self, job: &str, target: SocketAddr) -> PathBuf {
        self.0.join(format!("{job}-{}-{}.json", target.ip(), target.port()))
    }
}
