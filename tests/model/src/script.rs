//! Scenario files of members: what happens to a cluster in virtual time, and what becomes of it. `script/parser.rs` has the
//! language.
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

/// One story.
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
    /// Counted from 1.
    pub line: usize,
    pub time: Seconds,
    pub happening: ScriptEvent,
    /// As it is written.
    pub text: String,
}

/// What is expected: the sentence that tells the cluster at that time.
#[derive(Debug, Clone)]
pub struct At {
    /// Counted from 1.
    pub line: usize,
    pub time: Seconds,
    pub sentence: String,
    /// What a user reads of what is under way, or why nothing is.
    pub summary: Option<String>,
    /// What a user reads of the operation that ended last.
    pub result: Option<String>,
}

/// What is as it is from the beginning; bounds and ordinals can be edited.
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
    /// Something of the model that is possible at some times only.
    Mishap(Action),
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
    /// A person puts the name of this member on the list of those that get no data.
    ShutOut(usize),
    /// What becomes of the act that is sent next.
    Act(Fate),
    Abort(String),
    Retry(String),
    /// Nobody looks for so long, and then another one does.
    Restart(Seconds),
}

/// What goes on by itself and does not now, of one pod or of all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Held {
    pub what: Natural,
    pub ordinal: Option<usize>,
}

/// What goes on by itself, each second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Natural {
    /// The controller of the StatefulSet makes and deletes pods.
    Controller,
    /// A pod that is being deleted goes.
    Deletion,
    /// The process of a pod starts, again after it has ended.
    Start,
    /// A pod whose process has run for a second becomes Ready.
    Readiness,
    /// A new member joins.
    Join,
    /// A member hears who belongs to the cluster. Held for longer than the 2 s in which the profile promises it, this can make
    /// a decision wrong.
    News,
    /// A member that was made to leave hands over what it has, and has left.
    Leave,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// It was never sent.
    Lost,
    /// It arrives a second later, and nobody waits for its reply; a patch does not arrive at all.
    Late,
    /// It is done, and its reply is lost.
    Unanswered,
    /// It is understood, and not done.
    Refused,
}
