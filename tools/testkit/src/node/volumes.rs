//! Answers: where do claims get their volumes from, when nobody provisions any? From directories of this machine, half of them on
//! each node. A volume is used once: who claimed it first may have left something on it.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::{NODES, NodeError};

/// More than one run of the suite claims.
const VOLUMES: usize = 16;

/// Makes the directories, and returns the objects that tell of them.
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
                // As much as anybody asks for: nobody measures it.
                "capacity": {"storage": "1Ti"},
                "accessModes": ["ReadWriteOnce"],
                "persistentVolumeReclaimPolicy": "Retain",
                // The only kind of directory of a node whose group is set for the pod (`fsGroup`).
                "local": {"path": path},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
            },
        }));
    }
    Ok(json!({"apiVersion": "v1", "kind": "List", "items": volumes}))
}
