//! The settings and external conditions of a cluster. Scenarios change them. The model check varies only `minReplicas`,
//! so the other fields add no states.

use autoscaler_core::membership::{DrainStep, Fact, Gate, GateTime, Profile, Quorum, Sizes, Times, Undo};
use autoscaler_core::{Replicas, Seconds};

use crate::System;

/// The target's state, the profile's settings and the user's requests.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Environment {
    /// `spec.ordinals.start`.
    pub first: u8,
    /// The target's UID, which changes when the target is recreated.
    pub target: u8,
    /// Whether the target is being deleted.
    pub is_going: bool,
    /// Whether no rollout is in progress.
    pub is_settled: bool,
    /// `minReplicas`.
    pub floor: u8,
    pub sizes: Sizes,
    pub quorum: Quorum,
    /// The state of the profile's only gate, which is checked until the commit.
    pub gate: Fact,
    /// The progress of a leave, or `None` if the profile has no progress query.
    pub progress: Option<Progress>,
    /// The clients of a member when its leave begins. Without any, the profile has no step `move`.
    pub clients: u8,
    /// Whether every metric behind the desired replicas is Fresh.
    pub is_fresh: bool,
    /// Whether the desired replicas were decided since the last membership check.
    pub is_new: bool,
    /// The number in the ID of the next operation.
    pub number: u8,
    /// The operation ID in the `abort` annotation.
    pub abort: Option<String>,
    /// Whether the `abort` annotation names the operation that ended last.
    pub is_called_off: bool,
    /// Whether the node of a removed pod is unreachable but not known to be down.
    pub is_node_cut_off: bool,
}

/// Returns the profile of a system in the default environment. A different `edition` stands for an edited profile.
pub fn profile(system: System, edition: u8) -> Profile {
    Environment::USUAL.profile(system, edition)
}

/// The result of the profile's progress query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Progress {
    Known(u8),
    /// The member does not respond.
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
        clients: 0,
        is_fresh: true,
        is_new: true,
        number: 1,
        abort: None,
        is_called_off: false,
        is_node_cut_off: false,
    };

    /// Returns the ID of the next operation.
    pub fn id(&self) -> String {
        format!("op-{}", self.number)
    }

    /// Returns the profile of a system. A different `edition` stands for an edited profile.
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
            move_before: (self.clients > 0).then(|| "hard".to_owned()),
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

    /// Returns the gate unless it is open, because an open gate has no effect.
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
