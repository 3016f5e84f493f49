//! Locates the binary of the VerneMQ simulator.

use std::path::PathBuf;

/// Returns the simulator's path. `make programs` builds it, and so does `cargo test` of the whole workspace.
pub(crate) fn program() -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let mut candidates = test.ancestors().map(|directory| directory.join("vernemq-double"));
    let program = candidates.find(|path| path.is_file());
    program.expect("vernemq-double is missing: run `make programs`")
}
