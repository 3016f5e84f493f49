//! A fault-injecting proxy in front of a real Prometheus.
//!
//! It forwards requests unchanged unless a fault is set. It also records them, so that a test can count queries and
//! inspect their parameters. Proxies are cheap, so each test can have its own.

mod fault;
mod request;

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::Request;
use hyper::body::Incoming;

use crate::http_server::{Reply, serve};
use crate::listener::Listener;

pub(crate) use fault::send_upstream;
pub use fault::{Fault, Gate};
pub use request::Recorded;

type Condition = Arc<dyn Fn(&Recorded) -> bool + Send + Sync>;

struct Rule {
    applies: Condition,
    fault: Fault,
}

/// The state shared between the request handlers and the test.
struct Shared {
    upstream: SocketAddr,
    rules: Mutex<Vec<Rule>>,
    recorded: Mutex<Vec<Recorded>>,
    streamed: Arc<AtomicU64>,
}

impl Shared {
    /// Returns the most recently injected fault that applies to `request`.
    fn fault(&self, request: &Recorded) -> Option<Fault> {
        let rules = lock(&self.rules);
        rules
            .iter()
            .rev()
            .find(|rule| (rule.applies)(request))
            .map(|rule| rule.fault.clone())
    }

    async fn handle(&self, request: Request<Incoming>) -> Reply {
        let (recorded, request) = match request::record(request).await {
            Ok(both) => both,
            Err(reply) => return reply,
        };
        let fault = self.fault(&recorded);
        lock(&self.recorded).push(recorded);
        match fault {
            Some(fault) => fault.apply(request, self.upstream, &self.streamed).await,
            None => fault::forward(request, self.upstream).await,
        }
    }
}

/// A proxy on a loopback port.
pub struct FaultProxy {
    listener: Listener,
    shared: Arc<Shared>,
}

impl FaultProxy {
    /// Starts a proxy that forwards to `upstream`, such as [`crate::prometheus::Prometheus::address`].
    pub fn start(upstream: SocketAddr) -> Self {
        let (rules, recorded, streamed) = Default::default();
        let shared = Arc::new(Shared {
            upstream,
            rules,
            recorded,
            streamed,
        });
        let handling = Arc::clone(&shared);
        let listener = serve(move |request| {
            let shared = Arc::clone(&handling);
            Box::pin(async move { shared.handle(request).await })
        });
        Self { listener, shared }
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    /// Returns the URL to pass to the operator as `--prometheus-url`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address())
    }

    /// Applies `fault` to all future requests.
    pub fn inject(&self, fault: Fault) {
        self.inject_where(|_| true, fault);
    }

    /// Applies `fault` to requests whose PromQL contains `part_of_query`. If several faults apply, the latest wins.
    pub fn inject_for(&self, part_of_query: &str, fault: Fault) {
        let part = part_of_query.to_owned();
        self.inject_where(
            move |request| request.query().is_some_and(|query| query.contains(&part)),
            fault,
        );
    }

    /// Applies `fault` to requests for which `applies` returns true.
    pub fn inject_where(&self, applies: impl Fn(&Recorded) -> bool + Send + Sync + 'static, fault: Fault) {
        lock(&self.shared.rules).push(Rule {
            applies: Arc::new(applies),
            fault,
        });
    }

    /// Removes all faults and reopens the port. Requests that already hang keep hanging.
    pub fn clear(&self) {
        lock(&self.shared.rules).clear();
        self.listener.open();
    }

    /// Closes the port and all connections. New connections are refused until [`FaultProxy::clear`].
    pub fn refuse(&self) {
        self.listener.close();
    }

    /// Returns all recorded requests in order of arrival, including those that hit a fault.
    pub fn requests(&self) -> Vec<Recorded> {
        lock(&self.shared.recorded).clone()
    }

    /// Returns the PromQL of all recorded requests.
    pub fn queries(&self) -> Vec<String> {
        let recorded = lock(&self.shared.recorded);
        recorded
            .iter()
            .filter_map(|request| request.query().map(str::to_owned))
            .collect()
    }

    /// Clears the recorded requests.
    pub fn forget(&self) {
        lock(&self.shared.recorded).clear();
    }

    /// Returns how many bytes of [`Fault::Huge`] responses were sent, including bytes still in socket buffers.
    pub fn streamed_bytes(&self) -> u64 {
        self.shared.streamed.load(Ordering::Relaxed)
    }
}

impl fmt::Debug for FaultProxy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let upstream = &self.shared.upstream;
        formatter
            .debug_struct("FaultProxy")
            .field("address", &self.address())
            .field("upstream", upstream)
            .finish_non_exhaustive()
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
