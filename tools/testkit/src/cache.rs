//! Answers: where does that stay which was built or unpacked once, and who writes there now?

use std::env;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

/// Where the first that is set of `METRICAUTOSCALER_CACHE`, `XDG_CACHE_HOME` and `HOME` has it.
pub(crate) fn directory() -> Option<PathBuf> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let ours = || variable("METRICAUTOSCALER_CACHE");
    let standard = || variable("XDG_CACHE_HOME").map(|path| path.join("metricautoscaler"));
    let home = || variable("HOME").map(|path| path.join(".cache/metricautoscaler"));
    ours().or_else(standard).or_else(home)
}

/// Held by the one process that writes to a folder.
pub(crate) fn lock(folder: &Path) -> io::Result<File> {
    fs::create_dir_all(folder)?;
    let path = folder.join(".lock");
    let file = OpenOptions::new().create(true).truncate(false).write(true).open(path)?;
    if file.try_lock().is_err() {
        tell(&format!(
            "waiting for another process that writes to {} ...",
            folder.display()
        ));
        file.lock()?;
    }
    Ok(file)
}

/// The path `root` in a folder of the cache, if it was filled.
pub(crate) fn filled(folder: &Path) -> Option<PathBuf> {
    folder.join(".whole").exists().then(|| folder.join("root"))
}

/// The same, filled by `fill` if it was not: once per machine. What an interrupted attempt left is removed.
pub(crate) fn fill_once<E: From<io::Error>>(
    folder: &Path,
    fill: impl FnOnce(&Path) -> Result<(), E>,
) -> Result<PathBuf, E> {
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

/// Straight to standard error, past the test harness, which would hold it back until a test is over.
pub(crate) fn tell(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}
