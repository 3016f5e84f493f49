//! Scenario files test the decisions of one autoscaler in virtual time. `parser.rs` describes the language.
//!
//! ```text
//! text -> parse -> Scenario -> run -> Mismatches
//! ```
//!
//! No code here reads a clock, and only `suite.rs` reads files. `operator.rs` runs the operator's evaluation, and
//! simulates its scale writes, status writes and restarts. The operator's unit tests run the status scenarios. Query
//! results are computed from the series in `series.rs`. The membership scenarios in `tests/model` share `text.rs`,
//! `suite.rs` and `time.rs`.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

pub mod forecast;
mod operator;
mod outcome;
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
pub mod source;
pub mod spec;
pub mod suite;
pub mod text;
pub mod time;
pub mod world;

pub use operator::run;
pub use outcome::Outcome;
pub use parser::parse;
pub use probe::Probes;
pub use runner::{Form, Mismatch, Subject, run_on};
pub use scenario::Scenario;
pub use spec::{NAMESPACE, STATEFUL_SET};
pub use text::ParseError;
