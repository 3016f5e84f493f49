//! Replaces several files together, by renaming finished files into place, so that each is whole at any time.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail, ensure};
use tempfile::TempPath;

use super::interrupt::Interrupt;
use crate::documents;
use crate::kustomize::files::shown;

/// The name of a list of the files that are being replaced. It exists only during the renames, or after they were cut short.
const UNFINISHED: &str = "kubectl-mas-unfinished.txt";
/// The start and the end of a temporary file's name. No tool takes such a file for a manifest.
const PREFIX: &str = ".kubectl-mas-";
const SUFFIX: &str = ".tmp";

/// Fails if an earlier run has replaced only some files. Its overlays may have lost settings that no comparison can find.
pub(super) fn ensure_finished(directories: &BTreeSet<&Path>) -> Result<()> {
    let mut lists = directories.iter().map(|directory| directory.join(UNFINISHED));
    match lists.find(|list| list.exists()) {
        Some(list) => bail!(
            "an earlier run stopped, and may have replaced only some files: {}",
            start_over(&list)
        ),
        None => Ok(()),
    }
}

fn start_over(list: &Path) -> String {
    format!(
        "restore the files that {} lists from git, delete that list, and run the command again",
        shown(list)
    )
}

pub(super) fn edited(file: &Path) -> anyhow::Error {
    anyhow!(
        "no file was changed, because another program has changed {} meanwhile: run the command again",
        shown(file)
    )
}

fn unwritable(file: &Path, error: &io::Error) -> anyhow::Error {
    anyhow!(
        "no file was changed, because {} cannot be written: {error}",
        shown(file)
    )
}

/// A finished file that waits beside the one that it replaces.
struct Staged {
    file: PathBuf,
    new: TempPath,
    /// The former content, or `None` for a new file.
    old: Option<Vec<u8>>,
}

/// Writes all files or none. Each keeps its line endings. `originals` has the texts from which the new ones were made,
/// and `searched` the directories in which the next run calls [`ensure_finished`].
pub(super) fn replace(
    texts: &BTreeMap<PathBuf, String>,
    originals: &BTreeMap<PathBuf, String>,
    searched: &BTreeSet<&Path>,
    interrupt: &Interrupt,
) -> Result<()> {
    let mut staged = Vec::new();
    for (file, text) in texts {
        interrupt.check()?;
        staged.push(Staged::new(file, text).map_err(|error| unwritable(file, &error))?);
    }
    if let Some(file) = texts
        .keys()
        .find(|file| documents::read(file).ok().as_ref() != originals.get(*file))
    {
        return Err(edited(file));
    }
    interrupt.check()?;
    let directories: BTreeSet<_> = texts.keys().filter_map(|file| file.parent()).collect();
    if let Some(directory) = directories.intersection(searched).next().or(directories.first()) {
        rename_all(staged, &directory.join(UNFINISHED))?;
    }
    // A run that was killed has left its temporary files.
    for entry in directories.iter().flat_map(fs::read_dir).flatten().flatten() {
        let name = entry.file_name();
        if name
            .to_str()
            .is_some_and(|name| name.starts_with(PREFIX) && name.ends_with(SUFFIX))
        {
            drop(fs::remove_file(entry.path()));
        }
    }
    Ok(())
}

impl Staged {
    fn new(file: &Path, text: &str) -> io::Result<Self> {
        // A rename would replace a symbolic link, and not its target.
        let exists = file.symlink_metadata().is_ok();
        let file = if exists { file.canonicalize()? } else { file.to_owned() };
        let old = exists.then(|| fs::read(&file)).transpose()?;
        let has_crlf = old
            .as_ref()
            .is_some_and(|old| old.array_windows().any(|pair| pair == b"\r\n"));
        let text = text.replace('\n', if has_crlf { "\r\n" } else { "\n" });
        let new = write_beside(&file, text.as_bytes())?;
        Ok(Self { file, new, old })
    }
}

/// Renames the files into place. If one fails, it restores those before it.
fn rename_all(staged: Vec<Staged>, list: &Path) -> Result<()> {
    let existing = staged.iter().filter(|staged| staged.old.is_some());
    let names: String = existing
        .map(|staged| staged.file.display().to_string() + "\n")
        .collect();
    write(list, names.as_bytes()).map_err(|error| unwritable(list, &error))?;
    let mut replaced = Vec::new();
    let result = staged.into_iter().try_for_each(|Staged { file, new, old }| {
        match new.persist(&file) {
            Ok(()) => replaced.push((file, old)),
            Err(failed) => return Err((file, failed.error)),
        }
        Ok(())
    });
    if let Err((failed, error)) = &result {
        replaced.retain(|(file, old)| match old {
            Some(old) => write(file, old).is_err(),
            None => fs::remove_file(file).is_err(),
        });
        let names: Vec<_> = replaced.iter().map(|(file, _)| shown(file)).collect();
        ensure!(
            names.is_empty(),
            "only some files were replaced ({}), because {} cannot be written: {error}: {}",
            names.join(", "),
            shown(failed),
            start_over(list)
        );
    }
    let removed = fs::remove_file(list);
    result.map_err(|(file, error)| unwritable(&file, &error))?;
    removed.map_err(|error| {
        anyhow!(
            "all files were replaced, but {} remains: {error}: delete it",
            shown(list)
        )
    })
}

fn write(file: &Path, content: &[u8]) -> io::Result<()> {
    Ok(write_beside(file, content)?.persist(file)?)
}

/// Writes a temporary file that can take a file's place, with its mode and, if permitted, its owner and group.
fn write_beside(file: &Path, content: &[u8]) -> io::Result<TempPath> {
    let directory = file.parent().unwrap_or(file);
    let mut builder = tempfile::Builder::new();
    builder.prefix(PREFIX).suffix(SUFFIX);
    let mut new;
    if let Ok(metadata) = file.metadata() {
        // A rename needs no permission for the file itself.
        if metadata.permissions().readonly() {
            return Err(io::Error::other("it is read-only"));
        }
        File::options().write(true).open(file)?;
        new = builder.tempfile_in(directory)?;
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt, fchown};
            drop(fchown(&new, None, Some(metadata.gid())));
            drop(fchown(&new, Some(metadata.uid()), None));
        }
        new.as_file().set_permissions(metadata.permissions())?;
    } else {
        // This gives it the usual mode of a new file.
        new = builder.make_in(directory, |path| File::create_new(path))?;
    }
    new.as_file_mut().write_all(content)?;
    // Some file systems report a full disk only now.
    new.as_file().sync_all()?;
    Ok(new.into_temp_path())
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Stages the files `a` and `c`, which exist, and the new file `b`. The rename of `c` will fail.
    fn staged_with_a_failing_rename(directory: &Path) -> Vec<Staged> {
        fs::write(directory.join("a"), "old").unwrap();
        fs::write(directory.join("c"), "old").unwrap();
        let staged = ["a", "b", "c"].map(|name| Staged::new(&directory.join(name), "new").unwrap());
        fs::remove_file(&staged[2].new).unwrap();
        staged.into()
    }

    fn contents(directory: &Path) -> BTreeMap<String, String> {
        let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
        let read = |entry: fs::DirEntry| {
            let text = fs::read_to_string(entry.path()).unwrap();
            (entry.file_name().into_string().unwrap(), text)
        };
        entries.map(read).collect()
    }

    #[test]
    fn failed_rename_restores_the_files_before_it() {
        let directory = TempDir::new().unwrap();
        let staged = staged_with_a_failing_rename(directory.path());
        let error = rename_all(staged, &directory.path().join(UNFINISHED)).unwrap_err();
        assert!(error.to_string().starts_with("no file was changed"), "{error}");
        let expected = ["a", "c"].map(|name| (name.to_owned(), "old".to_owned()));
        assert_eq!(contents(directory.path()), expected.into());
    }

    #[test]
    fn file_that_cannot_be_restored_is_named_and_stops_the_next_run() {
        let directory = TempDir::new().unwrap();
        let directory = &*directory.path().canonicalize().unwrap();
        let staged = staged_with_a_failing_rename(directory);
        let mut permissions = staged[0].new.metadata().unwrap().permissions();
        permissions.set_readonly(true);
        fs::set_permissions(&staged[0].new, permissions).unwrap();
        let error = rename_all(staged, &directory.join(UNFINISHED)).unwrap_err();
        let [a, c] = ["a", "c"].map(|name| directory.join(name).display().to_string());
        let expected = format!("only some files were replaced ({})", shown(Path::new(&a)));
        assert!(error.to_string().starts_with(&expected), "{error}");
        let texts: Vec<_> = contents(directory).into_values().collect();
        assert_eq!(texts, ["new", "old", &format!("{a}\n{c}\n")]);
        assert!(ensure_finished(&[directory].into()).is_err());
    }
}
