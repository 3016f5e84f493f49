//! A shell in a clone of the repository, which runs the guides' commands as a reader would.
//!
//! The clone is an overlay mount on the repository. So it reuses the existing builds, and leaves the repository
//! unchanged.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use autoscaler_testkit::node::Cluster;
use tokio::process::Command;
use tokio::time::timeout;

use crate::installation::repository;

/// The timeout of one block of commands, which may include a build.
const TIMEOUT: Duration = Duration::from_mins(15);

/// Mounts the overlay in a private mount namespace, and runs a block of commands there.
const ENTER: &str = r#"
set -e
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$1"
cd "$1"
exec bash -euo pipefail -c "$3"
"#;

/// The environment variables that the shell inherits. The others come from `cargo test`, and would trigger a rebuild.
const KEPT: [&str; 11] = [
    "HOME",
    "USER",
    // git needs this to trust a clone that belongs to the user who ran sudo.
    "SUDO_UID",
    "LANG",
    "TMPDIR",
    "CARGO_HOME",
    "CARGO_INCREMENTAL",
    "RUSTUP_HOME",
    "CARGO_TARGET_DIR",
    "METRICAUTOSCALER_CACHE",
    "XDG_CACHE_HOME",
];

/// A shell environment with its own writable layer over the repository.
pub(crate) struct Reader {
    layer: PathBuf,
    environment: Vec<(&'static str, OsString)>,
}

impl Reader {
    /// Creates a shell whose clone has this name.
    pub(crate) fn new(cluster: &Cluster, clone: &str) -> Self {
        let layer = cluster.directory().join(clone);
        for part in ["upper", "work"] {
            fs::create_dir_all(layer.join(part)).unwrap();
        }
        let kept = KEPT.iter().filter_map(|name| Some((*name, std::env::var_os(name)?)));
        let environment = kept.chain(cluster.environment()).collect();
        Self { layer, environment }
    }

    /// Follows blocks of a guide, and returns the output of the last commands.
    ///
    /// A block whose first line is a comment such as `# values.yaml` is saved as that file. Other blocks are run.
    pub(crate) async fn follow(&self, blocks: &[String]) -> String {
        let mut output = String::new();
        for block in blocks {
            match block.strip_prefix("# ").and_then(|rest| rest.split_once('\n')) {
                Some((name, text)) => self.write(name, text).await,
                None => output = self.run(block).await,
            }
        }
        output
    }

    /// Runs commands, and returns their standard output. Panics if one fails.
    pub(crate) async fn run(&self, commands: &str) -> String {
        let repository = repository().canonicalize().unwrap();
        let arguments: [&Path; 3] = [&repository, &self.layer, Path::new(commands)];
        let mut shell = Command::new("unshare");
        shell
            .args(["--mount", "sh", "-c", ENTER, "reader"])
            .args(arguments)
            .env_clear()
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let output = timeout(TIMEOUT, shell.output()).await;
        let output = output.unwrap_or_else(|_| panic!("timed out: {commands}")).unwrap();
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{commands}\n{printed}{errors}");
        printed
    }

    /// Writes a file in the clone.
    pub(crate) async fn write(&self, name: &str, text: &str) {
        let written = format!("mkdir -p \"$(dirname {name})\"\ncat >{name} <<'END'\n{text}END\n");
        self.run(&written).await;
    }
}
