//! Runs a command so that the node it sets up (processes, mounts, network devices, packet filters, cgroups) leaves
//! nothing behind on the developer's machine, however the command ends.
//!
//! The command runs in Linux namespaces, like a container that shares the machine's files. When it exits, the kernel
//! kills its remaining processes and removes its mounts and network. A janitor process removes the cgroups and
//! temporary files. Like the guards in [`crate::process`], the janitor waits for this process to exit.
//!
//! This is not a security boundary against a hostile command.

use std::env;
use std::fs;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use rustix::process::geteuid;
use tempfile::TempDir;

use crate::scratch::Janitor;

/// The environment variable that names the command's cgroup. Its presence tells the command that it is isolated.
const CGROUP: &str = "TESTKIT_CGROUP";

const ROOT: &str = "/sys/fs/cgroup";

/// The init script, which runs as PID 1 in the namespaces. When it exits, the kernel kills all other processes there.
///
/// - `/run` is private, and writes to `/var/lib`, `/var/log` and `/opt` go to an overlay, so that daemons with fixed
///   paths leave nothing there.
/// - A kubelet sets six sysctls that the whole machine shares, unless it finds its own values. So files with those values
///   cover them.
/// - Mount propagation is shared inside the namespace, as a kubelet requires.
/// - The command runs in the background, because a shell in `wait` handles signals and reaps orphans. A background
///   command would lose its standard input and ignore Ctrl-C, so the script restores both.
const INIT_SCRIPT: &str = r#"
set -e
scratch=$1; shift
mount --make-rshared /
mount -t tmpfs -o mode=755 tmpfs /run
for directory in /var/lib /var/log /opt; do
    aside=$scratch/aside$directory
    mkdir -p "$aside/upper" "$aside/work"
    mount -t overlay -o "lowerdir=$directory,upperdir=$aside/upper,workdir=$aside/work" overlay "$directory"
done
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    cover=$(mktemp -p /run)
    echo "${setting#*=}" >"$cover"
    mount --bind "$cover" "/proc/sys/${setting%=*}"
done
ip link set lo up
trap 'exit 130' INT TERM HUP
exec 3<&0
env --default-signal=INT,QUIT "$@" <&3 3<&- &
wait $!
"#;

/// The cleanup script. Its `read` gets no input, and returns when the parent process exits and closes the pipe.
const JANITOR: &str = r#"
read -r _
name=$1; scratch=$2; keep=$3
for _ in 1 2 3 4 5 6 7 8 9 10; do
    left=$(find /sys/fs/cgroup/"$name" /sys/fs/cgroup/*/"$name" -depth -type d 2>/dev/null || true)
    [ -z "$left" ] && break
    echo "$left" | xargs rmdir 2>/dev/null
    sleep 0.2
done
[ -n "$keep" ] || rm -rf -- "$scratch"
"#;

/// The reason why a command cannot be isolated.
#[derive(Debug, thiserror::Error)]
pub enum IsolationError {
    /// The user is not root, which namespaces, mounts and devices require.
    #[error("failed to set up a node: root (sudo) is required for namespaces, mounts and cgroups")]
    NotRoot,
    /// The command was started outside of `testkit isolated`.
    #[error("failed to set up a node without isolation: run `make test-cluster`, or `testkit isolated <command>`")]
    NotIsolated,
    /// A directory, a cgroup or a process could not be created.
    #[error("failed to isolate a command: {what}")]
    Setup {
        /// The step that failed.
        what: &'static str,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

/// Runs a command in isolation, cleans up after it, and returns its exit code.
pub fn run(command: &[String]) -> Result<ExitCode, IsolationError> {
    if !geteuid().is_root() {
        return Err(IsolationError::NotRoot);
    }
    let failed = |what| move |source| IsolationError::Setup { what, source };
    let scratch = TempDir::with_prefix("testkit-node-").map_err(failed("a temporary directory"))?;
    let name = scratch
        .path()
        .file_name()
        .expect("a temporary directory has a name")
        .to_string_lossy()
        .into_owned();
    let keep = env::var_os("TESTKIT_KEEP").unwrap_or_default();
    let arguments = [name.as_ref(), scratch.path().as_os_str(), &keep];
    let janitor = Janitor::start(JANITOR, &arguments).map_err(failed("start its janitor"))?;
    let scratch = scratch.keep();
    create_cgroups(&name).map_err(failed("create its cgroups"))?;

    // `--pdeathsig` and `--kill-child` kill the namespace's init process when this process dies.
    let mut unshare = Command::new("setpriv");
    unshare
        .args(["--pdeathsig", "KILL", "--", "unshare"])
        .args([
            "--mount",
            "--net",
            "--pid",
            "--ipc",
            "--fork",
            "--kill-child",
            "--mount-proc",
            "--",
        ])
        .args(["/bin/sh", "-c", INIT_SCRIPT, "isolated"])
        .arg(&scratch)
        .args(command)
        .env(CGROUP, &name)
        .env("TMPDIR", &scratch)
        // Keep the inner temporary directories until the end, because their logs are needed after a failure.
        .env("TESTKIT_KEEP", "1");
    let status = unshare
        .status()
        .map_err(failed("run setpriv and unshare (of util-linux)"))?;
    drop(janitor);
    let code = status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0));
    Ok(ExitCode::from(u8::try_from(code).unwrap_or(1)))
}

/// Panics unless `tools/make/own-network` has started this process. Call it before starting a server that listens on
/// all interfaces.
pub(crate) fn require_own_network(server: &str) {
    assert!(
        env::var_os("TESTKIT_OWN_NETWORK").is_some(),
        "{server} listens on all interfaces, so it needs the network namespace of `make test-integrations` or `make bench`"
    );
}

/// Returns the name of the isolated command's cgroup, relative to the root of each hierarchy.
pub fn cgroup() -> Result<String, IsolationError> {
    env::var(CGROUP).map_err(|_| IsolationError::NotIsolated)
}

/// Returns the directories of the cgroup `name`: one with cgroup v2, or one per controller with cgroup v1.
pub fn cgroup_directories(name: &str) -> io::Result<Vec<PathBuf>> {
    let root = Path::new(ROOT);
    if root.join("cgroup.controllers").exists() {
        return Ok(vec![root.join(name)]);
    }
    let mut directories = Vec::new();
    for hierarchy in fs::read_dir(root)? {
        let hierarchy = hierarchy?.path();
        // Skip symlinks, because cpu and cpuacct may both link to one combined hierarchy.
        if hierarchy.join("cgroup.procs").exists() && !hierarchy.is_symlink() {
            directories.push(hierarchy.join(name));
        }
    }
    Ok(directories)
}

/// Creates a cgroup below the root of every hierarchy.
pub(crate) fn create_cgroups(name: &str) -> io::Result<()> {
    for directory in cgroup_directories(name)? {
        fs::create_dir(&directory)?;
        inherit_cpuset(&directory)?;
    }
    Ok(())
}

/// Makes all controllers available to the children of the cgroup `name`, as a kubelet requires of its `cgroupRoot`.
///
/// With cgroup v2, a cgroup has only the controllers that its parent enables. That applies to the root too, where
/// systemd does not enable hugetlb. With cgroup v1, there is nothing to do.
pub(crate) fn enable_controllers(name: &str) -> io::Result<()> {
    let root = Path::new(ROOT);
    if !root.join("cgroup.controllers").exists() {
        return Ok(());
    }
    for directory in [root, &root.join(name)] {
        let available = fs::read_to_string(directory.join("cgroup.controllers"))?;
        let enable = available
            .split_whitespace()
            .map(|controller| format!("+{controller}"))
            .collect::<Vec<_>>();
        let file = directory.join("cgroup.subtree_control");
        fs::write(&file, enable.join(" "))
            .map_err(|error| io::Error::new(error.kind(), format!("failed to write {}: {error}", file.display())))?;
    }
    Ok(())
}

/// Copies the parent's CPUs and memory nodes to a new v1 cpuset cgroup, which starts with none (cgroup-v1/cpusets).
fn inherit_cpuset(directory: &Path) -> io::Result<()> {
    let parent = directory.parent().expect("a cgroup has a parent");
    for file in ["cpuset.cpus", "cpuset.mems"] {
        let own = directory.join(file);
        let is_v1 = !directory.join("cgroup.controllers").exists();
        if is_v1 && own.exists() {
            fs::write(own, fs::read(parent.join(file))?)?;
        }
    }
    Ok(())
}
