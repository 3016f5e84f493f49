use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;

use super::*;
use crate::api_server::guard::ApiGuard;
use crate::api_server::queue::PLACES;
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::snapshot::Snapshot;

const INTERVAL: Duration = Duration::from_secs(15);

async fn all_places(context: &Context) -> Vec<ApiGuard> {
    join_all((0..PLACES).map(|_| context.guard.with_place(Priority::Restore, Instant::now()))).await
}

#[tokio::test(start_paused = true)]
async fn r28_an_autoscaler_waits_until_its_next_evaluation_and_comes_back_with_its_age() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    let (taken, began) = (all_places(&context).await, Instant::now());
    for priority in [Priority::Status, Priority::ScaleDown] {
        autoscaler.ticket.renew(context.clock.boot().plus(INTERVAL));
        assert!(wait(&context, &mut autoscaler, priority).await.is_none());
        assert_eq!(
            (autoscaler.ticket.age(), autoscaler.ticket.waited),
            (Some(began), INTERVAL)
        );
        assert_eq!(context.guard.queue().backlog().waiting, [0; 6]);
    }
    // A place that is free is taken, however late it is.
    drop(taken);
    assert!(wait(&context, &mut autoscaler, Priority::ScaleDown).await.is_some());
    assert_eq!(autoscaler.ticket.age(), None);
}

#[tokio::test(start_paused = true)]
async fn r28_an_edit_and_the_end_of_the_term_do_not_wait_for_a_place() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, newest) = server.create("web", &context.clock);
    let _taken = all_places(&context).await;
    let edit = async {
        tokio::time::sleep(INTERVAL).await;
        server.edit("web", |object| object["metadata"]["generation"] = json!(7));
        let edited = serde_json::from_value(server.object("web")).unwrap();
        newest.send_replace(Arc::new(Snapshot::of(&edited).unwrap()));
    };
    let (place, ()) = tokio::join!(wait(&context, &mut autoscaler, Priority::Status), edit);
    assert!(place.is_none() && autoscaler.edited().await.is_some());
    autoscaler.ticket.stop.cancel();
    assert!(wait(&context, &mut autoscaler, Priority::Status).await.is_none());
    assert_eq!(autoscaler.ticket.waited, INTERVAL);
}
