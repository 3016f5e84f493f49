//! Downloads the official release of a program, in the version that the Go build pins, and verifies its checksum.
//!
//! With `TESTKIT_MIRROR=URL`, the file `https://HOST/PATH` is downloaded from `URL/HOST/PATH`.

use std::collections::BTreeMap;
use std::env;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use super::Program;
use super::build::GoBuild;
use crate::cache::{self, print_progress};
use crate::packages::{PackageError, output, run};

const ARCHIVE: &str = ".tar.gz";

/// One file of a release: a program, or an archive with a directory of programs.
pub(super) struct Release {
    program: Program,
    /// The file's URL, without the scheme.
    file: String,
    /// The URL of a text that contains the file's SHA-256, without the scheme.
    checksums: String,
}

impl Release {
    /// Returns the release of a program of the control plane for this machine, if there is one.
    pub(super) fn new(program: Program) -> Option<Self> {
        let architecture = match (env::consts::OS, env::consts::ARCH) {
            ("linux", "x86_64") => "amd64",
            ("linux", "aarch64") => "arm64",
            _ => return None,
        };
        let version = GoBuild::new(program).version;
        let asset =
            |repository: &str, name: &str| format!("github.com/{repository}/releases/download/{version}/{name}");
        let (file, checksums) = match program {
            Program::KubeApiserver | Program::KubeControllerManager | Program::KubeScheduler | Program::Kubectl => {
                let file = format!(
                    "dl.k8s.io/release/{version}/bin/linux/{architecture}/{}",
                    program.name()
                );
                (file.clone(), format!("{file}.sha256"))
            }
            Program::Etcd => (
                asset("etcd-io/etcd", &format!("etcd-{version}-linux-{architecture}{ARCHIVE}")),
                asset("etcd-io/etcd", "SHA256SUMS"),
            ),
            Program::Prometheus | Program::Promtool => {
                let number = version.trim_start_matches('v');
                let name = format!("prometheus-{number}.linux-{architecture}{ARCHIVE}");
                (
                    asset("prometheus/prometheus", &name),
                    asset("prometheus/prometheus", "sha256sums.txt"),
                )
            }
            _ => return None,
        };
        Some(Self {
            program,
            file,
            checksums,
        })
    }

    /// Returns the directory of the release's programs, if it has been downloaded.
    pub(super) fn cached(&self, cache: &Path) -> Option<PathBuf> {
        cache::filled(&self.folder(cache))
    }

    pub(super) fn download(&self, cache: &Path) -> Result<(), PackageError> {
        check_host(&self.file)?;
        cache::fill_once(&self.folder(cache), |root| self.download_into(root))?;
        Ok(())
    }

    fn download_into(&self, root: &Path) -> Result<(), PackageError> {
        let file = url(&self.file);
        let checksums = url(&self.checksums);
        print_progress(&format!("downloading {file} (first time only) ..."));
        let published = output(&mut curl(&checksums))?;
        fs::create_dir(root)?;
        let download = root.join("download");
        run(curl(&file).arg("--output").arg(&download))?;

        let printed = output(Command::new("sha256sum").arg("download").current_dir(root))?;
        if !printed.get(..64).is_some_and(|digest| published.contains(digest)) {
            fs::remove_file(&download)?;
            return Err(PackageError::Checksum { file, checksums });
        }

        if file.ends_with(ARCHIVE) {
            let extract = ["-xzf", "download", "--strip-components=1", "--no-same-owner"];
            run(Command::new("tar").args(extract).current_dir(root))?;
            fs::remove_file(&download)?;
        } else {
            fs::set_permissions(&download, Permissions::from_mode(0o755))?;
            fs::rename(&download, root.join(self.program.name()))?;
        }
        Ok(())
    }

    fn folder(&self, cache: &Path) -> PathBuf {
        cache.join("downloads").join(&self.file)
    }
}

/// Fails within seconds if the host of `location` accepts no connection. Checks each host only once.
fn check_host(location: &str) -> Result<(), PackageError> {
    static FAILURES: Mutex<BTreeMap<String, Option<String>>> = Mutex::new(BTreeMap::new());
    let host = url(location.split('/').next().unwrap_or_default());
    let mut failures = FAILURES.lock().unwrap_or_else(PoisonError::into_inner);
    let failure = failures.entry(host.clone()).or_insert_with(|| {
        let head = [
            "--silent",
            "--show-error",
            "--head",
            "--connect-timeout",
            "8",
            "--max-time",
            "60",
            "--url",
            &host,
        ];
        run(Command::new("curl").args(head))
            .err()
            .map(|error| error.to_string())
    });
    match failure.clone() {
        Some(cause) => Err(PackageError::Unreachable { host, cause }),
        None => Ok(()),
    }
}

fn url(location: &str) -> String {
    match env::var("TESTKIT_MIRROR") {
        Ok(mirror) if !mirror.is_empty() => format!("{}/{location}", mirror.trim_end_matches('/')),
        _ => format!("https://{location}"),
    }
}

fn curl(url: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["--fail", "--silent", "--show-error", "--location", "--retry", "2"])
        // Give up on a host that does not respond, and on a transfer that stalls.
        .args(["--connect-timeout", "10", "--speed-time", "60"])
        .args(["--url", url]);
    curl
}
