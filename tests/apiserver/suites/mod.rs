//! The suites that take long or need further programs. Each has a make target: `test-crash-walk` runs `crash_walk`,
//! and so on. `reaction` and `timing` are benchmarks.

pub(crate) mod backends;
mod crash_walk;
mod elasticsearch;
mod init;
mod integrations;
pub(crate) mod membership;
mod queues;
mod rabbitmq;
mod reaction;
mod shared_inputs;
mod side_by_side;
mod takeover;
mod timing;
mod vernemq;
