use std::cell::RefCell;

use futures::FutureExt;
use futures::future::join_all;

use super::Priority::{Event, Read, Restore, ScaleDown, ScaleUp, Status};
use super::*;

fn try_acquire(queue: &Queue, priority: Priority) -> Option<Slot> {
    queue.enter(priority, Instant::now()).now_or_never()
}

/// Fills the queue, adds one waiting request for each of `entries`, and releases one permit. Returns the indices of the
/// requests in the order in which they get a permit.
async fn order(entries: &[Priority]) -> Vec<usize> {
    let (queue, order) = (Queue::default(), RefCell::new(Vec::new()));
    // Grant four permits first, so that 20 have been granted once the queue is full. Every tenth permit after that goes
    // to the oldest request.
    (0..4).for_each(|_| drop(try_acquire(&queue, Read)));
    let mut taken: Vec<_> = (0..SLOTS).map(|_| try_acquire(&queue, Read).unwrap()).collect();
    let wait = async |(number, priority): (usize, &Priority)| {
        let _slot = queue.enter(*priority, Instant::now()).await;
        order.borrow_mut().push(number);
    };
    let free = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        taken.pop();
        tokio::time::sleep(Duration::from_secs(1)).await;
        taken.clear();
    };
    tokio::join!(join_all(entries.iter().enumerate().map(wait)), free);
    order.into_inner()
}

#[tokio::test(start_paused = true)]
async fn r28_waiting_requests_start_in_priority_order() {
    let (doubles, triples) = (ScaleUp(Reverse(2_000)), ScaleUp(Reverse(3_000)));
    let entries = [Event, Status, ScaleDown, doubles, doubles, triples, Read, Restore];
    assert_eq!(order(&entries).await, [7, 6, 5, 3, 4, 2, 1, 0]);
}

#[tokio::test(start_paused = true)]
async fn r28_every_tenth_permit_goes_to_the_oldest_request() {
    let entries = [[Event, Status].as_slice(), &[Restore; 25]].concat();
    let order = order(&entries).await;
    assert_eq!((order[9], order[19]), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn cancelled_requests_do_not_reduce_the_number_of_concurrent_requests() {
    let queue = Queue::default();
    let taken: Vec<_> = (0..SLOTS).map(|_| try_acquire(&queue, Read).unwrap()).collect();
    assert!(try_acquire(&queue, Restore).is_none());
    let mut too_late = Box::pin(queue.enter(Status, Instant::now()));
    assert!((&mut too_late).now_or_never().is_none());
    tokio::time::advance(Duration::from_secs(3)).await;
    let Backlog { waiting, longest, .. } = queue.backlog();
    assert_eq!((waiting, longest.as_secs()), ([0, 0, 0, 0, 1, 0], 3));
    // The waiting request is granted a permit, but is dropped before it is polled again.
    drop((taken, too_late));
    let again: Vec<_> = (0..=SLOTS).filter_map(|_| try_acquire(&queue, Read)).collect();
    assert_eq!(again.len(), SLOTS);
}

#[tokio::test(start_paused = true)]
async fn r28_at_most_four_event_requests_run_at_once() {
    let queue = Queue::default();
    let hanging: Vec<_> = (0..SLOTS).filter_map(|_| try_acquire(&queue, Event)).collect();
    let others: Vec<_> = (0..SLOTS).filter_map(|_| try_acquire(&queue, ScaleDown)).collect();
    assert_eq!((hanging.len(), others.len()), (4, 12));
}

#[tokio::test(start_paused = true)]
async fn r28_paused_queue_delays_even_urgent_requests_but_for_at_most_32_seconds() {
    let queue = Queue::default();
    for (retry_after, waited) in [(3, 3), (86_400, 32)] {
        let began = Instant::now();
        queue.pause(Duration::from_secs(retry_after));
        queue.pause(Duration::from_secs(1));
        queue.enter(Restore, began).await;
        assert_eq!(began.elapsed().as_secs(), waited);
    }
}

#[tokio::test(start_paused = true)]
async fn r28_surge_of_scale_writes_delays_a_status_write_for_at_most_a_minute() {
    for (changes_a_second, seconds, waited) in [(40, 10, 0..=0), (100, 10, 9..=11), (100, 600, 59..=60)] {
        let queue = Queue::default();
        let changes = async {
            for _ in 0..seconds {
                (0..changes_a_second).for_each(|_| drop(try_acquire(&queue, ScaleDown).unwrap()));
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        };
        let status = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let began = Instant::now();
            queue.enter(Status, began).await;
            began.elapsed().as_secs()
        };
        let ((), took) = tokio::join!(changes, status);
        assert!(
            waited.contains(&took),
            "{changes_a_second} a second for {seconds} s: {took} s"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn r28_status_write_starts_after_a_surge_even_if_an_earlier_one_was_cancelled() {
    let queue = Queue::default();
    (0..SURGE.0).for_each(|_| drop(try_acquire(&queue, ScaleDown).unwrap()));
    let status = |limit| tokio::time::timeout(limit, queue.enter(Status, Instant::now()));
    let (first, second) = tokio::join!(status(SURGE.1 / 4), status(SURGE.1 * 2));
    assert_eq!((first.is_ok(), second.is_ok()), (false, true));
}
