//! Unpacks Debian's RabbitMQ and Erlang packages into the cache, without installing them.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::process::Command;

use crate::binaries::BinaryError;
use crate::cache;
use crate::packages::{Manager, PackageError, run};

/// The server and the Erlang packages that it needs. Every machine with apt has their shared libraries.
const PACKAGES: [&str; 18] = [
    "erlang-asn1",
    "erlang-base",
    "erlang-crypto",
    "erlang-eldap",
    "erlang-ftp",
    "erlang-inets",
    "erlang-mnesia",
    "erlang-os-mon",
    "erlang-parsetools",
    "erlang-public-key",
    "erlang-runtime-tools",
    "erlang-snmp",
    "erlang-ssl",
    "erlang-syntax-tools",
    "erlang-tftp",
    "erlang-tools",
    "erlang-xmerl",
    "rabbitmq-server",
];

/// An Erlang port mapper module that finds other nodes on the same machine.
const EPMD: &str = include_str!("../tools/rabbitmq/pod_epmd.erl");

/// The reason why RabbitMQ could not be obtained.
#[derive(Debug, thiserror::Error)]
pub enum RabbitmqError {
    /// There is no cache directory.
    #[error(transparent)]
    Cache(#[from] BinaryError),
    /// The packages could not be unpacked.
    #[error(
        "failed to get RabbitMQ from Debian's packages (this needs Debian or Ubuntu, and a reachable package mirror)"
    )]
    Package(#[from] PackageError),
}

/// An unpacked RabbitMQ installation.
#[derive(Debug, Clone)]
pub struct Rabbitmq {
    root: PathBuf,
}

impl Rabbitmq {
    /// Returns the cached installation, downloading it on first use. Blocks the thread.
    pub fn locate() -> Result<Self, RabbitmqError> {
        let cache = cache::directory().ok_or(BinaryError::NoCache)?;
        let folder = cache.join("tools/rabbitmq-debian-1");
        let root = cache::fill_once(&folder, |root| Self { root: root.to_owned() }.unpack())?;
        Ok(Self { root })
    }

    /// Returns a `PATH` with Erlang's and RabbitMQ's programs, followed by the current `PATH`.
    pub fn path(&self) -> String {
        let of_server = self.one_in("usr/lib/rabbitmq/lib").join("sbin");
        let behind = std::env::var("PATH").unwrap_or_default();
        format!(
            "{}:{}:{behind}",
            self.erlang().join("bin").display(),
            of_server.display()
        )
    }

    /// Returns the directory of the module `pod_epmd`.
    pub fn modules(&self) -> PathBuf {
        self.root.join("modules")
    }

    fn erlang(&self) -> PathBuf {
        self.root.join("usr/lib/erlang")
    }

    fn unpack(&self) -> Result<(), PackageError> {
        Manager::Apt.unpack(&PACKAGES, &self.root)?;
        self.move_erlang()?;
        fs::create_dir_all(self.modules())?;
        fs::write(self.modules().join("pod_epmd.erl"), EPMD)?;
        let mut compile = Command::new(self.erlang().join("bin/erl"));
        compile.args(["-noinput", "-eval", "{ok, _} = compile:file(\"pod_epmd\"), halt()."]);
        run(compile.current_dir(self.modules()))
    }

    /// Rewrites the install path in Erlang's start scripts to the unpacked location.
    fn move_erlang(&self) -> io::Result<()> {
        let emulator = self.one_in("usr/lib/erlang/erts-*");
        for directory in [self.erlang(), emulator] {
            let path = directory.join("bin/erl");
            let script = fs::read_to_string(&path)?;
            let root = format!("ROOTDIR={}\n", self.erlang().display());
            fs::write(&path, script.replace("ROOTDIR=/usr/lib/erlang\n", &root))?;
        }
        Ok(())
    }

    /// Returns the only entry of a directory. If `directory` ends in `-*`, returns the entry with that prefix instead.
    fn one_in(&self, directory: &str) -> PathBuf {
        let (directory, start) = match directory.strip_suffix("-*") {
            Some(pattern) => pattern.rsplit_once('/').unwrap_or((pattern, "")),
            None => (directory, ""),
        };
        let entries = fs::read_dir(self.root.join(directory)).into_iter().flatten().flatten();
        let mut fitting = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(start));
        fitting
            .next()
            .map_or_else(|| self.root.join(directory), |entry| entry.path())
    }
}
