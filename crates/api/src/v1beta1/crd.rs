//! Derives the `v1beta1` version of the CRD from the `v1alpha1` version.
//!
//! It also adds the `v1beta1` fields to the `v1alpha1` schema. All objects are stored as `v1alpha1`, and the API server
//! prunes any field that the storage version does not declare.

use kube::core::schema::{OptionalEnum, OptionalIntOrString, StructuralSchemaRewriter};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use schemars::transform::AddNullable;
use serde_json::{Value, json};

use super::{BusyPods, DataChecks, Forecast, MaxReplicasFrom, Metric, OwnerCheck, Queue, Schedule, VERSION, obsolete};
use crate::Mode;
use crate::limits::{MAX_METRICS, MAX_SCHEDULES, MAX_TIME};
use crate::parse::unseen_status;
use crate::schema::ONLY_OF_AN_HPA;

/// The validation rules that only `v1beta1` has, as (rule, message, field path).
const RULES: [(&str, &str, &str); 9] = [
    (
        "!has(self.membership) || self.minReplicas > 0",
        "with membership the last member cannot leave: minReplicas must be at least 1",
        ".minReplicas",
    ),
    (
        "self.minReplicas > 0 || has(self.queue) || (has(self.metrics) && self.metrics.exists(m, has(m.external) || has(m.object) || (has(m.prometheus) && !has(m.prometheus.perPod)))) || (has(self.schedules) && self.schedules.exists(s, has(s.minReplicas)))",
        "with minReplicas 0 a metric must be able to wake the target, or a schedule must have a minReplicas. Such a metric is a queue, external, object, or prometheus without perPod; the other types have no value without pods",
        ".minReplicas",
    ),
    (
        "self.minReplicas > 0 || !has(self.behavior) || !has(self.behavior.scaleUp) || !has(self.behavior.scaleUp.selectPolicy) || self.behavior.scaleUp.selectPolicy != 'Disabled'",
        "with minReplicas 0 the target could never wake: behavior.scaleUp.selectPolicy must not be Disabled",
        ".behavior.scaleUp.selectPolicy",
    ),
    (
        "!has(self.schedules) || size(self.schedules) == 0 || has(self.timeZone)",
        "schedules need a timeZone, such as Europe/Berlin or UTC",
        ".timeZone",
    ),
    (
        "!has(self.schedules) || self.schedules.all(s, !has(s.minReplicas) || s.minReplicas <= self.maxReplicas)",
        "the minReplicas of a schedule must not be larger than spec.maxReplicas",
        ".schedules",
    ),
    (
        "!has(self.schedules) || !has(self.membership) || self.schedules.all(s, !has(s.maxReplicas) || s.maxReplicas > 0)",
        "with membership the last member cannot leave: the maxReplicas of a schedule must be at least 1",
        ".schedules",
    ),
    (
        "!has(self.busyPods) || !has(self.membership)",
        "busyPods cannot be combined with membership, which drains each member before its pod is removed",
        ".busyPods",
    ),
    (
        "!has(self.ownerCheck) || self.ownerCheck != 'Disabled' || !has(self.membership)",
        "ownerCheck cannot be Disabled with membership, because an owner that lowers the replicas removes members without a drain",
        ".ownerCheck",
    ),
    (
        "!has(self.queue) || !has(self.metrics) || (size(self.metrics) < 8 && self.metrics.all(m, !has(m.name) || m.name != 'queue'))",
        "spec.queue is a metric named queue: list at most 7 other metrics, and give none of them that name",
        ".metrics",
    ),
];

/// Returns the `v1beta1` entry of the CRD, and adds its new fields to the storage version `stored`.
pub(crate) fn v1beta1_version(stored: &mut Value) -> Value {
    extend_status(stored);
    let mut newer = version(stored);
    let [stored, spec] =
        [stored, &mut newer].map(|version| &mut version["schema"]["openAPIV3Schema"]["properties"]["spec"]);
    add_missing_fields(stored, spec);
    obsolete::reject(spec);
    newer
}

/// Adds the fields of [`Status`](super::Status) that `MetricAutoscalerStatus` lacks, and the default status.
fn extend_status(version: &mut Value) {
    let status = &mut version["schema"]["openAPIV3Schema"]["properties"]["status"];
    status["default"] = unseen_status();
    let modes = [Mode::Active, Mode::DryRun, Mode::Paused];
    status["properties"]["effectiveMode"] = json!({"description": EFFECTIVE_MODE, "type": "string", "enum": modes});
    // A namespace has at most 63 characters, and the name of a Lease 253.
    status["properties"]["operatorLease"] = json!({"description": OPERATOR_LEASE, "type": "string", "maxLength": 317});
    for column in version["additionalPrinterColumns"].as_array_mut().into_iter().flatten() {
        if column["name"] == "Mode" {
            column["jsonPath"] = json!(".status.effectiveMode");
            column["description"] = json!(EFFECTIVE_MODE);
        }
    }
}

fn version(older: &Value) -> Value {
    let mut version = older.clone();
    version["name"] = json!(VERSION);
    version["storage"] = json!(false);
    let schema = &mut version["schema"]["openAPIV3Schema"];
    schema["description"] = json!(DESCRIPTION);
    allow_export(&mut schema["properties"]["status"]["properties"]);
    let spec = &mut schema["properties"]["spec"];
    spec["properties"]["minReplicas"]["minimum"] = json!(0);
    spec["properties"]["minReplicas"]["description"] = json!(MIN_REPLICAS);
    spec["properties"]["metrics"] = metrics();
    spec["properties"]["timeZone"] = json!({"description": TIME_ZONE, "type": "string", "maxLength": MAX_TIME});
    spec["properties"]["schedules"] = json!({
        "description": SCHEDULES,
        "type": "array",
        "maxItems": MAX_SCHEDULES,
        "items": schema_of::<Schedule>(),
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
    });
    spec["properties"]["forecast"] = schema_of::<Forecast>();
    spec["properties"]["busyPods"] = schema_of::<BusyPods>();
    spec["properties"]["maxReplicasFrom"] = schema_of::<MaxReplicasFrom>();
    spec["properties"]["queue"] = schema_of::<Queue>();
    spec["properties"]["dataChecks"] = schema_of::<DataChecks>();
    spec["properties"]["dataChecks"]["description"] = json!(DATA_CHECKS);
    spec["properties"]["ownerCheck"] = schema_of::<OwnerCheck>();
    let required = spec["required"].as_array_mut().expect("a spec has required fields");
    required.retain(|field| field != "metrics");
    let rules = RULES.map(|(rule, message, field)| json!({"rule": rule, "message": message, "fieldPath": field}));
    let validations = spec["x-kubernetes-validations"]
        .as_array_mut()
        .expect("a spec has rules");
    validations.extend(rules);
    version
}

/// Declares the status fields of a `HorizontalPodAutoscaler`, so that an exported HPA can be applied. The API server
/// ignores a submitted status, but still rejects the object if that status has unknown fields.
///
/// The fields are listed individually. If the status accepted any field, a newer operator could not detect an outdated
/// CRD.
fn allow_export(status: &mut Value) {
    let ignored =
        json!({"description": format!("{ONLY_OF_AN_HPA} Ignored."), "x-kubernetes-preserve-unknown-fields": true});
    status["currentCPUUtilizationPercentage"] = ignored.clone();
    let metrics = &mut status["currentMetrics"];
    for field in ["type", "resource", "containerResource", "pods", "object", "external"] {
        metrics["items"]["properties"][field] = ignored.clone();
    }
    // The entries of an HPA's `currentMetrics` have no `name`, so the list cannot be a map.
    metrics["x-kubernetes-list-type"] = json!("atomic");
    metrics
        .as_object_mut()
        .expect("a schema has fields")
        .shift_remove("x-kubernetes-list-map-keys");
}

const DESCRIPTION: &str = "Scales one workload based on PromQL queries, or on the metrics of a \
    HorizontalPodAutoscaler.";

const MIN_REPLICAS: &str = "The minimum number of replicas. Default 1.\n\n\
    0: the target is scaled to zero while there is no work, and scales up when a metric is above its activationValue. \
    This needs a queue, or a metric that has a value without pods: external, object, or a PromQL query about something \
    other than the target's own pods. Nothing buffers requests meanwhile, so use it for queue consumers and the like.\n\n\
    Without such a metric, a schedule must have a minReplicas. The target is then at 0 while no scheduled minimum applies.\n\n\
    If a user scales the target to 0, the autoscaler pauses and leaves the target at 0.";

const METRICS: &str = "The metrics to scale on: at most 8. Each metric recommends a number of replicas, and the largest \
    recommendation wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change \
    this. Default, unless queue is set or minReplicas is 0: the CPU of the pods, at 80 percent of what they request.\n\n\
    The metrics of a HorizontalPodAutoscaler (autoscaling/v2) can be pasted. Example, 60 percent of the CPU that the pods \
    request: `{resource: {name: cpu, target: {averageUtilization: 60}}}`\n\n\
    Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query: \
    'sum(rate(mqtt_publish_received[5m]))'}, target: {averageValue: 100}}`";

const TIME_ZONE: &str = "The IANA time zone, such as Europe/Berlin. Schedules require it. The forecast uses it to \
    compare the same time of day across daylight saving changes, and defaults to UTC.";

const SCHEDULES: &str = "Minimums and maximums that apply during certain periods: at most 32. They need no metric. Where \
    periods overlap, the largest minimum and the smallest maximum apply.\n\n\
    Example: `{name: office, minReplicas: 10, days: [Mon-Fri], from: \"08:00\", until: \"18:00\"}`";

const DATA_CHECKS: &str = "Whether the operator probes the series behind each PromQL query before it scales: those of \
    the metrics, the queue, busyPods and maxReplicasFrom. The dataChecks field of a metric overrides it, and explains both \
    values. Set Disabled if the source rejects the probes. Default Enabled.";

const EFFECTIVE_MODE: &str = "The mode in which the operator runs this autoscaler: spec.mode, unless the annotation \
    metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it.";

const OPERATOR_LEASE: &str = "The Lease of the operator that wrote this status, as NAMESPACE/NAME. If that Lease has no \
    holder or has expired, the operator is not running, and this status is outdated.";

fn metrics() -> Value {
    let mut item = schema_of::<Metric>();
    // The quantity fields of a target value have no schema type, so CEL rules cannot read them. `oneOf` and `anyOf`
    // check instead that one is set.
    for (source, how_many, amounts) in [
        ("resource", "oneOf", ["averageUtilization", "averageValue"].as_slice()),
        ("containerResource", "oneOf", &["averageUtilization", "averageValue"]),
        ("pods", "oneOf", &["averageValue"]),
        ("external", "oneOf", &["averageValue", "value"]),
        // In `autoscaling/v2beta1`, `target` was the described object. The schema accepts `target.kind` only so that a
        // CEL rule can reject it with a helpful message.
        ("object", "anyOf", &["averageValue", "value", "kind"]),
    ] {
        let target = &mut item["properties"][source]["properties"]["target"];
        target[how_many] = amounts.iter().map(|amount| json!({"required": [amount]})).collect();
    }
    // Allow a `value` of 0, because an exported HPA can have `value: "0"` next to `averageValue`.
    let value = &mut item["properties"]["object"]["properties"]["target"]["properties"]["value"];
    value["exclusiveMinimum"] = json!(false);
    value["pattern"] = json!(format!("^0$|{}", value["pattern"].as_str().unwrap_or_default()));
    json!({
        "description": METRICS,
        "type": "array",
        "maxItems": MAX_METRICS,
        "items": item,
        "x-kubernetes-list-type": "atomic",
        "x-kubernetes-validations": [{
            "rule": "self.all(a, !has(a.name) || self.exists_one(b, has(b.name) && b.name == a.name))",
            "message": "each name must be unique in the list",
        }],
    })
}

/// Generates the schema of a nested type with the settings that kube uses for a whole resource.
fn schema_of<Part: JsonSchema>() -> Value {
    let settings = SchemaSettings::openapi3().with(|settings| {
        settings.inline_subschemas = true;
        settings.meta_schema = None;
    });
    let settings = settings
        .with_transform(AddNullable::default())
        .with_transform(StructuralSchemaRewriter)
        .with_transform(OptionalEnum)
        .with_transform(OptionalIntOrString);
    let mut schema = settings.into_generator().into_root_schema_for::<Part>();
    schema.remove("title");
    serde_json::to_value(schema).expect("a schema has only string keys")
}

/// Adds every field that only `newer` has to `stored`, so that the API server does not prune it.
fn add_missing_fields(stored: &mut Value, newer: &Value) {
    if newer["items"].is_object() && stored["items"].is_object() {
        add_missing_fields(&mut stored["items"], &newer["items"]);
    }
    let Some(fields) = newer["properties"].as_object() else {
        return;
    };
    for (name, field) in fields {
        match stored["properties"].get_mut(name) {
            Some(stored) => add_missing_fields(stored, field),
            None => stored["properties"][name] = stored_field(field),
        }
    }
}

fn stored_field(field: &Value) -> Value {
    let mut stored_field = field.clone();
    if field["type"] == "object" {
        stored_field = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    }
    stored_field["description"] = json!("Only in v1beta1.");
    stored_field
}
