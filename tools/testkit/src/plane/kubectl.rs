//! Runs the real kubectl as the admin, so that tests see what a user would see.

use std::io;
use std::path::Path;
use std::process::Stdio;

use tokio::io::AsyncWriteExt;

use super::{ControlPlane, PlaneError};
use crate::environment::tool_command;
use crate::wait::{DEADLINE, eventually};

/// The result of running a command-line program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Output {
    /// Whether the program exited with 0.
    pub success: bool,
    /// The standard output.
    pub stdout: String,
    /// The standard error.
    pub stderr: String,
}

impl ControlPlane {
    /// Runs kubectl as the admin.
    pub async fn kubectl(&self, arguments: &[&str]) -> io::Result<Output> {
        self.kubectl_with_input(arguments, "").await
    }

    /// Runs kubectl as the admin, with `input` as its standard input.
    ///
    /// `kubectl apply` checks that an object is absent before creating it. If another test creates the object in
    /// between, the command is repeated.
    pub async fn kubectl_with_input(&self, arguments: &[&str], input: &str) -> io::Result<Output> {
        let ["apply", options @ ..] = arguments else {
            return self.run_kubectl(arguments, input).await;
        };
        // A busy API server can need more than kubectl's 32 seconds to rebuild its OpenAPI document after a new CRD.
        let arguments = [&["apply", "--request-timeout=4m"], options].concat();
        loop {
            let output = self.run_kubectl(&arguments, input).await?;
            if !output.stderr.contains("(AlreadyExists)") {
                return Ok(output);
            }
        }
    }

    async fn run_kubectl(&self, arguments: &[&str], input: &str) -> io::Result<Output> {
        let mut command = tool_command(&self.kubectl, self.directory());
        command.args(arguments).kill_on_drop(true);
        command.env("KUBECONFIG", self.kubeconfig_path());
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let mut stdin = child.stdin.take().expect("standard input is piped");
        let written = async {
            // Ignore the error, because kubectl may close its input without reading it.
            let _ = stdin.write_all(input.as_bytes()).await;
            drop(stdin);
        };
        let (output, ()) = futures::join!(child.wait_with_output(), written);
        let output = output?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ok(Output {
            success: output.status.success(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        })
    }

    /// Runs `kubectl apply` on this YAML. Returns kubectl's output, or an error with its message.
    pub async fn apply(&self, yaml: &str) -> Result<String, PlaneError> {
        self.succeeded(&["apply", "-f", "-"], yaml).await
    }

    /// Runs `kubectl apply` on a file or directory.
    pub async fn apply_file(&self, path: &Path) -> Result<String, PlaneError> {
        self.run(&["apply", "-f", &path.display().to_string()]).await
    }

    /// Applies the CRDs in a file or a directory, and waits until they are established.
    pub(crate) async fn install_definitions(&self, path: &Path) -> Result<(), PlaneError> {
        let path = path.display().to_string();
        self.run(&["apply", "--server-side", "-f", &path]).await?;
        let established = ["wait", "--for=condition=Established", "-f", &path];
        let attempt = async || self.run(&established).await.map_err(|error| error.to_string());
        eventually("the CRDs are established", DEADLINE, attempt).await;
        Ok(())
    }

    /// Runs kubectl and returns its standard output, or an error with its standard error.
    pub async fn run(&self, arguments: &[&str]) -> Result<String, PlaneError> {
        self.succeeded(arguments, "").await
    }

    async fn succeeded(&self, arguments: &[&str], input: &str) -> Result<String, PlaneError> {
        let output = self.kubectl_with_input(arguments, input).await?;
        if output.success {
            return Ok(output.stdout);
        }
        Err(PlaneError::Kubectl {
            arguments: arguments.join(" "),
            stderr: output.stderr.trim().to_owned(),
        })
    }
}
