use futures::FutureExt;
use futures::future::join_all;
use rstest::rstest;
use tokio::time::{advance, sleep, timeout};

use super::*;

mod fleet;

const LONG: Duration = Duration::from_secs(10);

fn slots(count: u32) -> Slots {
    Slots::new(&(count..=count), LONG)
}

fn try_acquire<'a>(slots: &'a Slots, text: &str) -> Option<Slot<'a>> {
    slots.acquire("shop", text, false).now_or_never()
}

/// Sends a query, and cancels it after this time.
async fn cancel(slots: &Slots, text: &str, after: Duration) {
    let _slot = try_acquire(slots, text).unwrap();
    advance(after).await;
}

#[tokio::test(start_paused = true)]
async fn timed_out_queries_get_only_half_of_the_concurrency_permits() {
    let slots = slots(4);
    for text in ["a", "b", "c"] {
        cancel(&slots, text, LONG).await;
    }
    let _held = ["a", "b"].map(|text| try_acquire(&slots, text).unwrap());
    assert!(try_acquire(&slots, "c").is_none());
    let _others = ["x", "y"].map(|text| try_acquire(&slots, text).unwrap());
    assert!(try_acquire(&slots, "z").is_none());
}

#[tokio::test(start_paused = true)]
async fn timed_out_query_is_unrestricted_again_after_a_response() {
    let slots = slots(2);
    for text in ["a", "b", "c"] {
        cancel(&slots, text, LONG).await;
    }
    try_acquire(&slots, "b").unwrap().end(None);
    let _held = try_acquire(&slots, "a").unwrap();
    assert!(try_acquire(&slots, "c").is_none());
    assert!(try_acquire(&slots, "b").is_some());
}

#[tokio::test(start_paused = true)]
async fn request_cancelled_within_500_ms_does_not_count_as_slow() {
    let slots = slots(2);
    let lags = || try_acquire(&slots, "a").unwrap().has_failed_before;
    cancel(&slots, "a", Duration::from_millis(499)).await;
    assert!(!lags());
    cancel(&slots, "a", MIN_SLOW_TIME).await;
    assert!(lags());
}

#[tokio::test(start_paused = true)]
async fn expired_records_of_unanswered_queries_are_removed() {
    let slots = slots(2);
    for round in 0..100 {
        for text in 0..10 {
            cancel(&slots, &format!("{round} {text}"), LONG).await;
        }
        advance(EXPIRY).await;
    }
    assert!(slots.lock().unanswered.len() <= SMALLEST_SWEEP);
}

#[tokio::test(start_paused = true)]
async fn timed_out_query_can_still_run_if_the_concurrency_limit_is_one() {
    let slots = slots(1);
    cancel(&slots, "a", LONG).await;
    assert!(try_acquire(&slots, "a").is_some());
}

/// Sends requests of three seconds, and returns the second in which each got its slot.
async fn seconds_sent(slots: &Slots, requests: impl IntoIterator<Item = (&str, &str, bool)>) -> Vec<u64> {
    let start = Instant::now();
    let sent_at = async |(namespace, text, is_probe)| {
        let slot = slots.acquire(namespace, text, is_probe).await;
        let sent = start.elapsed().as_secs();
        sleep(Duration::from_secs(3)).await;
        slot.end(None);
        sent
    };
    join_all(requests.into_iter().map(sent_at)).await
}

#[tokio::test(start_paused = true)]
async fn r27_namespaces_get_free_slots_in_turn_and_one_alone_gets_all() {
    let (slots, start) = (slots(4), Instant::now());
    let namespaces = ["busy"; 20].into_iter().chain(["neighbor"; 2]);
    let seconds = seconds_sent(&slots, namespaces.map(|namespace| (namespace, "slow", false))).await;
    assert_eq!(seconds[..4], [0; 4]);
    assert_eq!(seconds[20], 3);
    assert!(seconds[21] <= 6, "{seconds:?}");
    assert_eq!(start.elapsed().as_secs(), 18, "no slot stays unused");
}

#[tokio::test(start_paused = true)]
async fn r27_probes_go_first_and_then_a_query_that_got_no_slot_last_time() {
    let slots = slots(1);
    let held = try_acquire(&slots, "other").unwrap();
    timeout(LONG, slots.acquire("shop", "late", false)).await.unwrap_err();
    held.end(None);
    let texts = ["first", "new", "late", "probe"];
    let seconds = seconds_sent(&slots, texts.map(|text| ("shop", text, text == "probe"))).await;
    assert_eq!(seconds, [0, 9, 6, 3]);
}

#[rstest]
#[case::fast(3_000, 15, 20)]
#[case::slow(3_000, 25, 512)]
#[case::small_burst(200, 25, 20)]
#[tokio::test(start_paused = true)]
async fn r27_limit_grows_only_if_queries_wait_long_for_a_slow_source(
    #[case] queries: u32,
    #[case] milliseconds: u64,
    #[case] most: usize,
) {
    let slots = Slots::new(&(20..=512), LONG);
    let in_flight = async |query| {
        let slot = slots.acquire("shop", query, false).await;
        let in_flight = slots.all.admitted();
        sleep(Duration::from_millis(milliseconds)).await;
        slot.end(None);
        in_flight
    };
    assert_eq!(
        join_all((0..queries).map(in_flight)).await.into_iter().max(),
        Some(most)
    );
}

/// The source rejects every request while more than 20 are in flight, as a quota of requests per minute does.
#[tokio::test(start_paused = true)]
async fn r27_attempts_to_pass_a_quota_become_rarer_and_end_when_it_is_lifted() {
    let (mut limit, start) = (Limit::new(&(20..=512), LONG), Instant::now());
    let mut rejections = Vec::new();
    while start.elapsed() < Duration::from_hours(5) {
        let (sent, in_flight) = (Instant::now(), limit.value());
        advance(Duration::from_millis(500)).await;
        for _ in 0..in_flight {
            if in_flight > 20 && start.elapsed() < Duration::from_hours(3) {
                limit.rejected(sent, true);
                rejections.push(start.elapsed().as_secs() / 60);
            } else {
                limit.responded(sent, Demand { in_flight, wait: LONG });
            }
        }
    }
    rejections.dedup();
    assert_eq!(rejections, [0, 5, 15, 35, 75, 135]);
    assert_eq!(limit.value(), 512);
}
