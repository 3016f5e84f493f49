//! Downloads real Elasticsearch from Maven Central, and real OpenSearch and Java from conda-forge, into the cache.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::packages::{PackageError, cached, conda, java_home, run};

/// A search server, in the version that the tests run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Server {
    /// Elasticsearch, in the version that `examples/elasticsearch` uses.
    Elasticsearch,
    /// The conda-forge build of OpenSearch, which has no security plugin.
    OpenSearch,
}

/// The programs of an unpacked server.
#[derive(Debug, Clone)]
pub struct Installed {
    /// The kind of server.
    pub server: Server,
    /// The path of the start script.
    pub start: PathBuf,
    /// The value for `JAVA_HOME`.
    pub java: PathBuf,
}

impl Server {
    /// Returns the server's paths in the cache, downloading it on first use. Blocks the thread.
    pub fn locate(self) -> Result<Installed, PackageError> {
        let start = match self {
            Self::Elasticsearch => {
                cached("elasticsearch-9.1.0", elasticsearch)?.join("elasticsearch-9.1.0/bin/elasticsearch")
            }
            Self::OpenSearch => cached("opensearch-3.5.0", opensearch)?.join("libexec/opensearch/bin/opensearch"),
        };
        let java = java_home()?;
        Ok(Installed {
            server: self,
            start,
            java,
        })
    }
}

fn elasticsearch(root: &Path) -> Result<(), PackageError> {
    fs::create_dir_all(root)?;
    let artifact = "-Dartifact=org.elasticsearch.distribution.integ-test-zip:elasticsearch:9.1.0:zip";
    let copy = [
        "--quiet",
        "dependency:copy",
        artifact,
        &format!("-DoutputDirectory={}", root.display()),
    ];
    run(Command::new("mvn").args(copy).current_dir(root))?;
    run(Command::new("unzip")
        .args(["-q", "elasticsearch-9.1.0.zip"])
        .current_dir(root))?;
    Ok(fs::remove_file(root.join("elasticsearch-9.1.0.zip"))?)
}

fn opensearch(root: &Path) -> Result<(), PackageError> {
    conda(&["--no-deps", "opensearch=3.5.0"], root)?;
    // The server needs these directories, and a conda package cannot contain empty ones.
    for directory in ["plugins", "logs", "extensions"] {
        fs::create_dir_all(root.join("libexec/opensearch").join(directory))?;
    }
    Ok(())
}
