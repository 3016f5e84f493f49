//! The project's custom resources, and the conditions and reasons that the operator reports.
//!
//! Start with [`Autoscaler`], the typed resource, and its [`Spec`] and [`Status`]. They have every field.
//!
//! - [`v1beta1`]: the version that users write, with the types of those fields.
//! - [`annotations`]: the annotations that users can set on an autoscaler.
//! - [`MembershipProfile`]: the description of how members leave and join one kind of clustered application.
//! - [`conditions`]: every condition type and reason, with its meaning and the action to take.
//! - [`Spec::parse`]: parses an untyped object, so that one invalid object does not affect the others.
//! - [`convert`]: converts a spec to the core's policy, or returns an error that names the invalid field.
//! - [`schema`]: the CRDs exactly as they are installed.
//! - [`v1alpha1`]: the stored version. A get and replace with its type, [`MetricAutoscaler`], deletes the fields that only
//!   `v1beta1` has.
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
pub mod autoscaler;
pub mod behavior;
pub mod conditions;
pub mod convert;
pub mod error;
pub mod limits;
pub mod metric;
mod omit;
pub mod parse;
pub mod profile;
pub mod quantity;
pub mod schema;
pub mod selector;
pub mod status;
pub mod v1alpha1;
pub mod v1beta1;

#[doc(inline)]
pub use v1beta1::{Autoscaler, Spec, Status};

pub use autoscaler::{Cooldown, Fallback, Membership, MetricAutoscaler, MetricAutoscalerSpec, Mode, ScaleTargetRef};
pub use behavior::{Behavior, PolicyType, ScalingPolicy, ScalingRules, SelectPolicy};
pub use error::SpecError;
pub use metric::{Metric, MetricTarget, PerPod, PrometheusQuery, WhenMissing, WhenNan};
pub use parse::Parsed;
pub use profile::{MembershipProfile, MembershipProfileSpec, MembershipProfileStatus};
pub use quantity::IntOrQuantity;
pub use status::{MembershipStatus, MetricAutoscalerStatus, MetricStatus, OperationStatus};

/// The API group of all the project's resources.
pub const GROUP: &str = "metricautoscaler.dev";
/// The API version in which objects are stored. Users write their manifests in [`v1beta1`].
pub const VERSION: &str = "v1alpha1";
/// The kind of the autoscaler.
pub const KIND: &str = "MetricAutoscaler";
