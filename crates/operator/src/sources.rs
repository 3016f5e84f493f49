//! The Prometheus servers (sources) that autoscalers can query, and the namespaces that may use each (R27). A query is
//! sent only to the source that it names; there is no fallback to another source.

mod chosen;
mod file;
mod flags;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::budget::Budget;
use autoscaler_promql::{Prometheus, SourceConfig, SourceError};
use tokio::task::spawn_blocking;

use crate::args::Args;
use crate::own_metrics::Metrics;
pub(crate) use chosen::ResolvedSources;
use file::{Entry, Namespaces};

/// The name of the source that the `--prometheus-*` flags define. Queries use it unless they name another source.
pub(crate) const DEFAULT: &str = autoscaler_evaluation::spec::DEFAULT_SOURCE;

/// The interval at which the sources file is checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The memory for all responses together, unless `--max-answer-bytes` is raised. It is a quarter of the shipped memory
/// limit, and 10,000 autoscalers with forecasts need the rest (R46).
const MIN_BUDGET: usize = 96 << 20;
/// The memory for all responses together, as a multiple of `--max-answer-bytes`.
const BUDGET_RESPONSES: usize = 24;

/// An error in the configuration of the sources.
#[derive(Debug, thiserror::Error)]
pub enum SourcesError {
    /// One of the `--prometheus-*` flags is invalid.
    #[error(transparent)]
    Flags(#[from] SourceError),
    /// The file given with `--sources` cannot be read or is invalid.
    #[error("failed to use {}: {why}", path.display())]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The description of the problem.
        why: String,
    },
}

/// The configured Prometheus sources, kept in sync with the sources file.
#[derive(Debug)]
pub(crate) struct Sources {
    args: Arc<Args>,
    metrics: Metrics,
    /// The memory for the responses of all sources and metrics APIs.
    pub budget: Arc<Budget>,
    /// The client of the default source, or `None` if `--prometheus-url` is not set.
    default_source: Option<Arc<Prometheus>>,
    list: RwLock<List>,
}

/// A snapshot of the configured sources.
#[derive(Debug, Clone, Default)]
struct List {
    sources: Arc<BTreeMap<String, Source>>,
    /// Whether the sources file has become invalid. If so, `sources` comes from the file's last valid version.
    is_outdated: bool,
}

#[derive(Debug)]
struct Source {
    entry: Entry,
    /// The client, or the reason why it could not be created. The reason is safe to show in the namespaces that may use
    /// the source.
    client: Result<Arc<Prometheus>, String>,
}

impl Sources {
    /// Loads the sources from the flags and the sources file. Sends no requests.
    pub(crate) fn open(args: Arc<Args>, metrics: Metrics) -> Result<Self, SourcesError> {
        let budget = Budget::new(MIN_BUDGET.max(args.max_answer_bytes.saturating_mul(BUDGET_RESPONSES)));
        let default_source = flags::config(&args)
            .map(|config| connect(DEFAULT, config, &metrics, &budget))
            .transpose()?;
        let sources = Self {
            args,
            metrics,
            budget,
            default_source,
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

    /// Returns the client of the named source, or a failure if `namespace` cannot use that source.
    pub(crate) fn client(&self, name: &str, namespace: &str) -> Result<Arc<Prometheus>, Failure> {
        self.list().client(name, namespace)
    }

    /// Reloads the sources when the file changes, and retries sources whose credentials were missing. Never returns.
    pub(crate) async fn follow(self: Arc<Self>) -> Infallible {
        let path = match &self.args.sources {
            Some(path) => path,
            None => std::future::pending().await,
        };
        let (mut last_read, mut last_tried) = (None, None);
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let (sources, path) = (Arc::clone(&self), path.clone());
            let Ok(text) = spawn_blocking(move || file::read(&path)).await else {
                continue;
            };
            // Load the file only after two identical reads, so that it is never loaded half-written. A half-written
            // file could be valid, but lack the HTTP header that restricts a tenant to its own data.
            let is_stable = last_read.replace(text.clone()).as_ref() == Some(&text);
            if is_stable && (last_tried != last_read || self.list().awaits_credentials()) {
                last_tried.clone_from(&last_read);
                let _ = spawn_blocking(move || sources.reload(text)).await;
            }
        }
    }

    fn reload(&self, text: Result<String, String>) {
        if let Err(error) = text.and_then(|text| self.load(&text)) {
            tracing::error!(error, "the sources file is invalid; keeping its last good version");
            self.replace(self.list().sources, true);
        }
    }

    /// Replaces all sources with those in `text`. Changes nothing if `text` is invalid. An unchanged source keeps its
    /// client, so that the client's cached knowledge of that server is not lost (R4).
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
                (Some(config), _) => match connect(&name, config.clone(), &self.metrics, &self.budget) {
                    Ok(client) => Ok(client),
                    // A missing or invalid Secret of one team must not affect the other sources.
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
            tracing::info!(sources = ?sources.keys(), "loaded the sources file");
            for error in sources.values().filter_map(|source| source.client.as_ref().err()) {
                tracing::warn!(error, "a source is unusable");
            }
        }
        self.replace(Arc::new(sources), false);
        Ok(())
    }

    fn default_client(&self) -> Result<Arc<Prometheus>, String> {
        let missing = "no source is configured: set prometheus.url in the chart, or PROMETHEUS_URL of the operator";
        self.default_source.clone().ok_or_else(|| missing.to_owned())
    }

    fn list(&self) -> List {
        self.list.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn replace(&self, sources: Arc<BTreeMap<String, Source>>, is_outdated: bool) {
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = List { sources, is_outdated };
        self.metrics.set_sources_outdated(is_outdated);
    }
}

impl List {
    /// Returns the named source, if the namespace may use it.
    fn source(&self, name: &str, namespace: &str) -> Option<&Source> {
        self.sources
            .get(name)
            .filter(|source| source.entry.namespaces.contains(namespace))
    }

    fn client(&self, name: &str, namespace: &str) -> Result<Arc<Prometheus>, Failure> {
        let why = match self.source(name, namespace).map(|source| &source.client) {
            Some(Ok(client)) => return Ok(client.for_namespace(namespace)),
            Some(Err(why)) => why.clone(),
            None => self.denial_message(name, namespace),
        };
        Err(Failure::of(FailureClass::SourceNotConfigured).because(why))
    }

    /// Returns the message for a source that the namespace cannot use. It is the same whether the source is restricted
    /// or does not exist, so that a tenant cannot discover other tenants' sources.
    fn denial_message(&self, name: &str, namespace: &str) -> String {
        const MAX_SUGGESTIONS: usize = 5;
        let is_usable = |name: &&str| self.source(name, namespace).is_some_and(|source| source.client.is_ok());
        let usable: Vec<&str> = self
            .sources
            .keys()
            .map(String::as_str)
            .filter(is_usable)
            .take(MAX_SUGGESTIONS)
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

fn connect(
    name: &str,
    config: SourceConfig,
    metrics: &Metrics,
    budget: &Arc<Budget>,
) -> Result<Arc<Prometheus>, SourceError> {
    Prometheus::observed(config, Arc::new(metrics.source_observer(name)), budget.clone()).map(Arc::new)
}

#[cfg(test)]
mod tests;
