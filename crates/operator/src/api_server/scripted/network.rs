//! A simulated network between one client and the scripted server. It can delay or hold back messages.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use futures::{FutureExt, StreamExt};
use kube::Client;
use tokio::sync::watch;
use tower::service_fn;

use super::ScriptedServer;

/// The state of one direction of the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    /// Messages arrive after this delay.
    Open(Duration),
    /// Messages are held back until the direction opens again.
    Held,
}

pub(crate) const FAST: Way = Way::Open(Duration::from_millis(3));

/// The network between one client and the server.
#[derive(Debug, Clone)]
pub(crate) struct Network {
    there: Arc<watch::Sender<Way>>,
    back: Arc<watch::Sender<Way>>,
}

impl Network {
    pub(crate) fn new() -> Self {
        let way = || Arc::new(watch::Sender::new(FAST));
        Self {
            there: way(),
            back: way(),
        }
    }

    pub(crate) fn set(&self, there: Way, back: Way) {
        self.there.send_replace(there);
        self.back.send_replace(back);
    }
}

async fn travel(way: Arc<watch::Sender<Way>>) {
    let mut way = way.subscribe();
    let open = way.wait_for(|way| *way != Way::Held).await.map(|way| *way);
    if let Ok(Way::Open(delay)) = open {
        tokio::time::sleep(delay).await;
    }
}

impl ScriptedServer {
    /// Returns a client that reaches this server through `network`.
    pub(crate) fn client_behind(&self, network: &Network) -> Client {
        let (server, network) = (self.clone(), network.clone());
        let service = service_fn(move |request| {
            let (server, Network { there, back }) = (server.clone(), network.clone());
            // A request in flight still arrives if the client stops waiting for the response, so it runs in its own
            // task.
            let delivery = tokio::spawn(async move {
                travel(there).await;
                let response = server.handle(request).await;
                travel(back.clone()).await;
                response.map(|response| response.map(|body| delayed(body, back)))
            });
            async { delivery.await? }
        });
        Client::new(service, "default")
    }
}

/// Delays each event of a watch response separately.
fn delayed(body: Body, way: Arc<watch::Sender<Way>>) -> Body {
    if body.size_hint().exact().is_some() {
        return body;
    }
    let events = body.into_data_stream();
    Body::from_stream(events.then(move |event| travel(way.clone()).map(|()| event)))
}
