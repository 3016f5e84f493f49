//! Finds fields that the API server would reject or silently drop.

use anyhow::Error;
use autoscaler_api::{GROUP, KIND, SpecError, VERSION, v1beta1};
use serde_json::Value;

use super::finding::{Mistake, Rule};
use crate::autoscaler::Autoscaler;
use crate::manifest::Manifest;
use crate::setting::pointer;

/// Returns the mistake that makes an autoscaler invalid. Returns `None` for an HPA or a `ScaledObject` that is valid
/// but cannot be converted.
pub(super) fn rejection(manifest: &Manifest, error: &Error) -> Option<Mistake> {
    let place = error
        .downcast_ref()
        .map_or("/spec".to_owned(), |error: &SpecError| pointer(&error.path));
    let is_invalid = manifest.kind() == KIND || place == "/spec/minReplicas";
    is_invalid.then(|| Mistake::new(Rule::Invalid, place, format!("{error:#}")))
}

/// Returns the remaining mistakes in a `MetricAutoscaler` or an HPA that was parsed successfully, such as unknown
/// fields.
pub(super) fn mistakes(Manifest { object, .. }: &Manifest, autoscaler: &Autoscaler) -> Vec<Mistake> {
    let unknown = autoscaler
        .notes
        .iter()
        .filter_map(|note| Some((&note.place, note.unknown.as_ref()?)));
    let unknown = unknown.map(|(place, name)| {
        Mistake::new(
            Rule::Invalid,
            format!("{place}/{name}"),
            format!("unknown field {name}"),
        )
    });
    let mut mistakes: Vec<_> = unknown.collect();
    if autoscaler.kind != KIND {
        return mistakes;
    }
    let versions = [v1beta1::VERSION, VERSION].map(|version| format!("{GROUP}/{version}"));
    if versions.iter().all(|version| object["apiVersion"] != *version) {
        mistakes.push(
            Mistake::new(Rule::Invalid, "/apiVersion", "unknown API version")
                .better(format!("apiVersion: {}", versions[0])),
        );
    }
    // The API server rejects an unquoted fraction only in these fields. The target values of HPA-style metrics accept
    // one.
    let amounts = |index| {
        ["target/value", "target/averageValue", "activationValue"].map(|field| format!("/spec/metrics/{index}/{field}"))
    };
    let tolerances = ["scaleUp", "scaleDown"].map(|direction| format!("/spec/behavior/{direction}/tolerance"));
    for place in (0..autoscaler.spec.metrics.len()).flat_map(amounts).chain(tolerances) {
        if let Some(fraction) = object
            .pointer(&place)
            .and_then(Value::as_f64)
            .filter(|number| number.fract() != 0.0)
        {
            let better = format!("{}: \"{fraction}\"", place.rsplit('/').next().unwrap_or_default());
            mistakes.push(
                Mistake::new(Rule::Invalid, place, "a fractional number in this field must be quoted").better(better),
            );
        }
    }
    mistakes
}
