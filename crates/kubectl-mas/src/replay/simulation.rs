//! Runs the operator's decisions on the recorded load, and scores the result.

pub(super) mod forecasts;
pub(super) mod need;
pub(super) mod score;
pub(super) mod simulate;
pub(super) mod skip;
pub(super) mod trust;
