//! Reads the autoscalers from the cluster or from files, and their past from Prometheus.

pub(super) mod budgets;
pub(super) mod choose;
pub(super) mod gather;
pub(super) mod queries;
pub(super) mod queue;
pub(super) mod ranges;
pub(super) mod record;
