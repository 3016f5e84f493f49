//! A simulated metrics-server and adapter that serves the values and faults a test chooses, and records each response.
//!
//! The real servers ([`RealMetrics`]) cannot be controlled that way. The same [`contract`] is checked against both. The
//! caller's function computes each value.
//!
//! The API server reaches the simulator through an `ExternalName` Service, which needs no endpoints
//! (`k8s.io/apiserver/pkg/util/proxy`), so no flag or pod network is required. Clients are not authenticated, because
//! the port is on loopback and serves only test values.

mod answer;
pub mod contract;
mod keda;
mod prometheus_adapter;
mod real;
mod registration;
mod request;

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use hyper::StatusCode;

use crate::http_server::{Reply, respond, serve_tls};
use crate::listener::Listener;
use crate::plane::{ControlPlane, PlaneError};

pub use answer::{Answer, Measured, PodUsage};
pub use keda::Keda;
pub use prometheus_adapter::start_prometheus_adapter;
pub use real::RealMetrics;
pub use request::{MetricRequest, Subject};

/// One request with its response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Served {
    /// The time of the response.
    pub at: SystemTime,
    /// The request.
    pub asked: MetricRequest,
    /// The response.
    pub answer: Answer,
}

type Source = dyn Fn(&MetricRequest) -> Answer + Send + Sync;

struct State {
    source: Box<Source>,
    served: Mutex<Vec<Served>>,
}

/// The simulated metrics APIs of one control plane. Dropping it stops the server, but leaves the `APIService` objects.
pub struct MetricsApi {
    listener: Listener,
    state: Arc<State>,
}

impl MetricsApi {
    /// Serves and registers the three metrics APIs, and waits until the API server reports them as available.
    ///
    /// `source` is called once per request, from any thread.
    pub async fn start<S>(plane: &ControlPlane, source: S) -> Result<Self, PlaneError>
    where
        S: Fn(&MetricRequest) -> Answer + Send + Sync + 'static,
    {
        let state = Arc::new(State {
            source: Box::new(source),
            served: Mutex::default(),
        });
        let tls = plane.certificates().server_config();
        let answering = Arc::clone(&state);
        let listener = serve_tls(tls, move |request| {
            let (state, uri) = (Arc::clone(&answering), request.uri().clone());
            Box::pin(async move { state.reply(uri.path(), uri.query()).await })
        });
        registration::register(plane, listener.address().port(), &request::ALL).await?;
        Ok(Self { listener, state })
    }

    /// Returns all requests served so far, in response order.
    pub fn served(&self) -> Vec<Served> {
        self.state.served().clone()
    }

    /// Returns the number of served requests that match `is_one`.
    pub fn count(&self, is_one: impl Fn(&Served) -> bool) -> usize {
        self.state.served().iter().filter(|served| is_one(served)).count()
    }
}

impl fmt::Debug for MetricsApi {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("MetricsApi")
            .field("address", &self.listener.address())
            .finish_non_exhaustive()
    }
}

impl State {
    async fn reply(&self, path: &str, query: Option<&str>) -> Reply {
        if let Some(discovery) = request::discovery(path) {
            return json(StatusCode::OK, &discovery);
        }
        let Some(asked) = MetricRequest::parse(path, query) else {
            return json(StatusCode::NOT_FOUND, &answer::status(StatusCode::NOT_FOUND, path));
        };
        let answer = (self.source)(&asked);
        if let Answer::Delayed(delay, _) = answer {
            tokio::time::sleep(delay).await;
        }
        let at = SystemTime::now();
        let (status, body) = answer.render(&asked, at);
        self.served().push(Served { at, asked, answer });
        json(status, &body)
    }

    fn served(&self) -> std::sync::MutexGuard<'_, Vec<Served>> {
        self.served.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn json(status: StatusCode, body: &serde_json::Value) -> Reply {
    respond(status, "application/json", body.to_string())
}
