//! Runs the operator's binary. Because of this file, `cargo test --workspace` builds it for the suites in `tests/` too.

use std::process::Command;

#[test]
fn operator_without_a_cluster_fails_and_names_the_kubeconfig_flag() {
    let mut operator = Command::new(env!("CARGO_BIN_EXE_metric-autoscaler"));
    let output = operator
        .env_clear()
        .arg("--listen-address=127.0.0.1:0")
        .output()
        .unwrap();
    assert!(!output.status.success());
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("--kubeconfig"),
        "{output:?}"
    );
}
