//! A server process that tests can wait for, stop, pause and restart.
//!
//! A component keeps its arguments, ports and files across restarts.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use reqwest::RequestBuilder;

use crate::http::answer;
use crate::process::{Process, ProcessError, ProcessSpec, Signal};
use crate::wait::DEADLINE;

/// The grace period between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(15);

/// The HTTP readiness probe of a component.
#[derive(Debug)]
pub(crate) struct Probe {
    pub(crate) request: RequestBuilder,
    /// A text that the response must contain, to prove that it is not from another process on the same port.
    pub(crate) contains: String,
}

impl Probe {
    async fn check(&self) -> Result<(), String> {
        let request = self.request.try_clone().expect("the body of a probe is in memory");
        let body = answer(request).await?;
        if body.contains(&self.contains) {
            Ok(())
        } else {
            Err("another process responds on its port".to_owned())
        }
    }
}

/// One server: a program of the control plane, or Prometheus.
#[derive(Debug)]
pub struct Component {
    spec: ProcessSpec,
    probe: Probe,
    process: Mutex<Arc<Process>>,
}

impl Component {
    /// Starts the program without waiting for it.
    pub(crate) fn spawn(spec: ProcessSpec, probe: Probe) -> Result<Self, ProcessError> {
        let process = Mutex::new(Arc::new(Process::spawn(&spec)?));
        Ok(Self { spec, probe, process })
    }

    /// Waits until the readiness probe succeeds.
    pub async fn wait_ready(&self) -> Result<(), ProcessError> {
        self.process().wait_ready(DEADLINE, || self.probe.check()).await
    }

    /// Returns the process ID of the current or most recent run.
    pub fn pid(&self) -> u32 {
        self.process().pid()
    }

    /// Returns the path of the log file, which has the output of all runs.
    pub fn log_path(&self) -> PathBuf {
        Path::to_owned(self.process().log_path())
    }

    /// Returns whether the process has not exited. A paused process counts as running.
    pub fn is_running(&self) -> bool {
        self.process().is_running()
    }

    /// Sends a signal to the process. For SIGSTOP, use [`Component::pause`].
    pub fn signal(&self, signal: Signal) -> Result<(), ProcessError> {
        self.process().signal(signal)
    }

    /// Sends SIGSTOP and waits until the process has stopped. Its connections stay open.
    pub fn pause(&self) -> Result<(), ProcessError> {
        self.process().pause()
    }

    /// Sends SIGCONT.
    pub fn resume(&self) -> Result<(), ProcessError> {
        self.process().resume()
    }

    /// Sends SIGKILL.
    pub fn kill(&self) {
        self.process().kill();
    }

    /// Sends SIGTERM, and SIGKILL after the grace period.
    pub async fn stop(&self) {
        self.process().terminate(GRACE).await;
    }

    /// Starts the server again and waits until it is ready. Kills the previous process first if it still runs.
    pub async fn start(&self) -> Result<(), ProcessError> {
        self.kill();
        let process = Arc::new(Process::spawn(&self.spec)?);
        *self.process.lock().unwrap_or_else(PoisonError::into_inner) = process;
        self.wait_ready().await
    }

    /// Stops the server gracefully, starts it again, and waits until it is ready.
    pub async fn restart(&self) -> Result<(), ProcessError> {
        self.stop().await;
        self.start().await
    }

    fn process(&self) -> Arc<Process> {
        Arc::clone(&self.process.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
