//! Splits a long range query into pieces, for the replay and for a forecast's history (R33).
//!
//! Prometheus holds every series at every step of a request in memory. A week of 5,000 series takes gigabytes, and
//! exceeds its default `--query.max-samples`.

use std::ops::Range;

use autoscaler_core::FailureClass;
use tokio::time::sleep;

use crate::archive::Refusal;

const DAY_SECONDS: usize = 86_400;

/// The maximum number of steps in one request: a day at 15 s. Prometheus rejects more than 11,000.
const MAX_STEPS: usize = 5760;

/// A piece that overloads the source is halved, unless it has at most this many steps.
const MIN_STEPS: usize = 90;

/// The number of times that one piece is sent again after a response with `Retry-After`.
const MAX_THROTTLED: u8 = 3;

/// The progress of a range query that is sent one piece after another.
#[derive(Debug)]
pub struct Pieces {
    /// The steps that have not been read yet.
    left: Range<usize>,
    length: usize,
    throttled: u8,
}

impl Pieces {
    /// Splits `steps` steps, which are `step_seconds` apart, into pieces of at most a day.
    pub fn new(steps: usize, step_seconds: u32) -> Self {
        Self {
            left: 0..steps,
            length: (DAY_SECONDS / step_seconds.max(1) as usize).clamp(1, MAX_STEPS),
            throttled: 0,
        }
    }

    /// Returns the steps to request next, or `None` if all have been read.
    pub fn current(&self) -> Option<Range<usize>> {
        let Range { start, end } = self.left;
        (start < end).then(|| start..end.min(start + self.length))
    }

    /// Records that the current piece has been read.
    pub fn advance(&mut self) {
        self.left.start += self.length;
        self.throttled = 0;
    }

    /// Prepares another attempt after the current piece has failed: waits for `Retry-After`, or halves the piece.
    /// Returns the refusal if neither can help.
    pub async fn retry(&mut self, refusal: Refusal) -> Result<(), Refusal> {
        use FailureClass::{AnswerTooLarge, Execution, Timeout, Unavailable};

        let steps = self.left.len().min(self.length);
        let is_overload = [AnswerTooLarge, Execution, Timeout, Unavailable].contains(&refusal.failure.class);
        match refusal.retry_after {
            Some(delay) if self.throttled < MAX_THROTTLED => {
                self.throttled += 1;
                sleep(delay).await;
            }
            None if is_overload && steps > MIN_STEPS => self.length = steps / 2,
            Some(_) | None => return Err(refusal),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use autoscaler_core::Failure;
    use tokio::time::Instant;

    use super::*;

    fn rest(mut pieces: Pieces) -> Vec<Range<usize>> {
        let mut all = Vec::new();
        while let Some(piece) = pieces.current() {
            all.push(piece);
            pieces.advance();
        }
        all
    }

    #[test]
    fn r33_piece_has_at_most_a_day_and_5760_steps() {
        assert_eq!(rest(Pieces::new(3000, 60)), [0..1440, 1440..2880, 2880..3000]);
        assert_eq!(rest(Pieces::new(6000, 1)), [0..5760, 5760..6000]);
        assert_eq!(Pieces::new(0, 60).current(), None);
    }

    #[tokio::test]
    async fn r33_overload_halves_the_piece_down_to_90_steps_and_other_failures_are_final() {
        let refusal = |class| Refusal::from(Failure::of(class));
        let mut pieces = Pieces::new(3000, 60);
        assert!(pieces.retry(refusal(FailureClass::Unauthorized)).await.is_err());
        for steps in [720, 360, 180, 90] {
            pieces.retry(refusal(FailureClass::Execution)).await.unwrap();
            assert_eq!(pieces.current(), Some(0..steps));
        }
        assert!(pieces.retry(refusal(FailureClass::Execution)).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn r33_throttled_piece_is_sent_unchanged_after_retry_after_at_most_three_times() {
        let throttled = || Refusal {
            retry_after: Some(Duration::from_mins(2)),
            ..Failure::of(FailureClass::Unavailable).into()
        };
        let (mut pieces, start) = (Pieces::new(3000, 60), Instant::now());
        pieces.retry(throttled()).await.unwrap();
        pieces.advance();
        for _ in 0..3 {
            pieces.retry(throttled()).await.unwrap();
        }
        assert!(pieces.retry(throttled()).await.is_err());
        assert_eq!(start.elapsed(), Duration::from_mins(8));
        assert_eq!(pieces.current(), Some(1440..2880));
    }
}
