use std::cell::RefCell;

use futures::FutureExt;
use futures::future::join_all;

use super::Priority::{Event, Read, Restore, ScaleDown, ScaleUp, Status};
use super::*;

fn free_place(queue: &Queue, priority: Priority) -> Option<Place> {
    queue.enter(priority, Instant::now()).now_or_never()
}

/// In which order these, who came one after the other, get the one place that becomes free.
async fn order(entries: &[Priority]) -> Vec<usize> {
    let (queue, order) = (Queue::default(), RefCell::new(Vec::new()));
    // So many that the next one is the first of ten.
    (0..4).for_each(|_| drop(free_place(&queue, Read)));
    let mut taken: Vec<_> = (0..PLACES).map(|_| free_place(&queue, Read).unwrap()).collect();
    let wait = async |(number, priority): (usize, &Priority)| {
        let _place = queue.enter(*priority, Instant::now()).await;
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
async fn r28_the_most_urgent_goes_first() {
    let (doubles, triples) = (ScaleUp(Reverse(2_000)), ScaleUp(Reverse(3_000)));
    let entries = [Event, Status, ScaleDown, doubles, doubles, triples, Read, Restore];
    assert_eq!(order(&entries).await, [7, 6, 5, 3, 4, 2, 1, 0]);
}

#[tokio::test(start_paused = true)]
async fn r28_every_tenth_place_goes_to_the_oldest() {
    let entries = [[Event, Status].as_slice(), &[Restore; 25]].concat();
    let order = order(&entries).await;
    assert_eq!((order[9], order[19]), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn whoever_stops_waiting_loses_no_place() {
    let queue = Queue::default();
    let taken: Vec<_> = (0..PLACES).map(|_| free_place(&queue, Read).unwrap()).collect();
    assert!(free_place(&queue, Restore).is_none());
    let mut too_late = Box::pin(queue.enter(Status, Instant::now()));
    assert!((&mut too_late).now_or_never().is_none());
    tokio::time::advance(Duration::from_secs(3)).await;
    let Backlog { waiting, longest, .. } = queue.backlog();
    assert_eq!((waiting, longest.as_secs()), ([0, 0, 0, 0, 1, 0], 3));
    // It is given a place, and never looks.
    drop((taken, too_late));
    let again: Vec<_> = (0..=PLACES).filter_map(|_| free_place(&queue, Read)).collect();
    assert_eq!(again.len(), PLACES);
}

#[tokio::test(start_paused = true)]
async fn r28_events_that_hang_leave_most_places_to_others() {
    let queue = Queue::default();
    let hanging: Vec<_> = (0..PLACES).filter_map(|_| free_place(&queue, Event)).collect();
    let others: Vec<_> = (0..PLACES).filter_map(|_| free_place(&queue, ScaleDown)).collect();
    assert_eq!((hanging.len(), others.len()), (4, 12));
}

#[tokio::test(start_paused = true)]
async fn r28_retry_after_stops_everybody_but_not_for_ever() {
    let queue = Queue::default();
    for (asked, waited) in [(3, 3), (86_400, 32)] {
        let began = Instant::now();
        queue.pause(Duration::from_secs(asked));
        queue.pause(Duration::from_secs(1));
        queue.enter(Restore, began).await;
        assert_eq!(began.elapsed().as_secs(), waited);
    }
}

#[tokio::test(start_paused = true)]
async fn r28_a_status_waits_for_the_end_of_a_surge_but_a_minute_at_most() {
    for (changes_a_second, seconds, waited) in [(40, 10, 0..=0), (100, 10, 9..=11), (100, 600, 59..=60)] {
        let queue = Queue::default();
        let changes = async {
            for _ in 0..seconds {
                (0..changes_a_second).for_each(|_| drop(free_place(&queue, ScaleDown).unwrap()));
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
async fn r28_the_end_of_a_surge_is_seen_although_the_first_who_waited_has_left() {
    let queue = Queue::default();
    (0..SURGE.0).for_each(|_| drop(free_place(&queue, ScaleDown).unwrap()));
    let status = |patience| tokio::time::timeout(patience, queue.enter(Status, Instant::now()));
    let (first, second) = tokio::join!(status(SURGE.1 / 4), status(SURGE.1 * 2));
    assert_eq!((first.is_ok(), second.is_ok()), (false, true));
}
