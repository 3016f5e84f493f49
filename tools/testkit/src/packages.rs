//! Unpacks Debian or conda-forge packages into a private folder, without installing them and without root.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cache;

/// The reason why a package could not be unpacked.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PackageError {
    /// A file could not be written.
    #[error("failed to unpack a package")]
    File(#[from] io::Error),
    /// The package manager is missing, or failed.
    #[error("{program} failed: {stderr}")]
    Program {
        /// The name of the program that failed.
        program: String,
        /// The last line of its error output.
        stderr: String,
    },
}

/// A package manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Manager {
    /// apt on Debian or Ubuntu. It fetches packages from this machine's sources, without their dependencies.
    Apt,
    /// A conda-forge client, given by its program name. It takes packages such as `kubernetes-server=1.34.3`.
    Conda(&'static str),
}

impl Manager {
    /// Returns apt if it is installed.
    pub(crate) fn debian() -> Option<Self> {
        is_installed("apt-get").then_some(Self::Apt)
    }

    /// Returns the first conda-forge client that is installed.
    pub(crate) fn conda_forge() -> Option<Self> {
        let known = ["micromamba", "mamba", "conda"];
        known.into_iter().find(|name| is_installed(name)).map(Self::Conda)
    }

    /// Unpacks the packages into the new folder `root`.
    pub(crate) fn unpack(self, packages: &[&str], root: &Path) -> Result<(), PackageError> {
        match self {
            Self::Apt => unpack_debian(packages, root),
            Self::Conda(name) => run(Command::new(name)
                .args([
                    "create",
                    "--yes",
                    "--quiet",
                    "--override-channels",
                    "--channel=conda-forge",
                ])
                .arg("--prefix")
                .arg(root)
                .args(packages)),
        }
    }
}

/// Returns the named folder of the cache, which `fill` creates on first use.
pub(crate) fn cached(
    name: &str,
    fill: impl FnOnce(&Path) -> Result<(), PackageError>,
) -> Result<PathBuf, PackageError> {
    let cache = cache::directory().ok_or_else(|| io::Error::other("HOME is not set"))?;
    cache::fill_once(&cache.join("tools").join(name), fill)
}

/// Unpacks packages of conda-forge into the new folder `root`.
pub(crate) fn conda(packages: &[&str], root: &Path) -> Result<(), PackageError> {
    Manager::conda_forge()
        .unwrap_or(Manager::Conda("micromamba"))
        .unpack(packages, root)
}

/// Returns the value of `JAVA_HOME` for the cached Java.
pub(crate) fn java_home() -> Result<PathBuf, PackageError> {
    Ok(cached("openjdk-25", |root| conda(&["openjdk=25"], root))?.join("lib/jvm"))
}

fn is_installed(program: &str) -> bool {
    run(Command::new(program).arg("--version")).is_ok()
}

fn unpack_debian(packages: &[&str], root: &Path) -> Result<(), PackageError> {
    let scratch = tempfile::tempdir()?;
    // Use private package lists, because the system's may be stale or missing, and only root can update them.
    let lists = scratch.path().join("lists");
    fs::create_dir(&lists)?;
    let apt = || {
        let mut apt = Command::new("apt-get");
        apt.current_dir(scratch.path())
            .arg(format!("--option=Dir::State::Lists={}", lists.display()))
            .arg(format!(
                "--option=Dir::Cache={}",
                scratch.path().join("cache").display()
            ))
            // When run as root, apt would otherwise download as `_apt`, which cannot write here.
            .arg("--option=APT::Sandbox::User=root");
        apt
    };
    run(apt().arg("update"))?;
    run(apt().arg("download").args(packages))?;
    for entry in fs::read_dir(scratch.path())? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "deb") {
            run(Command::new("dpkg").arg("--extract").arg(path).arg(root))?;
        }
    }
    Ok(())
}

pub(crate) fn run(command: &mut Command) -> Result<(), PackageError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.stdin(Stdio::null()).output();
    let stderr = match output {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr)
            .trim_end()
            .lines()
            .last()
            .unwrap_or_default()
            .to_owned(),
        Err(error) => error.to_string(),
    };
    Err(PackageError::Program { program, stderr })
}
