//! Query planning and the Prometheus client: what a user's PromQL says, and whether the answer can be believed.
//!
//! [`PlannedQuery`] is a text and what is known about it; [`Prometheus`] asks one source. Every answer becomes a
//! [`Reading`](autoscaler_core::Reading), the vocabulary of the core; nothing here decides a count.
//!
//! ```text
//! plan -> read -> (core proposes a change) -> probe -> checks -> (core decides again)
//! ```

pub mod answer;
pub mod archive;
pub mod checks;
pub mod observer;
pub mod plan;
pub mod probe;
pub mod share;
pub mod source;
pub mod typed;

mod back_off;
mod health;
mod prometheus;
mod slots;

pub use answer::{OfPods, OwnSeries, Pick, PodLabels};
pub use checks::{Checked, ProbeContext, Workload};
pub use observer::{Observer, Outcome, RequestKind};
pub use plan::{Leaf, PlanError, PlannedQuery, QueryPlan};
pub use probe::{PodNames, label};
pub use prometheus::{Measured, Prometheus};
pub use source::{ClientCertificate, NAMESPACE, SourceConfig, SourceError, When};
