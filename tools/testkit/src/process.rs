//! Child processes that write to a log file and never outlive this process.
//!
//! Each child runs under a guard: a short `sh` script that holds a pipe from this process. When this process exits for
//! any reason (return, panic, SIGKILL), the kernel closes the pipe and the guard kills its process group. Cleanup must
//! not depend on destructors, because statics are never dropped.

use std::cell::RefCell;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process, kill_process_group};

use crate::environment::clean_command;
use crate::wait::{DEADLINE, within};

/// The number of log lines that an error quotes.
const TAIL: usize = 12;

/// The guard script. It reads the pipe on descriptor 3, because `sh` gives background jobs /dev/null as standard input.
///
/// The guard leads its own process group. So `kill 0` reaches the child, its descendants and the guard, while Ctrl-C in
/// a terminal reaches none of them.
const GUARD: &str = r#"
exec 3<&0 </dev/null
log=$1; shift
"$@" >>"$log" 2>&1 3<&- &
child=$!
echo "$child"
exec >/dev/null 2>&1
{ read -r _ <&3; kill -KILL 0; } &
watcher=$!
exec 3<&-
wait "$child"
status=$?
kill "$watcher"
exit "$status"
"#;

thread_local! {
    /// The processes that the test on this thread needs. See [`Process::require`].
    static REQUIRED: RefCell<Vec<Weak<Process>>> = const { RefCell::new(Vec::new()) };
}

/// Returns the error of a required process that has exited by itself.
pub(crate) fn unexpected_exit() -> Option<ProcessError> {
    REQUIRED.with_borrow(|required| {
        let mut processes = required.iter().filter_map(Weak::upgrade);
        processes.find_map(|it| it.ended().filter(|_| !it.may_exit.load(Ordering::SeqCst)))
    })
}

/// An error of a child process.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// The guard or its log could not be created.
    #[error("failed to start {name}")]
    Start {
        /// The program's name.
        name: String,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The process exited while it was expected to run.
    #[error("{name} ended early ({status}); its last lines in {}:\n{tail}", log.display())]
    Ended {
        /// The program's name.
        name: String,
        /// The exit status.
        status: ExitStatus,
        /// The path of the log file.
        log: PathBuf,
        /// The last lines of the log.
        tail: String,
    },
    /// The process runs, but did not become ready in time.
    #[error("{name} was not ready within {deadline:?} ({last}); its last lines in {}:\n{tail}", log.display())]
    NotReady {
        /// The program's name.
        name: String,
        /// The timeout that expired.
        deadline: Duration,
        /// The error from the last probe.
        last: String,
        /// The path of the log file.
        log: PathBuf,
        /// The last lines of the log.
        tail: String,
    },
    /// A signal could not be sent.
    #[error("failed to send {signal:?} to {name}")]
    Signal {
        /// The program's name.
        name: String,
        /// The signal that was to be sent.
        signal: Signal,
        /// The underlying error, which is `ESRCH` if the process has exited.
        #[source]
        source: io::Error,
    },
}

/// A program to run, with its arguments, environment and log file.
#[derive(Debug, Clone)]
pub struct ProcessSpec {
    name: String,
    program: PathBuf,
    log: PathBuf,
    arguments: Vec<String>,
    environment: Vec<(String, String)>,
}

impl ProcessSpec {
    /// Creates a spec. `name` appears in messages, and standard output and error are appended to `log`.
    pub fn new(name: impl Into<String>, program: impl Into<PathBuf>, log: impl Into<PathBuf>) -> Self {
        Self {
            name: name.into(),
            program: program.into(),
            log: log.into(),
            arguments: Vec::new(),
            environment: Vec::new(),
        }
    }

    /// Adds one argument.
    #[must_use]
    pub fn arg(mut self, argument: impl Into<String>) -> Self {
        self.arguments.push(argument.into());
        self
    }

    /// Adds arguments.
    #[must_use]
    pub fn args<S: Into<String>>(mut self, arguments: impl IntoIterator<Item = S>) -> Self {
        self.arguments.extend(arguments.into_iter().map(Into::into));
        self
    }

    /// Sets a variable of the child's environment, which is otherwise that of [`clean_command`].
    #[must_use]
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.environment.push((name.into(), value.into()));
        self
    }

    fn guard(&self) -> Command {
        let home = self.log.parent().expect("a log file is in a directory");
        let mut guard = clean_command("/bin/sh", home).into_std();
        guard
            .args(["-c", GUARD, "guard"])
            .arg(&self.log)
            .arg(&self.program)
            .args(&self.arguments)
            .envs(self.environment.iter().cloned());
        guard
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .process_group(0);
        guard
    }
}

/// A running (or ended) child process. Dropping it kills it.
#[derive(Debug)]
pub struct Process {
    name: String,
    log: PathBuf,
    pid: Pid,
    guard: Mutex<Child>,
    /// Whether the caller has ended the child, or waits for its exit.
    may_exit: AtomicBool,
}

impl Process {
    /// Starts the child without waiting for it. Use [`Process::wait_ready`] to wait until it serves.
    pub fn spawn(spec: &ProcessSpec) -> Result<Self, ProcessError> {
        let failed = |source| ProcessError::Start {
            name: spec.name.clone(),
            source,
        };
        let mut guard = spec.guard().spawn().map_err(failed)?;
        let pid = child_pid(&mut guard).map_err(failed)?;
        Ok(Self {
            name: spec.name.clone(),
            log: spec.log.clone(),
            pid,
            guard: Mutex::new(guard),
            may_exit: AtomicBool::new(false),
        })
    }

    /// Makes every wait on this thread panic with the child's log, once the child has exited by itself.
    pub fn require(self: &Arc<Self>) {
        REQUIRED.with_borrow_mut(|required| required.push(Arc::downgrade(self)));
    }

    /// Returns the name that messages use for the program.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the process ID of the child, not of its guard.
    pub fn pid(&self) -> u32 {
        self.pid.as_raw_nonzero().get().unsigned_abs()
    }

    /// Returns the path of the log file.
    pub fn log_path(&self) -> &Path {
        &self.log
    }

    /// Returns the last `lines` lines of the log.
    pub fn log_tail(&self, lines: usize) -> String {
        let bytes = fs::read(&self.log).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let all: Vec<&str> = text.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }

    /// Returns the exit status, or `None` while the child runs. Signal n shows as exit code 128 + n, as in a shell.
    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.guard().try_wait().ok().flatten()
    }

    /// Returns whether the child has not exited. A paused (SIGSTOP) child counts as running.
    pub fn is_running(&self) -> bool {
        self.exit_status().is_none()
    }

    /// Sends a signal to the child. See [`Process::pause`] for SIGSTOP.
    pub fn signal(&self, signal: Signal) -> Result<(), ProcessError> {
        self.may_exit
            .fetch_or(![Signal::STOP, Signal::CONT].contains(&signal), Ordering::SeqCst);
        // Hold the guard's lock while signalling: until the guard is reaped, the child's PID cannot have been reused.
        let mut guard = self.guard();
        let ended = guard.try_wait().ok().flatten().is_some();
        let sent = if ended {
            Err(rustix::io::Errno::SRCH)
        } else {
            kill_process(self.pid, signal)
        };
        sent.map_err(|errno| ProcessError::Signal {
            name: self.name.clone(),
            signal,
            source: errno.into(),
        })
    }

    /// Sends SIGSTOP and waits until all threads have stopped. Until one thread is scheduled to take the signal, the
    /// others keep serving (signal(7): group stop).
    pub fn pause(&self) -> Result<(), ProcessError> {
        self.signal(Signal::STOP)?;
        self.wait_until(is_stopped);
        Ok(())
    }

    fn wait_until(&self, holds: fn(Pid) -> bool) {
        let end = Instant::now() + DEADLINE;
        while !holds(self.pid) && Instant::now() < end {
            thread::sleep(Duration::from_millis(1));
        }
    }

    /// Sends SIGCONT.
    pub fn resume(&self) -> Result<(), ProcessError> {
        self.signal(Signal::CONT)
    }

    /// Sends SIGKILL to the child and its descendants, and waits until the child is dead.
    pub fn kill(&self) {
        self.may_exit.store(true, Ordering::SeqCst);
        let mut guard = self.guard();
        if guard.try_wait().ok().flatten().is_none() {
            let group = Pid::from_child(&guard);
            // Ignore the error, because the group may have exited already.
            let _ = kill_process_group(group, Signal::KILL);
            let _ = guard.wait();
            // A large child outlives its guard, and holds its ports until then.
            self.wait_until(is_dead);
        }
    }

    /// Sends SIGTERM, and SIGKILL after `grace`. Returns the exit status if the child exited within `grace`.
    pub async fn terminate(&self, grace: Duration) -> Option<ExitStatus> {
        // Ignore the error, which means that the child has already exited.
        let _ = self.signal(Signal::TERM);
        let ended = self.wait_exit(grace).await;
        self.kill();
        ended
    }

    /// Waits for the child to exit. Returns `None` if it still runs after `deadline`.
    pub async fn wait_exit(&self, deadline: Duration) -> Option<ExitStatus> {
        self.may_exit.store(true, Ordering::SeqCst);
        within(deadline, || async { self.exit_status() }).await.ok()
    }

    /// Polls `probe` until it succeeds, giving up at once when the child ends.
    pub async fn wait_ready<F, Fut>(&self, deadline: Duration, mut probe: F) -> Result<(), ProcessError>
    where
        F: FnMut() -> Fut,
        Fut: Future<Output = Result<(), String>>,
    {
        let outcome = within(deadline, || {
            let attempt = probe();
            async move {
                // Check for an exit before and after the probe, because another process on the same port may have
                // responded.
                if let Some(ended) = self.ended() {
                    return Ok(Err(ended));
                }
                attempt.await.map(|()| self.ended().map_or(Ok(()), Err))
            }
        });
        outcome.await.unwrap_or_else(|last| {
            Err(ProcessError::NotReady {
                name: self.name.clone(),
                deadline,
                last,
                log: self.log.clone(),
                tail: self.log_tail(TAIL),
            })
        })
    }

    fn ended(&self) -> Option<ProcessError> {
        let status = self.exit_status()?;
        let (name, log) = (self.name.clone(), self.log.clone());
        Some(ProcessError::Ended {
            name,
            status,
            log,
            tail: self.log_tail(TAIL),
        })
    }

    fn guard(&self) -> MutexGuard<'_, Child> {
        self.guard.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

fn is_stopped(pid: Pid) -> bool {
    all_threads_are(pid, ['T', 't']) || is_dead(pid)
}

fn is_dead(pid: Pid) -> bool {
    all_threads_are(pid, ['Z', 'X'])
}

/// Returns whether all threads are in one of these `/proc` states. Returns true if `/proc` has no such process.
fn all_threads_are(pid: Pid, wanted: [char; 2]) -> bool {
    let Ok(threads) = fs::read_dir(format!("/proc/{pid}/task")) else {
        return true;
    };
    let mut states = threads
        .flatten()
        .filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    // The state follows the name, which is in parentheses and may contain any character.
    states.all(|stat| {
        let state = stat.rsplit_once(')').map_or("", |(_, rest)| rest.trim_start());
        state.starts_with(wanted)
    })
}

fn child_pid(guard: &mut Child) -> io::Result<Pid> {
    let stdout = guard.stdout.take().expect("the guard's standard output is piped");
    let mut line = String::new();
    BufReader::new(stdout).read_line(&mut line)?;
    let number = line.trim().parse().ok().and_then(Pid::from_raw);
    number.ok_or_else(|| io::Error::other("the guard did not report the child's PID"))
}

#[cfg(test)]
mod tests;
