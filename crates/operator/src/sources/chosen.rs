//! Resolves an autoscaler's sources once per evaluation, so that a query and its probe use the same source even if the
//! sources file is reloaded between them.

use std::collections::BTreeMap;
use std::sync::Arc;

use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::{Prometheus, SourceConfig};
use ring::digest::{SHA256, digest};
use serde_json::json;

use super::{DEFAULT, Sources};

const USUAL_ADDRESSES: &str = "usual addresses are http://prometheus-operated.monitoring:9090 (kube-prometheus-stack), \
    http://prometheus-server.monitoring (the community chart), http://prometheus-k8s.monitoring:9090 (kube-prometheus), \
    https://thanos-querier.openshift-monitoring.svc:9091 (OpenShift), http://mimir-query-frontend.mimir:8080/prometheus (Mimir), \
    http://vmsingle-NAME.monitoring:8428 (VictoriaMetrics)";

const OUTDATED: &str =
    "the operator's sources file is invalid, so its last good version is in use: see the operator's log";

type Client = Result<Arc<Prometheus>, Failure>;

/// The sources that one evaluation of an autoscaler uses.
#[derive(Debug, Clone, Default)]
pub(crate) struct ResolvedSources {
    clients: Box<[(String, Client)]>,
    /// The identity of each source, as stored in `status.sources`. An identity changes whenever the source's data might
    /// come from a different server or tenant.
    pub identities: Vec<String>,
    /// A hint about the source configuration, appended to the status summary.
    pub note: Option<&'static str>,
}

impl ResolvedSources {
    /// Restores the source identities from a stored status. The result has no clients, so it cannot be used for
    /// queries.
    pub(crate) fn remembered(identities: Vec<String>) -> Self {
        Self {
            identities,
            ..Self::default()
        }
    }

    /// Returns the name of the first query's source, or the default source if there is no query.
    pub(crate) fn first(&self) -> &str {
        self.identities
            .first()
            .and_then(|identity| identity.split(' ').next())
            .unwrap_or(DEFAULT)
    }

    /// Returns whether a source that `earlier` also has may now return other data.
    pub(crate) fn replaces_one_of(&self, earlier: &Self) -> bool {
        let by_name = |sources: &Self| -> BTreeMap<String, String> {
            let default = sources.identities.is_empty().then(|| DEFAULT.to_owned());
            let all = sources.identities.iter().cloned().chain(default);
            all.map(|it| (it.split(' ').next().unwrap_or_default().to_owned(), it))
                .collect()
        };
        let earlier = by_name(earlier);
        by_name(self)
            .iter()
            .any(|(name, now)| earlier.get(name).is_some_and(|before| before != now))
    }

    /// Returns the client of the named source, or the reason why it is unusable.
    pub(crate) fn client(&self, name: &str) -> Client {
        match self.clients.iter().find(|(source, _)| source == name) {
            Some((_, client)) => client.clone(),
            None => Err(Failure::of(FailureClass::SourceNotConfigured)),
        }
    }
}

impl Sources {
    /// Resolves the named sources for a namespace, using the current configuration.
    pub(crate) fn choose<'a>(&self, names: impl Iterator<Item = &'a str>, namespace: &str) -> ResolvedSources {
        let list = self.list();
        let (mut chosen, mut clients) = (ResolvedSources::default(), Vec::new());
        for name in names {
            let (source, client) = (list.source(name, namespace), list.client(name, namespace));
            let config = source.and_then(|source| source.entry.config.as_ref());
            if name == DEFAULT && source.is_some() && self.default_source.is_none() {
                chosen.note = Some(USUAL_ADDRESSES);
            } else if list.is_outdated {
                chosen.note = Some(OUTDATED);
            }
            chosen.identities.push(config.map_or_else(
                || name.to_owned(),
                |config| format!("{name} ({:08x})", checksum(config)),
            ));
            clients.push((name.to_owned(), client));
        }
        chosen.clients = clients.into();
        if chosen.identities.iter().all(|identity| identity == DEFAULT) {
            chosen.identities = Vec::new();
        }
        chosen
    }
}

/// Returns a checksum of the settings that determine which data a source returns. Credentials can select a tenant, so
/// their file names are included. Their contents are not, so that rotating a credential does not change the checksum.
fn checksum(config: &SourceConfig) -> u32 {
    let SourceConfig {
        url,
        headers,
        query_parameters,
        bearer_token_file,
        header_files,
        client_certificate,
        ..
    } = config;
    let certificate = client_certificate.iter().map(|own| &own.certificate_file);
    let files = header_files
        .iter()
        .map(|(_, file)| file)
        .chain(bearer_token_file)
        .chain(certificate);
    let files: Vec<_> = files.map(|file| file.to_string_lossy()).collect();
    let sum = digest(
        &SHA256,
        json!([url, headers, query_parameters, files]).to_string().as_bytes(),
    );
    u32::from_be_bytes(*sum.as_ref().first_chunk().expect("SHA-256 has 32 bytes"))
}
