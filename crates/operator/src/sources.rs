//! The sources of queries, and which namespace may ask which (R27). A query never goes to another source than the one it names.

mod chosen;
mod file;
mod flags;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::{Prometheus, SourceConfig, SourceError};
use tokio::task::spawn_blocking;

use crate::args::Args;
use crate::own_metrics::Metrics;
pub(crate) use chosen::Chosen;
use file::{Entry, Namespaces};

/// The source of the flags, and of every query that names none.
pub(crate) const DEFAULT: &str = "default";

/// How often the file is read.
const POLL: Duration = Duration::from_secs(1);

/// Why the sources cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum SourcesError {
    /// `--prometheus-url` and its like.
    #[error(transparent)]
    Flags(#[from] SourceError),
    /// `--sources`.
    #[error("failed to use {}: {why}", path.display())]
    File {
        /// The flag.
        path: PathBuf,
        /// What is wrong with it.
        why: String,
    },
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Sources {
    args: Arc<Args>,
    metrics: Metrics,
    /// None if no URL is given.
    of_flags: Option<Arc<Prometheus>>,
    list: RwLock<List>,
}

/// The sources at one moment.
#[derive(Debug, Clone, Default)]
struct List {
    sources: Arc<BTreeMap<String, Source>>,
    /// The file has changed since, into something that cannot be used.
    is_outdated: bool,
}

#[derive(Debug)]
struct Source {
    entry: Entry,
    /// Or why there is none, in words for whoever may use the source.
    client: Result<Arc<Prometheus>, String>,
}

impl Sources {
    /// Those of the flags and of the file as it is now. Nothing is sent.
    pub(crate) fn open(args: Arc<Args>, metrics: Metrics) -> Result<Self, SourcesError> {
        let of_flags = flags::config(&args)
            .map(|config| connect(DEFAULT, config, &metrics))
            .transpose()?;
        let sources = Self {
            args,
            metrics,
            of_flags,
            list: RwLock::default(),
        };
        if let Some(path) = sources.args.sources.clone() {
            let loaded = file::read(&path).and_then(|text| sources.load(&text));
            loaded.map_err(|why| SourcesError::File { path, why })?;
        } else {
            let entry = Entry {
                namespaces: Namespaces::all(),
                config: None,
            };
            let client = sources.default_client();
            sources.replace(Arc::new([(DEFAULT.to_owned(), Source { entry, client })].into()), false);
        }
        Ok(sources)
    }

    /// The client by which a namespace asks a source.
    pub(crate) fn client(&self, name: &str, namespace: &str) -> Result<Arc<Prometheus>, Failure> {
        self.list().client(name, namespace)
    }

    /// Takes up each change of the file, and credentials that were missing.
    pub(crate) async fn follow(self: Arc<Self>) -> Infallible {
        let Some(path) = self.args.sources.clone() else {
            return std::future::pending().await;
        };
        let (mut last_read, mut last_tried) = (None, None);
        loop {
            tokio::time::sleep(POLL).await;
            let (sources, path) = (Arc::clone(&self), path.clone());
            let Ok(text) = spawn_blocking(move || file::read(&path)).await else {
                continue;
            };
            // Only what is read twice counts: half of a file may be valid, and lack the header that confines a tenant.
            let is_whole = last_read.replace(text.clone()).as_ref() == Some(&text);
            if is_whole && (last_tried != last_read || self.list().awaits_credentials()) {
                last_tried.clone_from(&last_read);
                let _ = spawn_blocking(move || sources.reload(text)).await;
            }
        }
    }

    fn reload(&self, text: Result<String, String>) {
        if let Err(error) = text.and_then(|text| self.load(&text)) {
            tracing::error!(error, "the file of sources cannot be used; the last good one stays");
            self.replace(self.list().sources, true);
        }
    }

    /// All of a text, or nothing of it. A source that is as it was keeps its client, with what that knows of it (R4).
    fn load(&self, text: &str) -> Result<(), String> {
        let before = self.list();
        let mut sources = BTreeMap::new();
        for (name, entry) in file::parse(text, &self.args)? {
            let same = before
                .sources
                .get(&name)
                .filter(|known| known.entry.config == entry.config);
            let client = match (&entry.config, same.map(|same| &same.client)) {
                (None, _) => self.default_client(),
                (Some(_), Some(Ok(client))) => Ok(Arc::clone(client)),
                (Some(config), _) => match connect(&name, config.clone(), &self.metrics) {
                    Ok(client) => Ok(client),
                    // The Secret of one team is missing or wrong: that stops no other.
                    Err(error @ (SourceError::Read { .. } | SourceError::Content { .. } | SourceError::Client(_))) => {
                        Err(format!(
                            "source {name} lacks its credentials: {:#}",
                            anyhow::Error::from(error)
                        ))
                    }
                    Err(error) => return Err(format!("source {name}: {error}")),
                },
            };
            sources.insert(name, Source { entry, client });
        }
        if before.is_outdated || sources != *before.sources {
            tracing::info!(sources = ?sources.keys(), "the file of sources is read");
            for error in sources.values().filter_map(|source| source.client.as_ref().err()) {
                tracing::warn!(error, "a source cannot be asked");
            }
        }
        self.replace(Arc::new(sources), false);
        Ok(())
    }

    fn default_client(&self) -> Result<Arc<Prometheus>, String> {
        let missing = "no source is configured: set prometheus.url in the chart, or PROMETHEUS_URL of the operator";
        self.of_flags.clone().ok_or_else(|| missing.to_owned())
    }

    fn list(&self) -> List {
        self.list.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn replace(&self, sources: Arc<BTreeMap<String, Source>>, is_outdated: bool) {
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = List { sources, is_outdated };
        self.metrics.sources_are_outdated(is_outdated);
    }
}

impl List {
    /// A source, if the namespace may use it.
    fn source(&self, name: &str, namespace: &str) -> Option<&Source> {
        self.sources
            .get(name)
            .filter(|source| source.entry.namespaces.contains(namespace))
    }

    fn client(&self, name: &str, namespace: &str) -> Result<Arc<Prometheus>, Failure> {
        let why = match self.source(name, namespace).map(|source| &source.client) {
            Some(Ok(client)) => return Ok(client.for_namespace(namespace)),
            Some(Err(why)) => why.clone(),
            None => self.refusal(name, namespace),
        };
        Err(Failure::of(FailureClass::SourceNotConfigured).because(why))
    }

    /// The same words whether the source is another's or nobody's: a tenant learns only of its own.
    fn refusal(&self, name: &str, namespace: &str) -> String {
        const SHOWN: usize = 5;
        let is_usable = |name: &&str| self.source(name, namespace).is_some_and(|source| source.client.is_ok());
        let usable: Vec<&str> = self
            .sources
            .keys()
            .map(String::as_str)
            .filter(is_usable)
            .take(SHOWN)
            .collect();
        let instead = if usable.is_empty() {
            String::new()
        } else {
            format!("set prometheus.source to {}, or ", usable.join(" or "))
        };
        format!(
            "namespace {namespace} has no source {name}: {instead}ask the administrator to list it in the operator's sources"
        )
    }

    fn awaits_credentials(&self) -> bool {
        let lacks = |source: &Source| source.entry.config.is_some() && source.client.is_err();
        !self.is_outdated && self.sources.values().any(lacks)
    }
}

impl PartialEq for Source {
    fn eq(&self, other: &Self) -> bool {
        self.entry == other.entry && self.client.as_ref().err() == other.client.as_ref().err()
    }
}

fn connect(name: &str, config: SourceConfig, metrics: &Metrics) -> Result<Arc<Prometheus>, SourceError> {
    Prometheus::observed(config, Arc::new(metrics.of_source(name))).map(Arc::new)
}

#[cfg(test)]
mod tests;
