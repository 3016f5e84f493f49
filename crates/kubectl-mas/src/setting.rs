//! Parses and applies `--set FIELD=VALUE`, which overrides one field of a spec.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context, Error, Result, bail, ensure};
use autoscaler_core::queue::QueuePart;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::convert::clean;
use crate::documents::Document;
use crate::text::steps;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Setting {
    /// The field, as a JSON pointer into the object.
    pointer: String,
    /// The new value. It is parsed as YAML, except for a query, which is taken literally.
    value: String,
}

impl Setting {
    pub(crate) fn new(name: &str, value: impl fmt::Display) -> Self {
        let own = pointer(name);
        Self {
            pointer: if own.starts_with("/spec/") {
                own
            } else {
                format!("/spec{own}")
            },
            value: value.to_string(),
        }
    }

    pub(crate) fn is_metric_field(&self) -> bool {
        self.pointer.starts_with("/spec/metrics/")
    }

    pub(crate) fn is_tolerance(&self) -> bool {
        self.pointer.ends_with("/tolerance")
    }

    /// Returns the new value as it was written.
    pub(crate) fn value(&self) -> &str {
        &self.value
    }

    /// Returns the value that an object has in this field.
    pub(crate) fn read<'a>(&self, object: &'a Value) -> Option<&'a Value> {
        object.pointer(&self.pointer)
    }

    /// Returns the steps of the field's path below `spec`.
    pub(crate) fn steps(&self) -> impl Iterator<Item = &str> {
        self.pointer.split('/').skip(2)
    }

    /// Returns the setting of the same value for another field.
    pub(crate) fn moved_to(&self, field: &str) -> Self {
        Self::new(field, &self.value)
    }

    /// Returns the setting with its value quoted, so that a number becomes a string.
    pub(crate) fn as_string(&self) -> Self {
        Self::new(&field(&self.pointer), json!(self.value.trim_matches(['"', '\''])))
    }

    /// Returns whether the two settings name the same field, or one field contains the other.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.pointer
            .split('/')
            .zip(other.pointer.split('/'))
            .all(|(own, other)| own == other)
    }

    /// Sets the field in an object, and creates missing parents. The value `null` removes the field.
    pub(crate) fn apply(&self, mut place: &mut Value) -> Result<()> {
        for step in self.pointer.split('/').skip(1) {
            let index = step.parse::<usize>().ok();
            if place.is_null() {
                *place = if index.is_some() { json!([]) } else { json!({}) };
            }
            place = match (place, index) {
                (Value::Object(fields), _) => fields.entry(step).or_insert(Value::Null),
                (Value::Array(items), Some(index)) => {
                    let count = items.len();
                    ensure!(index <= count, "the list has {count} items, and indexes start at 0");
                    items.resize(count.max(index + 1), Value::Null);
                    &mut items[index]
                }
                (Value::Array(_), None) => bail!("the parent of {step} is a list: add an index, such as [0]"),
                _ => bail!("the parent of {step} has no fields"),
            };
        }
        let is_of_queue = QueuePart::from_name(&self.steps().collect::<Vec<_>>().join(".")).is_some();
        *place = if self.pointer.ends_with("/query") || is_of_queue {
            self.value.as_str().into()
        } else {
            Document {
                text: &self.value,
                line: 1,
            }
            .parse()?
        };
        if !self.pointer.ends_with("/jobSeconds") {
            clean(place);
        }
        Ok(())
    }
}

impl FromStr for Setting {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let given = |(name, value): &(&str, &str)| !pointer(name.trim()).is_empty() && !value.trim().is_empty();
        let (name, value) =
            (text.split_once('=').filter(given)).context("write FIELD=VALUE, such as spec.minReplicas=4")?;
        Ok(Self::new(name.trim(), value.trim()))
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}={}", field(&self.pointer), self.value)
    }
}

impl Serialize for Setting {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Converts a JSON pointer to a field path, such as `spec.metrics[0].target`.
pub(crate) fn field(pointer: &str) -> String {
    let step = |step: String| match step.parse::<usize>() {
        Ok(index) => format!("[{index}]"),
        Err(_) => format!(".{step}"),
    };
    let path: String = steps(pointer).into_iter().map(step).collect();
    path.trim_start_matches('.').to_owned()
}

/// Converts a field path to a JSON pointer.
pub(crate) fn pointer(field: &str) -> String {
    let steps = field.split(['.', '[', ']']).filter(|step| !step.is_empty());
    steps.flat_map(|step| ["/", step.trim()]).collect()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn set(text: &str) -> Result<Value> {
        let mut object = json!({"spec": {"minReplicas": 1, "metrics": [{"name": "a"}]}});
        text.parse::<Setting>()?.apply(&mut object)?;
        Ok(object["spec"].take())
    }

    #[rstest]
    #[case("spec.minReplicas=4", "/minReplicas", json!(4))]
    #[case(" .minReplicas = 4 ", "/minReplicas", json!(4))]
    #[case("metrics.0.target.averageValue=0.5", "/metrics/0/target/averageValue", json!("0.5"))]
    #[case("spec.metrics[0].prometheus.query={a=\"b\"}", "/metrics/0/prometheus/query", json!("{a=\"b\"}"))]
    #[case("behavior.scaleUp.policies[0]={type: Pods}", "/behavior/scaleUp/policies", json!([{"type": "Pods"}]))]
    fn set_flag_accepts_each_spelling_of_a_field_path(
        #[case] text: &str,
        #[case] pointer: &str,
        #[case] expected: Value,
    ) {
        assert_eq!(set(text).unwrap().pointer(pointer), Some(&expected));
    }

    #[rstest]
    #[case("minReplicas", "FIELD=VALUE")]
    #[case("metrics[99999999999].name=b", "1 items")]
    #[case("metrics.name=b", "[0]")]
    #[case("minReplicas.value=2", "no fields")]
    fn invalid_set_flag_is_rejected_with_the_cause(#[case] text: &str, #[case] why: &str) {
        assert!(set(text).unwrap_err().to_string().contains(why));
    }
}
