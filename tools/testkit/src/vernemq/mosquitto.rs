//! Runs the real `mosquitto_sub`, which exits when its broker sends the DISCONNECT packet of MQTT 5.

use std::net::Ipv4Addr;
use std::path::Path;

use crate::packages::{PackageError, cached, conda};
use crate::process::ProcessSpec;

/// Returns a client with a persistent session, which subscribes to the topic of its own name. Its log has a line for each
/// message.
pub fn subscriber(broker: Ipv4Addr, client: &str, log: &Path) -> Result<ProcessSpec, PackageError> {
    let root = cached("mosquitto-2.0", |root| conda(&["mosquitto=2.0"], root))?;
    Ok(ProcessSpec::new(client, root.join("bin/mosquitto_sub"), log)
        .args(["-h", &broker.to_string(), "-i", client, "-t", client])
        .args(["-V", "mqttv5", "-q", "1", "--disable-clean-session"]))
}
