//! Measures the baseline: how fast the API server accepts scale patches from plain curl with the contender's token.

use std::fs;
use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::process::Command;

use crate::cluster::{Cluster, Service};

const IN_FLIGHT: [u32; 3] = [4, 16, 64];

/// Returns the seconds needed to scale every service once, at the fastest concurrency level. Every service must
/// currently have `replicas` replicas.
pub(crate) async fn fastest(cluster: &Cluster, replicas: u32) -> Result<f64> {
    let server = cluster.plane.api_server_address();
    let line = |service: &Service| format!("url = https://{server}{}\noutput = /dev/null\n", service.path("scale"));
    let requests = cluster.file("curl.config");
    fs::write(&requests, cluster.services.iter().map(line).collect::<String>())?;
    let mut fastest = f64::INFINITY;
    for (from, in_flight) in (replicas..).zip(IN_FLIGHT) {
        let patch = json!([
            {"op": "test", "path": "/spec/replicas", "value": from},
            {"op": "add", "path": "/spec/replicas", "value": from + 1},
        ]);
        let mut curl = Command::new("curl");
        curl.args([
            "--disable",
            "--noproxy",
            "*",
            "--no-progress-meter",
            "--fail",
            "--fail-early",
            "--http1.1",
        ])
        .args([
            "--parallel",
            "--parallel-immediate",
            "--parallel-max",
            &in_flight.to_string(),
        ])
        .args([
            "--request",
            "PATCH",
            "--header",
            "Content-Type: application/json-patch+json",
        ])
        .args([
            "--data",
            &patch.to_string(),
            "--oauth2-bearer",
            &cluster.token,
            "--cacert",
        ])
        .arg(cluster.plane.certificates().authority_file())
        .arg("--config")
        .arg(&requests);
        let began = Instant::now();
        ensure!(curl.status().await?.success(), "a scale patch sent by curl failed");
        let seconds = began.elapsed().as_secs_f64();
        println!("  a bare client with {in_flight} in flight: {seconds:.1} s");
        fastest = fastest.min(seconds);
    }
    Ok(fastest)
}
