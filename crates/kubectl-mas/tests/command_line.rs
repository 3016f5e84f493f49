//! Runs the plugin's binary. Because of this file, `cargo test --workspace` builds it for the suites in `tests/` too.

use std::process::Command;

#[test]
fn lint_passes_an_example_without_a_cluster_or_kubectl() {
    let mut plugin = Command::new(env!("CARGO_BIN_EXE_kubectl-mas"));
    // Without HOME, the plugin would find the user's kubeconfig through /etc/passwd.
    plugin.env_clear().env("HOME", env!("CARGO_TARGET_TMPDIR"));
    plugin.args(["lint", "-f", "../../examples/cpu-and-memory"]);
    let output = plugin.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}
