//! The project's custom resources, and the conditions and reasons that the operator reports.
//!
//! Start with [`Autoscaler`], the typed resource, and its [`Spec`] and [`Status`].
//!
//! - [`annotations`]: the annotations that users can set on an autoscaler.
//! - [`MembershipProfile`]: the description of how members leave and join one kind of clustered application.
//! - [`conditions`]: every condition type and reason, with its meaning and the action to take.
//! - [`Spec::parse`]: parses an untyped object, so that one invalid object does not affect the others.
//! - [`convert`]: converts a spec to the core's policy, or returns an error that names the invalid field.
//! - [`schema`]: the CRDs exactly as they are installed.
//!
//! Every optional field is an `Option` with `skip_serializing_if`. [`convert`] checks the bounds of each field again,
//! in case the installed CRD is older.
//!
//! This crate does no I/O.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]
#![expect(
    clippy::doc_markdown,
    reason = "kubectl explain shows the doc comments verbatim, without Markdown"
)]

pub mod annotations;
pub mod conditions;
pub mod convert;
mod error;
pub mod gates;
pub mod limits;
mod mode;
mod omit;
mod parse;
pub mod profile;
pub mod quantity;
pub mod schema;
pub mod selector;
mod spec;
pub mod status;

pub use error::SpecError;
pub use mode::Mode;
pub use parse::Parsed;
pub use profile::{MembershipProfile, MembershipProfileStatus, ProfileSpec};
pub use quantity::IntOrQuantity;
pub use spec::*;
pub use status::{MembershipStatus, MetricStatus, OperationStatus, RebalanceStatus, ReplicasReset, Status};

/// The API group of all the project's resources.
pub const GROUP: &str = "metricautoscaler.dev";
/// The API version of the autoscaler.
pub const VERSION: &str = "v1beta1";
/// The kind of the autoscaler.
pub const KIND: &str = "MetricAutoscaler";
