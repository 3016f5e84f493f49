//! Decides when the data checks run, and turns their results into the inputs of a decision. The checks themselves, and
//! a table of their probes, are in [`autoscaler_promql::checks`]. `reconcile::steps::check_data` is their step.
//!
//! The checks that need no decision run when a query is read: those of an empty result, and those of `busyPods` and
//! `maxReplicasFrom` in `limiting_query`.

pub(crate) mod asleep;
pub(crate) mod empty_rates;
pub(crate) mod empty_results;
pub(crate) mod probe;
