//! The packages of conda-forge, Debian and Ubuntu that contain prebuilt programs.

use std::path::{Path, PathBuf};

use super::{Program, Versions};
use crate::cache::{self, print_progress};
use crate::packages::{Manager, PackageError};

/// Packages that are unpacked together, in whichever version the package manager offers.
pub(super) struct Bundle {
    /// The name of the bundle's cache folder.
    name: &'static str,
    pub(super) manager: Manager,
    packages: &'static [&'static str],
}

const KUBERNETES: Bundle = Bundle {
    name: "conda-kubernetes",
    manager: Manager::Conda,
    // The tests assert messages of the API server, and those of later versions are unknown.
    packages: &["kubernetes-server>=1.30,<1.37", "kubernetes-client>=1.30,<1.37"],
};

const APT_ETCD: Bundle = Bundle {
    name: "apt-etcd",
    manager: Manager::Apt,
    packages: &["etcd-server"],
};

const CONDA_ETCD: Bundle = Bundle {
    name: "conda-etcd",
    manager: Manager::Conda,
    packages: &["etcd>=3.4.16"],
};

const APT_PROMETHEUS: Bundle = Bundle {
    name: "apt-prometheus",
    manager: Manager::Apt,
    packages: &["prometheus"],
};

/// A separate package in the releases after Debian 12.
const APT_PROMTOOL: Bundle = Bundle {
    name: "apt-promtool",
    manager: Manager::Apt,
    packages: &["promtool"],
};

const CONDA_PROMETHEUS: Bundle = Bundle {
    name: "conda-prometheus",
    manager: Manager::Conda,
    packages: &["prometheus>=2.42"],
};

const COREDNS: Bundle = Bundle {
    name: "conda-coredns",
    manager: Manager::Conda,
    packages: &["coredns>=1.8"],
};

impl Bundle {
    /// Returns the bundles that may contain an acceptable version of `program`.
    pub(super) const fn containing(program: Program, versions: Versions) -> &'static [Self] {
        use Program::{KubeApiserver, KubeControllerManager, KubeScheduler, Kubectl};
        use Versions::Supported;
        match (program, versions) {
            (KubeApiserver | KubeControllerManager | KubeScheduler | Kubectl, Supported) => &[KUBERNETES],
            (Program::Etcd, Supported) => &[APT_ETCD, CONDA_ETCD],
            (Program::Prometheus, Supported) => &[APT_PROMETHEUS, CONDA_PROMETHEUS],
            (Program::Promtool, Supported) => &[APT_PROMETHEUS, APT_PROMTOOL, CONDA_PROMETHEUS],
            (Program::Coredns, _) => &[COREDNS],
            _ => &[],
        }
    }

    /// Returns the directory of the bundle's programs, if it has been unpacked.
    pub(super) fn cached(&self, cache: &Path) -> Option<PathBuf> {
        let root = cache::filled(&self.folder(cache))?;
        Some(match self.manager {
            Manager::Apt => root.join("usr/bin"),
            Manager::Conda => root.join("bin"),
        })
    }

    pub(super) fn unpack(&self, cache: &Path) -> Result<(), PackageError> {
        let client = self.manager.client()?;
        cache::fill_once(&self.folder(cache), |root| {
            let packages = self.packages.join(" and ");
            print_progress(&format!("getting {packages} with {client} (first time only) ..."));
            self.manager.unpack(self.packages, root)
        })?;
        Ok(())
    }

    fn folder(&self, cache: &Path) -> PathBuf {
        cache.join("tools").join(self.name)
    }
}
