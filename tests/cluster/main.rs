//! The suite on real nodes: the operator's image, installed as the guides describe, with pods that really start and
//! stop.
//!
//! `make test-cluster` runs the tests one at a time, in isolated Linux namespaces: see `autoscaler_testkit::node`.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

mod busy_pods;
mod chart;
mod etcd;
mod example;
mod faults;
mod guides;
mod installation;
mod metrics;
mod objects;
mod operator;
mod procedures;
mod quickstart;
mod rbac;
mod reader;
mod recipes;
mod release;
mod replay;
mod report;
mod shipped;
mod test_namespace;
mod upgrade;
mod versions;
