//! Decides when the data checks run, and turns their results into the inputs of a decision. The checks themselves, and
//! a table of their probes, are in [`autoscaler_promql::checks`]. `reconcile::steps::check_data` is their step.

pub(crate) mod empty_rates;
pub(crate) mod empty_results;
pub(crate) mod probe;
