//! For tests: an API server that answers what it is told to, and goes on with everything else while a watch breaks.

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

/// What becomes of a watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Watch {
    /// It stays open, and nothing happens but what the test tells.
    Silent,
    /// It is refused with this status.
    Refused(u16),
    /// It is cut after so long.
    Cut(Duration),
}

/// See the module. Clones are the same server.
#[derive(Debug, Clone, Default)]
pub(crate) struct ScriptedServer(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// What is answered, by path: 404 if nothing is.
    answers: BTreeMap<String, Result<Value, u16>>,
    /// What becomes of watches, by path: silence if nothing is said.
    watches: BTreeMap<String, Watch>,
    /// Who listens to watches that are open, with the path.
    listeners: Vec<(String, UnboundedSender<Bytes>)>,
    /// All that watches were told, with the path. A version is a number of these.
    changes: Vec<(String, Bytes)>,
    /// Verb and path of each request.
    asked: Vec<String>,
    /// As many as there are open watches, and one.
    open: Arc<()>,
    statuses: Vec<Value>,
    events: Vec<Value>,
    /// What was written, or done to members, in order.
    done: Vec<String>,
    faults: Faults,
    clock: Option<Clock>,
}

impl State {
    fn object(&mut self, path: &str) -> Option<&mut Value> {
        self.answers.get_mut(path)?.as_mut().ok()
    }
}

impl ScriptedServer {
    /// Answers with an object.
    pub(crate) fn serve(&self, path: &str, object: Value) {
        self.state().answers.insert(path.to_owned(), Ok(object));
    }

    /// Answers with nothing any more.
    pub(crate) fn unserve(&self, path: &str) {
        self.state().answers.remove(path);
    }

    /// What is answered.
    pub(crate) fn found(&self, path: &str) -> Option<Value> {
        self.state().object(path).cloned()
    }

    /// Answers with a list.
    pub(crate) fn serve_list(&self, path: &str, items: &[Value]) {
        self.serve(path, json!({"metadata": {"resourceVersion": "7"}, "items": items}));
    }

    /// Answers that these kinds, by plural and name, are served; with a scale each.
    pub(crate) fn serve_kinds(&self, group_version: &str, kinds: &[(&str, &str)]) {
        let of = |name: String, kind: &str| json!({"name": name, "singularName": "", "namespaced": true, "kind": kind, "verbs": []});
        let both =
            |&(plural, kind): &(&str, &str)| [of(plural.to_owned(), kind), of(format!("{plural}/scale"), "Scale")];
        let resources: Vec<Value> = kinds.iter().flat_map(both).collect();
        let list = json!({"kind": "APIResourceList", "groupVersion": group_version, "resources": resources});
        self.serve(&format!("/apis/{group_version}"), list);
    }

    /// Answers with an error.
    pub(crate) fn refuse(&self, path: &str, status: u16) {
        self.state().answers.insert(path.to_owned(), Err(status));
    }

    /// Says what becomes of watches that begin from now on.
    pub(crate) fn let_watch(&self, path: &str, watch: Watch) {
        self.state().watches.insert(path.to_owned(), watch);
    }

    /// Tells the open watches of an object: `ADDED`, `MODIFIED` or `DELETED`.
    pub(crate) fn tell(&self, path: &str, event: &str, object: &Value) {
        let line = Bytes::from(format!("{}\n", json!({"type": event, "object": object})));
        let mut state = self.state();
        state.changes.push((path.to_owned(), line.clone()));
        let listeners = state.listeners.iter().filter(|(listened, _)| listened == path);
        for (_, listener) in listeners {
            // One that has ended hears nothing.
            let _ = listener.send(line.clone());
        }
    }

    /// Ends all open watches without an error.
    pub(crate) fn end_watches(&self) {
        self.state().listeners.clear();
    }

    /// The watches of this moment stay open, but nothing comes.
    pub(crate) fn silence_watches(&self) {
        self.state().listeners.iter_mut().for_each(|(path, _)| path.clear());
    }

    /// How often this has been asked: `get` or `watch`, and a path.
    pub(crate) fn asked(&self, what: &str) -> usize {
        self.state().asked.iter().filter(|asked| *asked == what).count()
    }

    /// How many watches are open.
    pub(crate) fn open_watches(&self) -> usize {
        Arc::strong_count(&self.state().open) - 1
    }

    /// A client for it.
    pub(crate) fn client(&self) -> Client {
        let server = self.clone();
        let service = service_fn(move |request: Request<kube::client::Body>| server.clone().answer(request));
        Client::new(service, "default")
    }

    /// A clock that goes by the timers of the test, and a guard for reads.
    pub(crate) fn clock_and_guard() -> (Clock, ApiGuard) {
        let clock = Clock::simulated(0);
        let guard = ApiGuard::new(Duration::from_secs(5), Fence::closed(clock.clone()));
        (clock, guard)
    }

    /// One clock, whoever leads.
    pub(crate) fn clock(&self) -> Clock {
        let mut state = self.state();
        state.clock.get_or_insert_with(|| Clock::simulated(0)).clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn answer(self, request: Request<kube::client::Body>) -> Result<Response<Body>, BoxError> {
        let (Parts { method, uri, .. }, body) = request.into_parts();
        let body = body.collect_bytes().await?;
        Ok(match self.fault(method.as_str(), uri.path()) {
            Some(refused) => refused,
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
        state.asked.push(format!("{verb} {path}"));
        if !is_watch {
            return match state.answers.get(&path) {
                Some(Ok(object)) => respond(200, object),
                Some(Err(status)) => refusal(*status),
                None => refusal(404),
            };
        }
        match state.watches.get(&path).copied().unwrap_or(Watch::Silent) {
            Watch::Refused(status) => refusal(status),
            Watch::Silent => {
                let (listener, events) = tokio::sync::mpsc::unbounded_channel();
                let version = query.split('&').find_map(|part| part.strip_prefix("resourceVersion="));
                let missed = state.changes.iter().skip(version.unwrap().parse().unwrap());
                for (_, line) in missed.filter(|(changed, _)| *changed == path) {
                    listener.send(line.clone()).unwrap();
                }
                state.listeners.push((path, listener));
                listening(state.open.clone(), events)
            }
            Watch::Cut(after) => silence(state.open.clone(), tokio::time::sleep(after)),
        }
    }
}

/// An answer that says what the test tells.
fn listening(open: Arc<()>, events: UnboundedReceiver<Bytes>) -> Response<Body> {
    let lines = futures::stream::unfold((events, open), |(mut events, open)| async move {
        let line = events.recv().await?;
        Some((Ok::<_, BoxError>(line), (events, open)))
    });
    Response::new(Body::from_stream(lines))
}

/// An answer that says nothing until it breaks.
fn silence(open: Arc<()>, end: impl Future<Output = ()> + Send + 'static) -> Response<Body> {
    let broken = futures::stream::once(async move {
        end.await;
        drop(open);
        Err::<Bytes, BoxError>("cut".into())
    });
    Response::new(Body::from_stream(broken))
}

fn refusal(status: u16) -> Response<Body> {
    let (reason, message) = match status {
        403 => ("Forbidden", "x"),
        404 => ("NotFound", "there is no such thing"),
        _ => ("InternalError", "etcd is away"),
    };
    let refusal = json!({"kind": "Status", "status": "Failure", "message": message, "reason": reason, "code": status});
    respond(status, &refusal)
}

fn respond(status: u16, body: &Value) -> Response<Body> {
    let response = Response::builder().status(status);
    response.body(Body::from(body.to_string())).unwrap()
}
