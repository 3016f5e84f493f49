//! Tests that programs are found if installed, obtained once if not, and otherwise reported with the causes.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use servers::binaries::Program;
use tempfile::TempDir;

/// A fake machine that has only a PATH directory, a cache directory, and a local server for its downloads.
struct Machine {
    path: TempDir,
    cache: TempDir,
    mirror: Mirror,
}

impl Machine {
    fn new() -> Self {
        Self {
            path: TempDir::new().unwrap(),
            cache: TempDir::new().unwrap(),
            mirror: Mirror::start(),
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

    /// Installs the real programs that a download needs.
    fn with_curl(self) -> Self {
        for name in ["curl", "gzip", "sha256sum", "tar"] {
            let found = shell(self.path.path(), &format!("command -v {name}"));
            symlink(found.trim(), self.path.path().join(name)).unwrap();
        }
        self
    }

    fn command(&self) -> Command {
        self.command_for("tests")
    }

    fn command_for(&self, purpose: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fetch-servers"));
        command
            .arg(purpose)
            .env_clear()
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
            .env("PATH", self.path.path())
            // The user's .curlrc may name a proxy.
            .env("no_proxy", "*")
            .env("TESTKIT_MIRROR", &self.mirror.url)
            .env("METRICAUTOSCALER_CACHE", self.cache.path());
        command
    }
}

/// Writes the releases in the layout and the checksum formats of their hosts. Each program only prints its version.
const RELEASES: &str = r#"
case $(uname -m) in x86_64) arch=amd64 ;; *) arch=arm64 ;; esac
program() { printf '#!/bin/sh\necho %s\n' "$2" >"$1"; }
enter() { mkdir -p "$top/$1"; cd "$top/$1"; }
archive() {
    name=$1 version=$2; shift 2; mkdir "$name"
    for each; do program "$name/$each" "$version"; chmod +x "$name/$each"; done
    tar -czf "$name.tar.gz" "$name"; sha256sum "$name.tar.gz"
}
top=$PWD
enter dl.k8s.io/release/v1.36.3/bin/linux/$arch
for each in kube-apiserver kube-controller-manager kube-scheduler kubectl; do
    program $each v1.36.3; sha256sum $each | head -c 64 >$each.sha256
done
enter github.com/etcd-io/etcd/releases/download/v3.6.8
archive etcd-v3.6.8-linux-$arch 3.6.8 etcd >SHA256SUMS
enter github.com/prometheus/prometheus/releases/download/v3.13.5
archive prometheus-3.13.5.linux-$arch 3.13.5 prometheus promtool >sha256sums.txt
"#;

/// An HTTP server with the [`RELEASES`].
struct Mirror {
    files: TempDir,
    url: String,
}

impl Mirror {
    fn start() -> Self {
        let files = TempDir::new().unwrap();
        shell(files.path(), RELEASES);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let root = files.path().to_owned();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let request: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
                let path = request[0].split(' ').nth(1).unwrap();
                let response = match fs::read(root.join(&path[1..])) {
                    Ok(body) => [b"HTTP/1.0 200 OK\r\n\r\n".to_vec(), body].concat(),
                    Err(_) => b"HTTP/1.0 404 Not Found\r\n\r\n".to_vec(),
                };
                stream.write_all(&response).unwrap();
            }
        });
        Self { files, url }
    }
}

fn shell(directory: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Writes a script from a child process. If this process opened the file, another test's fork could keep it busy.
fn program(directory: &TempDir, name: &str, script: &str) {
    shell(
        directory.path(),
        &format!("cat >{name} <<'END'\n#!/bin/sh\n{script}\nEND\nchmod +x {name}"),
    );
}

fn lines(bytes: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect()
}

/// Returns the output line that has the path of `etcd`.
fn etcd(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    lines(&output.stdout)
        .into_iter()
        .find(|line| line.starts_with("etcd "))
        .unwrap()
}

fn named(name: &str, directory: &Path) -> String {
    format!("{name} {}", directory.join(name).display())
}

#[test]
fn error_names_the_missing_program_and_each_sources_cause_and_stops_the_build() {
    let machine = Machine::new().with_curl();
    shell(machine.mirror.files.path(), "rm -r dl.k8s.io");
    let output = machine.command().args(["/bin/sleep", "infinity"]).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    let (_, causes) = stderr
        .split_once("error: kube-apiserver 1.30 or newer is missing")
        .unwrap();
    for part in [
        "micromamba is not installed",
        "404",
        "go is not installed",
        "KUBEBUILDER_ASSETS",
    ] {
        assert!(causes.contains(part), "{stderr}");
    }
    assert!(!output.status.success());
}

#[test]
fn result_is_that_of_the_build_if_all_programs_are_found() {
    let machine = Machine::new().with_go();
    let succeeds = |script| {
        machine
            .command()
            .args(["/bin/sh", "-c", script])
            .output()
            .unwrap()
            .status
            .success()
    };
    assert!(succeeds("exit 0"));
    assert!(!succeeds("exit 1"));
}

#[test]
fn releases_are_downloaded_once_and_the_cache_is_preferred_to_every_source() {
    let machine = Machine::new().with_curl();
    let first = machine.command().output().unwrap();
    assert!(etcd(&first).contains("/downloads/"));
    assert_eq!(lines(&first.stdout).len(), Program::PLANE.len());

    let machine = machine.with_go();
    program(&machine.path, "apt-get", "true");
    shell(machine.mirror.files.path(), "rm -r ./*");
    let again = machine.command().output().unwrap();
    assert_eq!(again.stdout, first.stdout);
    assert_eq!(lines(&again.stderr), [""; 0]);
}

#[test]
fn download_with_a_wrong_checksum_is_rejected_and_tried_again_by_the_next_run() {
    for file in ["kubectl", "etcd-*.tar.gz"] {
        let machine = Machine::new().with_curl();
        let files = machine.mirror.files.path();
        shell(files, &format!("echo >>$(find . -name '{file}')"));
        let output = machine.command().output().unwrap();
        assert!(!output.status.success());
        assert!(
            String::from_utf8_lossy(&output.stderr).contains("the SHA-256 of"),
            "{output:?}"
        );

        shell(files, &format!("rm -r ./*{RELEASES}"));
        assert!(machine.command().output().unwrap().status.success());
    }
}

#[test]
fn go_builds_nothing_that_can_be_downloaded() {
    for servers in ["prebuilt", "newest"] {
        let machine = Machine::new().with_curl().with_go();
        let output = machine.command().env("TESTKIT_SERVERS", servers).output().unwrap();
        assert!(etcd(&output).contains("/downloads/"));
        assert_eq!(machine.calls(), [""; 0]);
    }
}

#[test]
fn each_unreachable_host_is_asked_once_and_go_builds_its_programs() {
    let machine = Machine::new().with_go();
    let calls = machine.cache.path().join("calls");
    program(
        &machine.path,
        "curl",
        &format!("echo curl >>{}; exit 28", calls.display()),
    );
    assert!(machine.command().output().unwrap().status.success());
    let (requests, builds): (Vec<_>, Vec<_>) = machine.calls().into_iter().partition(|call| call == "curl");
    assert_eq!((requests.len(), builds.len()), (2, Program::PLANE.len()));
}

#[test]
fn etcd_3_4_is_accepted_unless_the_newest_servers_are_required() {
    let machine = Machine::new().with_curl();
    program(&machine.path, "etcd", "echo etcd Version: 3.4.23");
    for purpose in ["demo", "tests"] {
        assert_eq!(
            etcd(&machine.command_for(purpose).output().unwrap()),
            named("etcd", machine.path.path())
        );
    }
    let newest = machine.command().env("TESTKIT_SERVERS", "newest").output().unwrap();
    assert!(etcd(&newest).contains("/downloads/"));
}

#[test]
fn program_in_kubebuilder_assets_is_preferred_to_one_on_the_path_unless_too_old() {
    let (machine, assets) = (Machine::new().with_go(), TempDir::new().unwrap());
    program(&machine.path, "etcd", "echo etcd Version: 3.6.8");
    assert_eq!(
        etcd(&machine.command().output().unwrap()),
        named("etcd", machine.path.path())
    );
    program(&assets, "etcd", "echo etcd Version: 3.5.21");
    let mut command = machine.command();
    command.env("KUBEBUILDER_ASSETS", assets.path());
    assert_eq!(etcd(&command.output().unwrap()), named("etcd", assets.path()));
    program(&assets, "etcd", "echo etcd Version: 3.3.27");
    assert_eq!(etcd(&command.output().unwrap()), named("etcd", machine.path.path()));
}

#[test]
fn kubectl_on_the_path_is_never_run_even_if_no_source_has_one() {
    let machine = Machine::new().with_curl();
    let calls = machine.cache.path().join("calls");
    let wrapper = format!("echo kubectl >>{}; echo Client Version: v1.36.3", calls.display());
    program(&machine.path, "kubectl", &wrapper);
    shell(machine.mirror.files.path(), "rm $(find . -name kubectl)");
    let output = machine.command_for("demo").output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(stderr.contains("kubectl 1.30 or newer is missing"), "{stderr}");
    assert_eq!(machine.calls(), [""; 0]);
}

/// The test uses Kubernetes 1.34, because a current envtest installs that version.
#[test]
fn untested_kubernetes_version_in_kubebuilder_assets_is_skipped_with_a_warning() {
    let (machine, assets) = (Machine::new().with_go(), TempDir::new().unwrap());
    program(&assets, "etcd", "echo etcd Version: 3.6.4");
    program(&assets, "kube-apiserver", "echo Kubernetes v1.34.1");
    let mut command = machine.command();
    command.env("TESTKIT_SERVERS", "newest");
    let output = command.env("KUBEBUILDER_ASSETS", assets.path()).output().unwrap();
    let warning = "kube-apiserver: its version is 1.34, but 1.36 is required";
    assert_eq!(
        lines(&output.stderr)[0],
        format!("skipping {}/{warning}", assets.path().display())
    );
    let found = lines(&output.stdout);
    assert_eq!(etcd(&output), named("etcd", assets.path()));
    let cache = machine.cache.path().display();
    assert!(found[0].starts_with(&format!("kube-apiserver {cache}")), "{}", found[0]);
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
fn failed_build_reports_the_compiler_output() {
    let machine = Machine::new();
    program(
        &machine.path,
        "go",
        "echo go: downloading x v1 >&2; echo package y is not in std >&2; exit 1",
    );
    let output = machine.command().output().unwrap();
    let stderr = lines(&output.stderr);
    assert!(
        stderr
            .iter()
            .any(|line| line.ends_with("go failed: package y is not in std")),
        "{stderr:?}"
    );
    assert!(!output.status.success());
}
