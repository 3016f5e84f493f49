//! The MetricAutoscaler operator. It watches autoscalers, reads their metrics, scales their targets and reports the
//! result in the status.

mod act;
mod admin;
mod api_server;
pub mod args;
mod autoscaler;
mod busy_pods;
mod clock;
mod context;
mod controller;
mod evaluate;
#[cfg(test)]
mod fixtures;
mod forecasts;
mod health;
mod leader;
mod member_client;
mod membership;
mod metrics_api;
mod own_metrics;
mod profiles;
mod queueing;
mod reconcile;
mod report;
mod scrape_phases;
mod sources;
mod status_store;
pub mod telemetry;
mod throttle;
mod workload;

pub use controller::run::{RunError, run};
pub use own_metrics::reference::{
    METRIC_LABELS, MetricFamily, SERIES_OF_A_METRIC, SERIES_OF_AN_AUTOSCALER, SERIES_WITH_MEMBERSHIP, metric_families,
    outcomes,
};
