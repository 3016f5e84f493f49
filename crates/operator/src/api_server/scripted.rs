//! An in-process fake API server for unit tests. Tests script its responses per path, and can break a watch while other
//! requests keep working.

mod faults;
pub(crate) mod lease;
pub(crate) mod network;
mod writes;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::body::{Body, Bytes};
use http::request::Parts;
use http::{Request, Response};
use kube::Client;
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tower::{BoxError, service_fn};

pub(crate) use self::faults::Cut;
use self::faults::Faults;
pub(crate) use self::writes::{pods, stateful_set};
use crate::api_server::guard::{ApiGuard, Fence};
use crate::clock::Clock;

/// The scripted behavior of a watch request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Watch {
    /// The watch stays open and delivers only the events that the test sends.
    Silent,
    /// The watch is rejected with this HTTP status.
    Refused(u16),
    /// The connection breaks after this duration.
    Cut(Duration),
}

/// A fake API server with scripted responses. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub(crate) struct ScriptedServer(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The response for each path: an object or an HTTP error status. Other paths return 404.
    responses: BTreeMap<String, Result<Value, u16>>,
    /// The watch behavior for each path. The default is [`Watch::Silent`].
    watches: BTreeMap<String, Watch>,
    /// The path and event channel of each open watch.
    listeners: Vec<(String, UnboundedSender<Bytes>)>,
    /// The path and line of every watch event so far. A `resourceVersion` is an index into this log.
    changes: Vec<(String, Bytes)>,
    /// The verb and path of each request.
    requests: Vec<String>,
    /// Counts the open watches. Each watch holds a clone of this `Arc`, so its strong count is the number of watches
    /// plus one.
    open: Arc<()>,
    statuses: Vec<Value>,
    events: Vec<Value>,
    /// The log of API writes and of actions sent to members, in order.
    done: Vec<String>,
    faults: Faults,
    clock: Option<Clock>,
}

impl State {
    fn object(&mut self, path: &str) -> Option<&mut Value> {
        self.responses.get_mut(path)?.as_mut().ok()
    }
}

impl ScriptedServer {
    /// Serves an object at `path`.
    pub(crate) fn serve(&self, path: &str, object: Value) {
        self.state().responses.insert(path.to_owned(), Ok(object));
    }

    /// Removes the response for `path`, which then returns 404.
    pub(crate) fn unserve(&self, path: &str) {
        self.state().responses.remove(path);
    }

    /// Returns the object served at `path`.
    pub(crate) fn found(&self, path: &str) -> Option<Value> {
        self.state().object(path).cloned()
    }

    /// Serves a list of objects at `path`.
    pub(crate) fn serve_list(&self, path: &str, items: &[Value]) {
        self.serve(path, json!({"metadata": {"resourceVersion": "7"}, "items": items}));
    }

    /// Serves a discovery document with these `(plural, kind)` pairs, each with a `scale` subresource.
    pub(crate) fn serve_kinds(&self, group_version: &str, kinds: &[(&str, &str)]) {
        let resource = |name: String, kind: &str| json!({"name": name, "singularName": "", "namespaced": true, "kind": kind, "verbs": []});
        let both = |&(plural, kind): &(&str, &str)| {
            [
                resource(plural.to_owned(), kind),
                resource(format!("{plural}/scale"), "Scale"),
            ]
        };
        let resources: Vec<Value> = kinds.iter().flat_map(both).collect();
        let list = json!({"kind": "APIResourceList", "groupVersion": group_version, "resources": resources});
        self.serve(&format!("/apis/{group_version}"), list);
    }

    /// Makes reads of `path` fail with the given HTTP status.
    pub(crate) fn refuse(&self, path: &str, status: u16) {
        self.state().responses.insert(path.to_owned(), Err(status));
    }

    /// Sets the behavior of future watches on `path`.
    pub(crate) fn set_watch(&self, path: &str, watch: Watch) {
        self.state().watches.insert(path.to_owned(), watch);
    }

    /// Sends an `ADDED`, `MODIFIED` or `DELETED` event to the open watches on `path`.
    pub(crate) fn tell(&self, path: &str, event: &str, object: &Value) {
        let line = Bytes::from(format!("{}\n", json!({"type": event, "object": object})));
        let mut state = self.state();
        state.changes.push((path.to_owned(), line.clone()));
        let listeners = state.listeners.iter().filter(|(listened, _)| listened == path);
        for (_, listener) in listeners {
            // Sending fails if the watch has ended, which is harmless.
            let _ = listener.send(line.clone());
        }
    }

    /// Ends all open watches without an error.
    pub(crate) fn end_watches(&self) {
        self.state().listeners.clear();
    }

    /// Stops delivering events to the currently open watches, without closing them.
    pub(crate) fn silence_watches(&self) {
        self.state().listeners.iter_mut().for_each(|(path, _)| path.clear());
    }

    /// Returns how many requests matched `what`, which has the form `get PATH` or `watch PATH`.
    pub(crate) fn request_count(&self, what: &str) -> usize {
        self.state().requests.iter().filter(|request| *request == what).count()
    }

    /// Returns the number of open watches.
    pub(crate) fn open_watches(&self) -> usize {
        Arc::strong_count(&self.state().open) - 1
    }

    /// Returns a client for this server.
    pub(crate) fn client(&self) -> Client {
        let server = self.clone();
        let service = service_fn(move |request: Request<kube::client::Body>| server.clone().handle(request));
        Client::new(service, "default")
    }

    /// Returns a clock that follows tokio's test time, and an `ApiGuard` that allows only reads.
    pub(crate) fn clock_and_guard() -> (Clock, ApiGuard) {
        let clock = Clock::simulated(0);
        let guard = ApiGuard::new(Duration::from_secs(5), Fence::closed(clock.clone()));
        (clock, guard)
    }

    /// Returns the simulated clock that all leaders in a test share.
    pub(crate) fn clock(&self) -> Clock {
        let mut state = self.state();
        state.clock.get_or_insert_with(|| Clock::simulated(0)).clone()
    }

    /// Gives later leaders another clock.
    pub(crate) fn set_clock(&self, clock: Clock) {
        self.state().clock = Some(clock);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn handle(self, request: Request<kube::client::Body>) -> Result<Response<Body>, BoxError> {
        let (Parts { method, uri, .. }, body) = request.into_parts();
        let body = body.collect_bytes().await?;
        Ok(match self.fault(method.as_str(), uri.path()) {
            Some(rejection) => rejection,
            None if method == "GET" => self.read(uri.path(), uri.query().unwrap_or_default()),
            None if uri.path().starts_with(lease::LEASES) => {
                self.write_lease(method.as_str(), serde_json::from_slice(&body)?)
            }
            None => self.write(uri.path(), &serde_json::from_slice(&body)?),
        })
    }

    fn read(&self, path: &str, query: &str) -> Response<Body> {
        let (mut state, path, is_watch) = (self.state(), path.to_owned(), query.contains("watch=true"));
        let verb = if is_watch { "watch" } else { "get" };
        state.requests.push(format!("{verb} {path}"));
        if !is_watch {
            return match state.responses.get(&path) {
                Some(Ok(object)) => respond(200, object),
                Some(Err(status)) => error_response(*status),
                None => error_response(404),
            };
        }
        match state.watches.get(&path).copied().unwrap_or(Watch::Silent) {
            Watch::Refused(status) => error_response(status),
            Watch::Silent => {
                let (listener, events) = tokio::sync::mpsc::unbounded_channel();
                let version = query.split('&').find_map(|part| part.strip_prefix("resourceVersion="));
                let missed = state.changes.iter().skip(version.unwrap().parse().unwrap());
                for (_, line) in missed.filter(|(changed, _)| *changed == path) {
                    listener.send(line.clone()).unwrap();
                }
                state.listeners.push((path, listener));
                event_stream(state.open.clone(), events)
            }
            Watch::Cut(after) => breaking_stream(state.open.clone(), tokio::time::sleep(after)),
        }
    }
}

/// Returns a watch response that streams the events sent by the test.
fn event_stream(open: Arc<()>, events: UnboundedReceiver<Bytes>) -> Response<Body> {
    let lines = futures::stream::unfold((events, open), |(mut events, open)| async move {
        let line = events.recv().await?;
        Some((Ok::<_, BoxError>(line), (events, open)))
    });
    Response::new(Body::from_stream(lines))
}

/// Returns a watch response that sends nothing and breaks when `end` completes.
fn breaking_stream(open: Arc<()>, end: impl Future<Output = ()> + Send + 'static) -> Response<Body> {
    let broken = futures::stream::once(async move {
        end.await;
        drop(open);
        Err::<Bytes, BoxError>("cut".into())
    });
    Response::new(Body::from_stream(broken))
}

fn error_response(status: u16) -> Response<Body> {
    let (reason, message) = match status {
        403 => ("Forbidden", "x"),
        404 => ("NotFound", "there is no such thing"),
        _ => ("InternalError", "etcd is away"),
    };
    let body = json!({"kind": "Status", "status": "Failure", "message": message, "reason": reason, "code": status});
    respond(status, &body)
}

fn respond(status: u16, body: &Value) -> Response<Body> {
    let response = Response::builder().status(status);
    response.body(Body::from(body.to_string())).unwrap()
}
