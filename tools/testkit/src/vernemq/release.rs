//! Prepares a real VerneMQ release to run in place of the simulator.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::packages::{PackageError, run};
use crate::scratch::Scratch;

/// A release that the user has supplied.
#[derive(Debug)]
pub struct Release(Scratch);

impl Release {
    /// Prepares the release in this directory, which is only read.
    pub fn open(directory: &Path) -> Result<Self, PackageError> {
        let release = Self(Scratch::new("testkit-vernemq-release-")?);
        let here = release.0.path();
        symlink(directory.canonicalize()?, here.join("release"))?;
        fs::write(release.program(), include_str!("../../tools/vernemq/node.sh"))?;
        fs::set_permissions(release.program(), fs::Permissions::from_mode(0o755))?;
        fs::write(
            here.join("pod_epmd.erl"),
            include_str!("../../tools/rabbitmq/pod_epmd.erl"),
        )?;
        // A release has a compiler, but no script that starts it.
        let compile = "export ROOTDIR=$PWD/release BINDIR=$(echo $PWD/release/erts-*/bin) EMU=beam PROGNAME=erl; \
            $BINDIR/erlexec -boot release/bin/no_dot_erlang -pa release/lib/compiler-*/ebin -noinput \
            -eval '{ok, _} = compile:file(pod_epmd), halt().'";
        run(Command::new("sh").args(["-c", compile]).current_dir(here))?;
        Ok(release)
    }

    /// Returns the program that runs a broker. It takes the flags of `vernemq-double`.
    pub fn program(&self) -> PathBuf {
        self.0.path().join("node.sh")
    }

    /// Runs `vmq-admin` against a broker, whose host name is in the directory `hosts`.
    pub async fn admin(&self, broker: &str, hosts: &Path, words: &str) -> Result<(), String> {
        let home = tempfile::tempdir().map_err(|error| error.to_string())?;
        let mut admin = tokio::process::Command::new(self.program());
        admin.args([
            "admin",
            &format!("--name={broker}"),
            &format!("--data-directory={}", home.path().display()),
        ]);
        let output = admin.args(words.split(' ')).env("HOSTS", hosts).output().await;
        let output = output.map_err(|error| error.to_string())?;
        output.status.success().then_some(()).ok_or(format!("{output:?}"))
    }
}
