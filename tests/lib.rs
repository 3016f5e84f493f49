//! Suites that run the real operator against real Kubernetes and Prometheus binaries.

pub mod docs;

use std::path::Path;

/// Returns the root of the repository.
pub fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}
