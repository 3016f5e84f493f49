//! Obtains the servers that the tests and the demo run. Nothing is installed system-wide, and nothing needs root.

pub mod binaries;
pub mod cache;
pub mod packages;
