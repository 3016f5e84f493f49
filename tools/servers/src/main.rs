//! `fetch-servers demo|tests [COMMAND...]` obtains the servers of the local control plane while the command runs.
//!
//! The command is the build of the workspace. It is stopped if a server cannot be obtained, so that the user does not
//! wait for a build that would be of no use.
#![expect(clippy::print_stderr, reason = "this CLI prints for the user")]

use std::env;
use std::error::Error;
use std::process::{Command, ExitCode};

use servers::binaries::{Program, Versions};

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    let mut arguments = env::args().skip(1);
    let (programs, versions) = match arguments.next().as_deref() {
        Some("demo") => (&Program::DEMO[..], Versions::Supported),
        Some("tests") => (&Program::PLANE[..], Versions::default()),
        _ => return Err("usage: fetch-servers demo|tests [COMMAND...]".into()),
    };
    let Some(command) = arguments.next() else {
        return Ok(versions.print_paths(programs)?);
    };
    let mut child = Command::new(&command).args(arguments).spawn()?;
    let fetched = versions.print_paths(programs);
    if fetched.is_err() {
        child.kill()?;
    }
    let status = child.wait()?;
    fetched?;
    if !status.success() {
        return Err(format!("{command} failed ({status})").into());
    }
    Ok(())
}
