//! The cache of built and unpacked programs: its location and its write lock.

use std::env;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

/// Returns the cache directory, based on the first of `METRICAUTOSCALER_CACHE`, `XDG_CACHE_HOME` and `HOME` that is
/// set.
pub fn directory() -> Option<PathBuf> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let explicit = || variable("METRICAUTOSCALER_CACHE");
    let standard = || variable("XDG_CACHE_HOME").map(|path| path.join("metricautoscaler"));
    let home = || variable("HOME").map(|path| path.join(".cache/metricautoscaler"));
    explicit().or_else(standard).or_else(home)
}

/// Takes the exclusive write lock on `folder`. Dropping the returned file releases the lock.
pub fn lock(folder: &Path) -> io::Result<File> {
    fs::create_dir_all(folder)?;
    let path = folder.join(".lock");
    let file = OpenOptions::new().create(true).truncate(false).write(true).open(path)?;
    if file.try_lock().is_err() {
        print_progress(&format!(
            "waiting for another process that writes to {} ...",
            folder.display()
        ));
        file.lock()?;
    }
    Ok(file)
}

/// Returns `folder/root` if it has been filled completely.
pub fn filled(folder: &Path) -> Option<PathBuf> {
    folder.join(".whole").exists().then(|| folder.join("root"))
}

/// Returns `folder/root`, first running `fill` unless an earlier call completed. Leftovers of an interrupted attempt
/// are removed.
pub fn fill_once<E: From<io::Error>>(folder: &Path, fill: impl FnOnce(&Path) -> Result<(), E>) -> Result<PathBuf, E> {
    if let Some(root) = filled(folder) {
        return Ok(root);
    }
    let _lock = lock(folder)?;
    let root = folder.join("root");
    if filled(folder).is_none() {
        if root.exists() {
            fs::remove_dir_all(&root)?;
        }
        fill(&root)?;
        fs::write(folder.join(".whole"), "")?;
    }
    Ok(root)
}

/// Writes a line directly to standard error, bypassing the test harness, which would buffer it until the test ends.
pub fn print_progress(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}
