//! The keywords of a CRD's schema that the validator knows.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Schema {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) properties: Option<BTreeMap<String, Self>>,
    pub(super) additional_properties: Option<Box<Self>>,
    pub(super) items: Option<Box<Self>>,
    pub(super) required: Vec<String>,
    pub(super) default: Option<Value>,
    pub(super) pattern: Option<String>,
    #[serde(rename = "enum")]
    pub(super) allowed: Option<Vec<Value>>,
    pub(super) minimum: Option<f64>,
    pub(super) maximum: Option<f64>,
    pub(super) min_length: Option<f64>,
    pub(super) max_length: Option<f64>,
    pub(super) min_items: Option<f64>,
    pub(super) max_items: Option<f64>,
    pub(super) min_properties: Option<f64>,
    pub(super) max_properties: Option<f64>,
    pub(super) exclusive_minimum: bool,
    pub(super) one_of: Option<Vec<Self>>,
    pub(super) any_of: Option<Vec<Self>>,
    pub(super) not: Option<Box<Self>>,
    #[serde(rename = "x-kubernetes-int-or-string")]
    pub(super) is_int_or_string: bool,
    #[serde(rename = "x-kubernetes-preserve-unknown-fields")]
    pub(super) preserves_unknown_fields: bool,
    #[serde(rename = "x-kubernetes-list-map-keys")]
    pub(super) list_keys: Vec<String>,
    #[serde(rename = "x-kubernetes-validations")]
    pub(super) rules: Vec<CelRule>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct CelRule {
    pub(super) rule: String,
    pub(super) message: Option<String>,
    pub(super) message_expression: Option<String>,
    pub(super) field_path: String,
}
