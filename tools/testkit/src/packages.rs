//! Answers: how does one get what a package has, without installing it? It is unpacked into a folder of ours; no rights are needed.

use std::fs;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

/// Why a package was not unpacked.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PackageError {
    /// A file could not be written.
    #[error("failed to unpack a package")]
    File(#[from] io::Error),
    /// The package manager is missing, or failed.
    #[error("{program} failed: {said}")]
    Program {
        /// Which.
        program: String,
        /// The end of what it said.
        said: String,
    },
}

/// Who gives what is asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Manager {
    /// Of Debian and Ubuntu: packages as this machine's sources have them, without what they depend on.
    Apt,
    /// Of conda-forge, by the name of the program: packages such as `kubernetes-server=1.34.3`.
    Conda(&'static str),
}

impl Manager {
    /// That of Debian, if it is there.
    pub(crate) fn debian() -> Option<Self> {
        is_installed("apt-get").then_some(Self::Apt)
    }

    /// Whichever of conda-forge's is there.
    pub(crate) fn conda_forge() -> Option<Self> {
        let known = ["micromamba", "mamba", "conda"];
        known.into_iter().find(|name| is_installed(name)).map(Self::Conda)
    }

    /// Makes the folder `root`, with what is in the packages.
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

fn is_installed(program: &str) -> bool {
    run(Command::new(program).arg("--version")).is_ok()
}

fn unpack_debian(packages: &[&str], root: &Path) -> Result<(), PackageError> {
    let scratch = tempfile::tempdir()?;
    // Lists of our own: those of the machine may be old or missing, and only root could renew them.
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
            // Root would download as somebody who cannot write here.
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
    let said = match output {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr)
            .trim_end()
            .lines()
            .last()
            .unwrap_or_default()
            .to_owned(),
        Err(error) => error.to_string(),
    };
    Err(PackageError::Program { program, said })
}
