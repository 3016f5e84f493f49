//! Tests that programs are found if installed, built once if not, and otherwise reported as missing in one line.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use autoscaler_testkit::binaries::Program;
use tempfile::TempDir;

/// A fake machine that has only a PATH directory and a cache directory.
struct Machine {
    path: TempDir,
    cache: TempDir,
}

impl Machine {
    fn new() -> Self {
        Self {
            path: TempDir::new().unwrap(),
            cache: TempDir::new().unwrap(),
        }
    }

    /// Installs a fake Go compiler that records each call and finishes immediately.
    fn with_go(self) -> Self {
        let calls = self.cache.path().join("calls");
        let script = r#"while [ "$1" != -o ]; do shift; done; echo binary >"$2"; echo "$3" >>"#;
        program(&self.path, "go", &format!("{script}{}", calls.display()));
        self
    }

    fn calls(&self) -> Vec<String> {
        let text = fs::read_to_string(self.cache.path().join("calls")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    fn command(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_testkit"));
        command
            .arg("binaries")
            .env_clear()
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
            .env("PATH", self.path.path())
            .env("METRICAUTOSCALER_CACHE", self.cache.path());
        command
    }
}

fn program(directory: &TempDir, name: &str, script: &str) {
    let path = directory.path().join(name);
    fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

fn lines(bytes: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect()
}

/// Returns the first output line, which has the path of `etcd`.
fn etcd(output: &Output) -> String {
    lines(&output.stdout).first().cloned().unwrap_or_default()
}

fn named(name: &str, directory: &Path) -> String {
    format!("{name} {}", directory.join(name).display())
}

#[test]
fn error_names_the_missing_program_and_the_remedies_if_go_is_not_installed() {
    let output = Machine::new().command().output().unwrap();
    let expected = "Error: etcd 3.5 or newer is missing: install Go >= 1.26.4 to have it built, put it on the PATH, \
                    or set KUBEBUILDER_ASSETS to a directory that contains it";
    assert_eq!(lines(&output.stderr), [expected]);
    assert!(!output.status.success());
}

#[test]
fn program_in_kubebuilder_assets_is_preferred_to_one_on_the_path_unless_too_old() {
    let (machine, assets) = (Machine::new(), TempDir::new().unwrap());
    program(&machine.path, "etcd", "echo etcd Version: 3.6.8");
    assert_eq!(
        etcd(&machine.command().output().unwrap()),
        named("etcd", machine.path.path())
    );
    program(&assets, "etcd", "echo etcd Version: 3.5.21");
    let mut command = machine.command();
    command.env("KUBEBUILDER_ASSETS", assets.path());
    assert_eq!(etcd(&command.output().unwrap()), named("etcd", assets.path()));
    program(&assets, "etcd", "echo etcd Version: 3.4.23");
    assert_eq!(etcd(&command.output().unwrap()), named("etcd", machine.path.path()));
}

/// The test uses Kubernetes 1.34, because a current envtest installs that version.
#[test]
fn untested_kubernetes_version_in_kubebuilder_assets_is_skipped_with_a_warning() {
    let (machine, assets) = (Machine::new().with_go(), TempDir::new().unwrap());
    program(&assets, "etcd", "echo etcd Version: 3.6.4");
    program(&assets, "kube-apiserver", "echo Kubernetes v1.34.1");
    let mut command = machine.command();
    let output = command.env("KUBEBUILDER_ASSETS", assets.path()).output().unwrap();
    let warning = "kube-apiserver: its version is 1.34, but 1.36 is required";
    assert_eq!(
        lines(&output.stderr)[0],
        format!("skipping {}/{warning}", assets.path().display())
    );
    let found = lines(&output.stdout);
    assert_eq!(found[0], named("etcd", assets.path()));
    let cache = machine.cache.path().display();
    assert!(found[1].starts_with(&format!("kube-apiserver {cache}")), "{}", found[1]);
}

#[test]
fn each_program_is_built_only_once_even_if_several_processes_need_it() {
    let machine = Machine::new().with_go();
    let children = [(); 3].map(|()| machine.command().spawn().unwrap());
    for child in children {
        let output = child.wait_with_output().unwrap();
        assert!(output.status.success(), "{:?}", lines(&output.stderr));
        assert_eq!(lines(&output.stdout).len(), Program::PLANE.len());
    }
    let calls = machine.calls();
    assert_eq!(calls.len(), Program::PLANE.len(), "{calls:?}");
    assert!(calls.contains(&"k8s.io/kubernetes/cmd/kube-apiserver".to_owned()));

    let again = machine.command().output().unwrap();
    assert!(again.status.success());
    assert_eq!(lines(&again.stderr), Vec::<String>::new());
    assert_eq!(machine.calls().len(), Program::PLANE.len());
}

#[test]
fn failed_build_reports_the_compiler_output_and_caches_nothing() {
    let machine = Machine::new();
    program(
        &machine.path,
        "go",
        "echo go: downloading x v1 >&2; echo package y is not in std >&2; exit 1",
    );
    let output = machine.command().output().unwrap();
    let stderr = lines(&output.stderr);
    assert_eq!(
        stderr[0],
        "building etcd v3.6.8 from Go modules (first time only, about a minute) ..."
    );
    assert_eq!(
        stderr[1],
        "Error: failed to build etcd from Go modules (exit status: 1): package y is not in std"
    );
    program(&machine.path, "etcd", "echo etcd Version: 3.6.8");
    assert_eq!(
        etcd(&machine.command().output().unwrap()),
        named("etcd", machine.path.path())
    );
}
