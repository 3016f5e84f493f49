//! The suite against a real API server: what it refuses, and what the operator does with what it accepts.

#![expect(clippy::unwrap_used, reason = "a test may panic, and so may what it calls")]

mod access;
mod admission;
mod backends;
mod brokers;
mod contention;
mod describe;
mod examples;
mod faults;
mod field;
mod gated;
mod granted;
mod hpa;
mod leader;
mod logs;
mod manifests;
mod membership;
mod memory;
mod operator;
mod overload;
mod per_pod;
mod plugin;
mod rest;
mod rights;
mod scaling;
mod series;
mod shared;
mod side_by_side;
mod sleep;
mod sources;
mod targets;
mod test_env;
mod witness;
mod writers;
