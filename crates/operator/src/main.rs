//! The operator's entry point: parses the flags, sets up logging and TLS, and calls [`run`].

use std::process::ExitCode;

use anyhow::Context;
use metric_autoscaler::args::Args;
use metric_autoscaler::run;
use metric_autoscaler::telemetry;

#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let args = Args::read(std::env::args_os(), |name| std::env::var_os(name)).unwrap_or_else(|error| error.exit());
    let logs = telemetry::install(&args);
    match logs.map(|()| start(args)) {
        Ok(started) => match started.await {
            Ok(()) => return ExitCode::SUCCESS,
            // Log the error and its causes as one line, in the configured log format.
            Err(error) => tracing::error!(
                error = format!("{error:#}"),
                "the operator is exiting because of an error"
            ),
        },
        Err(error) => print_error(&error.into()),
    }
    ExitCode::FAILURE
}

async fn start(args: Args) -> anyhow::Result<()> {
    // Install the process-wide crypto provider before any TLS connection is made.
    #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
    let installed = rustls::crypto::ring::default_provider().install_default();
    installed.ok().context("failed to install the rustls crypto provider")?;
    Box::pin(run(args)).await?;
    Ok(())
}

#[expect(clippy::print_stderr, reason = "logging could not be set up")]
fn print_error(error: &anyhow::Error) {
    eprintln!("error: {error:#}");
}
