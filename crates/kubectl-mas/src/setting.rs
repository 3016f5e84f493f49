//! One field of a spec with another value, as `--set` takes it. Pure.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context, Error, Result, bail, ensure};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::convert::clean;
use crate::documents::Document;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Setting {
    /// A JSON pointer into the object.
    pointer: String,
    /// YAML, unless the field has a text.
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

    pub(crate) fn is_of_a_metric(&self) -> bool {
        self.pointer.starts_with("/spec/metrics/")
    }

    /// Whether one field is the other, or a part of it.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.pointer
            .split('/')
            .zip(other.pointer.split('/'))
            .all(|(own, other)| own == other)
    }

    /// What is missing on the way is made. The value `null` removes the field.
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
                    ensure!(index <= count, "the list has {count} items, and they count from 0");
                    items.resize(count.max(index + 1), Value::Null);
                    &mut items[index]
                }
                (Value::Array(_), None) => bail!("a list stands before {step}: name its item, such as [0]"),
                _ => bail!("what stands before {step} has no fields"),
            };
        }
        *place = if self.pointer.ends_with("/query") {
            self.value.as_str().into()
        } else {
            Document {
                text: &self.value,
                line: 1,
            }
            .parse()?
        };
        clean(place);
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

/// A JSON pointer as people write a field: `spec.metrics[0].target`.
pub(crate) fn field(pointer: &str) -> String {
    let step = |step: &str| match step.parse::<usize>() {
        Ok(index) => format!("[{index}]"),
        Err(_) => format!(".{step}"),
    };
    let steps: String = pointer.split('/').skip(1).map(step).collect();
    steps.trim_start_matches('.').to_owned()
}

/// And back.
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
    fn a_field_is_set_however_it_is_typed(#[case] text: &str, #[case] pointer: &str, #[case] expected: Value) {
        assert_eq!(set(text).unwrap().pointer(pointer), Some(&expected));
    }

    #[rstest]
    #[case("minReplicas", "write FIELD=VALUE")]
    #[case("metrics[99999999999].name=b", "the list has 1 items")]
    #[case("metrics.name=b", "name its item")]
    #[case("minReplicas.value=2", "has no fields")]
    fn what_cannot_be_set_is_told(#[case] text: &str, #[case] why: &str) {
        assert!(set(text).unwrap_err().to_string().contains(why));
    }
}
