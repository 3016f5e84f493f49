//! Thousands of evaluations may be due at once: after a start, and when they share an answer. One that waits here takes far less
//! memory than one that is under way, and its deadlines have not begun (R31).

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;

/// Evaluations with one source that begin at once.
const PERMITS: usize = 512;

/// After so long an evaluation goes on without its permit: those that hang do not stop the others.
const LONGEST_HOLD: Duration = Duration::from_secs(1);

/// Each source has permits of its own.
#[derive(Debug, Default)]
pub(crate) struct Throttle(Mutex<HashMap<String, Arc<Semaphore>>>);

/// The right to begin. The default is that of somebody who need not wait.
#[derive(Debug, Default)]
pub(crate) struct Permit(Option<OwnedSemaphorePermit>);

impl Throttle {
    /// Waits for a permit, in the order of arrival.
    pub(crate) async fn permit(&self, source: &str) -> Permit {
        Permit(self.permits(source).acquire_owned().await.ok())
    }

    fn permits(&self, source: &str) -> Arc<Semaphore> {
        let mut sources = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(permits) = sources.get(source) {
            return permits.clone();
        }
        sources.retain(|_, permits| Arc::strong_count(permits) > 1);
        let permits = Arc::new(Semaphore::new(PERMITS));
        sources.insert(source.to_owned(), permits.clone());
        permits
    }
}

impl Permit {
    /// Runs an evaluation, and passes the permit on when that has ended or is slow.
    ///
    /// Its time begins when the autoscalers are `listed`: until then most evaluations can only wait.
    pub(crate) async fn hold<T>(
        self,
        mut evaluation: Pin<Box<impl Future<Output = T>>>,
        listed: impl Future<Output = ()>,
    ) -> T {
        let is_slow = async {
            listed.await;
            sleep(LONGEST_HOLD).await;
        };
        tokio::select! {
            biased;
            ended = &mut evaluation => return ended,
            () = is_slow => drop(self.0),
        }
        evaluation.await
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use futures::future::join_all;
    use tokio::time::{Instant, sleep_until};

    use super::*;

    /// In which second each of these evaluations begins, if each takes ten, and all are listed after so many.
    async fn beginnings(sources: impl Iterator<Item = &str>, listed: u64) -> Vec<u64> {
        let (throttle, start) = (Throttle::default(), Instant::now());
        let began = async |source| {
            let evaluation = async {
                let began = start.elapsed().as_secs();
                sleep(Duration::from_secs(10)).await;
                began
            };
            let listed = sleep_until(start + Duration::from_secs(listed));
            throttle.permit(source).await.hold(Box::pin(evaluation), listed).await
        };
        join_all(sources.map(began)).await
    }

    #[tokio::test(start_paused = true)]
    async fn r31_slow_evaluations_begin_a_second_apart_and_delay_no_other_source() {
        let mut seconds = beginnings(repeat_n("slow", 2 * PERMITS + 1).chain(["other"]), 0).await;
        assert_eq!(seconds.pop(), Some(0));
        let count = |second| seconds.iter().filter(|began| **began == second).count();
        assert_eq!([0, 1, 2].map(count), [PERMITS, PERMITS, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn r31_evaluations_do_not_pile_up_while_the_autoscalers_are_listed() {
        let seconds = beginnings(repeat_n("any", PERMITS + 1), 7).await;
        assert_eq!(seconds[PERMITS - 1..], [0, 8]);
    }

    #[tokio::test(start_paused = true)]
    async fn sources_that_nobody_asks_are_forgotten() {
        let throttle = Throttle::default();
        let _held = throttle.permit("asked").await;
        for source in ["mistyped", "mistyped again"] {
            throttle.permit(source).await;
        }
        assert_eq!(throttle.0.lock().unwrap().len(), 2);
    }
}
