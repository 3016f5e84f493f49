//! Temporary directories for the logs and data of child processes, which are removed however this process exits.

use std::ffi::OsStr;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// The removal script. It retries, because children that are being killed at the same time may still write.
const REMOVE: &str = r#"read -r _; for _ in 1 2 3 4 5; do rm -rf -- "$1" && break; sleep 0.2; done"#;

/// A temporary directory that is removed when it is dropped or this process exits for any reason. Setting the
/// environment variable `TESTKIT_KEEP` keeps it, so that the logs can be read afterwards.
#[derive(Debug)]
pub(crate) struct Scratch {
    path: PathBuf,
    _janitor: Option<Janitor>,
}

impl Scratch {
    pub(crate) fn new(prefix: &str) -> io::Result<Self> {
        let directory = TempDir::with_prefix(prefix)?;
        let keep = std::env::var_os("TESTKIT_KEEP").is_some_and(|value| !value.is_empty());
        let janitor = if keep {
            None
        } else {
            Some(Janitor::start(REMOVE, &[directory.path().as_os_str()])?)
        };
        Ok(Self {
            path: directory.keep(),
            _janitor: janitor,
        })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

/// A helper process that runs a cleanup script when it is dropped or this process exits. Like the guards of
/// [`crate::process`], it detects both by a closed pipe.
#[derive(Debug)]
pub(crate) struct Janitor {
    guard: Child,
}

impl Janitor {
    /// Starts `script`, which must first wait for the end of its input. It gets its own process group, to survive
    /// Ctrl-C.
    pub(crate) fn start(script: &str, arguments: &[&OsStr]) -> io::Result<Self> {
        let mut guard = Command::new("/bin/sh");
        guard.args(["-c", script, "janitor"]).args(arguments).process_group(0);
        guard.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { guard: guard.spawn()? })
    }
}

impl Drop for Janitor {
    fn drop(&mut self) {
        drop(self.guard.stdin.take());
        let _ = self.guard.wait();
    }
}
