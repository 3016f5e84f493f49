//! The sources of one autoscaler, chosen once for an evaluation: a number and its probe come from the same one.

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

const OUTDATED: &str = "the operator cannot use its file of sources and keeps the last good one: its log says why";

type Client = Result<Arc<Prometheus>, Failure>;

/// See the module.
#[derive(Debug, Clone, Default)]
pub(crate) struct Chosen {
    clients: Box<[(String, Client)]>,
    /// As `status.sources` has them: they differ if the numbers may come from elsewhere.
    pub identities: Vec<String>,
    /// For the end of the summary.
    pub note: Option<&'static str>,
}

impl Chosen {
    /// Those that a status remembers.
    pub(crate) fn remembered(identities: Vec<String>) -> Self {
        Self {
            identities,
            ..Self::default()
        }
    }

    /// The name of the first query's source; without a query, the default.
    pub(crate) fn first(&self) -> &str {
        self.identities
            .first()
            .and_then(|identity| identity.split(' ').next())
            .unwrap_or(DEFAULT)
    }

    /// The client of one of them.
    pub(crate) fn client(&self, name: &str) -> Client {
        match self.clients.iter().find(|(source, _)| source == name) {
            Some((_, client)) => client.clone(),
            None => Err(Failure::of(FailureClass::SourceNotConfigured)),
        }
    }
}

impl Sources {
    /// The sources of these names, as a namespace has them now.
    pub(crate) fn choose<'a>(&self, names: impl Iterator<Item = &'a str>, namespace: &str) -> Chosen {
        let list = self.list();
        let (mut chosen, mut clients) = (Chosen::default(), Vec::new());
        for name in names {
            let (source, client) = (list.source(name, namespace), list.client(name, namespace));
            let config = source.and_then(|source| source.entry.config.as_ref());
            if name == DEFAULT && source.is_some() && self.of_flags.is_none() {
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

/// Of what decides whose numbers are answered. Credentials can, so the names of their files count; rotating them changes nothing.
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
