//! Tests that the plugin refuses input past its limits, and names them.

use std::fs::File;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::ports::free_address;
use serde_json::json;

use super::{autoscaler, mas};
use crate::test_env::assert_contains;

#[tokio::test]
async fn files_of_more_than_a_gibibyte_together_are_refused_before_any_is_read() {
    let directory = tempfile::tempdir().unwrap();
    for number in 0..11 {
        // The files are sparse, so they take no space.
        let file = File::create(directory.path().join(format!("{number}.yaml"))).unwrap();
        file.set_len(100 << 20).unwrap();
    }
    for command in ["lint", "convert", "replay"] {
        let (code, _, errors) = mas(&[command, "-f", directory.path().to_str().unwrap()], &[]).await;
        assert_eq!(code, 1);
        assert_contains(&errors, "11 files have 1100 MiB, and the limit is 1024 MiB");
    }
}

#[tokio::test]
async fn response_of_more_than_32_mebibytes_is_refused() {
    let proxy = FaultProxy::start(free_address());
    proxy.inject(Fault::Huge { megabytes: 40 });
    let manifest = autoscaler(&json!([{"prometheus": {"query": "sum(load)"}, "target": {"averageValue": 10}}]));
    let arguments = ["lint", "-f", "-", "--prometheus", &proxy.url()];
    let (code, output, _) = mas(&arguments, manifest.to_string().as_bytes()).await;
    assert_eq!(code, 1);
    assert_contains(&output, "the size limit of 32 MiB");
}
