//! Persists a node's state in its data directory.
//!
//! As in VerneMQ (`vmq_swc_peer_service_manager.erl:158-231`), `cluster_state` is a separate file. A leave deletes only
//! that file, so the next process that starts on this data is a lone node.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::state::{Metadata, Queue};
use crate::versioned::Members;

/// Stands for a slash of a client ID in a file name.
const SLASH: &str = "%2F";

/// A data directory.
#[derive(Debug)]
pub(crate) struct Store {
    directory: PathBuf,
}

/// The persistent state of a node, other than its queues and its member list.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Persisted {
    pub(crate) has_history: bool,
    pub(crate) metadata: Metadata,
}

impl Store {
    pub(crate) fn open(directory: &Path) -> io::Result<Self> {
        fs::create_dir_all(directory.join("queues"))?;
        Ok(Self {
            directory: directory.to_owned(),
        })
    }

    pub(crate) fn members(&self) -> io::Result<Option<Members>> {
        read(&self.directory.join("cluster_state"))
    }

    pub(crate) fn save_members(&self, members: &Members) -> io::Result<()> {
        self.write("cluster_state", members)
    }

    pub(crate) fn forget_members(&self) -> io::Result<()> {
        fs::remove_file(self.directory.join("cluster_state")).or_else(absent_is_fine)
    }

    pub(crate) fn kept(&self) -> io::Result<Persisted> {
        Ok(read(&self.directory.join("metadata"))?.unwrap_or_default())
    }

    pub(crate) fn keep(&self, kept: &Persisted) -> io::Result<()> {
        self.write("metadata", kept)
    }

    pub(crate) fn queues(&self) -> io::Result<BTreeMap<String, Queue>> {
        let mut queues = BTreeMap::new();
        for entry in fs::read_dir(self.directory.join("queues"))? {
            let path = entry?.path();
            // A name that starts with a dot is an incomplete write.
            let client = path.file_name().map(|name| name.to_string_lossy().into_owned());
            if let Some(client) = client.filter(|client| !client.starts_with('.')) {
                queues.extend(read(&path)?.map(|queue| (client.replace(SLASH, "/"), queue)));
            }
        }
        Ok(queues)
    }

    /// Persists a client's queue. Deletes its file if the queue is gone or the session is clean.
    pub(crate) fn save_queue(&self, client: &str, queue: Option<&Queue>) -> io::Result<()> {
        let client = client.replace('/', SLASH);
        match queue {
            Some(queue) if !queue.is_clean => self.write(&format!("queues/{client}"), queue),
            Some(_) | None => fs::remove_file(self.directory.join("queues").join(client)).or_else(absent_is_fine),
        }
    }

    /// Writes a file atomically, so that a crash leaves no partial content.
    fn write<T: Serialize>(&self, name: &str, value: &T) -> io::Result<()> {
        let path = self.directory.join(name);
        let file_name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let half = path.with_file_name(format!(".{file_name}"));
        fs::write(&half, serde_json::to_vec(value)?)?;
        fs::rename(half, path)
    }
}

fn read<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn absent_is_fine(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::NotFound {
        Ok(())
    } else {
        Err(error)
    }
}
