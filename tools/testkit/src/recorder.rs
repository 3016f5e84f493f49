//! Records HTTP calls to pods, with a proxy in front of each pod's port and one shared log.
//!
//! Times come from the machine's clock, so the log can be joined with StatefulSet revisions ([`crate::revisions`]). A
//! test can drop or hold a call either before it reaches the pod or after the pod has executed it. That lets the test
//! kill or pause the caller on both sides of an action. The API server can be put behind such a proxy too.

mod api;
mod port;

use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::Response;
use hyper::body::Bytes;
use hyper::http::request::Parts;
use k8s_openapi::jiff::Timestamp;
use serde_json::json;
use tokio::sync::watch;

use crate::http_server::{Body, BoxError, Reply};

pub use api::RecordedApi;
pub(crate) use port::RecordedPort;

/// The pod that receives a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Callee {
    /// The pod's namespace.
    pub namespace: String,
    /// The pod's name.
    pub pod: String,
    /// The pod's UID.
    pub uid: String,
}

/// The outcome of a call as the caller saw it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Heard {
    /// The call is still in progress, or the caller has disconnected.
    Nothing,
    /// A response with this HTTP status.
    Status(u16),
    /// The connection was cut, by the pod or by a [`Loss`].
    Cut,
}

/// One recorded HTTP call.
#[derive(Debug, Clone)]
pub struct Call {
    /// The time when the call reached the proxy.
    pub at: Timestamp,
    /// The pod that was called.
    pub callee: Callee,
    /// The caller's `User-Agent`.
    pub caller: String,
    /// The HTTP method.
    pub method: String,
    /// The path and query string.
    pub path: String,
    /// The request body.
    pub sent: String,
    /// The response body. Recorded only for pods, not for the API server.
    pub said: String,
    /// Whether the call was forwarded to the callee. False if it was dropped, or held until its caller disconnected.
    pub is_passed_on: bool,
    /// The outcome as the caller saw it.
    pub heard: Heard,
    /// The time when the caller got that outcome.
    pub answered: Option<Timestamp>,
}

/// The part of a call that is dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// The request never reaches the callee.
    Request,
    /// The callee executes the request, but the caller gets no response.
    Reply,
}

/// The point at which a call is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// Before the request reaches the callee.
    Before,
    /// After the callee has executed the request, but before the caller gets the response.
    After,
}

/// A breakpoint that holds one call until it is released or dropped, or until the caller disconnects.
#[derive(Debug)]
pub struct Held {
    reached: watch::Receiver<Option<Call>>,
    release: watch::Sender<bool>,
}

impl Held {
    /// Waits until a call is held here.
    pub async fn reached(&mut self, deadline: Duration) -> Result<Call, String> {
        let call = tokio::time::timeout(deadline, self.reached.wait_for(Option::is_some)).await;
        match call {
            Ok(Ok(call)) => Ok(call.clone().expect("waited for one")),
            Ok(Err(_)) => Err("the breakpoint was removed".to_owned()),
            Err(_) => Err(format!("no call came within {deadline:?}")),
        }
    }

    /// Returns whether a call has reached this breakpoint.
    pub fn is_reached(&self) -> bool {
        self.reached.borrow().is_some()
    }

    /// Lets the held call continue.
    pub fn release(&self) {
        self.release.send_replace(true);
    }
}

/// A fault to apply to a call.
#[derive(Debug, Clone)]
enum Fault {
    Lost(Loss),
    Held(Side, Gate),
}

/// The proxy's end of a [`Held`] breakpoint.
#[derive(Debug, Clone)]
struct Gate {
    reached: watch::Sender<Option<Call>>,
    released: watch::Receiver<bool>,
}

impl Gate {
    async fn hold(mut self, call: Call) {
        self.reached.send_replace(Some(call));
        // An error means that the test has dropped its `Held`, which also releases the call.
        let _ = self.released.wait_for(|released| *released).await;
    }
}

type Condition = Box<dyn Fn(&Call) -> bool + Send + Sync>;

struct Rule {
    applies: Condition,
    fault: Fault,
    /// The number of further calls that this rule applies to.
    left: u32,
}

#[derive(Default)]
struct Log {
    calls: Vec<Call>,
    rules: Vec<Rule>,
    file: Option<File>,
}

/// All calls to all recorded ports. Clones share one log.
#[derive(Clone, Default)]
pub struct CallLog {
    log: Arc<Mutex<Log>>,
}

impl CallLog {
    /// Creates a log that is also written to this file, with one JSON line when a call arrives and one when it
    /// completes.
    pub fn create(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        let log = Self::default();
        log.lock().file = Some(file);
        Ok(log)
    }

    /// Returns all calls so far, in order of arrival.
    pub fn calls(&self) -> Vec<Call> {
        self.lock().calls.clone()
    }

    /// Drops the request or the reply of the next `times` calls for which `applies` is true.
    pub fn lose(&self, loss: Loss, times: u32, applies: impl Fn(&Call) -> bool + Send + Sync + 'static) {
        self.rule(Fault::Lost(loss), times, applies);
    }

    /// Holds the next call for which `applies` is true.
    pub fn hold(&self, side: Side, applies: impl Fn(&Call) -> bool + Send + Sync + 'static) -> Held {
        let ((reached_sender, reached), (release, released)) = (watch::channel(None), watch::channel(false));
        let gate = Gate {
            reached: reached_sender,
            released,
        };
        self.rule(Fault::Held(side, gate), 1, applies);
        Held { reached, release }
    }

    fn rule(&self, fault: Fault, left: u32, applies: impl Fn(&Call) -> bool + Send + Sync + 'static) {
        let applies = Box::new(applies);
        self.lock().rules.push(Rule { applies, fault, left });
    }

    /// Removes all rules that drop or hold calls.
    pub fn clear(&self) {
        self.lock().rules.clear();
    }

    /// Records a new call, and returns its index and the fault to apply to it.
    fn arrived(&self, call: Call) -> (usize, Option<Fault>) {
        let mut log = self.lock();
        let mut rules = log.rules.iter_mut().rev();
        let rule = rules.find(|rule| rule.left > 0 && (rule.applies)(&call));
        let fault = rule.map(|rule| {
            rule.left -= 1;
            rule.fault.clone()
        });
        let number = log.calls.len();
        log.write(number, &call);
        log.calls.push(call);
        (number, fault)
    }

    fn passed_on(&self, number: usize) {
        if let Some(call) = self.lock().calls.get_mut(number) {
            call.is_passed_on = true;
        }
    }

    fn answered(&self, number: usize, heard: Heard, said: &[u8]) {
        let mut log = self.lock();
        if let Some(call) = log.calls.get_mut(number) {
            (call.heard, call.answered) = (heard, Some(Timestamp::now()));
            call.said = String::from_utf8_lossy(said).into_owned();
            let call = call.clone();
            log.write(number, &call);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Log> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for CallLog {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let calls = self.lock().calls.len();
        formatter
            .debug_struct("CallLog")
            .field("calls", &calls)
            .finish_non_exhaustive()
    }
}

impl Log {
    fn write(&mut self, number: usize, call: &Call) {
        let heard = match call.heard {
            Heard::Nothing => json!(null),
            Heard::Status(status) => json!(status),
            Heard::Cut => json!("cut"),
        };
        let line = json!({
            "call": number, "at": call.at.to_string(), "namespace": call.callee.namespace, "pod": call.callee.pod,
            "uid": call.callee.uid, "caller": call.caller, "method": call.method, "path": call.path, "heard": heard,
            "answered": call.answered.map(|at| at.to_string()),
        });
        if let Some(file) = &mut self.file {
            // Ignore write errors, because a reader of the file will notice missing lines.
            let _ = writeln!(file, "{line}");
        }
    }
}

/// Records one call and applies its fault. `carry_out` forwards the call to the callee.
async fn handle_call<F>(log: &CallLog, call: Call, carry_out: impl FnOnce() -> F) -> Reply
where
    F: Future<Output = Result<(Response<Body>, Bytes), BoxError>>,
{
    let (number, fault) = log.arrived(call.clone());
    match &fault {
        Some(Fault::Lost(Loss::Request)) => {
            log.answered(number, Heard::Cut, b"");
            return Reply::HangUp;
        }
        Some(Fault::Held(Side::Before, gate)) => gate.clone().hold(call.clone()).await,
        Some(Fault::Lost(Loss::Reply) | Fault::Held(Side::After, _)) | None => {}
    }
    log.passed_on(number);
    let Ok((response, said)) = carry_out().await else {
        log.answered(number, Heard::Cut, b"");
        return Reply::HangUp;
    };
    match fault {
        Some(Fault::Lost(_)) => {
            log.answered(number, Heard::Cut, &said);
            return Reply::HangUp;
        }
        Some(Fault::Held(Side::After, gate)) => gate.hold(call).await,
        Some(Fault::Held(Side::Before, _)) | None => {}
    }
    log.answered(number, Heard::Status(response.status().as_u16()), &said);
    Reply::Send(response)
}

/// Creates the record of a call that has just arrived.
fn call(callee: Callee, head: &Parts, body: &Bytes) -> Call {
    let agent = head.headers.get("user-agent").and_then(|agent| agent.to_str().ok());
    Call {
        at: Timestamp::now(),
        callee,
        caller: agent.unwrap_or_default().to_owned(),
        method: head.method.to_string(),
        path: head.uri.path_and_query().map_or_else(String::new, ToString::to_string),
        sent: String::from_utf8_lossy(body).into_owned(),
        said: String::new(),
        is_passed_on: false,
        heard: Heard::Nothing,
        answered: None,
    }
}

#[cfg(test)]
mod tests;
