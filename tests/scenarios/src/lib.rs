//! Scenario files test the decisions of one autoscaler in virtual time. `parser.rs` describes the language.
//!
//! ```text
//! text -> parse -> Scenario -> run -> Mismatches
//! ```
//!
//! No code here reads a clock, and only `suite.rs` reads files. `operator.rs` runs the operator's evaluation, and
//! simulates its scale writes, status writes and restarts. Query results are computed from the series in `series.rs`. The
//! membership scenarios in `tests/model` share `text.rs`, `suite.rs` and `time.rs`.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

pub mod forecast;
mod operator;
pub mod parser;
mod pods;
mod probe;
#[cfg(test)]
mod properties;
pub mod query;
pub mod queue;
pub mod reasons;
mod runner;
pub mod scenario;
pub mod series;
mod source;
pub mod suite;
pub mod text;
pub mod time;
mod world;

pub use parser::parse;
pub use probe::{NAMESPACE, Probes, STATEFUL_SET};
pub use runner::{Form, Mismatch, run};
pub use scenario::Scenario;
pub use text::ParseError;
