//! Wires the process together: log and endpoints first, then terms of leadership until it is told to end.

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
use crate::own_metrics::Metrics;
use crate::sources::{Sources, SourcesError};

/// kube reads such variables in some of its constructors: another API server, another user.
const DEBUG_OVERRIDES: &str = "KUBE_RS_DEBUG_";

/// Why the operator did not start, or had to end.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A debugging aid of kube that an operator must not obey.
    #[error("failed to start: {} is set, which can redirect or impersonate; unset it", .0.display())]
    DebugOverride(OsString),
    /// The flags about the lease contradict each other.
    #[error(transparent)]
    Timing(#[from] TimingError),
    /// There is no way to the API server.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The flags or the file describe sources that cannot be used.
    #[error("failed to set the source of metrics up")]
    Source(#[from] SourcesError),
    /// `--listen-address`.
    #[error("failed to serve /metrics, /healthz and /readyz on {address}")]
    Listen {
        /// The flag, or what stands for it.
        address: SocketAddr,
        /// What the system says.
        #[source]
        source: std::io::Error,
    },
    /// It was listened there, and is no more.
    #[error("failed to go on serving /metrics, /healthz and /readyz")]
    Served(#[source] std::io::Error),
    /// No client for the members of clusters.
    #[error("failed to make a client for the members of clusters")]
    Members(#[from] MembersError),
    /// SIGTERM would kill us in the middle of a write.
    #[error("failed to listen for signals")]
    Signals(#[source] std::io::Error),
}

/// Runs until SIGTERM or SIGINT.
pub async fn run(args: Args) -> Result<(), RunError> {
    refuse_debug_overrides(std::env::vars_os().map(|(name, _)| name))?;
    let timing = Timing::new(args.lease_duration, args.api_timeout)?;
    let shutdown = on_signals().map_err(RunError::Signals)?;
    let clock = Clock::start();
    let (metrics, registry) = Metrics::new(&clock);
    let (health, ready) = (Checks::default(), Checks::default());
    let config = client::config(args.kubeconfig.as_deref()).await?;
    let fence = Fence::closed(clock.clone());
    let args = Arc::new(args);
    let guard = ApiGuard::new(args.api_timeout, fence.clone());
    let connect = || client::connect(&config, &clock, &metrics, guard.queue());
    let (client, own) = (connect()?, connect()?);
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
    let elector = elector(own, fence, timing, &process);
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
        () = held => Ok(()),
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

/// By default on all addresses, those of IPv6 too: the kubelet asks a pod at its first IP, which may be one.
async fn listen(address: Option<SocketAddr>) -> Result<TcpListener, RunError> {
    const PORT: u16 = 8080;
    let address = match address {
        Some(address) => address,
        None => match TcpListener::bind((Ipv6Addr::UNSPECIFIED, PORT)).await {
            Ok(listener) => return Ok(listener),
            // A node may have no IPv6 at all.
            Err(_) => SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT)),
        },
    };
    let listener = TcpListener::bind(address).await;
    listener.map_err(|source| RunError::Listen { address, source })
}

/// In a task of its own, so that it answers whatever the leader is busy with.
async fn serve(listener: TcpListener, admin: Admin) -> std::io::Result<()> {
    let served = tokio::spawn(admin::serve(listener, admin)).await;
    served.map_err(std::io::Error::other)
}

fn on_signals() -> std::io::Result<CancellationToken> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let shutdown = CancellationToken::new();
    let signalled = shutdown.clone();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("told to end");
        signalled.cancel();
    });
    Ok(shutdown)
}

fn refuse_debug_overrides(mut names: impl Iterator<Item = OsString>) -> Result<(), RunError> {
    let is_override = |name: &OsString| name.as_encoded_bytes().starts_with(DEBUG_OVERRIDES.as_bytes());
    names
        .find(is_override)
        .map_or(Ok(()), |name| Err(RunError::DebugOverride(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_that_redirect_the_client_are_refused_by_name() {
        let names = |names: &[&str]| names.iter().map(OsString::from).collect::<Vec<_>>().into_iter();
        assert!(refuse_debug_overrides(names(&["PATH", "KUBECONFIG"])).is_ok());
        let error = refuse_debug_overrides(names(&["PATH", "KUBE_RS_DEBUG_OVERRIDE_URL"])).unwrap_err();
        assert_eq!(
            error.to_string(),
            "failed to start: KUBE_RS_DEBUG_OVERRIDE_URL is set, which can redirect or impersonate; unset it"
        );
    }
}
