//! The MetricAutoscaler operator. It watches autoscalers, reads their metrics, scales their targets and reports the
//! result in the status. Start reading at `reconcile.rs`.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

// The modules by layer. Imports point down only.

// One task for each autoscaler, and one evaluation.
mod controller;
mod reconcile;

// The steps of an evaluation.
mod act;
mod evaluate;
mod report;

// The features with their own state, steps and status. Their parts belong to several layers.
mod busy_pods;
mod membership;

// What the admission policy `who-may-lower` needs from the operator.
mod lowering;

// One autoscaler's state, and how it is stored.
mod autoscaler;
mod forecasts;
mod queueing;
mod status_store;

// The clients, watches and limits that all autoscalers share.
mod context;
mod metrics_api;
mod scrape_phases;
mod sources;
mod throttle;
mod workload;

// The API server, the Lease, and the process's own flags, endpoints and clock.
mod admin;
mod api_server;
pub mod args;
mod clock;
mod health;
mod leader;
mod own_metrics;
pub mod telemetry;

#[cfg(test)]
mod fixtures;

pub use controller::run::{RunError, run};
pub use own_metrics::reference::{
    METRIC_LABELS, MetricFamily, SERIES_OF_A_METRIC, SERIES_OF_AN_AUTOSCALER, SERIES_WITH_MEMBERSHIP, metric_families,
    outcomes,
};
