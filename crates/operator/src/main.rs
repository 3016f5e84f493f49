//! The operator's entry point: parses the flags, sets up logging and TLS, and calls [`run`].

use std::process::ExitCode;

use anyhow::Context;
use metric_autoscaler::args::Args;
use metric_autoscaler::run;
use metric_autoscaler::telemetry;
use rustix::process::{Resource, getrlimit, setrlimit};

#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let args = Args::read(std::env::args_os(), |name| std::env::var_os(name)).unwrap_or_else(|error| error.exit());
    if let Err(error) = telemetry::install(&args) {
        print_error(&error.into());
        return ExitCode::FAILURE;
    }
    if let Err(error) = start(args).await {
        // Log the error and its causes as one line, in the configured log format.
        tracing::error!(
            error = format!("{error:#}"),
            "the operator is exiting because of an error"
        );
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn start(args: Args) -> anyhow::Result<()> {
    // Install the process-wide crypto provider before any TLS connection is made.
    #[expect(deprecated, reason = "the workspace uses ring: see Cargo.toml")]
    let installed = rustls::crypto::ring::default_provider().install_default();
    installed.ok().context("failed to install the rustls crypto provider")?;
    // Each source can have 512 connections, and containerd's soft limit is 1,024 open files.
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, files) {
        tracing::debug!(%error, "failed to raise the limit on open files");
    }
    Box::pin(run(args)).await?;
    Ok(())
}

#[expect(clippy::print_stderr, reason = "logging could not be set up")]
fn print_error(error: &anyhow::Error) {
    eprintln!("error: {error:#}");
}
