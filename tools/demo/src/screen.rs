//! Writes the demo's output. Only terminals get colour and a running timer; a file gets just the finished lines.

use std::env::var_os;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::sync::Notify;

/// A notification that standard output was closed, as in `make demo | head`.
pub(crate) static CLOSED: Notify = Notify::const_new();

/// The category of an output line. The discriminant is its ECMA-48 colour code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain = 0,
    Title = 1,
    Faint = 2,
    Error = 31,
    ScaleUp = 32,
    ScaleDown = 33,
    Load = 36,
}

pub(crate) fn print_line(tone: Tone, text: &str) {
    let has_colour = var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let colour = if has_colour { tone as u8 } else { 0 };
    write(&format!("\r\x1b[K\x1b[{colour}m{text}\x1b[0m\n"), &format!("{text}\n"));
}

/// Runs one setup step, and prints it with the time elapsed since the first step started.
pub(crate) async fn step<T>(what: &str, work: impl Future<Output = Result<T, impl Into<anyhow::Error>>>) -> Result<T> {
    static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let (line, mut work) = (
        || format!("{:>6.1} s  {what}", BEGAN.elapsed().as_secs_f64()),
        Box::pin(work),
    );
    loop {
        // Turn line wrapping off (DECAWM), because a wrapped line cannot be overwritten.
        write(&format!("\r\x1b[?7l{} ...\x1b[?7h", line()), "");
        if let Ok(outcome) = tokio::time::timeout(Duration::from_millis(200), &mut work).await {
            print_line(Tone::Plain, &line());
            return outcome.map_err(Into::into).context(format!("failed at \"{what}\""));
        }
    }
}

fn write(for_a_terminal: &str, for_a_file: &str) {
    let mut out = io::stdout().lock();
    let is_terminal = out.is_terminal() && var_os("TERM").is_none_or(|value| value != "dumb");
    let text = if is_terminal { for_a_terminal } else { for_a_file };
    if out.write_all(text.as_bytes()).and_then(|()| out.flush()).is_err() {
        CLOSED.notify_one();
    }
}
