//! Tests against a real API server: the validation of the CRDs, the manifests, and the running operator.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

mod data;
mod diagnosis;
mod install;
mod membership;
mod plugin;
mod process;
mod scaling;
mod suites;
mod support;
mod targets;

// Tests in every folder import these modules, so they have short paths.
use support::{access, brokers, gated, operator, second_plane, shared, test_env};
