//! The wall clock is wrong when the operator starts (R17). The operator must be dynamically linked, because the test
//! preloads a library.

use std::fs;

use tokio::process::Command;

use crate::operator::SHORT_LEASE;
use crate::shared::repository;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_contains};

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r17_operator_shuts_down_for_a_restart_once_its_nodes_clock_is_corrected() {
    let env = TestEnv::new("clock").await;
    let [library, wrong] = ["wrong_clock.so", "wrong"].map(|name| env.directory.join(name).display().to_string());
    let source = repository().join("tests/apiserver/process/wrong_clock.c");
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o", &library])
        .arg(source)
        .status()
        .await;
    assert!(compiled.unwrap().success());
    fs::write(&wrong, "").unwrap();
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let spec = env.operator_spec("skewed", &env.plane.kubeconfig_path(), SHORT_LEASE);
    let skewed = Operator::spawn(spec.env("LD_PRELOAD", &library).env("WRONG_CLOCK", &wrong)).unwrap();
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(100.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "ClockSkew").await;

    fs::remove_file(&wrong).unwrap();
    let exit = skewed.process.wait_exit(DEADLINE).await;
    assert_eq!(exit.expect("the operator exits").code(), Some(1));
    assert_contains(&skewed.process.log_tail(1), "clock");
    let holder = env.typed("get leases -o jsonpath={..holderIdentity}", "").await;
    assert_eq!(holder.unwrap(), "");
    assert_eq!(env.replicas("Deployment", "web").await, 2);

    let _restarted = env.operator().await;
    env.wait_wanted("Deployment", "web", 1).await;
}
