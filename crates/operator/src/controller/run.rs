//! Wires the process together: starts the admin endpoints, then runs leadership terms until a shutdown signal arrives.

use std::ffi::OsString;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use autoscaler_member_client::{Members, MembersError};
use kube::Client;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::admin::{self, Admin};
use crate::api_server::client::ClientError;
use crate::api_server::guard::{ApiGuard, Fence};
use crate::api_server::{client, overload};
use crate::args::Args;
use crate::clock::Clock;
use crate::controller::leading::{Process, lead};
use crate::health::Checks;
use crate::leader::{self, Elector, Settings, Timing, TimingError, terms};
use crate::own_metrics::{Metrics, ValueExport};
use crate::sources::{Sources, SourcesError};

/// The prefix of kube's debugging variables, which can redirect the client to another API server or impersonate a user.
const DEBUG_OVERRIDES: &str = "KUBE_RS_DEBUG_";

/// An error that prevents the operator from starting or forces it to exit.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A `KUBE_RS_DEBUG_*` variable is set, which is unsafe in an operator.
    #[error("failed to start: {} is set, which can redirect API requests or impersonate a user; unset it", .0.display())]
    DebugOverride(OsString),
    /// `--lease-duration` and `--api-timeout` are inconsistent.
    #[error(transparent)]
    Timing(#[from] TimingError),
    /// The API server client could not be created.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The Prometheus flags or the sources file are invalid.
    #[error("failed to set up the metric sources")]
    Source(#[from] SourcesError),
    /// The admin endpoints could not bind to their address.
    #[error("failed to serve /metrics, /healthz and /readyz on {address}")]
    Listen {
        /// The value of `--listen-address`, or its default.
        address: SocketAddr,
        /// The error from the operating system.
        #[source]
        source: std::io::Error,
    },
    /// The admin server failed after it had bound its address.
    #[error("failed to keep serving /metrics, /healthz and /readyz")]
    Served(#[source] std::io::Error),
    /// The HTTP client for cluster members could not be created.
    #[error("failed to create the client for cluster members")]
    Members(#[from] MembersError),
    /// The signal handlers could not be installed. Without them, SIGTERM could kill the process during a write.
    #[error("failed to listen for signals")]
    Signals(#[source] std::io::Error),
    /// The operator has shut down cleanly, because only a new process can adopt the corrected time (R17).
    #[error("the node's clock was corrected after the operator started; a restart adopts the new time")]
    ClockCorrected,
}

/// Runs the operator until it receives SIGTERM or SIGINT, or its clock is outdated.
pub async fn run(args: Args) -> Result<(), RunError> {
    reject_debug_overrides(std::env::vars_os().map(|(name, _)| name))?;
    let timing = Timing::new(args.lease_duration, args.api_timeout)?;
    let clock = Clock::start();
    let shutdown = clock.outdated();
    cancel_on_signals(shutdown.clone()).map_err(RunError::Signals)?;
    let (metrics, mut registry) = Metrics::new(&clock);
    let export = ValueExport {
        is_always_on: args.export_values,
        file: args.export_values_file.clone(),
    };
    metrics.register_values(&mut registry, export);
    let (health, ready) = (Checks::default(), Checks::default());
    let config = client::config(args.kubeconfig.as_deref())?;
    let fence = Fence::closed(clock.clone());
    let args = Arc::new(args);
    let guard = ApiGuard::new(args.api_timeout, fence.clone());
    let connect = || client::connect(&config, &clock, &metrics, guard.queue());
    let (client, lease_client) = (connect()?, connect()?);
    let process = Process {
        client,
        guard,
        clock,
        sources: Arc::new(Sources::open(Arc::clone(&args), metrics.clone())?),
        members: Arc::new(Members::new()?),
        metrics,
        health,
        ready,
        args,
    };
    let elector = elector(lease_client, fence, timing, &process);
    let admin = Admin {
        registry,
        health: process.health.clone(),
        ready: process.ready.clone(),
    };
    let metrics = process.metrics.clone();
    let listener = listen(process.args.listen_address).await?;
    let address = listener.local_addr().map_err(RunError::Served)?;
    tracing::info!(
        version = env!("CARGO_PKG_VERSION"),
        prometheus_url = process.args.prometheus_url.as_deref().unwrap_or("none"),
        max_mode = ?process.args.max_mode,
        listen_address = %address,
        "started"
    );
    let served = serve(listener, admin);
    let held = terms::hold(elector, &metrics, &shutdown, |term, stop| {
        Box::pin(lead(process.clone(), term, stop))
    });
    tokio::select! {
        () = held => if process.clock.outdated().is_cancelled() { Err(RunError::ClockCorrected) } else { Ok(()) },
        never = Arc::clone(&process.sources).follow() => match never {},
        never = overload::watch(process.guard.queue().clone(), metrics.clone()) => match never {},
        Err(error) = served => Err(RunError::Served(error)),
    }
}

fn elector(client: Client, fence: Fence, timing: Timing, process: &Process) -> Elector {
    let settings = Settings {
        namespace: process.args.lease_namespace.clone(),
        name: process.args.lease_name.clone(),
        identity: leader::identity(process.args.identity.as_deref()),
        timing,
    };
    Elector::new(
        client,
        process.clock.clone(),
        fence,
        settings,
        &process.health,
        &process.ready,
    )
}

/// Binds the admin port. The default is all addresses including IPv6, because the kubelet probes a pod's first IP,
/// which may be an IPv6 address.
async fn listen(address: Option<SocketAddr>) -> Result<TcpListener, RunError> {
    const PORT: u16 = 8080;
    let address = match address {
        Some(address) => address,
        None => match TcpListener::bind((Ipv6Addr::UNSPECIFIED, PORT)).await {
            Ok(listener) => return Ok(listener),
            // Fall back to IPv4, because the node may not support IPv6.
            Err(_) => SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT)),
        },
    };
    let listener = TcpListener::bind(address).await;
    listener.map_err(|source| RunError::Listen { address, source })
}

/// Serves the admin endpoints in a separate task, so that they respond even while the leader is busy.
async fn serve(listener: TcpListener, admin: Admin) -> std::io::Result<()> {
    let served = tokio::spawn(admin::serve(listener, admin)).await;
    served.map_err(std::io::Error::other)
}

fn cancel_on_signals(shutdown: CancellationToken) -> std::io::Result<()> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("received a shutdown signal");
        shutdown.cancel();
    });
    Ok(())
}

fn reject_debug_overrides(mut names: impl Iterator<Item = OsString>) -> Result<(), RunError> {
    let is_override = |name: &OsString| name.as_encoded_bytes().starts_with(DEBUG_OVERRIDES.as_bytes());
    names
        .find(is_override)
        .map_or(Ok(()), |name| Err(RunError::DebugOverride(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kube_debug_variables_are_rejected_by_name() {
        let names = |names: &[&str]| names.iter().map(OsString::from).collect::<Vec<_>>().into_iter();
        assert!(reject_debug_overrides(names(&["PATH", "KUBECONFIG"])).is_ok());
        let error = reject_debug_overrides(names(&["PATH", "KUBE_RS_DEBUG_OVERRIDE_URL"])).unwrap_err();
        assert!(matches!(&error, RunError::DebugOverride(name) if name == "KUBE_RS_DEBUG_OVERRIDE_URL"));
        insta::assert_snapshot!(error);
    }
}
