use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;
use tokio::time::{advance, timeout};

use super::*;

const HALF: Duration = Duration::from_millis(500);
const QUERY: Sharing = Sharing {
    answered: Some(HALF),
    under_way: HALF,
    not_before: None,
};
const PROBE: Sharing = Sharing {
    answered: None,
    under_way: HALF,
    not_before: None,
};

/// A fake source that counts its requests, and responds when the test lets it.
#[derive(Clone, Default)]
struct Source {
    request_count: Arc<AtomicUsize>,
    dropped: Arc<AtomicUsize>,
    go: Arc<Notify>,
}

struct CountsDrop(Arc<AtomicUsize>);

impl Drop for CountsDrop {
    fn drop(&mut self) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }
}

impl Source {
    fn ask(&self, share: &Arc<SingleFlight<usize>>, key: &str, sharing: Sharing) -> Pending<usize> {
        let source = self.clone();
        share.ask(
            &key.into(),
            sharing,
            |_| true,
            move |sent| async move {
                let _dropped = CountsDrop(source.dropped);
                sent.now();
                let number = source.request_count.fetch_add(1, Ordering::SeqCst) + 1;
                source.go.notified().await;
                number
            },
        )
    }

    fn request_count(&self) -> usize {
        self.request_count.load(Ordering::SeqCst)
    }

    fn answer(&self) {
        self.go.notify_one();
    }
}

/// Polls a request once to start it, without advancing the paused clock.
fn poll_once(pending: &Pending<usize>) {
    assert!(pending.answer.clone().now_or_never().is_none());
}

#[tokio::test(start_paused = true)]
async fn concurrent_identical_requests_are_sent_once() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let pending: Vec<_> = (0..100).map(|_| source.ask(&share, "q", QUERY)).collect();
    assert_eq!(pending.iter().filter(|pending| !pending.joined).count(), 1);
    source.answer();
    let answers = futures::future::join_all(pending.into_iter().map(|pending| pending.answer)).await;
    assert_eq!(answers, vec![1; 100]);
    assert_eq!(source.request_count(), 1);
}

#[tokio::test(start_paused = true)]
async fn requests_with_different_keys_are_sent_separately() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let (a, b) = (source.ask(&share, "a", QUERY), source.ask(&share, "b", QUERY));
    poll_once(&a);
    poll_once(&b);
    assert_eq!(source.request_count(), 2);
}

#[tokio::test(start_paused = true)]
async fn response_is_cached_until_its_maximum_age() {
    let (share, source) = (SingleFlight::new(), Source::default());
    source.answer();
    assert_eq!(source.ask(&share, "q", QUERY).answer.await, 1);
    advance(HALF).await;
    assert_eq!(source.ask(&share, "q", QUERY).answer.await, 1);
    advance(Duration::from_millis(1)).await;
    source.answer();
    assert_eq!(source.ask(&share, "q", QUERY).answer.await, 2);
}

#[tokio::test(start_paused = true)]
async fn response_age_counts_from_when_the_request_was_sent() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let first = source.ask(&share, "q", QUERY);
    poll_once(&first);
    advance(HALF + Duration::from_millis(1)).await;
    source.answer();
    assert_eq!(first.answer.await, 1);
    source.answer();
    assert_eq!(source.ask(&share, "q", QUERY).answer.await, 2);
}

#[tokio::test(start_paused = true)]
async fn caller_does_not_reuse_a_request_in_flight_that_is_too_old() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let first = source.ask(&share, "q", QUERY);
    poll_once(&first);
    advance(HALF + Duration::from_millis(1)).await;
    let second = source.ask(&share, "q", QUERY);
    assert!(!second.joined);
    poll_once(&second);
    assert_eq!(source.request_count(), 2);
}

#[tokio::test(start_paused = true)]
async fn caller_reuses_a_queued_request_however_long_it_has_waited() {
    let share: Arc<SingleFlight<usize>> = SingleFlight::new();
    let first = share.ask(&"q".into(), QUERY, |_| true, |_| std::future::pending());
    poll_once(&first);
    advance(Duration::from_mins(1)).await;
    assert!(
        share
            .ask(&"q".into(), QUERY, |_| true, |_| std::future::pending())
            .joined
    );
}

#[tokio::test(start_paused = true)]
async fn probe_reuses_a_request_in_flight_but_not_a_cached_response() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let (first, second) = (source.ask(&share, "q", PROBE), source.ask(&share, "q", PROBE));
    assert!(second.joined);
    source.answer();
    assert_eq!((first.answer.await, second.answer.await), (1, 1));
    assert!(!source.ask(&share, "q", PROBE).joined);
}

#[tokio::test(start_paused = true)]
async fn other_callers_get_the_response_after_the_first_caller_times_out() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let leader = source.ask(&share, "q", QUERY);
    let follower = source.ask(&share, "q", QUERY);
    assert!(timeout(HALF, leader.answer).await.is_err());
    source.answer();
    assert_eq!(follower.answer.await, 1);
    assert_eq!(source.request_count(), 1);
}

#[tokio::test(start_paused = true)]
async fn shared_request_survives_the_cancellation_of_the_caller_that_started_it() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let leader = tokio::spawn(source.ask(&share, "q", QUERY).answer);
    tokio::task::yield_now().await;
    let follower = tokio::spawn(source.ask(&share, "q", QUERY).answer);
    tokio::task::yield_now().await;
    leader.abort();
    assert!(leader.await.unwrap_err().is_cancelled());
    source.answer();
    assert_eq!(timeout(HALF, follower).await.unwrap().unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn request_is_cancelled_when_its_last_caller_is_dropped() {
    let (share, source) = (SingleFlight::new(), Source::default());
    let (a, b) = (source.ask(&share, "q", QUERY), source.ask(&share, "q", QUERY));
    poll_once(&a);
    drop(a);
    assert_eq!(source.dropped.load(Ordering::SeqCst), 0);
    drop(b);
    assert_eq!(source.dropped.load(Ordering::SeqCst), 1);
    assert!(!source.ask(&share, "q", QUERY).joined);
}

#[tokio::test(start_paused = true)]
async fn response_is_not_cached_if_the_keep_callback_returns_false() {
    let share = SingleFlight::new();
    let ask = || share.ask(&"q".into(), QUERY, |_| false, |_| std::future::ready(7));
    assert_eq!(ask().answer.await, 7);
    assert!(!ask().joined);
}

#[tokio::test(start_paused = true)]
async fn cache_stays_within_its_size_limit_and_drops_expired_entries() {
    let share = SingleFlight::new();
    let ask = |n: usize| {
        share
            .ask(&n.to_string().into(), QUERY, |_| true, |_| std::future::ready(7))
            .answer
    };
    for n in 0..3 * MAX_ENTRIES {
        ask(n).await;
    }
    assert!(
        share.lock().entries.len() <= MAX_ENTRIES + 1,
        "{}",
        share.lock().entries.len()
    );
    advance(HALF * 2).await;
    for n in 0..3 * MAX_ENTRIES {
        drop(ask(n));
    }
    assert!(
        share.lock().entries.len() <= 2 * SMALLEST_SWEEP,
        "{}",
        share.lock().entries.len()
    );
}
