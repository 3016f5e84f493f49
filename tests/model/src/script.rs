//! Membership scenario files: events in virtual time, and the expected state of the cluster. `script/parser.rs`
//! describes the language.
//!
//! ```text
//! text -> parse -> Scenario -> run -> Mismatches
//! ```

mod operator;
mod parser;
mod runner;
#[cfg(test)]
mod tests;
pub mod words;

use autoscaler_core::Seconds;
use autoscaler_core::membership::{Fact, Quorum, Sizes, Stop};

pub use parser::parse;
pub use runner::run;

use crate::{Action, Progress, Storage, System};

/// One parsed scenario.
#[derive(Debug, Clone)]
pub struct Scenario {
    pub title: String,
    pub settings: Vec<Setting>,
    pub timeline: Vec<Entry>,
}

#[derive(Debug, Clone)]
pub enum Entry {
    Event(Event),
    At(At),
}

#[derive(Debug, Clone)]
pub struct Event {
    /// The line number, counted from 1.
    pub line: usize,
    pub time: Seconds,
    pub happening: ScriptEvent,
    /// The statement as it appears in the file.
    pub text: String,
}

/// An `at` statement: the expected state of the cluster at one time.
#[derive(Debug, Clone)]
pub struct At {
    /// The line number, counted from 1.
    pub line: usize,
    pub time: Seconds,
    pub sentence: String,
    /// A part of the status text about the current operation, or about why there is none.
    pub summary: Option<String>,
    /// A part of the status text about the last operation's result.
    pub result: Option<String>,
}

/// An initial setting of the cluster. Events can change the bounds and the ordinals later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Setting {
    Bounds { floor: u8, ceiling: u8 },
    Ordinals(u8),
    Members(System),
    Claims(Storage),
    Pods { is_parallel: bool },
    Sizes(Sizes),
    Quorum(Quorum),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScriptEvent {
    Replicas(u8),
    Wish {
        desired: u8,
        is_fresh: bool,
    },
    /// An action of the model that is not possible in every state.
    Disturbance(Action),
    Autoscaler(Option<Stop>),
    Policy(Setting),
    Gate(Fact),
    Progress(Progress),
    Rollout {
        is_over: bool,
    },
    TargetRecreated,
    TargetDeleted,
    Node {
        is_cut_off: bool,
    },
    Hold(Held),
    Release(Held),
    /// The user puts this member on the exclude list.
    ShutOut(usize),
    /// The fate of the next request.
    Act(Fate),
    Abort(String),
    Retry(String),
    /// The operator is down for this long, and then a new leader starts.
    Restart(Seconds),
}

/// A paused activity, for one pod or for all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Held {
    pub what: Natural,
    pub ordinal: Option<usize>,
}

/// An activity that advances every second unless it is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Natural {
    /// The StatefulSet controller creates and deletes pods.
    Controller,
    /// A terminating pod disappears.
    Deletion,
    /// A pod's process starts or restarts.
    Start,
    /// A pod whose process has run for a second becomes Ready.
    Readiness,
    /// A new member joins.
    Join,
    /// A member receives the current member list by gossip. Holding this for longer than the profile's 2 s can cause a
    /// wrong decision.
    News,
    /// A member in a hard leave hands over its data and leaves.
    Leave,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The request is never sent.
    Lost,
    /// The request arrives a second later, after the operator has stopped waiting. A late patch never arrives.
    Late,
    /// The request is executed, and its response is lost.
    Unanswered,
    /// The member rejects the request.
    Refused,
}
