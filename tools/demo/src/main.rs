//! `make demo`: on a real control plane, two workloads and a real etcd cluster follow PromQL. It runs in the repository's root.
//!
//! It checks for itself that all have scaled up and down, and ends with 0 only then. With `KEEP=1` it stays up afterwards.
//! However it ends, nothing of it is left: no process, no file.

mod cluster;
mod load;
mod members;
mod replay;
mod screen;
mod story;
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

use screen::{Tone, say};

fn main() -> Result<ExitCode> {
    let runtime = tokio::runtime::Runtime::new()?;
    let code = runtime.block_on(until_interrupted());
    // A thread that still builds a program, or reads the input, is not waited for.
    runtime.shutdown_background();
    say(Tone::Faint, "Everything is stopped and removed.");
    let hint = "the demo failed; `TESTKIT_KEEP=1 make demo` keeps all logs, in testkit-* of the temporary directory";
    code.map(ExitCode::from).context(hint)
}

/// Returns the exit code: 128 + the signal, as in a shell. All that was started stops when its future is dropped.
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
    cluster::find_programs().await?;
    story::introduce();
    let cluster = Box::pin(cluster::Cluster::start()).await?;
    let operator = &cluster.operator.process;
    let start = Box::pin(members::Members::start(&cluster));
    let etcd = screen::step("an etcd cluster with its autoscaler, for the second part", start).await?;
    let show = async {
        story::play(&cluster).await?;
        etcd.play().await?;
        *is_staying = std::env::var_os("KEEP").is_some_and(|keep| !keep.is_empty() && keep != "0");
        if *is_staying {
            story::invite(&cluster)?;
            end_of_input.await;
        } else {
            say(Tone::Plain, story::NEXT);
        }
        Ok(())
    };
    let outcome = tokio::select! {
        outcome = Box::pin(show) => outcome,
        failure = Box::pin(load::export(&cluster)) => failure,
        failure = etcd.discover() => failure,
        Some(status) = operator.wait_exit(Duration::from_hours(24)) => Err(anyhow!("the operator has ended ({status})")),
    };
    outcome.with_context(|| format!("the operator's last lines:\n{}", operator.log_tail(12)))
}

/// Ctrl-D, or the end of a pipe that ssh or a script held. An input that ends at once, like /dev/null, does not count.
fn end_of_input() -> impl Future<Output = ()> {
    let read = || {
        let began = Instant::now();
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        began.elapsed() > Duration::from_secs(1) || io::stdin().is_terminal()
    };
    let pipe = (!io::stdin().is_terminal()).then(|| spawn_blocking(read));
    async move {
        // In the background a read of the terminal would stop this process (SIGTTIN).
        let is_foreground = rustix::termios::tcgetpgrp(io::stdin()) == Ok(rustix::process::getpgrp());
        let reader = pipe.or_else(|| is_foreground.then(|| spawn_blocking(read)));
        if async { reader?.await.ok() }.await != Some(true) {
            std::future::pending::<()>().await;
        }
    }
}
