//! Creates local `PersistentVolumes`, half on each node, because the cluster has no provisioner.
//!
//! Volumes are not reused, because an earlier claim may have left data on them.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::{NODES, NodeError};

/// The number of volumes, which exceeds what one run of the suite claims.
const VOLUMES: usize = 16;

/// Creates the volume directories, and returns the list of their `PersistentVolume` objects.
pub(super) fn make(directory: &Path) -> Result<Value, NodeError> {
    let mut volumes = Vec::new();
    for (number, node) in (0..VOLUMES).zip(NODES.iter().cycle()) {
        let path = directory.join(format!("volumes/{number}"));
        fs::create_dir_all(&path)?;
        let here = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [node]});
        volumes.push(json!({
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": format!("volume-{number}")},
            "spec": {
                // Large enough for any claim. The capacity is not enforced.
                "capacity": {"storage": "1Ti"},
                "accessModes": ["ReadWriteOnce"],
                "persistentVolumeReclaimPolicy": "Retain",
                // `local` is the only node directory volume type that honours `fsGroup`.
                "local": {"path": path},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
            },
        }));
    }
    Ok(json!({"apiVersion": "v1", "kind": "List", "items": volumes}))
}
