//! The error type for an invalid field of a spec.

/// The error for an invalid field. Users see its text in the `Ready` condition, with the reason `InvalidSpec`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct SpecError {
    /// The field's path, such as `spec.metrics[1].target.value`.
    pub path: String,
    /// The description of the problem.
    pub message: String,
}

impl SpecError {
    /// Creates an error for the field at `path`.
    pub fn new(path: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            message: message.into(),
        }
    }
}
