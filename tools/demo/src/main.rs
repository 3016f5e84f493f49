//! `make demo`: autoscales two workloads and a real etcd cluster with PromQL on a real control plane. Run it from the
//! repository's root.
//!
//! The demo exits with 0 only if all three scaled up and down. With `KEEP=1` it keeps running afterwards. It leaves no
//! process or file behind, however it ends.

mod cluster;
mod load;
mod members;
mod replay;
mod scenario;
mod screen;
mod table;
#[cfg(test)]
mod tests;
mod workload;

use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;

use screen::{Tone, print_line};

fn main() -> Result<ExitCode> {
    let runtime = tokio::runtime::Runtime::new()?;
    let code = runtime.block_on(until_interrupted());
    // Do not wait for the thread that reads standard input.
    runtime.shutdown_background();
    print_line(Tone::Faint, "Everything is stopped and removed.");
    let hint = "the demo failed; `TESTKIT_KEEP=1 make demo` keeps all logs, under testkit-* in the temporary directory";
    code.map(ExitCode::from).context(hint)
}

/// Runs the demo and returns the exit code, which is 128 + the signal number if it is interrupted. Dropping the demo's
/// future stops everything that it started.
async fn until_interrupted() -> Result<u8> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let (mut hangup, mut is_staying) = (signal(SignalKind::hangup())?, false);
    let code = tokio::select! {
        biased;
        _ = hangup.recv() => 129,
        _ = interrupt.recv() => 130,
        _ = terminate.recv() => 143,
        () = screen::CLOSED.notified() => 141,
        outcome = Box::pin(demo(&mut is_staying)) => return outcome.map(|()| 0),
    };
    Ok(if is_staying { 0 } else { code })
}

async fn demo(is_staying: &mut bool) -> Result<()> {
    let end_of_input = end_of_input();
    scenario::introduce();
    let cluster = Box::pin(cluster::Cluster::start()).await?;
    let operator = &cluster.operator.process;
    let start = Box::pin(members::Members::start(&cluster));
    let etcd = screen::step("an etcd cluster with its autoscaler, for the second part", start).await?;
    let show = async {
        scenario::play(&cluster).await?;
        etcd.play().await?;
        *is_staying = std::env::var_os("KEEP").is_some_and(|keep| !keep.is_empty() && keep != "0");
        if *is_staying {
            scenario::print_exploration_hints(&cluster)?;
            end_of_input.await;
        } else {
            print_line(Tone::Plain, scenario::NEXT);
        }
        Ok(())
    };
    let outcome = tokio::select! {
        outcome = Box::pin(show) => outcome,
        failure = Box::pin(load::export(&cluster)) => failure,
        failure = etcd.discover() => failure,
        Some(status) = operator.wait_exit(Duration::from_hours(24)) => Err(anyhow!("the operator exited ({status})")),
    };
    outcome.with_context(|| format!("the operator's last log lines:\n{}", operator.log_tail(12)))
}

/// Completes on Ctrl-D, or when a pipe from ssh or a script closes. Ignores input that ends at once, like /dev/null.
fn end_of_input() -> impl Future<Output = ()> {
    let read = || {
        let began = Instant::now();
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        began.elapsed() > Duration::from_secs(1) || io::stdin().is_terminal()
    };
    let pipe = (!io::stdin().is_terminal()).then(|| spawn_blocking(read));
    async move {
        // Reading the terminal from a background process would stop that process (SIGTTIN).
        let is_foreground = rustix::termios::tcgetpgrp(io::stdin()) == Ok(rustix::process::getpgrp());
        let reader = pipe.or_else(|| is_foreground.then(|| spawn_blocking(read)));
        if async { reader?.await.ok() }.await != Some(true) {
            std::future::pending::<()>().await;
        }
    }
}
