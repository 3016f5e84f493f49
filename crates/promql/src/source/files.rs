//! Reads credential files with a size limit, and detects when they change.

use std::fs::{self, File};
use std::io::{self, Read};
#[cfg(unix)]
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::SystemTime;

/// The maximum file size, which is larger than any CA bundle. A larger file means a wrong path, such as `/dev/zero`.
const LARGEST_FILE: u64 = 4 << 20;

/// The metadata that identifies a version of a file without reading it. Kubernetes updates a projected volume by
/// swapping a symbolic link, which changes the inode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Stamp {
    size: u64,
    modified: Option<SystemTime>,
    #[cfg(unix)]
    device_and_inode: (u64, u64),
    #[cfg(unix)]
    changed: (i64, i64),
}

impl Stamp {
    /// Returns the file's current version, or `None` if the file does not exist.
    pub(super) fn new(path: &Path) -> Option<Self> {
        let metadata = fs::metadata(path).ok()?;
        Some(Self {
            size: metadata.len(),
            modified: metadata.modified().ok(),
            #[cfg(unix)]
            device_and_inode: (metadata.dev(), metadata.ino()),
            #[cfg(unix)]
            changed: (metadata.ctime(), metadata.ctime_nsec()),
        })
    }
}

/// Reads a whole file. Blocking is acceptable, because it reads a few kilobytes from a memory-backed volume.
pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    let read = File::open(path)?.take(LARGEST_FILE + 1).read_to_end(&mut content)?;
    if u64::try_from(read).is_ok_and(|read| read <= LARGEST_FILE) {
        Ok(content)
    } else {
        Err(io::Error::from(io::ErrorKind::FileTooLarge))
    }
}
