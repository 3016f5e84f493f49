//! What the shipped profiles make of members that answer over HTTP, and what they send them: each trap of VerneMQ and etcd
//! that a profile can get right or wrong.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod cluster;
mod double;
mod elasticsearch;
mod etcd;
mod member;
mod operation;
mod program;
mod prometheus;
mod replay;
mod safety;
mod tls;
mod vernemq;
mod vernemq_acts;
