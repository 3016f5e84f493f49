//! Unpacks Debian or conda-forge packages into a private folder, without installing them and without root.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cache;

/// The reason why a package, a release or a build did not get into the cache.
#[derive(Debug, thiserror::Error)]
pub enum PackageError {
    /// A file could not be written.
    #[error("failed to write to the cache: {0}")]
    File(#[from] io::Error),
    /// The package manager or compiler is missing.
    #[error("{0} is not installed")]
    NotInstalled(&'static str),
    /// The host of a download does not respond.
    #[error("{host} cannot be reached: {cause}")]
    Unreachable {
        /// The URL of the host.
        host: String,
        /// The error of the first request.
        cause: String,
    },
    /// A download differs from the published file.
    #[error("the SHA-256 of {file} is not in {checksums}")]
    Checksum {
        /// The URL of the download.
        file: String,
        /// The URL of the published checksums.
        checksums: String,
    },
    /// A program failed.
    #[error("{program} failed: {stderr}")]
    Program {
        /// The name of the program that failed.
        program: String,
        /// The end of its error output.
        stderr: String,
    },
}

/// A package manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Manager {
    /// apt on Debian or Ubuntu. It fetches packages from this machine's sources, without their dependencies.
    Apt,
    /// A conda-forge client. It takes packages such as `kubernetes-server=1.34.3`.
    Conda,
}

impl Manager {
    /// Returns the name of the first client that is installed.
    pub(crate) fn client(self) -> Result<&'static str, PackageError> {
        let known: &[&str] = match self {
            Self::Apt => &["apt-get"],
            Self::Conda => &["micromamba", "mamba", "conda"],
        };
        let installed = known.iter().copied().find(|name| is_installed(name));
        installed.ok_or(PackageError::NotInstalled(known[0]))
    }

    /// Unpacks the packages into the new folder `root`.
    pub fn unpack(self, packages: &[&str], root: &Path) -> Result<(), PackageError> {
        match self {
            Self::Apt => unpack_debian(packages, root),
            Self::Conda => run(Command::new(self.client()?)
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
pub fn cached(name: &str, fill: impl FnOnce(&Path) -> Result<(), PackageError>) -> Result<PathBuf, PackageError> {
    let cache = cache::directory().ok_or_else(|| io::Error::other("HOME is not set"))?;
    cache::fill_once(&cache.join("tools").join(name), fill)
}

/// Unpacks packages of conda-forge into the new folder `root`.
pub fn conda(packages: &[&str], root: &Path) -> Result<(), PackageError> {
    Manager::Conda.unpack(packages, root)
}

/// Returns the value of `JAVA_HOME` for the cached Java.
pub fn java_home() -> Result<PathBuf, PackageError> {
    Ok(cached("openjdk-25", |root| conda(&["openjdk=25"], root))?.join("lib/jvm"))
}

fn is_installed(program: &str) -> bool {
    run(Command::new(program).arg("--version")).is_ok()
}

fn unpack_debian(packages: &[&str], root: &Path) -> Result<(), PackageError> {
    let scratch = std::path::absolute(root)?.join("apt");
    // Use private package lists, because the system's may be stale or missing, and only root can update them.
    let lists = scratch.join("lists");
    fs::create_dir_all(&lists)?;
    let apt = || {
        let mut apt = Command::new("apt-get");
        apt.current_dir(&scratch)
            .arg(format!("--option=Dir::State::Lists={}", lists.display()))
            .arg(format!("--option=Dir::Cache={}", scratch.join("cache").display()))
            // When run as root, apt would otherwise download as `_apt`, which cannot write here.
            .arg("--option=APT::Sandbox::User=root");
        apt
    };
    run(apt().arg("update"))?;
    run(apt().arg("download").args(packages))?;
    for entry in fs::read_dir(&scratch)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "deb") {
            run(Command::new("dpkg").arg("--extract").arg(path).arg(root))?;
        }
    }
    Ok(fs::remove_dir_all(scratch)?)
}

/// Runs a command to its end.
pub fn run(command: &mut Command) -> Result<(), PackageError> {
    output(command)?;
    Ok(())
}

/// Runs a command to its end, and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String, PackageError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.stdin(Stdio::null()).output();
    let stderr = match output {
        Ok(output) if output.status.success() => return Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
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
