//! Pods as processes, under the real controllers. The kubelet is the testkit's; its tests are here because most
//! of their pods run this crate's program.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod brokers;
mod etcd;
mod test_node;
mod walk;
