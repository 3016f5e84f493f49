//! Generates names for unnamed metrics. A name depends on the metric's source and never on its position in the list,
//! because names are keys in the status.

use serde_json::{Value, json};

use super::{HpaSource, Metric};
use crate::limits::MAX_METRIC_NAME;

/// Returns a name for each metric. A generated name gets a hash suffix if it is not unique, or if it had to be changed
/// into a DNS label. The hash is computed from the source. If two metrics have the same source, it includes the target
/// value too.
pub(super) fn generate(metrics: &[Metric]) -> Vec<String> {
    let sources: Vec<(String, Value)> = metrics.iter().map(source).collect();
    let name = |(metric, (wanted, source)): (&Metric, &(String, Value))| {
        let label = label(wanted);
        let namesakes = || sources.iter().filter(|(other, _)| other == wanted);
        if metric.name.is_some() || (label == *wanted && namesakes().count() == 1) {
            return wanted.clone();
        }
        let is_shared = namesakes().filter(|(_, other)| other == source).count() > 1;
        let digits = if is_shared {
            digest(&json!(metric))
        } else {
            digest(source)
        };
        let kept: String = label.chars().take(MAX_METRIC_NAME - digits.len() - 1).collect();
        match kept.trim_end_matches('-') {
            "" => format!("metric-{digits}"),
            kept => format!("{kept}-{digits}"),
        }
    };
    metrics.iter().zip(&sources).map(name).collect()
}

/// Returns the metric's name (the user's, or else the source's), and a value that identifies its source.
fn source(metric: &Metric) -> (String, Value) {
    let (name, source) = match metric.hpa_sources().next() {
        Some(HpaSource::Resource(of)) => (of.name.clone(), json!([of.name])),
        Some(HpaSource::ContainerResource(of)) => {
            (format!("{}-{}", of.container, of.name), json!([of.container, of.name]))
        }
        Some(HpaSource::Pods(of)) => (of.metric.name.clone(), json!(["pods", of.metric])),
        Some(HpaSource::Object(of)) => (of.metric.name.clone(), json!([of.described_object, of.metric])),
        Some(HpaSource::External(of)) => (of.metric.name.clone(), json!(["external", of.metric])),
        None => {
            let query = metric.prometheus.as_ref().map(|of| &of.query);
            let picked = metric.prometheus.as_ref().and_then(|of| of.series.as_ref());
            (
                "prometheus".to_owned(),
                picked.map_or(json!(query), |picked| json!([query, picked])),
            )
        }
    };
    (metric.name.clone().unwrap_or(name), source)
}

/// Converts `text` to the closest DNS label.
fn label(text: &str) -> String {
    let lower = text.to_ascii_lowercase();
    let label = lower.replace(|character: char| !character.is_ascii_alphanumeric(), "-");
    let label: String = label.trim_matches('-').chars().take(MAX_METRIC_NAME).collect();
    label.trim_end_matches('-').to_owned()
}

/// Returns the FNV-1a hash in hex. The hash must be the same in every operator version, because the status stores it.
pub fn digest(of: &impl ToString) -> String {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("{:08x}", of.to_string().bytes().fold(0x811c_9dc5, step))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(metrics: serde_json::Value) -> Vec<String> {
        generate(&serde_json::from_value::<Vec<Metric>>(metrics).unwrap())
    }

    #[test]
    fn unnamed_metric_is_named_after_its_source() {
        let target = json!({"averageValue": 1});
        let found = names(json!([
            {"resource": {"name": "cpu", "target": target}},
            {"containerResource": {"name": "cpu", "container": "app", "target": target}},
            {"pods": {"metric": {"name": "queue-length"}, "target": target}},
            {"name": "given", "resource": {"name": "memory", "target": target}},
        ]));
        assert_eq!(found, ["cpu", "app-cpu", "queue-length", "given"]);
    }

    #[test]
    fn duplicate_or_invalid_generated_name_gets_a_stable_hash_suffix() {
        let (low, high) = (json!({"averageValue": 1}), json!({"averageValue": 2}));
        let metric = |name: &str, target| json!({"external": {"metric": {"name": name}, "target": target}});
        let (one, other) = (metric("rate", &low), metric("rate", &high));
        let found = names(json!([one, other, metric("s0-my_Queue|length", &low)]));
        assert_eq!(found, ["rate-e2fe5dd3", "rate-538ca140", "s0-my-queue-length-67480a55"]);
        assert_eq!(names(json!([other, one])), [found[1].as_str(), &found[0]]);
        assert_eq!(
            names(json!([metric("s0-my_Queue|length", &high)])),
            found[2..],
            "changing the target value does not change the name"
        );
        let long = names(json!([metric(&"x".repeat(200), &low)]));
        assert_eq!(long[0].len(), MAX_METRIC_NAME);
    }
}
