//! What the cluster stands in and is asked for. A scenario changes it; in the model check all but the minimum is the same in
//! every state, so that there are no more of them for it.

use autoscaler_core::membership::{DrainStep, Fact, Gate, GateTime, Profile, Quorum, Sizes, Times, Undo};
use autoscaler_core::{Replicas, Seconds};

use crate::System;

/// See the module.
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Environment {
    /// `spec.ordinals.start`.
    pub first: u8,
    /// Told apart from a target of the same name that was deleted.
    pub target: u8,
    /// It is being deleted.
    pub is_going: bool,
    /// No rollout is under way.
    pub is_settled: bool,
    /// `minReplicas`.
    pub floor: u8,
    pub sizes: Sizes,
    pub quorum: Quorum,
    /// The one gate of the profile, which is asked until the commit is intended.
    pub gate: Fact,
    /// What the profile reads to see a leave going on: none if it reads nothing.
    pub progress: Option<Progress>,
    /// Every metric behind the wish is Fresh.
    pub is_fresh: bool,
    /// It was decided since the last look.
    pub is_new: bool,
    /// The number of the next operation, which is in its id.
    pub number: u8,
    /// The operation that a person asked to abort.
    pub abort: Option<String>,
    /// It is the one that ended last.
    pub is_called_off: bool,
    /// The node of whoever was removed does not answer, and is not known to be down.
    pub is_node_cut_off: bool,
}

/// The profile of a system, edited or not, where nothing else is changed.
pub fn profile(system: System, edition: u8) -> Profile {
    Environment::USUAL.profile(system, edition)
}

/// A number that moves while a member leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Progress {
    Known(u8),
    /// Whoever has it does not answer.
    Unknown,
}

impl Environment {
    pub const USUAL: Self = Self {
        first: 0,
        target: 0,
        is_going: false,
        is_settled: true,
        floor: 1,
        sizes: Sizes::Any,
        quorum: Quorum::One,
        gate: Fact::Yes,
        progress: None,
        is_fresh: true,
        is_new: true,
        number: 1,
        abort: None,
        is_called_off: false,
        is_node_cut_off: false,
    };

    /// What an operation is called that begins now.
    pub fn id(&self) -> String {
        format!("op-{}", self.number)
    }

    /// The profile of this system, edited or not.
    pub(crate) fn profile(&self, system: System, edition: u8) -> Profile {
        let step = |name: &str, commits: bool| DrainStep {
            name: name.to_owned(),
            commits,
            is_repeatable: !commits || system == System::IsForgotten,
            undo: (!commits).then_some(Undo {
                ends_with_pod: system != System::IsShutOut,
            }),
        };
        let drain = match system {
            System::Leaves | System::IsForgotten => vec![step("soft", false), step("hard", true)],
            System::IsShutOut => vec![step("soft", false)],
        };
        Profile {
            digest: format!("edition {edition}"),
            drain,
            can_forget: true,
            has_progress: self.progress.is_some(),
            sizes: self.sizes.clone(),
            quorum: self.quorum,
            times: Times {
                gossip: Seconds::new(2),
                stall: Seconds::new(3),
                total: Seconds::new(5),
                retry: Seconds::new(1),
                confirm: Seconds::ZERO,
                in_flight: Seconds::new(2),
                settle: Seconds::new(1),
            },
        }
    }

    /// One that is open holds nobody.
    pub(crate) fn gates(&self) -> Vec<Gate> {
        let gate = || Gate {
            name: "load".to_owned(),
            time: GateTime::Always,
            is_open: self.gate,
        };
        (!self.gate.is_yes()).then(gate).into_iter().collect()
    }

    pub(crate) fn floor(&self) -> Replicas {
        Replicas::new(u32::from(self.floor))
    }
}
