//! The operator: observe, decide, act, report.

mod act;
mod admin;
mod api_server;
pub mod args;
mod autoscaler;
mod clock;
mod context;
mod evaluate;
#[cfg(test)]
mod fixtures;
mod health;
mod leader;
mod leading;
mod liveness;
mod member_client;
mod membership;
mod metrics;
mod metrics_api;
mod profiles;
mod queueing;
mod reconcile;
mod report;
mod run;
mod sources;
mod status_store;
mod supervisor;
pub mod telemetry;
mod throttle;
mod worker;
mod workload;

pub use metrics::reference::{
    METRIC_LABELS, MetricFamily, SERIES_OF_A_METRIC, SERIES_OF_AN_AUTOSCALER, SERIES_WITH_MEMBERSHIP, metric_families,
    outcomes,
};
pub use run::{RunError, run};
