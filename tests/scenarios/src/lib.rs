//! Scenario files: what one autoscaler decides in virtual time. `parser.rs` has the language.
//!
//! ```text
//! text -> parse -> Scenario -> run -> Mismatches
//! ```
//!
//! Nothing here reads a clock, and only `suite.rs` reads files. What the operator does around the core (probing, acting,
//! writing status, starting again) is imitated in `operator.rs`; what Prometheus answers is computed from the series in
//! `series.rs`. `text.rs`, `suite.rs` and `time.rs` are shared with the scenario files of members (`tests/model`).

mod operator;
pub mod parser;
mod pods;
mod probe;
#[cfg(test)]
mod properties;
pub mod query;
pub mod reasons;
mod runner;
pub mod scenario;
pub mod series;
pub mod suite;
pub mod text;
pub mod time;
mod world;

pub use parser::parse;
pub use probe::{NAMESPACE, Probes, STATEFUL_SET};
pub use runner::{Form, Mismatch, run};
pub use scenario::Scenario;
pub use text::ParseError;
