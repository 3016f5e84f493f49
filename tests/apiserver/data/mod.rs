//! Metric sources: their faults, their late, lost and doubled data, and the load on them.

mod absent_pods;
mod faults;
mod field;
mod limits;
mod scrape_phase;
mod series;
pub(crate) mod source_load;
mod sources;
pub(crate) mod suppliers;
mod untidy_data;
