//! Unit tests of single decisions. Test names start with the rule's number. The scenario files cover longer sequences.

mod busy_pods;
mod cap;
mod findings;
mod fixtures;
mod history;
mod interruptions;
mod latency;
mod limits;
mod metrics;
mod pace;
mod planned;
mod pods;
mod queue;
mod sleep;
mod windows;
