//! Obtains prebuilt programs from conda-forge or Debian, if that package manager is installed.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::{Program, Versions, search};
use crate::cache::{self, print_progress};
use crate::packages::Manager;

/// Packages that are unpacked together.
struct Bundle {
    /// The name of the bundle's cache folder.
    name: &'static str,
    /// A function that returns the bundle's package manager, if it is installed.
    manager: fn() -> Option<Manager>,
    packages: &'static [&'static str],
    /// The directory of the binaries, relative to the unpacked root.
    programs: &'static str,
}

static KUBERNETES: Bundle = Bundle {
    name: "kubernetes-1.34.3",
    manager: Manager::conda_forge,
    packages: &["kubernetes-server=1.34.3", "kubernetes-client=1.34.3"],
    programs: "bin",
};

/// Debian 12's Prometheus. Any revision is accepted, because a new revision removes the previous one from the mirrors.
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
    /// Returns the bundle that contains an acceptable version of `program`, if any.
    fn containing(program: Program, versions: Versions) -> Option<&'static Self> {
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
        /// The bundles that failed to unpack in this process. They are not retried for the next program.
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
            print_progress(&format!("unpacking {packages} (first time only, a few seconds) ..."));
            manager.unpack(self.packages, root)
        });
        if let Err(error) = &unpacked {
            print_progress(&format!("failed to get prebuilt {packages}: {error}"));
            failed.insert(self.name);
        }
        unpacked.ok()
    }
}

/// Returns the path of a prebuilt `program`, unpacking it into the cache if necessary. Returns `None` if no installed
/// package manager provides it.
pub(super) fn locate(program: Program, versions: Versions, cache: &Path) -> Option<PathBuf> {
    let bundle = Bundle::containing(program, versions)?;
    let path = bundle.unpacked(cache)?.join(bundle.programs).join(program.name());
    search::usable(program, versions, &path)
}
