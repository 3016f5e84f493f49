//! Sets up logging: the format, the level, and a panic hook that logs panics.
//!
//! No log field may be named `message`, because tracing uses that key for the log text, and JSON lines would contain it
//! twice.

use std::io::IsTerminal;

use tracing_subscriber::EnvFilter;

use crate::args::{Args, LogFormat};

/// The error for an invalid `--log-level`.
#[derive(Debug, thiserror::Error)]
#[error("failed to parse --log-level {level:?}")]
pub struct TelemetryError {
    level: String,
    #[source]
    source: tracing_subscriber::filter::ParseError,
}

/// Starts logging to standard error. Must be called only once per process.
pub fn install(args: &Args) -> Result<(), TelemetryError> {
    let filter = EnvFilter::try_new(&args.log_level).map_err(|source| TelemetryError {
        level: args.log_level.clone(),
        source,
    })?;
    let log = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr);
    match args.log_format {
        LogFormat::Text => log.with_ansi(std::io::stderr().is_terminal()).init(),
        LogFormat::Json => log.json().flatten_event(true).init(),
    }
    std::panic::set_hook(Box::new(|panic| {
        let detail = panic.payload_as_str().unwrap_or("no message");
        let location = panic.location().map_or_default(ToString::to_string);
        tracing::error!(detail, location, "panicked");
    }));
    Ok(())
}
