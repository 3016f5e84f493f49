//! Standard output. Colour and the running seconds of a step are for terminals only; a file gets the finished lines.

use std::env::var_os;
use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use anyhow::Context;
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
    if is_terminal() && var_os("NO_COLOR").is_none_or(|value| value.is_empty()) {
        write(&format!("\x1b[{}m{text}\x1b[0m\n", tone as u8));
    } else {
        write(&format!("{text}\n"));
    }
}

pub(crate) fn clear_line() {
    write(if is_terminal() { "\r\x1b[K" } else { "" });
}

/// Waits for one step of the set-up, and says how long after `began` it was done.
pub(crate) async fn step<T, E>(
    began: Instant,
    what: &str,
    work: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T>
where
    Result<T, E>: Context<T, E>,
{
    let seconds = || format!("{:>6.1} s", began.elapsed().as_secs_f64());
    let tick = Duration::from_millis(if is_terminal() { 200 } else { 15_000 });
    let mut work = Box::pin(work);
    let outcome = loop {
        match tokio::time::timeout(tick, &mut work).await {
            Ok(outcome) => break outcome,
            // With wrapping off (DECAWM): a line that wrapped could not be written over.
            Err(_) if is_terminal() => write(&format!("\r\x1b[?7l{}  {what} ...\x1b[?7h", seconds())),
            Err(_) => say(Tone::Plain, &format!("{}  still: {what}", seconds())),
        }
    };
    clear_line();
    let done = outcome.with_context(|| format!("failed at the step \"{what}\""))?;
    say(Tone::Plain, &format!("{}  {what}", seconds()));
    Ok(done)
}

fn is_terminal() -> bool {
    io::stdout().is_terminal() && var_os("TERM").is_none_or(|value| value != "dumb")
}

fn write(text: &str) {
    let mut out = io::stdout().lock();
    if out.write_all(text.as_bytes()).and_then(|()| out.flush()).is_err() {
        CLOSED.notify_one();
    }
}
