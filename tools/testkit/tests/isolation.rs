//! Tests that an isolated command leaves nothing behind, however it ends.
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{self, Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;

use autoscaler_testkit::isolation::cgroup_directories;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::wait::{DEADLINE, eventually};
use rustix::process::{Pid, geteuid, kill_process, kill_process_group};

/// A script that changes the machine as a node would, leaves an orphan that sleeps `$0` seconds, and prints its cgroup.
const INTRUDER: &str = r#"
for directory in /sys/fs/cgroup/"$TESTKIT_CGROUP" /sys/fs/cgroup/*/"$TESTKIT_CGROUP"; do
    [ -d "$directory" ] && mkdir "$directory/pods" "$directory/pods/one"
done
ip link add intruder type bridge
mkdir /var/lib/intruder /opt/intruder
mount -t tmpfs tmpfs /var/lib/intruder
setsid sleep "$0" &
echo "$TESTKIT_CGROUP"
"#;

/// Returns a unique sleep duration that identifies a test's orphan, even when two test runs overlap.
fn orphan(test: u32) -> u64 {
    u64::from(process::id()) * 1_000 + 71_000_000_000_000 + u64::from(test)
}

fn isolated(orphan: u64, ending: &str) -> Child {
    let script = format!("{INTRUDER}{ending}");
    // Reset SIGINT, because a test run in the background of a script ignores it and passes that on to its children.
    let mut command = Command::new("env");
    command.args(["--default-signal=INT", env!("CARGO_BIN_EXE_testkit")]);
    command.args(["isolated", "sh", "-c", &script, &orphan.to_string()]);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    command.spawn().unwrap()
}

/// Reads the cgroup name that the script prints once it has made all its changes.
fn read_cgroup(child: &mut Child) -> String {
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    line.trim().to_owned()
}

/// Returns true if the test does not run as root, after asserting that the error message mentions root.
fn lacks_root(child: &mut Child) -> bool {
    if geteuid().is_root() {
        return false;
    }
    let mut stderr = String::new();
    child.stderr.take().unwrap().read_to_string(&mut stderr).unwrap();
    assert!(stderr.contains("root (sudo)"), "{stderr}");
    true
}

/// Waits for the runner to exit, and panics if it does not.
async fn ended(child: &mut Child) -> ExitStatus {
    let child = Mutex::new(child);
    eventually("the runner ends", DEADLINE, || async {
        child.lock().unwrap().try_wait().unwrap()
    })
    .await
}

async fn nothing_is_left(cgroup: &str, orphan: u64) {
    assert!(cgroup.starts_with("testkit-node-"), "{cgroup:?}");
    eventually("nothing is left", DEADLINE, || async {
        let mut left: Vec<String> = processes_with(orphan);
        let paths = cgroup_directories(cgroup).unwrap();
        let files = ["/var/lib/intruder", "/opt/intruder", "/sys/class/net/intruder"].map(Into::into);
        let scratch = std::env::temp_dir().join(cgroup);
        let paths = paths
            .into_iter()
            .chain(files)
            .chain([scratch])
            .filter(|path| path.exists());
        left.extend(paths.map(|path| path.display().to_string()));
        if left.is_empty() {
            Ok(())
        } else {
            Err(format!("{left:?}"))
        }
    })
    .await;
}

fn processes_with(orphan: u64) -> Vec<String> {
    let commands = fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| {
        let command = fs::read(entry.path().join("cmdline")).ok()?;
        Some(String::from_utf8_lossy(&command).replace('\0', " "))
    });
    commands
        .filter(|command| command.trim() == format!("sleep {orphan}"))
        .collect()
}

#[tokio::test]
#[ignore = "needs root: make test-isolation"]
async fn isolated_command_leaves_no_processes_or_files_after_it_exits() {
    let orphan = orphan(1);
    let mut child = isolated(orphan, "exit 3");
    if lacks_root(&mut child) {
        return;
    }
    let cgroup = read_cgroup(&mut child);
    assert_eq!(ended(&mut child).await.code(), Some(3));
    // No wait is needed here, because the runner exits last.
    assert_eq!(processes_with(orphan), Vec::<String>::new());
    assert!(!Path::new("/var/lib/intruder").exists());
    nothing_is_left(&cgroup, orphan).await;
}

#[tokio::test]
#[ignore = "needs root: make test-isolation"]
async fn isolated_command_leaves_no_processes_after_its_runner_is_killed() {
    let orphan = orphan(2);
    let mut child = isolated(orphan, r#"sleep "$0""#);
    if lacks_root(&mut child) {
        return;
    }
    let cgroup = read_cgroup(&mut child);
    kill_process(Pid::from_child(&child), Signal::KILL).unwrap();
    ended(&mut child).await;
    nothing_is_left(&cgroup, orphan).await;
}

#[tokio::test]
#[ignore = "needs root: make test-isolation"]
async fn isolated_command_leaves_no_processes_after_an_interrupt() {
    let orphan = orphan(3);
    let mut child = isolated(orphan, r#"sleep "$0""#);
    if lacks_root(&mut child) {
        return;
    }
    let cgroup = read_cgroup(&mut child);
    // Signal the whole process group, as Ctrl-C does in a terminal.
    kill_process_group(Pid::from_child(&child), Signal::INT).unwrap();
    ended(&mut child).await;
    nothing_is_left(&cgroup, orphan).await;
}

/// The shell of `make cluster` exits at once without its standard input.
#[test]
#[ignore = "needs root: make test-isolation"]
fn isolated_command_reads_the_standard_input() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_testkit"));
    command.args(["isolated", "sh"]).stderr(Stdio::piped());
    let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
    if !lacks_root(&mut child) {
        child.stdin.take().unwrap().write_all(b"exit 7\n").unwrap();
    }
    let code = child.wait().unwrap().code();
    assert_eq!(code == Some(7), geteuid().is_root(), "{code:?}");
}
