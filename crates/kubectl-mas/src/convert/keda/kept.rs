//! Converts a `ScaledObject` for `--keep-keda`: KEDA only serves its triggers as external metrics, and a
//! `MetricAutoscaler` scales on them.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_core::Quantity;
use serde_json::{Map, Value, json};

use super::{bounds, set_fields};
use crate::convert::clean;
use crate::convert::draft::{Draft, MODE};
use crate::keda_fields::{PAUSED_DIRECTIONS, amount, count, only_serves_metrics};

/// The triggers that cap the value that they serve at their target value times the partitions. KEDA compares the
/// uncapped value with the activation threshold.
const CAPPED: [&str; 3] = ["kafka", "apache-kafka", "azure-eventhub"];

/// Returns the `MetricAutoscaler` and the changed `ScaledObject`. `hpa` is the HPA that KEDA has created for `object`.
pub(in crate::convert) fn convert(object: &Value, hpa: &Value) -> Result<[Draft; 2]> {
    ensure!(
        !only_serves_metrics(object),
        "it is already paused in both directions: to update a metric, copy it from kubectl get hpa {} -o yaml",
        hpa["metadata"]["name"].as_str().unwrap_or_default()
    );
    let mut draft = Draft::from_original(object)?;
    draft.spec()["mode"] = json!("Active");
    draft.notes.retain(|note| note.place != MODE);
    let text = "this autoscaler is active, because KEDA stops scaling once you apply the changed ScaledObject. For a dry \
                run, apply only this object, with mode: DryRun";
    draft.note(MODE, text);

    let spec = &object["spec"];
    let (least, most) = bounds(spec)?;
    let mut metrics = hpa["spec"]["metrics"]
        .as_array()
        .context("its HPA has no metrics")?
        .clone();
    let has_external = metrics.iter().any(|metric| metric["external"].is_object());
    let is_idle_at_zero = count(spec, "idleReplicaCount")? == Some(0);
    let mut sleeps = has_external && (least == 0 || least == 1 && is_idle_at_zero);
    if sleeps && spec["triggers"].as_array().into_iter().flatten().any(hides_backlog) {
        sleeps = false;
        let text = "the target keeps one replica, because in this mode the value of a rabbitmq trigger does not show \
                    waiting messages. With mode: QueueLength, it can scale to zero";
        draft.note("/spec/minReplicas", text);
    }
    if !sleeps && !spec["idleReplicaCount"].is_null() {
        let text = "idleReplicaCount was dropped, so an idle target keeps minReplicas. With minReplicas: 0 it scales to \
                    zero, but has no higher minimum while there is work";
        draft.note("/spec/minReplicas", text);
    }
    for (index, metric) in metrics.iter_mut().enumerate() {
        if sleeps && metric["external"].is_object() {
            match activation(spec, &metric["external"]) {
                Ok(above) => metric["activationValue"] = above.into(),
                Err(why) => draft.note(
                    format!("/spec/metrics/{index}"),
                    format!("any value above 0 wakes the target and keeps it awake, because {why:#}"),
                ),
            }
        }
    }
    let min = if sleeps { 0 } else { least.max(1) };
    set_fields(&mut draft, object, (min, most), metrics)?;
    Ok([draft.checked()?, serving(object, has_external, most)])
}

/// Returns whether KEDA keeps a target awake for waiting messages that the trigger's value does not show.
fn hides_backlog(trigger: &Value) -> bool {
    let mode = trigger["metadata"]["mode"].as_str();
    trigger["type"] == "rabbitmq" && mode.is_some_and(|mode| mode.trim() != "QueueLength")
}

/// Returns the activation threshold of the trigger behind an external metric, if it has one.
fn activation(spec: &Value, external: &Value) -> Result<Option<String>> {
    let name = external["metric"]["name"].as_str().unwrap_or_default();
    if name == "composite-metric" {
        return amount(&spec["advanced"]["scalingModifiers"], "activationTarget");
    }
    // KEDA begins the name of a metric with the index of its trigger, as in `s0-redis-jobs`.
    let index = name
        .strip_prefix('s')
        .and_then(|rest| rest.split('-').next()?.parse().ok());
    let index: usize = index.context("its trigger is unknown")?;
    let trigger = &spec["triggers"][index];
    let (kind, metadata) = (trigger["type"].as_str().unwrap_or_default(), &trigger["metadata"]);
    ensure!(
        !kind.starts_with("external"),
        "an external scaler decides by itself whether it is active"
    );
    let fields = metadata.as_object().into_iter().flat_map(Map::keys);
    let fields: Vec<_> = fields.filter(|field| field.starts_with("activation")).collect();
    let field = match fields[..] {
        [] => return Ok(None),
        [field] if !field.ends_with("FromEnv") => field,
        _ => bail!("the trigger's activation settings {fields:?} are not one number"),
    };
    let above = amount(metadata, field)?;
    let number = |text: Option<&str>| text?.parse::<Quantity>().ok();
    let target = &external["target"];
    let target = number(target["averageValue"].as_str().or(target["value"].as_str()));
    ensure!(
        !CAPPED.contains(&kind) || number(above.as_deref()) < target,
        "KEDA caps the value that it serves, so that it might never exceed {field}"
    );
    Ok(above)
}

/// Returns the `ScaledObject` with which KEDA serves the metrics, and does not change the replica count.
fn serving(object: &Value, has_external: bool, most: u32) -> Draft {
    let mut metadata = json!({});
    for field in ["name", "namespace", "labels", "annotations"] {
        metadata[field] = object["metadata"][field].clone();
    }
    metadata["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] = Value::Null;
    for name in PAUSED_DIRECTIONS {
        metadata["annotations"][name] = json!("true");
    }
    clean(&mut metadata);
    let mut draft = Draft {
        object: json!({"apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": metadata, "spec": object["spec"]}),
        notes: Vec::new(),
    };
    // KEDA's webhook rejects a minimum of 0 if all triggers are CPU or memory.
    draft.spec()["minReplicaCount"] = json!(u32::from(!has_external));
    draft.spec()["maxReplicaCount"] = json!(most);
    for field in ["idleReplicaCount", "fallback"] {
        // A null makes `kubectl apply` remove the field, even if another tool has set it.
        if let Some(value) = draft.spec().get_mut(field) {
            value.take();
        }
    }
    let text = "KEDA still enforces maxReplicaCount, so keep it at maxReplicas or above. The MetricAutoscaler has its own \
                copy of each metric's name and target value, so repeat an edit of a trigger there. To go back, apply the \
                old ScaledObject";
    draft.note("/spec", text);
    draft
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    /// Converts a `ScaledObject` with one trigger, whose HPA has one metric with a target value of 10.
    fn converted(kind: &str, metadata: &Value, mut spec: Value) -> [Draft; 2] {
        spec["scaleTargetRef"] = json!({"name": "web"});
        spec["triggers"] = json!([{"type": kind, "metadata": metadata}]);
        let target = json!({"type": "AverageValue", "averageValue": "10"});
        let metric = match kind {
            "cpu" => json!({"type": "Resource", "resource": {"name": "cpu", "target": target}}),
            _ => json!({"type": "External", "external": {"metric": {"name": "s0-any"}, "target": target}}),
        };
        let object = json!({"metadata": {"name": "web"}, "spec": spec});
        convert(&object, &json!({"spec": {"metrics": [metric]}})).unwrap()
    }

    #[rstest]
    #[case("redis", json!({"activationListLength": " 50 "}), Ok(json!("50")))]
    #[case("redis", json!({}), Ok(json!(null)))]
    #[case("kafka", json!({"activationLagThreshold": "9"}), Ok(json!("9")))]
    #[case("kafka", json!({"activationLagThreshold": "10"}), Err("caps"))]
    #[case("external-push", json!({}), Err("by itself"))]
    #[case("solace-event-queue", json!({"activationA": "1", "activationB": "2"}), Err("not one number"))]
    #[case("redis", json!({"activationListLength": "many"}), Err("not a number"))]
    fn activation_threshold_is_copied_or_named_in_a_note(
        #[case] kind: &str,
        #[case] metadata: Value,
        #[case] expected: Result<Value, &str>,
    ) {
        let [ours, _] = converted(kind, &metadata, json!({}));
        let note = ours.notes.iter().find(|note| note.place == "/spec/metrics/0");
        let above = &ours.object["spec"]["metrics"][0]["activationValue"];
        match expected {
            Ok(value) => assert_eq!((above, note), (&value, None)),
            Err(cause) => assert!(above.is_null() && note.unwrap().text.contains(cause)),
        }
    }

    #[test]
    fn rabbitmq_trigger_scales_to_zero_only_on_its_queue_length() {
        let minimums = ["QueueLength", "MessageRate", "PublishedToDeliveredRatio"].map(|mode| {
            let [mut ours, _] = converted("rabbitmq", &json!({"mode": mode}), json!({}));
            ours.spec()["minReplicas"].as_u64().unwrap_or(1)
        });
        assert_eq!(minimums, [0, 1, 1]);
    }

    #[rstest]
    #[case("redis", json!({"minReplicaCount": 3}), [3, 0])]
    #[case("redis", json!({"minReplicaCount": 1, "idleReplicaCount": 0}), [0, 0])]
    #[case("redis", json!({"minReplicaCount": 3, "idleReplicaCount": 0}), [3, 0])]
    #[case("cpu", json!({"minReplicaCount": 2}), [2, 1])]
    fn minimum_moves_to_the_metric_autoscaler(#[case] kind: &str, #[case] spec: Value, #[case] expected: [u32; 2]) {
        let [ours, theirs] = converted(kind, &json!({}), spec).map(|mut draft| draft.spec().take());
        assert_eq!(json!([ours["minReplicas"], theirs["minReplicaCount"]]), json!(expected));
        assert_eq!(
            json!([
                ours["maxReplicas"],
                theirs["maxReplicaCount"],
                theirs["idleReplicaCount"]
            ]),
            json!([100, 100, null])
        );
    }
}
