//! The control planes, test environments and operators that the tests share.

pub(crate) mod access;
pub(crate) mod brokers;
pub(crate) mod gated;
mod granted;
pub(crate) mod operator;
pub(crate) mod second_plane;
pub(crate) mod shared;
pub(crate) mod test_env;
mod witness;
