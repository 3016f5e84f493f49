//! An autoscaler in the making, with notes on what did not translate. What is the same whatever it was made from.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::v1beta1::{Metric, Spec, VERSION};
use autoscaler_api::{GROUP, KIND};
use autoscaler_core::Seconds;
use serde_json::{Map, Value, json};

use super::SCALED_OBJECT;

/// Of annotations that belong to the old object: they are its state, or what becomes the spec.
const OF_THE_OLD_OBJECT: [&str; 2] = [
    "kubectl.kubernetes.io/last-applied-configuration",
    "autoscaling.alpha.kubernetes.io/",
];

/// Of annotations that steer something, and what to do instead.
const STEERING: [(&str, &str); 3] = [
    (
        "metric-config.",
        "such an adapter reads only HPAs, so write the metric as a query",
    ),
    ("autoscaling.keda.sh/", "to pause, set mode: Paused"),
    ("scaledobject.keda.sh/", "only KEDA reads it"),
];

#[derive(Debug)]
pub(crate) struct Draft {
    pub(crate) object: Value,
    pub(crate) notes: Vec<Note>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Note {
    /// The JSON pointer of what it stands before.
    pub(crate) place: String,
    pub(crate) text: String,
    /// The name of a field in there that is not known.
    pub(crate) unknown: Option<String>,
}

impl Draft {
    /// With the metadata and the target of the old object.
    pub(super) fn of(old: &Value) -> Result<Self> {
        let metadata = &old["metadata"];
        let spec = json!({"mode": "DryRun", "scaleTargetRef": target(&old["spec"]["scaleTargetRef"])?});
        let object = json!({"apiVersion": format!("{GROUP}/{VERSION}"), "kind": KIND, "metadata": {}, "spec": spec});
        let mut draft = Self {
            object,
            notes: Vec::new(),
        };
        draft.note(
            "/spec/mode",
            "this only reports: keep the old autoscaler until you set mode: Active",
        );
        name(metadata, "metadata.name")?;
        for field in ["name", "namespace", "labels"] {
            draft.object["metadata"][field] = metadata[field].clone();
        }
        draft.object["metadata"]["annotations"] = draft.annotations(&metadata["annotations"]);
        for owner in metadata["ownerReferences"].as_array().into_iter().flatten() {
            let [kind, name] = ["kind", "name"].map(|field| owner[field].as_str().unwrap_or_default());
            ensure!(
                kind != SCALED_OBJECT,
                "KEDA has made it: convert the {kind} {name} instead"
            );
            draft.note(
                "/metadata",
                format!("{kind} {name} owns the old autoscaler, and may create it again"),
            );
        }
        Ok(draft)
    }

    fn annotations(&mut self, old: &Value) -> Value {
        let mut kept = Map::new();
        for (name, value) in old.as_object().into_iter().flatten() {
            if let Some((_, instead)) = STEERING.iter().find(|(prefix, _)| name.starts_with(prefix)) {
                self.note("/metadata", format!("the annotation {name} is left out: {instead}"));
            } else if !OF_THE_OLD_OBJECT.iter().any(|prefix| name.starts_with(prefix)) {
                kept.insert(name.clone(), value.clone());
            }
        }
        if kept.is_empty() { Value::Null } else { kept.into() }
    }

    pub(super) fn spec(&mut self) -> &mut Value {
        &mut self.object["spec"]
    }

    pub(super) fn note(&mut self, place: impl Into<String>, text: impl Into<String>) {
        self.notes.push(Note {
            place: place.into(),
            text: text.into(),
            unknown: None,
        });
    }

    /// Notes each field of a map that is none of these. Never its value, which may be a secret.
    pub(super) fn note_others(&mut self, place: &str, prefix: &str, fields: &Value, known: &[&str]) {
        let names = fields.as_object().into_iter().flat_map(Map::keys);
        for name in names.filter(|name| !known.contains(&name.as_str())) {
            self.notes.push(Note {
                place: place.to_owned(),
                text: format!("{prefix}{name} has no counterpart, and is left out"),
                unknown: Some(name.clone()),
            });
        }
    }

    /// As the operator would read it. What it would not read becomes a note.
    pub(crate) fn checked(mut self) -> Result<Self> {
        clean(&mut self.object);
        for direction in ["scaleUp", "scaleDown"] {
            if let Some(Value::Object(rules)) = self.object.pointer_mut(&format!("/spec/behavior/{direction}")) {
                rules.retain(|_, rule| *rule != json!([]));
            }
        }
        let spec = Spec::parse(&serde_json::from_value(self.object.clone())?).spec?;
        spec.policy(|_| Seconds::ZERO)?;
        ensure_rules(&spec)?;
        let mut written = self.spec().take();
        self.keep_read("/spec", &mut written, &json!(spec));
        *self.spec() = written;
        Ok(self)
    }

    fn keep_read(&mut self, place: &str, written: &mut Value, read: &Value) {
        match written {
            Value::Object(fields) => fields.retain(|name, value| {
                match read.get(name) {
                    Some(read) => self.keep_read(&format!("{place}/{name}"), value, read),
                    None if *value == json!([]) || *value == json!({}) => {}
                    None => self.notes.push(Note {
                        place: place.to_owned(),
                        text: format!("there is no field {name} here, so {value} is left out"),
                        unknown: Some(name.clone()),
                    }),
                }
                read.get(name).is_some()
            }),
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.keep_read(&format!("{place}/{index}"), item, &read[index]);
                }
            }
            _ => {}
        }
    }
}

/// What only the definition checks, as far as an old object can break it.
fn ensure_rules(spec: &Spec) -> Result<()> {
    for (index, metric) in spec.metrics.iter().enumerate() {
        let sources = usize::from(metric.prometheus.is_some()) + metric.hpa_sources().count();
        ensure!(
            sources == 1,
            "spec.metrics[{index}] needs exactly one of prometheus, resource, containerResource, pods, object and external"
        );
    }
    if spec.min_replicas == 0 {
        let wakes =
            |metric: &Metric| metric.prometheus.is_some() || metric.external.is_some() || metric.object.is_some();
        ensure!(
            spec.metrics.iter().any(wakes),
            "minReplicas is 0, and no metric could wake the target"
        );
        let scale_up = &json!(spec.behavior)["scaleUp"];
        ensure!(
            scale_up["selectPolicy"] != "Disabled",
            "minReplicas is 0, and scaling up is disabled"
        );
    }
    Ok(())
}

/// Without fields that are null, and with fractions quoted.
pub(crate) fn clean(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, value| !value.is_null());
            fields.values_mut().for_each(clean);
        }
        Value::Array(items) => items.iter_mut().for_each(clean),
        Value::Number(number) if number.is_f64() => *value = number.to_string().into(),
        _ => {}
    }
}

/// In the group that serves its kind today: the HPA does not mind a group that is missing or gone.
fn target(old: &Value) -> Result<Value> {
    let (name, kind) = (
        name(old, "spec.scaleTargetRef.name")?,
        old["kind"].as_str().unwrap_or("Deployment"),
    );
    let is_gone = |version: &&str| {
        ["", "v1", "apps", "extensions/v1beta1"].contains(version) || version.starts_with("apps/v1beta")
    };
    let api_version = match (old["apiVersion"].as_str().filter(|version| !is_gone(version)), kind) {
        (Some(version), _) => version,
        (None, "Deployment" | "StatefulSet" | "ReplicaSet") => "apps/v1",
        (None, "ReplicationController") => "v1",
        (None, "DeploymentConfig") => "apps.openshift.io/v1",
        (None, _) => bail!("spec.scaleTargetRef needs the apiVersion of {kind}"),
    };
    Ok(json!({"apiVersion": api_version, "kind": kind, "name": name}))
}

fn name<'a>(of: &'a Value, field: &str) -> Result<&'a str> {
    let name = of["name"].as_str().with_context(|| format!("it has no {field}"))?;
    ensure!(
        name.split('.').all(is_label),
        "{field} is {name:?}, but a name has only lower case letters, digits, '-' and '.'"
    );
    Ok(name)
}

/// A DNS label, of any length.
pub(super) fn is_label(text: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    !text.is_empty() && text.bytes().all(is_allowed) && text.trim_matches('-') == text
}
