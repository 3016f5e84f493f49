use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;

use super::*;
use crate::api_server::guard::ApiGuard;
use crate::api_server::queue::SLOTS;
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::snapshot::Snapshot;

const INTERVAL: Duration = Duration::from_secs(15);

async fn take_all_slots(context: &Context) -> Vec<ApiGuard> {
    join_all((0..SLOTS).map(|_| context.guard.with_slot(Priority::Restore, Instant::now()))).await
}

#[tokio::test(start_paused = true)]
async fn r28_autoscaler_keeps_its_queue_position_when_its_next_evaluation_interrupts_the_wait() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    let (taken, began) = (take_all_slots(&context).await, Instant::now());
    for priority in [Priority::Status, Priority::ScaleDown] {
        autoscaler.queue_entry.renew(context.clock.boot().plus(INTERVAL));
        assert!(wait(&context, &mut autoscaler, priority).await.is_none());
        assert_eq!(
            (autoscaler.queue_entry.age(), autoscaler.queue_entry.waited),
            (Some(began), INTERVAL)
        );
        assert_eq!(context.guard.queue().backlog().waiting, [0; 6]);
    }
    // If a permit is available, the autoscaler gets it even after its deadline.
    drop(taken);
    assert!(wait(&context, &mut autoscaler, Priority::ScaleDown).await.is_some());
    assert_eq!(autoscaler.queue_entry.age(), None);
}

#[tokio::test(start_paused = true)]
async fn r28_autoscaler_stops_waiting_in_the_queue_when_it_is_edited_or_leadership_ends() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, newest) = server.create("web", &context.clock);
    let _taken = take_all_slots(&context).await;
    let edit = async {
        tokio::time::sleep(INTERVAL).await;
        server.edit("web", |object| object["metadata"]["generation"] = json!(7));
        let edited = serde_json::from_value(server.object("web")).unwrap();
        newest.send_replace(Arc::new(Snapshot::from_object(&edited).unwrap()));
    };
    let (slot, ()) = tokio::join!(wait(&context, &mut autoscaler, Priority::Status), edit);
    assert!(slot.is_none() && autoscaler.edited().await.is_some());
    autoscaler.queue_entry.stop.cancel();
    assert!(wait(&context, &mut autoscaler, Priority::Status).await.is_none());
    assert_eq!(autoscaler.queue_entry.waited, INTERVAL);
}
