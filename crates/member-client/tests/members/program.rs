//! Locates the binary of the VerneMQ simulator.

use std::path::{Path, PathBuf};

/// Returns the simulator's path. `make programs` builds it, and so does `cargo test` of the whole workspace.
pub(crate) fn program() -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let program = test.parent().and_then(Path::parent).unwrap().join("vernemq-double");
    assert!(
        program.exists(),
        "{} is missing: run `make programs`",
        program.display()
    );
    program
}
