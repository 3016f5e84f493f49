//! Fault injection for the fake API server. It can reject writes. It can also cut the operator off at a given write,
//! which simulates that the operator is killed.

use axum::body::Body;
use http::Response;

use super::{ScriptedServer, error_response};

/// The point at which the operator is cut off from the API server and the members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cut {
    /// Just before the write or member action with this zero-based index.
    Before(usize),
    /// Just after the write or member action with this index. It is applied, but its response is lost.
    After(usize),
}

#[derive(Debug, Default)]
pub(super) struct Faults {
    cut: Option<Cut>,
    is_cut: bool,
    rejected: Option<(&'static str, u16)>,
}

impl ScriptedServer {
    /// Sets the point at which the operator is cut off, and clears all other faults.
    pub(crate) fn cut(&self, cut: Option<Cut>) {
        self.state().faults = Faults {
            cut,
            ..Faults::default()
        };
    }

    /// Rejects writes to paths that end in `to` with the given HTTP status.
    pub(crate) fn reject_writes(&self, to: &'static str, code: u16) {
        self.state().faults.rejected = Some((to, code));
    }

    /// Returns whether the operator has been cut off.
    pub(crate) fn is_cut(&self) -> bool {
        self.state().faults.is_cut
    }

    /// Records a write, or an action sent to a member. Returns two flags: whether it takes effect, and whether the
    /// operator receives the response.
    pub(crate) fn arrives(&self, what: &str) -> (bool, bool) {
        let mut state = self.state();
        if state.faults.is_cut {
            return (false, false);
        }
        let index = state.done.len();
        let (arrives, responded) = match state.faults.cut {
            Some(Cut::Before(at)) if at == index => (false, false),
            Some(Cut::After(at)) if at == index => (true, false),
            _ => (true, true),
        };
        state.faults.is_cut = !responded;
        if arrives {
            state.done.push(what.to_owned());
        }
        (arrives, responded)
    }

    /// Returns the applied writes and member actions, in order.
    pub(crate) fn done(&self) -> Vec<String> {
        self.state().done.clone()
    }

    pub(super) fn fault(&self, method: &str, path: &str) -> Option<Response<Body>> {
        let state = self.state();
        if state.faults.is_cut {
            return Some(error_response(503));
        }
        let rejected = state
            .faults
            .rejected
            .filter(|(to, _)| method != "GET" && path.ends_with(to));
        rejected.map(|(_, code)| error_response(code))
    }
}
