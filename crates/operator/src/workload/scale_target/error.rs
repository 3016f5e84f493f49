//! The errors of reading and scaling a target.

use autoscaler_core::Replicas;

use crate::api_server::cache::WatchFailure;
use crate::api_server::guard::CallError;
use crate::api_server::rbac::MissingPermission;

/// The remedy for a wrong `scaleTargetRef`, which cannot be edited (R44).
const RECREATE: &str = "delete this autoscaler, and apply it again with";

/// The reason why a target cannot be read or scaled.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TargetError {
    /// The target was not scaled to zero, because the status that records this step could not be stored. Without that
    /// status, zero replicas would later be mistaken for a manual pause (R25).
    #[error("the target is not scaled to zero until the status can be written")]
    SleepNotStored,
    /// The target does not exist.
    #[error("{kind} {name} does not exist{}", .similar.as_ref().map_or_else(
        || format!(": create it, or {RECREATE} the right spec.scaleTargetRef"),
        |similar| format!("; did you mean {similar}? Then {RECREATE} that spec.scaleTargetRef.name")
    ))]
    NotFound {
        /// The target's kind.
        kind: String,
        /// The target's name.
        name: String,
        /// The name of an existing object that the user may have meant.
        similar: Option<String>,
    },
    /// The target's kind is unknown or cannot be scaled.
    #[error(transparent)]
    Kind(#[from] KindError),
    /// The operator lacks an RBAC permission for the target.
    #[error("{0}")]
    Forbidden(MissingPermission),
    /// Admission control rejected the write. Contains the message of the failed call.
    #[error("{0}")]
    Rejected(String),
    /// An API call failed. The next evaluation retries it.
    #[error(transparent)]
    Call(#[from] CallError),
    /// A write failed with an unknown outcome, so it may have been applied.
    #[error(transparent)]
    OutcomeUnknown(CallError),
    /// The write succeeded, but admission control reset the replicas to their previous value.
    #[error("the operator wrote {wanted} replicas, but admission control changed the value back to {stored}")]
    Undone {
        /// The replica count that the operator sent.
        wanted: Replicas,
        /// The replica count that the API server stored.
        stored: Replicas,
    },
    /// The target and its scale subresource were read several times, and their `resourceVersion`s differed each time.
    #[error("{kind} kept changing while the operator read its scale subresource")]
    Unsettled {
        /// The target's kind.
        kind: String,
    },
    /// The watch of the target's kind has not delivered its initial list yet.
    #[error("waiting for the first list of {kind}{}", .failure.as_ref().map_or(String::new(), |it| format!("; {it}")))]
    NotSynced {
        /// The target's kind.
        kind: String,
        /// The watch failure, if there is one.
        failure: Option<WatchFailure>,
    },
}

impl TargetError {
    /// Returns a copy of the error if it is a denial, which a retry of the request would repeat. A denied list is not
    /// one, because the watch cache reports it without a request.
    pub(in crate::workload) fn as_denial(&self) -> Option<Self> {
        match self {
            Self::Forbidden(permission) if permission.verb() != "list" => Some(Self::Forbidden(permission.clone())),
            Self::Rejected(message) => Some(Self::Rejected(message.clone())),
            &Self::Undone { wanted, stored } => Some(Self::Undone { wanted, stored }),
            _ => None,
        }
    }
}

/// The reason why a kind cannot be used as a scale target.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KindError {
    /// The API server does not serve the kind.
    #[error(
        "the API server serves no kind {kind} in {api_version}: install its CRD, or {RECREATE} {} in spec.scaleTargetRef",
        successor(api_version)
    )]
    Unknown {
        /// The `apiVersion` from `scaleTargetRef`.
        api_version: String,
        /// The `kind` from `scaleTargetRef`.
        kind: String,
    },
    /// The API server serves the kind only in another case, which an HPA tolerates.
    #[error("the kind {kind} must be written {served}: {RECREATE} that spec.scaleTargetRef.kind")]
    WrongCase {
        /// The `kind` from `scaleTargetRef`.
        kind: String,
        /// The kind as the API server spells it.
        served: String,
    },
    /// The kind has no scale subresource.
    #[error("{kind} in {api_version} has no scale subresource")]
    NoScale {
        /// The `apiVersion` from `scaleTargetRef`.
        api_version: String,
        /// The `kind` from `scaleTargetRef`.
        kind: String,
    },
    /// The kind is cluster-scoped.
    #[error("{kind} in {api_version} is not namespaced, so no MetricAutoscaler can scale it")]
    NotNamespaced {
        /// The `apiVersion` from `scaleTargetRef`.
        api_version: String,
        /// The `kind` from `scaleTargetRef`.
        kind: String,
    },
    /// The discovery request failed.
    #[error("failed to discover the kind {kind}: {category}")]
    Undiscovered {
        /// The `kind` from `scaleTargetRef`.
        kind: String,
        /// The category of the API error, such as `timeout`.
        category: &'static str,
    },
}

/// Returns what to write in place of an unknown kind. The kinds of the removed group `extensions` are in `apps`.
fn successor(api_version: &str) -> &'static str {
    if api_version.starts_with("extensions/") {
        "apps/v1"
    } else {
        "the right kind and apiVersion"
    }
}
