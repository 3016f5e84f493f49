//! The sources of a program that is not installed, and their order of preference.

use std::path::{Path, PathBuf};

use super::build::GoBuild;
use super::prebuilt::Bundle;
use super::release::Release;
use super::{Program, Versions, search};
use crate::packages::{Manager, PackageError};

/// One way to get a program into the cache.
pub(super) enum Source {
    Package(&'static Bundle),
    Release(Release),
    Go(GoBuild),
}

impl Source {
    /// Returns the sources of `program`, the preferred one first.
    pub(super) fn all(program: Program, versions: Versions) -> Vec<Self> {
        let bundles = Bundle::containing(program, versions);
        let mut sources: Vec<_> = bundles.iter().map(Self::Package).collect();
        sources.extend(Release::new(program).map(Self::Release));
        sources.push(Self::Go(GoBuild::new(program)));
        sources
    }

    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Package(bundle) => match bundle.manager {
                Manager::Apt => "apt",
                Manager::Conda => "conda-forge",
            },
            Self::Release(_) => "download",
            Self::Go(_) => "build with Go 1.27 or newer",
        }
    }

    /// Returns the path of `program` if the cache has an acceptable version from this source.
    pub(super) fn cached(&self, program: Program, versions: Versions, cache: &Path) -> Option<PathBuf> {
        match self {
            Self::Package(bundle) => search::usable(program, versions, &bundle.cached(cache)?.join(program.name())),
            Self::Release(release) => search::usable(program, versions, &release.cached(cache)?.join(program.name())),
            // Some of these programs cannot report their version.
            Self::Go(build) => Some(build.cached(cache)).filter(|path| path.is_file()),
        }
    }

    pub(super) fn fetch(&self, cache: &Path) -> Result<(), PackageError> {
        match self {
            Self::Package(bundle) => bundle.unpack(cache),
            Self::Release(release) => release.download(cache),
            Self::Go(build) => build.build(cache),
        }
    }
}
