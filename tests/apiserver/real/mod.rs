//! Suites with real monitoring backends, real brokers or the real HPA controller. Each has its own make target.

pub(crate) mod backends;
mod init;
mod queues;
mod reaction;
mod side_by_side;
