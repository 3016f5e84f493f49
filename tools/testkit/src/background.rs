//! The Tokio runtimes that this crate's servers run on.
//!
//! The servers never use a test's runtime. That runtime ends with its test, while several tests may share an exporter
//! or a proxy. Also, a single-threaded test should not have to yield for its exporter to respond.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Handle, Runtime};

static SERVERS: LazyLock<Runtime> = LazyLock::new(|| threads("testkit"));

/// A separate runtime for kubelets, because they block while they start and stop servers.
static KUBELETS: LazyLock<Runtime> = LazyLock::new(|| threads("kubelet"));

pub(crate) fn runtime() -> &'static Handle {
    SERVERS.handle()
}

pub(crate) fn kubelets() -> &'static Handle {
    KUBELETS.handle()
}

fn threads(name: &str) -> Runtime {
    Builder::new_multi_thread()
        .worker_threads(2)
        .thread_name(name)
        .enable_all()
        .build()
        .expect("a process may start two threads")
}
