//! The environment of child processes, which excludes the user's clusters, proxies and settings.
//!
//! Programs that download or compile are the exception, because they need the user's proxy and mirrors.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{self, Path, PathBuf};

use tokio::process::Command;

use crate::cache;

/// The only variables that a child inherits. Any other could be a setting of the operator, etcd, kubectl or Helm.
const INHERITED: [&str; 7] = [
    "PATH",
    "LD_LIBRARY_PATH",
    "LANG",
    "LC_ALL",
    "TMPDIR",
    "USER",
    "RUST_BACKTRACE",
];

/// Returns a command with a clean environment. `home` replaces the user's home directory, which has their kubeconfig
/// and kuberc.
pub fn clean_command(program: impl AsRef<OsStr>, home: impl AsRef<Path>) -> Command {
    let inherited = INHERITED.iter().filter_map(|name| Some((name, env::var_os(name)?)));
    let mut command = Command::new(program);
    command.env_clear().envs(inherited).env("HOME", home.as_ref());
    // curl finds the user's .curlrc even with another HOME, and that file may name a proxy.
    command.env("no_proxy", "*");
    command
}

/// Returns a clean command for kubectl or Helm, or for a program that calls them. They exit soon, and would spend half
/// of their time on garbage collection. Benchmarks must not use it.
pub fn tool_command(program: impl AsRef<OsStr>, home: impl AsRef<Path>) -> Command {
    let mut command = clean_command(program, home);
    command.env("GOGC", "800");
    command
}

/// Returns a PATH in which these programs come before any of the same name.
pub fn path_with(programs: &[PathBuf]) -> OsString {
    let mut path = OsString::new();
    for directory in programs.iter().filter_map(|program| program.parent()) {
        path.push(path::absolute(directory).expect("the working directory exists"));
        path.push(":");
    }
    path.push(env::var_os("PATH").unwrap_or_default());
    path
}

/// Returns the Helm of `make tool-helm`. The one on the PATH may be a wrapper that uses the user's own cluster.
pub fn helm() -> PathBuf {
    let helm = cache::directory().unwrap_or_default().join("tools/bin/helm");
    assert!(
        helm.is_file(),
        "{} is missing: install micromamba and run `make tool-helm`, or copy Helm's binary there",
        helm.display()
    );
    helm
}
