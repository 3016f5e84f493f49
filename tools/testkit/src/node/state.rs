//! Saves a cluster's objects and logs to files, for debugging a failed test.

use std::env;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::Path;

use super::Cluster;

/// The resources that `kubectl cluster-info dump` omits.
const EXTRA_RESOURCES: &str = "metricautoscalers,leases,configmaps,poddisruptionbudgets,endpointslices";

/// The directories to skip, because they contain daemon data instead of logs.
const SKIPPED: [&str; 3] = ["aside", "containerd", "kubelet"];

/// Saves the objects and events of every namespace.
pub(super) async fn keep_objects(cluster: &Cluster, directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let target = format!("--output-directory={}", directory.display());
    let dump = ["cluster-info", "dump", "--all-namespaces", "--output=yaml", &target];
    cluster.plane.kubectl(&dump).await?;
    let also = ["get", EXTRA_RESOURCES, "--all-namespaces", "--output=yaml"];
    fs::write(directory.join("more.yaml"), cluster.plane.kubectl(&also).await?.stdout)?;
    let describe = ["describe", "metricautoscalers,nodes,pods", "--all-namespaces"];
    fs::write(
        directory.join("described.txt"),
        cluster.plane.kubectl(&describe).await?.stdout,
    )
}

/// Saves the logs of all programs and containers from the temporary directory that [`crate::isolation`] provides.
pub(super) fn keep_logs(directory: &Path) -> io::Result<()> {
    copy_logs(&env::temp_dir(), directory)
}

fn copy_logs(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default();
        if path.is_dir() && !SKIPPED.iter().any(|skipped| name == OsStr::new(skipped)) {
            copy_logs(&path, &to.join(name))?;
        } else if path.extension() == Some(OsStr::new("log")) && path.is_file() {
            fs::create_dir_all(to)?;
            fs::copy(&path, to.join(name))?;
        }
    }
    Ok(())
}
