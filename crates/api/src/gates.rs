//! The built-in gates, which block a scale-down that would lose data (M25).

use autoscaler_core::explain::membership::opt_out;
use strum::{Display, EnumString, VariantNames};

use crate::annotations::IGNORE_GATES;

/// A built-in gate, by its name in the annotation [`IGNORE_GATES`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString, VariantNames)]
#[strum(serialize_all = "kebab-case", ascii_case_insensitive)]
pub enum BuiltInGate {
    /// The target runs a profile's application, but the spec has no `membership`.
    Membership,
    /// The liveness probe would restart a leaving member.
    LivenessProbe,
    /// A leaving member would stay Ready.
    ReadinessProbe,
    /// The operator may not delete the claim of a member that has left, so that claim would block the next join.
    VolumeClaims,
    /// The commit would lose too many of the messages that arrive for offline sessions.
    Backlog,
    /// Some clients of the leaving member cannot be moved.
    Clients,
}

impl BuiltInGate {
    /// Returns whether the value of the annotation names this gate.
    pub fn is_ignored(self, annotation: &str) -> bool {
        names(annotation).any(|name| name.parse() == Ok(self))
    }

    /// Appends the opt-out to a message that has the cause and the remedy.
    pub fn with_opt_out(self, message: &str) -> String {
        format!("{message}; {}", opt_out(self))
    }

    /// Returns a warning if the value of the annotation has a name that is not a gate's.
    pub fn misspelling(annotation: &str) -> Option<String> {
        let name = names(annotation).find(|name| name.parse::<Self>().is_err())?;
        Some(format!(
            "the annotation {IGNORE_GATES} names {name:.63}, which is not one of {}",
            Self::VARIANTS.join(", ")
        ))
    }
}

fn names(annotation: &str) -> impl Iterator<Item = &str> {
    annotation.split(',').flat_map(str::split_whitespace)
}
