//! Polls a condition until a deadline, so that no test sleeps for a guessed time.
//!
//! This module does not interpret conditions. It only quotes the last observation in the panic message.

use std::fmt::Display;
use std::future::Future;
use std::panic::Location;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use crate::process::unexpected_exit;

/// The deadline for anything that must happen. It costs nothing on success, and allows for a busy machine. It is below
/// the five minutes of the default window and lookback, so that a test fails if one of them wrongly applies.
pub const DEADLINE: Duration = Duration::from_mins(4);

/// The initial polling interval, which is short compared with anything that a control plane does.
const TICK: Duration = Duration::from_millis(25);

/// The longest polling interval. The interval grows to a quarter of the elapsed time, because a dozen tests that each
/// poll 40 times a second would load the machine.
const LONGEST_TICK: Duration = Duration::from_millis(300);

/// The polling interval for waits that take minutes, so that many concurrent waits add little load.
const SLOW_TICK: Duration = Duration::from_millis(500);

/// The result of one attempt. `Some`, `Ok` and `true` end the wait, and the last `Err` is quoted on a timeout.
pub trait Attempt {
    /// The value that a successful wait returns.
    type Value;

    /// Returns the value, or a description of what was observed instead.
    fn outcome(self) -> Result<Self::Value, String>;
}

impl<T> Attempt for Option<T> {
    type Value = T;

    fn outcome(self) -> Result<T, String> {
        self.ok_or_else(|| "not yet".to_owned())
    }
}

impl<T, E: Display> Attempt for Result<T, E> {
    type Value = T;

    fn outcome(self) -> Result<T, String> {
        self.map_err(|error| error.to_string())
    }
}

impl Attempt for bool {
    type Value = ();

    fn outcome(self) -> Result<(), String> {
        self.then_some(()).ok_or_else(|| "false".to_owned())
    }
}

/// Polls `attempt` until it succeeds.
///
/// # Panics
///
/// Panics after `deadline`, with `what`, the caller's location and the last observation.
#[track_caller]
pub fn eventually<O, F, Fut>(what: &str, deadline: Duration, attempt: F) -> impl Future<Output = O::Value>
where
    O: Attempt,
    F: FnMut() -> Fut,
    Fut: Future<Output = O>,
{
    wait(what.to_owned(), deadline, TICK, Location::caller(), attempt)
}

/// Polls like [`eventually`], but only twice a second. Use it for conditions that take minutes.
///
/// # Panics
///
/// Panics after `deadline`, as [`eventually`] does.
#[track_caller]
pub fn eventually_slowly<O, F, Fut>(what: &str, deadline: Duration, attempt: F) -> impl Future<Output = O::Value>
where
    O: Attempt,
    F: FnMut() -> Fut,
    Fut: Future<Output = O>,
{
    wait(what.to_owned(), deadline, SLOW_TICK, Location::caller(), attempt)
}

async fn wait<O, F, Fut>(
    what: String,
    deadline: Duration,
    tick: Duration,
    caller: &'static Location<'static>,
    attempt: F,
) -> O::Value
where
    O: Attempt,
    F: FnMut() -> Fut,
    Fut: Future<Output = O>,
{
    match every(tick, deadline, attempt).await {
        Ok(value) => value,
        Err(last) => panic!("timed out after {deadline:?} waiting for {what} (at {caller}); last seen: {last}"),
    }
}

/// Polls `attempt` until it succeeds, or returns the last observation once `deadline` has passed.
pub async fn within<O, F, Fut>(deadline: Duration, attempt: F) -> Result<O::Value, String>
where
    O: Attempt,
    F: FnMut() -> Fut,
    Fut: Future<Output = O>,
{
    every(TICK, deadline, attempt).await
}

async fn every<O, F, Fut>(tick: Duration, deadline: Duration, mut attempt: F) -> Result<O::Value, String>
where
    O: Attempt,
    F: FnMut() -> Fut,
    Fut: Future<Output = O>,
{
    let began = Instant::now();
    let end = began + deadline;
    let mut last = "nothing".to_owned();
    loop {
        if let Some(exit) = unexpected_exit() {
            panic!("{exit}");
        }
        match timeout_at(end, attempt()).await.map(Attempt::outcome) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(seen)) => last = seen,
            Err(_) => return Err(format!("{last}; the attempt after that never finished")),
        }
        let tick = (began.elapsed() / 4).min(LONGEST_TICK).max(tick);
        if Instant::now() + tick >= end {
            return Err(last);
        }
        sleep(tick).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn eventually_returns_the_value_of_the_first_successful_attempt() {
        let mut attempts = 0;
        let value = eventually("the third attempt", DEADLINE, || {
            attempts += 1;
            let seen = (attempts == 3).then_some(attempts);
            async move { seen }
        });
        assert_eq!(value.await, 3);
    }

    #[tokio::test]
    async fn wait_that_times_out_returns_the_error_of_its_last_attempt() {
        let seen = within(Duration::from_millis(60), || async { Err::<(), _>("2 of 3 pods") }).await;
        assert_eq!(seen, Err("2 of 3 pods".to_owned()));
    }

    #[tokio::test]
    async fn wait_times_out_even_if_an_attempt_never_finishes() {
        let seen = within(Duration::from_millis(60), std::future::pending::<Option<()>>).await;
        assert_eq!(seen, Err("nothing; the attempt after that never finished".to_owned()));
    }

    #[tokio::test]
    #[should_panic(expected = "timed out after 60ms waiting for pods")]
    async fn wait_that_times_out_panics_with_the_name_of_its_condition() {
        eventually("pods", Duration::from_millis(60), || async { false }).await;
    }
}
