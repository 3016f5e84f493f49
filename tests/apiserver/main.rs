//! Tests against a real API server: the validation of the CRDs, the manifests, and the running operator.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod access;
mod admission;
mod advice;
mod backends;
mod brokers;
mod busy_pods;
mod clock;
mod contention;
mod describe;
mod examples;
mod faults;
mod field;
mod forecast;
mod gated;
mod granted;
mod history;
mod hpa;
mod integrations;
mod latency;
mod leader;
mod logs;
mod manifests;
mod membership;
mod on_call;
mod operator;
mod overload;
mod pace;
mod per_pod;
mod plugin;
mod proxy;
mod queue;
mod rbac;
mod reaction;
mod ready_policy;
mod real_queues;
mod recipes;
mod scale_to_zero;
mod scaling;
mod schedules;
mod scrape_phase;
mod second_plane;
mod series;
mod shared;
mod side_by_side;
mod source_load;
mod sources;
mod stalls;
mod steady_state;
mod suppliers;
mod targets;
mod test_env;
mod untidy_data;
mod witness;
mod writers;
