//! Answers: which programs does a package manager of this machine have ready built?

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::{Program, Versions, search};
use crate::cache::{self, tell};
use crate::packages::Manager;

/// Packages that are unpacked together.
struct Bundle {
    /// Of its folder.
    name: &'static str,
    /// Who has it, if that package manager is there.
    manager: fn() -> Option<Manager>,
    packages: &'static [&'static str],
    /// Where its programs are.
    programs: &'static str,
}

static KUBERNETES: Bundle = Bundle {
    name: "kubernetes-1.34.3",
    manager: Manager::conda_forge,
    packages: &["kubernetes-server=1.34.3", "kubernetes-client=1.34.3"],
    programs: "bin",
};

/// That of Debian 12, in any revision: a repair of the package takes the one before it off the mirrors.
static PROMETHEUS: Bundle = Bundle {
    name: "prometheus-2.42.0",
    manager: Manager::debian,
    packages: &["prometheus=2.42.0+*"],
    programs: "usr/bin",
};

static COREDNS: Bundle = Bundle {
    name: "coredns-1.8.4",
    manager: Manager::conda_forge,
    packages: &["coredns=1.8.4"],
    programs: "bin",
};

impl Bundle {
    /// The one that has such a version of the program.
    fn of(program: Program, versions: Versions) -> Option<&'static Self> {
        match (program, versions) {
            (
                Program::KubeApiserver | Program::KubeControllerManager | Program::KubeScheduler | Program::Kubectl,
                Versions::Supported,
            ) => Some(&KUBERNETES),
            (Program::Prometheus | Program::Promtool, Versions::Supported) => Some(&PROMETHEUS),
            (Program::Coredns, _) => Some(&COREDNS),
            _ => None,
        }
    }

    fn unpacked(&self, cache: &Path) -> Option<PathBuf> {
        /// What failed once in this process is not tried again for the next program.
        static FAILED: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

        let folder = cache.join("tools").join(self.name);
        if let Some(root) = cache::filled(&folder) {
            return Some(root);
        }
        let mut failed = FAILED.lock().unwrap_or_else(PoisonError::into_inner);
        if failed.contains(self.name) {
            return None;
        }
        let manager = (self.manager)()?;
        let packages = self.packages.join(" and ");
        let unpacked = cache::fill_once(&folder, |root| {
            tell(&format!("unpacking {packages} (first time only, some seconds) ..."));
            manager.unpack(self.packages, root)
        });
        if let Err(error) = &unpacked {
            tell(&format!("{packages} cannot be had ready built: {error}"));
            failed.insert(self.name);
        }
        unpacked.ok()
    }
}

/// From the cache, or unpacked into it. `None` if no package manager of this machine has it.
pub(super) fn locate(program: Program, versions: Versions, cache: &Path) -> Option<PathBuf> {
    let bundle = Bundle::of(program, versions)?;
    let path = bundle.unpacked(cache)?.join(bundle.programs).join(program.name());
    search::usable(program, versions, &path)
}
