//! Standard output. Colour and the running seconds of a step are for terminals only; a file gets the finished lines.

use std::env::var_os;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::sync::Notify;

/// Notified when the reader has gone, as in `make demo | head`.
pub(crate) static CLOSED: Notify = Notify::const_new();

/// What a line is about. The number is its colour (ECMA-48).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain = 0,
    Title = 1,
    Faint = 2,
    Trouble = 31,
    Growth = 32,
    Shrinking = 33,
    Load = 36,
}

pub(crate) fn say(tone: Tone, text: &str) {
    let has_colour = var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let colour = if has_colour { tone as u8 } else { 0 };
    write(&format!("\r\x1b[K\x1b[{colour}m{text}\x1b[0m\n"), &format!("{text}\n"));
}

/// Waits for one step of the set-up, and says how long after the first one began it was done.
pub(crate) async fn step<T>(what: &str, work: impl Future<Output = Result<T, impl Into<anyhow::Error>>>) -> Result<T> {
    static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let (line, mut work) = (
        || format!("{:>6.1} s  {what}", BEGAN.elapsed().as_secs_f64()),
        Box::pin(work),
    );
    loop {
        // With wrapping off (DECAWM): a line that wrapped could not be written over.
        write(&format!("\r\x1b[?7l{} ...\x1b[?7h", line()), "");
        if let Ok(outcome) = tokio::time::timeout(Duration::from_millis(200), &mut work).await {
            say(Tone::Plain, &line());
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
