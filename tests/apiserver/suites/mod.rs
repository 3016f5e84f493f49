//! The suites that take long or need further programs. `make test-NAME` runs the module of that name.

pub(crate) mod backends;
mod crash_walk;
mod elasticsearch;
mod init;
mod integrations;
pub(crate) mod membership;
mod queues;
mod rabbitmq;
mod reaction;
mod side_by_side;
mod takeover;
mod vernemq;
