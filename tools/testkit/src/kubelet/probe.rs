//! Runs a pod's HTTP readiness probe with the period, timeout and thresholds from its spec.

use std::net::Ipv4Addr;

use tokio::sync::watch;
use tokio::time::sleep;

use super::pod_command::HttpProbe;

/// Probes the pod until the future is dropped, and publishes its readiness to `ready`.
pub(super) async fn run_probe(probe: HttpProbe, is_first: bool, address: Ipv4Addr, ready: watch::Sender<bool>) {
    let client = crate::http::client(None);
    let url = format!("http://{address}:{}{}", probe.port, probe.path);
    let (mut good, mut bad) = (0, 0);
    sleep(if is_first { probe.first_delay } else { probe.delay }).await;
    loop {
        let response = client.get(&url).timeout(probe.timeout).send().await;
        // As in the real kubelet (prober/http), any status from 200 to 399 is a success.
        let is_good =
            response.is_ok_and(|response| response.status().is_success() || response.status().is_redirection());
        (good, bad) = if is_good { (good + 1, 0) } else { (0, bad + 1) };
        if good >= probe.successes {
            ready.send_replace(true);
        } else if bad >= probe.failures {
            ready.send_replace(false);
        }
        sleep(probe.period).await;
    }
}
