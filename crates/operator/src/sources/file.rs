//! Reads and validates the administrator's sources file (`--sources`). Error messages never contain a header's value.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use autoscaler_api::limits::MAX_SOURCE_NAME;
use autoscaler_promql::{ClientCertificate, NAMESPACE, SourceConfig, user_input};
use serde::Deserialize;

use super::{DEFAULT, flags};
use crate::args::Args;

/// The maximum file size, which equals the size limit of a `ConfigMap`.
const MAX_BYTES: usize = 1 << 20;
/// The maximum number of sources, because each has its own connections and metric series. One source can serve many
/// tenants.
const MAX_SOURCES: usize = 256;
const EVERY_NAMESPACE: &str = "*";

/// One validated source from the file.
#[derive(Debug, PartialEq)]
pub(super) struct Entry {
    pub namespaces: Namespaces,
    /// The connection settings, or `None` for the default source, which the flags configure.
    pub config: Option<SourceConfig>,
}

/// The namespaces that may use a source.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(transparent)]
pub(super) struct Namespaces(BTreeSet<String>);

impl Namespaces {
    pub(super) fn all() -> Self {
        Self([EVERY_NAMESPACE.to_owned()].into())
    }

    pub(super) fn contains(&self, namespace: &str) -> bool {
        self.0.contains(EVERY_NAMESPACE) || self.0.contains(namespace)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    sources: Vec<Fields>,
}

/// The fields of one source as written in the file. The aliases match Prometheus's own configuration keys.
#[derive(Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct Fields {
    name: String,
    namespaces: Option<Namespaces>,
    url: Option<String>,
    headers: BTreeMap<String, String>,
    #[serde(alias = "params")]
    parameters: BTreeMap<String, String>,
    #[serde(alias = "bearer_token_file")]
    bearer_token_file: Option<PathBuf>,
    header_files: BTreeMap<String, PathBuf>,
    #[serde(alias = "ca_file")]
    ca_file: Option<PathBuf>,
    #[serde(alias = "cert_file")]
    client_certificate_file: Option<PathBuf>,
    #[serde(alias = "key_file")]
    client_key_file: Option<PathBuf>,
}

/// Reads the file as text. Performs blocking I/O.
pub(super) fn read(path: &Path) -> Result<String, String> {
    let mut content = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES as u64 + 1).read_to_end(&mut content));
    if read.map_err(|error| error.to_string())? > MAX_BYTES {
        return Err("the file is larger than 1 MiB".to_owned());
    }
    let text = user_input::decoded(&content).ok_or("the file is not text: save it as UTF-8")?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// Parses and validates the file's text, and returns the sources by name.
pub(super) fn parse(text: &str, args: &Args) -> Result<BTreeMap<String, Entry>, String> {
    let Document { sources } = serde_saphyr::from_str(text).map_err(|error| describe_yaml_error(&error, text))?;
    if sources.len() > MAX_SOURCES {
        return Err(format!(
            "the file has more than {MAX_SOURCES} sources: with {NAMESPACE}, one source serves many tenants"
        ));
    }
    let mut entries = BTreeMap::new();
    for (number, mut fields) in (1..).zip(sources) {
        let name = std::mem::take(&mut fields.name);
        if !is_label(&name) {
            return Err(format!(
                "source {number} needs a name of at most {MAX_SOURCE_NAME} lower case letters, digits and '-'"
            ));
        }
        let entry = fields
            .validate(&name, args)
            .map_err(|why| format!("source {name}: {why}"))?;
        if entries.insert(name.clone(), entry).is_some() {
            return Err(format!("two sources have the name {name}"));
        }
    }
    Ok(entries)
}

/// Formats a YAML error, with advice for common mistakes.
fn describe_yaml_error(error: &serde_saphyr::Error, text: &str) -> String {
    let number = error.location().and_then(|at| usize::try_from(at.line()).ok());
    let line = number
        .and_then(|number| text.lines().nth(number.checked_sub(1)?))
        .unwrap_or_default();
    let advice = if !text.contains("sources") {
        "; begin the file with sources:"
    } else if text.contains('\u{a0}') {
        "; replace the no-break spaces with plain ones"
    } else if line.contains(&format!(" {NAMESPACE}")) {
        r#"; write "{namespace}" in quotes"#
    } else if line.trim_start().starts_with("namespaces") || line.trim() == "- *" {
        r#"; write namespaces: [shop, blog], or ["*"] for all"#
    } else {
        ""
    };
    format!(
        "{}{advice}",
        error
            .without_snippet()
            .render_with_formatter(&serde_saphyr::UserMessageFormatter)
    )
}

impl Fields {
    fn validate(mut self, name: &str, args: &Args) -> Result<Entry, String> {
        let namespaces = self
            .namespaces
            .take()
            .ok_or(r#"list the namespaces that may use it: [shop, blog], or ["*"] for all"#)?;
        if let Some(invalid) = namespaces
            .0
            .iter()
            .find(|name| *name != EVERY_NAMESPACE && !is_label(name))
        {
            return Err(format!(
                r#"{invalid:?} is not a namespace name: list full names, or "*" for all"#
            ));
        }
        let config = match name {
            DEFAULT if self == Self::default() => None,
            DEFAULT => {
                return Err(
                    "this source is configured by --prometheus-url, so only namespaces may be set here".to_owned(),
                );
            }
            _ => Some(self.config(args)?),
        };
        Ok(Entry { namespaces, config })
    }

    fn config(self, args: &Args) -> Result<SourceConfig, String> {
        if self
            .headers
            .keys()
            .any(|name| name.eq_ignore_ascii_case("authorization"))
        {
            return Err("Authorization is a secret: name its file in headerFiles, or use bearerTokenFile".to_owned());
        }
        let directory = args.sources.as_deref().and_then(Path::parent).unwrap_or(Path::new(""));
        let resolve = |file: PathBuf| directory.join(file);
        let client_certificate = match (
            self.client_certificate_file.map(resolve),
            self.client_key_file.map(resolve),
        ) {
            (Some(certificate_file), Some(key_file)) => Some(ClientCertificate {
                certificate_file,
                key_file,
            }),
            (None, None) => None,
            _ => return Err("set both clientCertificateFile and clientKeyFile, or neither".to_owned()),
        };
        Ok(SourceConfig {
            url_setting: "this source's url in the operator's sources file",
            headers: self.headers.into_iter().collect(),
            query_parameters: self.parameters.into_iter().collect(),
            bearer_token_file: self.bearer_token_file.map(resolve),
            header_files: self
                .header_files
                .into_iter()
                .map(|(name, file)| (name, resolve(file)))
                .collect(),
            certificate_authority_file: self.ca_file.map(resolve),
            client_certificate,
            ..flags::limited(self.url.ok_or("url is required")?, args)
        })
    }
}

fn is_label(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=MAX_SOURCE_NAME).contains(&text.len()) && text.bytes().all(is_allowed) && text.trim_matches('-') == text
}
