//! `make demo`: a StatefulSet and a Deployment follow PromQL on a real control plane, before one's eyes.
//!
//! It checks for itself that both have grown and shrunk, and ends with 0 only then. With `KEEP=1` it stays up afterwards.
//! However it ends, nothing of it is left: no process, no file but the logs of a failure.

mod cluster;
mod load;
mod screen;
mod story;
mod table;
mod workload;

use std::cell::Cell;
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Context;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;

use cluster::Cluster;
use screen::{Tone, say};

fn main() -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Runtime::new().context("failed to start threads")?;
    let outcome = runtime.block_on(until_interrupted());
    // A thread that still builds a program, or reads the input, is not waited for.
    runtime.shutdown_background();
    say(Tone::Faint, "Everything is stopped and removed.");
    Ok(ExitCode::from(outcome.unwrap_or_else(|error| {
        let causes = error.chain().map(|cause| cause.to_string().replace('\n', "\n    "));
        let causes = causes.collect::<Vec<_>>().join("\n  because: ");
        let _ = writeln!(io::stderr(), "\nerror: {causes}");
        1
    })))
}

/// Returns the exit code: 128 + the signal, as in a shell. All that was started stops when its future is dropped.
async fn until_interrupted() -> anyhow::Result<u8> {
    let mut hangup = signal(SignalKind::hangup())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let staying = Cell::new(false);
    let mut demo = Box::pin(demo(&staying));
    let code = tokio::select! {
        biased;
        _ = hangup.recv() => 129,
        _ = interrupt.recv() => 130,
        _ = terminate.recv() => 143,
        () = screen::CLOSED.notified() => return Ok(141),
        outcome = &mut demo => return outcome.map(|()| 0),
    };
    screen::clear_line();
    say(Tone::Plain, "Interrupted: stopping everything.");
    Ok(if staying.get() { 0 } else { code })
}

async fn demo(staying: &Cell<bool>) -> anyhow::Result<()> {
    let (began, end_of_input) = (Instant::now(), end_of_input());
    let program = cluster::find_programs().await?;
    story::introduce();
    let cluster = Box::pin(Cluster::start(began)).await.context(
        "failed to start the servers; TESTKIT_KEEP=1 make demo keeps their logs, in testkit-* of the \
         temporary directory",
    )?;
    let play = async {
        let (operator, address) = cluster.install_operator(&program).await?;
        let show = async {
            story::play(&cluster).await?;
            if std::env::var_os("KEEP").is_some_and(|keep| !keep.is_empty() && keep != "0") {
                staying.set(true);
                story::invite(&cluster, address)?;
                end_of_input.await;
            } else {
                say(Tone::Plain, story::NEXT);
            }
            Ok(())
        };
        tokio::select! {
            outcome = show => outcome,
            failure = load::export(&cluster) => failure,
            failure = cluster.supervise(&operator) => failure,
        }
    };
    Box::pin(play).await.with_context(|| match cluster.keep_logs() {
        Ok(kept) => format!("the demo failed; its logs are in {}", kept.display()),
        Err(lost) => format!("the demo failed, and its logs could not be kept ({lost})"),
    })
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
        if let Some(reader) = pipe.or_else(|| is_foreground.then(|| spawn_blocking(read)))
            && reader.await.unwrap_or(false)
        {
            return;
        }
        std::future::pending::<()>().await;
    }
}
