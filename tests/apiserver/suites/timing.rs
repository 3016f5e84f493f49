//! Measurements that `make bench` runs and prints.

mod latency;
mod replay;
mod source;
