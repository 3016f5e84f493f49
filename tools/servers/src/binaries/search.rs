//! Searches `KUBEBUILDER_ASSETS` and the PATH for a program in an acceptable version.

use std::env;
use std::fmt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::{Program, Versions};

/// A major and minor version. The patch level is ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    pub(super) major: u32,
    pub(super) minor: u32,
}

impl fmt::Display for Version {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.major, self.minor)
    }
}

/// The acceptable versions of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    /// Exactly this version.
    Only(Version),
    /// This version or a newer one.
    From(Version),
}

impl Wanted {
    pub(super) const fn only(major: u32, minor: u32) -> Self {
        Self::Only(Version { major, minor })
    }

    pub(super) const fn from(major: u32, minor: u32) -> Self {
        Self::From(Version { major, minor })
    }

    fn fits(self, found: Version) -> bool {
        match self {
            Self::Only(version) => found == version,
            Self::From(version) => found >= version,
        }
    }
}

impl fmt::Display for Wanted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Only(version) => write!(formatter, "{version}"),
            Self::From(version) => write!(formatter, "{version} or newer"),
        }
    }
}

pub(super) fn in_assets(program: Program, versions: Versions) -> Option<PathBuf> {
    usable(program, versions, &assets()?.join(program.name()))
}

/// Returns the path and version of a program in `KUBEBUILDER_ASSETS` that [`in_assets`] skips because of its version.
pub(super) fn unfit_in_assets(program: Program, versions: Versions) -> Option<(PathBuf, Version)> {
    let path = assets()?.join(program.name());
    let version = version_of(program, &path)?;
    (!program.wanted(versions).fits(version)).then_some((path, version))
}

/// Returns `KUBEBUILDER_ASSETS`, the directory that controller-runtime's `setup-envtest` fills.
fn assets() -> Option<PathBuf> {
    let directory = env::var_os("KUBEBUILDER_ASSETS").filter(|value| !value.is_empty())?;
    Some(directory.into())
}

pub(super) fn on_path(program: Program, versions: Versions) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).find_map(|directory| usable(program, versions, &directory.join(program.name())))
}

pub(super) fn usable(program: Program, versions: Versions, path: &Path) -> Option<PathBuf> {
    let metadata = path.metadata().ok()?;
    let executable = metadata.is_file() && metadata.permissions().mode() & 0o111 != 0;
    let fits = || version_of(program, path).is_some_and(|version| program.wanted(versions).fits(version));
    (executable && fits()).then(|| path.to_owned())
}

fn version_of(program: Program, path: &Path) -> Option<Version> {
    let arguments: &[&str] = match program {
        Program::Kubectl => &["version", "--client"],
        Program::Etcd
        | Program::KubeApiserver
        | Program::KubeControllerManager
        | Program::KubeScheduler
        | Program::Prometheus
        | Program::Promtool
        | Program::PromLabelProxy
        | Program::Kubelet
        | Program::KubeProxy
        | Program::Registry
        | Program::MetricsServer
        | Program::TestAdapter
        | Program::KedaOperator
        | Program::KedaAdapter
        | Program::PrometheusAdapter
        | Program::Flagger
        | Program::ArgoRollouts
        | Program::Thanos
        | Program::VictoriaMetrics => &["--version"],
        Program::Coredns => &["-version"],
        Program::KubeStateMetrics => &["version"],
    };
    let output = Command::new(path).args(arguments).stdin(Stdio::null()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    parse_version(&text).or_else(|| parse_version(&errors))
}

/// Parses the first `major.minor` in a text such as `v1.36.3`, `etcd Version: 3.6.8` or `prometheus, version 3.13.5`.
fn parse_version(text: &str) -> Option<Version> {
    let words = text.split(|character: char| !character.is_ascii_digit() && character != '.');
    words.filter_map(|word| word.split_once('.')).find_map(|(major, rest)| {
        let minor = rest.split('.').next()?;
        Some(Version {
            major: major.parse().ok()?,
            minor: minor.parse().ok()?,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_parsed_from_each_programs_output() {
        let read = |text| parse_version(text).map(|version| (version.major, version.minor));
        assert_eq!(read("Kubernetes v1.36.3\n"), Some((1, 36)));
        assert_eq!(
            read("etcd Version: 3.6.8\nGit SHA: Not provided\nGo Version: go1.26.8\n"),
            Some((3, 6))
        );
        assert_eq!(
            read("prometheus, version 3.13.5 (branch: , revision: unknown)\n  go version: go1.26.8"),
            Some((3, 13))
        );
        assert_eq!(
            read("Client Version: v1.31.0\nKustomize Version: v5.4.2"),
            Some((1, 31))
        );
        assert_eq!(read("devel"), None);
    }

    #[test]
    fn minimum_version_accepts_a_newer_minor_and_rejects_an_older_major() {
        let wanted = Program::Prometheus.wanted(Versions::Tested);
        assert!(wanted.fits(Version { major: 3, minor: 13 }));
        assert!(!wanted.fits(Version { major: 2, minor: 42 }));
    }

    #[test]
    fn tested_versions_allow_one_kubernetes_minor_while_supported_versions_allow_a_range() {
        let fits = |versions, minor| {
            Program::KubeApiserver
                .wanted(versions)
                .fits(Version { major: 1, minor })
        };
        assert_eq!(
            [35, 36, 37].map(|minor| fits(Versions::Tested, minor)),
            [false, true, false]
        );
        assert_eq!(
            [29, 30, 37].map(|minor| fits(Versions::Supported, minor)),
            [false, true, true]
        );
    }
}
