//! Runs a pod's probes with the period, timeout and thresholds from its spec.

use std::net::Ipv4Addr;

use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::pod_command::LocalProbe;

/// Probes the pod until the future is dropped, and publishes its readiness to `ready`.
pub(super) async fn run_probe(probe: LocalProbe, is_first: bool, address: Ipv4Addr, ready: watch::Sender<bool>) {
    let client = crate::http::client(None);
    let (mut good, mut bad) = (0, 0);
    sleep(if is_first { probe.first_delay } else { probe.delay }).await;
    loop {
        let is_good = if let Some(path) = &probe.path {
            let url = format!("http://{address}:{}{path}", probe.port);
            let response = client.get(url).timeout(probe.timeout).send().await;
            // As in the real kubelet (prober/http), any status from 200 to 399 is a success.
            response.is_ok_and(|response| response.status().is_success() || response.status().is_redirection())
        } else {
            matches!(
                timeout(probe.timeout, TcpStream::connect((address, probe.port))).await,
                Ok(Ok(_))
            )
        };
        (good, bad) = if is_good { (good + 1, 0) } else { (0, bad + 1) };
        if good >= probe.successes {
            ready.send_replace(true);
        } else if bad >= probe.failures {
            ready.send_replace(false);
        }
        sleep(probe.period).await;
    }
}

/// Returns when a liveness probe has failed. It must succeed first, so that a busy machine does not kill a slow start.
pub(super) async fn wait_until_dead(probe: Option<LocalProbe>, is_first: bool, address: Ipv4Addr) {
    let Some(probe) = probe else {
        return std::future::pending().await;
    };
    let (sender, mut is_alive) = watch::channel(false);
    let dies = async {
        for awaited in [true, false] {
            is_alive
                .wait_for(|it| *it == awaited)
                .await
                .expect("the probe never ends");
        }
    };
    tokio::select! {
        () = run_probe(probe, is_first, address, sender) => {}
        () = dies => {}
    }
}
