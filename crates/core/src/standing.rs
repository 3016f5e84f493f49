//! Whether the operator applies an autoscaler's decisions.

/// Whether a decision is applied or only reported. This affects how it is recorded in the history (R14).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Standing {
    /// The decision is applied: the mode is `Active`, and there is no conflicting writer.
    #[default]
    Acts,
    /// The decision is only reported, as in the mode `DryRun`.
    Reports,
}
