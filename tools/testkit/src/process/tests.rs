use std::path::Path;

use tempfile::TempDir;

use super::*;
use crate::wait::{DEADLINE, eventually};

fn shell(directory: &TempDir, script: &str) -> ProcessSpec {
    ProcessSpec::new("script", "/bin/sh", directory.path().join("script.log")).args(["-c", script])
}

/// Returns whether the process is alive. Zombies count as dead, because a container without init never reaps orphans.
fn is_alive(pid: &str) -> bool {
    let status = fs::read_to_string(Path::new("/proc").join(pid).join("status")).unwrap_or_default();
    status
        .lines()
        .any(|line| line.starts_with("State:") && !line.contains('Z'))
}

/// Waits for the PID that the script writes to its log, and returns it.
async fn logged_pid(process: &Process) -> String {
    let pid = eventually("a pid in the log", DEADLINE, || async {
        process.log_tail(1).parse::<u32>().map_err(|_| process.log_tail(1))
    });
    pid.await.to_string()
}

#[tokio::test]
async fn process_logs_the_output_of_its_child_and_returns_its_exit_status() {
    let directory = TempDir::new().unwrap();
    let spec = shell(&directory, "echo to stdout; echo to stderr >&2; exit 7");
    let process = Process::spawn(&spec).unwrap();
    let status = process.wait_exit(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(7));
    assert_eq!(process.log_tail(2), "to stdout\nto stderr");
    assert_eq!(process.log_tail(1), "to stderr");
}

#[tokio::test]
async fn child_has_its_own_variables_and_home_and_inherits_no_settings() {
    assert!(std::env::var_os("CARGO_MANIFEST_DIR").is_some());
    let directory = TempDir::new().unwrap();
    let spec = shell(&directory, r#"echo "$GIVEN:${CARGO_MANIFEST_DIR-none}:$HOME""#).env("GIVEN", "a b");
    let process = Process::spawn(&spec).unwrap();
    process.wait_exit(DEADLINE).await.unwrap();
    assert_eq!(process.log_tail(1), format!("a b:none:{}", directory.path().display()));
}

#[tokio::test]
async fn error_for_a_child_that_exits_early_includes_its_last_log_lines() {
    let directory = TempDir::new().unwrap();
    let spec = shell(&directory, "echo listen tcp: bind: address already in use; exit 1");
    let process = Process::spawn(&spec).unwrap();
    let error = process
        .wait_ready(DEADLINE, || async { Err("refused".to_owned()) })
        .await
        .unwrap_err();
    assert!(error.to_string().ends_with("address already in use"), "{error}");
    assert!(
        error
            .to_string()
            .starts_with("script ended early (exit status: 1); its last lines in"),
        "{error}"
    );
}

#[tokio::test]
#[should_panic(expected = "script ended early (exit status: 3)")]
async fn wait_fails_at_once_if_a_required_child_exits_by_itself() {
    let directory = TempDir::new().unwrap();
    let start = |script| Arc::new(Process::spawn(&shell(&directory, script)).unwrap());
    let (killed, crashed) = (start("exec sleep 600"), start("exit 3"));
    killed.require();
    killed.kill();
    crashed.require();
    eventually("what never happens", DEADLINE, || async { false }).await;
}

#[tokio::test]
async fn successful_probe_does_not_make_a_dead_child_ready() {
    let directory = TempDir::new().unwrap();
    let process = Process::spawn(&shell(&directory, "exit 1")).unwrap();
    process.wait_exit(DEADLINE).await.unwrap();
    let error = process.wait_ready(DEADLINE, || async { Ok(()) }).await.unwrap_err();
    assert!(matches!(error, ProcessError::Ended { .. }), "{error}");
}

#[tokio::test]
async fn missing_program_is_reported_as_a_process_that_exited_early() {
    let directory = TempDir::new().unwrap();
    let spec = ProcessSpec::new("nothing", "/nonexistent/program", directory.path().join("log"));
    let process = Process::spawn(&spec).unwrap();
    let error = process
        .wait_ready(DEADLINE, || async { Err("refused".to_owned()) })
        .await
        .unwrap_err();
    assert!(matches!(error, ProcessError::Ended { .. }), "{error}");
}

#[tokio::test]
async fn drop_kills_a_paused_child_and_its_descendants() {
    let directory = TempDir::new().unwrap();
    let process = Process::spawn(&shell(&directory, "sleep 1000 & echo $!; wait")).unwrap();
    let grandchild = logged_pid(&process).await;
    let child = process.pid().to_string();
    process.pause().unwrap();
    assert!(is_stopped(process.pid));
    assert!(is_alive(&child) && is_alive(&grandchild));
    drop(process);
    eventually("both gone", DEADLINE, || async {
        !is_alive(&child) && !is_alive(&grandchild)
    })
    .await;
}

#[tokio::test]
async fn child_that_ignores_sigterm_is_killed_after_the_grace_period() {
    let directory = TempDir::new().unwrap();
    let process = Process::spawn(&shell(&directory, "trap '' TERM; echo $$; while :; do sleep 1; done")).unwrap();
    logged_pid(&process).await;
    assert_eq!(process.terminate(Duration::from_millis(100)).await, None);
    assert!(!process.is_running());
}

#[tokio::test]
async fn terminate_returns_the_exit_code_of_a_child_that_handles_sigterm() {
    let directory = TempDir::new().unwrap();
    let process = Process::spawn(&shell(
        &directory,
        "trap 'exit 3' TERM; echo $$; while :; do sleep 0.01; done",
    ))
    .unwrap();
    logged_pid(&process).await;
    assert_eq!(
        process.terminate(DEADLINE).await.and_then(|status| status.code()),
        Some(3)
    );
    assert!(matches!(process.signal(Signal::TERM), Err(ProcessError::Signal { .. })));
}
