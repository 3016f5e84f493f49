//! Tests of the testkit's kubelet under the real controllers. They are in this crate because most of their pods run its
//! binary.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod brokers;
mod etcd;
mod test_node;
mod walk;
