//! Runs clients of the real Paho library for Python.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use crate::packages::{PackageError, cached, conda, run};
use crate::process::ProcessSpec;

/// Returns a process with `count` clients. Each subscribes to `paho-NUMBER`. The log has a line `received PAYLOAD` for
/// each message. For each reconnect, it has `resumed` or, without the session, `lost`, and the milliseconds offline.
pub fn clients(server: SocketAddr, count: u32, log: &Path) -> Result<ProcessSpec, PackageError> {
    let python = cached("paho-2.2.0", |root| {
        conda(&["python=3.15", "pip"], root)?;
        run(Command::new(root.join("bin/pip")).args(["install", "--quiet", "paho-mqtt==2.2.0"]))
    })?;
    Ok(ProcessSpec::new("paho", python.join("bin/python"), log)
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tools/vernemq/paho_clients.py"))
        .args([server.ip().to_string(), server.port().to_string(), count.to_string()]))
}
