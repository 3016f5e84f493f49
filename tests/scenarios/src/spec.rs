//! The spec of a scenario's autoscaler. Its settings add up to a manifest, which the operator's own code compiles.

use std::time::Duration;

use autoscaler_api::{Mode, SpecError};
use autoscaler_evaluation::spec::{CompiledSpec, QueryMetric};
use serde_json::{Value, json};

use crate::forecast::Forecast;
use crate::query::{self, Query};

/// The namespace of every scenario's target.
pub const NAMESPACE: &str = "default";
/// The name of every scenario's target. Its pods are `web-0`, `web-1` and so on.
pub const STATEFUL_SET: &str = "web";

/// One line of a policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// The words that identify it, such as `metric load`. It replaces an earlier setting with the same key.
    pub key: String,
    /// Its part of the manifest's `spec`.
    pub fields: Value,
    /// The load of earlier days, if the setting is `forecast`.
    pub forecast: Option<Forecast>,
}

/// A valid spec.
#[derive(Debug, Clone)]
pub struct Spec {
    pub(crate) settings: Vec<Setting>,
    /// The `spec` of the manifest.
    pub manifest: Value,
    pub(crate) mode: Mode,
    pub(crate) compiled: CompiledSpec,
    /// All queries, including those of the queue, `busyPods` and `maxReplicasFrom`.
    pub metrics: Vec<Metric>,
}

/// One query of the spec.
#[derive(Debug, Clone)]
pub struct Metric {
    /// The query as the operator compiles it.
    pub compiled: QueryMetric,
    /// The same query, for the scenario's own evaluation.
    pub query: Query,
}

impl Spec {
    /// Merges the settings into a manifest, and compiles it.
    pub(crate) fn new(settings: Vec<Setting>) -> Result<Self, SpecError> {
        let target = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": STATEFUL_SET});
        let mut manifest = json!({"scaleTargetRef": target});
        for setting in &settings {
            merge(&mut manifest, &setting.fields);
        }
        let spec: autoscaler_api::Spec =
            serde_json::from_value(manifest.clone()).map_err(|error| SpecError::new("spec", error.to_string()))?;
        if let Some(field) = unknown_field(&manifest, &json!(spec)) {
            return Err(SpecError::new(field, "is not a field of the CRD"));
        }
        let compiled = CompiledSpec::new(&spec, Duration::ZERO)?;
        let queries = compiled.queries().chain(compiled.limiting_queries());
        Ok(Self {
            metrics: queries.map(Metric::new).collect::<Result<_, _>>()?,
            mode: spec.mode,
            settings,
            manifest,
            compiled,
        })
    }

    /// Returns the spec with a setting replaced or added.
    pub(crate) fn with(&self, setting: &Setting) -> Result<Self, SpecError> {
        let mut settings = self.settings.clone();
        match settings.iter_mut().find(|old| old.key == setting.key) {
            Some(old) => old.clone_from(setting),
            None => settings.push(setting.clone()),
        }
        Self::new(settings)
    }

    /// Returns the query that has this name.
    pub(crate) fn metric(&self, name: &str) -> Option<&Metric> {
        self.metrics.iter().find(|it| it.compiled.name == name)
    }
}

impl Metric {
    fn new(compiled: &QueryMetric) -> Result<Self, SpecError> {
        let text = compiled.query.text();
        let unsupported = || SpecError::new(&compiled.name, format!("{text} is not a selector, its rate or a sum"));
        Ok(Self {
            query: query::parse::query(text).ok_or_else(unsupported)?,
            compiled: compiled.clone(),
        })
    }

    pub(crate) fn is_per_pod(&self) -> bool {
        self.compiled.checks.per_pod.is_some()
    }
}

/// Merges objects, and appends to lists.
fn merge(into: &mut Value, more: &Value) {
    match (into, more) {
        (into @ Value::Object(_), Value::Object(more)) => {
            for (field, value) in more {
                merge(&mut into[field], value);
            }
        }
        (Value::Array(into), Value::Array(more)) => into.extend(more.iter().cloned()),
        (into, _) => into.clone_from(more),
    }
}

/// Returns a field that is written, but was dropped when the spec was parsed.
fn unknown_field<'a>(written: &'a Value, parsed: &Value) -> Option<&'a str> {
    match written {
        Value::Object(fields) => fields.iter().find_map(|(field, value)| match parsed.get(field) {
            Some(parsed) => unknown_field(value, parsed),
            None => (!value.is_null()).then_some(field.as_str()),
        }),
        Value::Array(items) => (0..items.len()).find_map(|index| unknown_field(&items[index], &parsed[index])),
        _ => None,
    }
}
