//! Downloads real message brokers, queue workers and their exporters into the cache.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::packages::{Manager, PackageError, cached, conda, java_home, run};

/// The paths of the programs.
#[derive(Debug, Clone)]
pub struct QueuePrograms {
    /// The conda prefix with Valkey and RabbitMQ.
    pub servers: PathBuf,
    /// The program `redis_exporter`.
    pub redis_exporter: PathBuf,
    /// The program `java`.
    pub java: PathBuf,
    /// The class path of a Kafka broker.
    pub kafka: PathBuf,
    /// The `bin` directory of the Python environment with RQ and rq-exporter.
    pub rq: PathBuf,
    /// The `bin` directory of the Python environment with Celery, Flower, and the clients of RabbitMQ and Kafka.
    pub clients: PathBuf,
}

/// Returns the directory with the scripts of the brokers, the workers and the producer.
pub fn scripts() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tools/queues"))
}

/// Returns the conda prefix with Valkey and RabbitMQ, downloading it on first use. Blocks the thread.
pub fn servers() -> Result<PathBuf, PackageError> {
    let packages = ["valkey-server=9.1.0", "rabbitmq-server=4.2.5"];
    cached("valkey-9.1.0-rabbitmq-4.2.5", |root| conda(&packages, root))
}

impl QueuePrograms {
    /// Returns the programs in the cache, downloading them on first use. Blocks the thread.
    pub fn locate() -> Result<Self, PackageError> {
        let exporter = |root: &Path| Manager::Apt.unpack(&["prometheus-redis-exporter"], root);
        Ok(Self {
            servers: servers()?,
            redis_exporter: cached("redis-exporter-debian", exporter)?.join("usr/bin/prometheus-redis-exporter"),
            java: java_home()?.join("bin/java"),
            kafka: cached_from("pom.xml", jars)?.join("*"),
            rq: cached_from("requirements-rq.txt", python)?.join("bin"),
            clients: cached_from("requirements.txt", python)?.join("bin"),
        })
    }
}

/// Fills a cache folder from a list of dependencies. Another version of the list gets another folder.
fn cached_from(list: &str, fill: fn(&Path, &Path) -> Result<(), PackageError>) -> Result<PathBuf, PackageError> {
    let list = scripts().join(list);
    let mut hasher = DefaultHasher::new();
    fs::read(&list)?.hash(&mut hasher);
    cached(&format!("queues-{:x}", hasher.finish()), |root| fill(&list, root))
}

fn jars(pom: &Path, root: &Path) -> Result<(), PackageError> {
    let output = format!("-DoutputDirectory={}", root.display());
    run(Command::new("mvn")
        .args(["--quiet", "dependency:copy-dependencies", &output, "--file"])
        .arg(pom))
}

fn python(requirements: &Path, root: &Path) -> Result<(), PackageError> {
    conda(&["python=3.15", "pip"], root)?;
    run(Command::new(root.join("bin/pip"))
        .args(["install", "--quiet", "--requirement"])
        .arg(requirements))
}
