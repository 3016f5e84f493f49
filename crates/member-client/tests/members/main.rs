//! Tests the built-in profiles over HTTP: the requests that they send, and how they interpret responses, including the
//! known pitfalls of each system.

#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod clock;
mod cluster;
mod elasticsearch;
mod etcd;
mod member;
mod operation;
mod program;
mod prometheus;
mod rebalance;
mod recognize;
mod replay;
mod safety;
mod simulator;
mod tls;
mod vernemq;
mod vernemq_acts;
