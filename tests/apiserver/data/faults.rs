//! Faults of the metrics source. The operator must hold the replica count unless usable data justifies a change, and a
//! condition must name the fault.

mod absence;
mod coverage;
mod data_checks;
mod neighbours;
mod outages;
mod proxies;
mod ranges;
mod requests;
mod responses;
mod workload;
