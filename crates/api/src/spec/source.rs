//! The metric sources of `autoscaling/v2`, with the same fields as in an HPA.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize};

use crate::IntOrQuantity;
use crate::limits::{MAX_API_VERSION, MAX_KIND, MAX_METRIC_NAME, MAX_OBJECT_NAME, MAX_QUANTITY, MAX_SELECTOR_ENTRIES};

/// The CEL rule for a name that becomes part of a URL path. It prevents path traversal, which could read metrics of
/// another namespace.
const PATH_RULE: &str = "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'";
pub(crate) const PATH_MESSAGE: &str = "name must not contain '/' or '%', and must not be '.' or '..'";

/// A metric source that a `HorizontalPodAutoscaler` also supports.
#[derive(Clone, Copy, Debug)]
pub enum HpaSource<'a> {
    /// See [`super::Metric::resource`].
    Resource(&'a ResourceMetric),
    /// See [`super::Metric::container_resource`].
    ContainerResource(&'a ContainerResourceMetric),
    /// See [`super::Metric::pods`].
    Pods(&'a PodsMetric),
    /// See [`super::Metric::object`].
    Object(&'a ObjectMetric),
    /// See [`super::Metric::external`].
    External(&'a ExternalMetric),
}

/// CPU or memory of the pods.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ResourceMetric {
    /// Name of the resource: cpu or memory.
    #[schemars(length(min = 1, max = MAX_OBJECT_NAME))]
    pub name: String,
    /// The target usage of the pods.
    pub target: HpaTarget,
}

/// CPU or memory of one container in each pod.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ContainerResourceMetric {
    /// Name of the resource: cpu or memory.
    #[schemars(length(min = 1, max = MAX_OBJECT_NAME))]
    pub name: String,
    /// Name of the container.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    pub container: String,
    /// The target usage of the containers.
    pub target: HpaTarget,
}

/// A metric of each pod.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct PodsMetric {
    /// The metric's name and selector.
    pub metric: MetricIdentifier,
    /// The target value for each pod: set averageValue.
    pub target: HpaTarget,
}

/// A metric of one other object.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ObjectMetric {
    /// The object that the metric describes, in the same namespace.
    pub described_object: ObjectReference,
    /// The metric's name and selector.
    pub metric: MetricIdentifier,
    /// The target value: value (in total) or averageValue (for each replica).
    pub target: HpaTarget,
}

/// A metric of something outside the cluster.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ExternalMetric {
    /// The metric's name and selector.
    pub metric: MetricIdentifier,
    /// The target value for the sum of the metric's values: value (in total) or averageValue (for each replica).
    pub target: HpaTarget,
}

/// A reference to a metric of an adapter.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MetricIdentifier {
    /// Name of the metric.
    #[schemars(length(min = 1, max = MAX_OBJECT_NAME))]
    #[x_kube(validation = Rule::new(PATH_RULE).message(PATH_MESSAGE))]
    pub name: String,
    /// A label selector for the metric's series. Default: all series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "selector")]
    pub selector: Option<LabelSelector>,
}

/// A reference to an object.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ObjectReference {
    /// API group and version of the object, such as networking.k8s.io/v1. Default v1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_API_VERSION))]
    pub api_version: Option<String>,
    /// Kind of the object, such as Ingress.
    #[schemars(length(min = 1, max = MAX_KIND))]
    pub kind: String,
    /// Name of the object.
    #[x_kube(validation = Rule::new(PATH_RULE).message(PATH_MESSAGE))]
    #[schemars(length(min = 1, max = MAX_OBJECT_NAME))]
    pub name: String,
}

/// The target value of a HorizontalPodAutoscaler metric. Set exactly one of averageUtilization, averageValue and value.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct HpaTarget {
    /// The type of the target value. Optional. It matters only if an object metric sets both value and averageValue:
    /// the type then says which one applies.
    #[schemars(with = "TargetType")]
    pub r#type: Option<TargetType>,

    /// The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource.
    /// Every container needs a request.
    #[schemars(with = "i32", range(min = 1, max = i32::MAX))]
    pub average_utilization: Option<i32>,

    /// The target value for each pod. For object and external, it is compared with the whole value divided by the
    /// replicas. A quantity above 0: 100, 0.5, 500m, 2Gi.
    #[serde(deserialize_with = "amount")]
    #[schemars(schema_with = "amount_schema")]
    pub average_value: Option<IntOrQuantity>,

    /// The target value for the metric as a whole, regardless of the number of replicas. Only for object and external
    /// metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a
    /// queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi.
    #[serde(deserialize_with = "amount")]
    #[schemars(schema_with = "amount_schema")]
    pub value: Option<IntOrQuantity>,
}

/// The type of a target value, named as in a HorizontalPodAutoscaler.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetType {
    /// See [`HpaTarget::average_utilization`].
    Utilization,
    /// See [`HpaTarget::average_value`].
    AverageValue,
    /// See [`HpaTarget::value`].
    Value,
}

/// Deserializes a quantity. Like the HPA, it also accepts an unquoted fraction.
fn amount<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<IntOrQuantity>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Written {
        Whole(i64),
        Fraction(f64),
        Text(String),
        Missing(()),
    }
    let written = Written::deserialize(deserializer)
        .map_err(|_| serde::de::Error::custom("expected a quantity, such as 100, 0.5, 500m or 2Gi"))?;
    Ok(match written {
        Written::Whole(number) => Some(IntOrQuantity::Int(number)),
        Written::Missing(()) => None,
        Written::Fraction(number) => Some(IntOrQuantity::String(number.to_string())),
        Written::Text(text) => Some(IntOrQuantity::String(text)),
    })
}

/// Returns the schema of a quantity that may be an unquoted fraction or a string. Such a field cannot have a schema
/// type, so no CEL rule can read it. A pattern validates it instead. The schema still accepts some invalid values, such
/// as an object, and the operator rejects those.
fn amount_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "x-kubernetes-preserve-unknown-fields": true,
        "maxLength": MAX_QUANTITY,
        "minimum": 0,
        "exclusiveMinimum": true,
        "pattern": r"^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$",
    })
}

/// Returns the schema of a standard label selector, with size limits.
fn selector(_: &mut SchemaGenerator) -> Schema {
    let text = || json_schema!({ "type": "string", "maxLength": MAX_OBJECT_NAME });
    json_schema!({
        "type": "object",
        "properties": {
            "matchLabels": {
                "description": "Labels with the value that they must have.",
                "type": "object",
                "maxProperties": MAX_SELECTOR_ENTRIES,
                "additionalProperties": text(),
            },
            "matchExpressions": {
                "description": "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values.",
                "type": "array",
                "maxItems": MAX_SELECTOR_ENTRIES,
                "items": {
                    "type": "object",
                    "required": ["key", "operator"],
                    "properties": {
                        "key": {"description": "The label.", "type": "string", "maxLength": MAX_OBJECT_NAME},
                        "operator": {
                            "description": "How the label's value is compared.",
                            "type": "string",
                            "enum": ["In", "NotIn", "Exists", "DoesNotExist"],
                        },
                        "values": {
                            "description": "Values, for In and NotIn.",
                            "type": "array",
                            "maxItems": MAX_SELECTOR_ENTRIES,
                            "items": text(),
                        },
                    },
                },
            },
        },
    })
}
