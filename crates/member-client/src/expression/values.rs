//! Converts between JSON and CEL values, and limits the size of the untrusted input that an expression reads.

use std::collections::HashMap;
use std::sync::Arc;

use cel::Value;
use cel::objects::{Key, Map};
use serde_json::Value as Json;

/// The maximum number of values in a response, counted over all levels.
pub(crate) const MAX_VALUES: usize = 4_000;
/// The maximum number of items in a list.
pub(crate) const MAX_ITEMS: usize = 500;
/// The maximum length of a string, in bytes.
pub(crate) const MAX_TEXT: usize = 4_096;
/// The maximum nesting depth of a response.
pub(crate) const MAX_DEPTH: usize = 16;

/// Converts JSON to a CEL value. Returns `None` if the JSON exceeds a limit.
///
/// Integers become `int`, like CEL's literals. The `cel` crate would convert them to `uint`, and CEL does not allow
/// arithmetic between `uint` and `int`.
pub(crate) fn from_json(json: &Json) -> Option<Value> {
    let mut left = MAX_VALUES;
    convert(json, MAX_DEPTH, &mut left)
}

fn convert(json: &Json, depth: usize, left: &mut usize) -> Option<Value> {
    *left = left.checked_sub(1)?;
    let below = |depth: usize| depth.checked_sub(1);
    Some(match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(*value),
        Json::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(whole), _) => Value::Int(whole),
            (None, Some(float)) => Value::Float(float),
            (None, None) => return None,
        },
        Json::String(text) => text_of(text)?,
        Json::Array(items) if items.len() <= MAX_ITEMS => {
            let items = items.iter().map(|item| convert(item, below(depth)?, left));
            Value::List(Arc::new(items.collect::<Option<Vec<_>>>()?))
        }
        Json::Array(_) => return None,
        Json::Object(fields) => {
            let fields = fields.iter().map(|(name, field)| {
                let key = (name.len() <= MAX_TEXT).then(|| Key::String(Arc::new(name.clone())))?;
                Some((key, convert(field, below(depth)?, left)?))
            });
            Value::Map(Map {
                map: Arc::new(fields.collect::<Option<HashMap<_, _>>>()?),
            })
        }
    })
}

fn text_of(text: &str) -> Option<Value> {
    (text.len() <= MAX_TEXT).then(|| Value::String(Arc::new(text.to_owned())))
}

/// Builds a CEL map.
pub(crate) fn map<const N: usize>(fields: [(&str, Value); N]) -> Value {
    let fields = fields.map(|(name, value)| (Key::String(Arc::new(name.to_owned())), value));
    Value::Map(Map {
        map: Arc::new(HashMap::from(fields)),
    })
}

/// Builds a CEL string.
pub(crate) fn text(text: &str) -> Value {
    Value::String(Arc::new(text.to_owned()))
}

/// Builds a CEL list of strings.
pub(crate) fn texts(texts: &[String]) -> Value {
    Value::List(Arc::new(texts.iter().map(|one| text(one)).collect()))
}

pub(crate) fn as_bool(value: &Value) -> Option<bool> {
    if let Value::Bool(value) = value {
        Some(*value)
    } else {
        None
    }
}

/// Returns the strings of a list, or `None` if the value is not a list of strings.
pub(crate) fn as_texts(value: &Value) -> Option<Vec<String>> {
    let Value::List(items) = value else { return None };
    items.iter().map(as_text).collect()
}

fn as_text(value: &Value) -> Option<String> {
    if let Value::String(text) = value {
        Some(text.to_string())
    } else {
        None
    }
}

/// Truncates a number to an integer. Returns `None` for NaN, infinities, numbers out of range and other types.
pub(crate) fn as_whole(value: &Value) -> Option<i64> {
    // 2^53. Above it, an `f64` cannot represent every integer.
    const EXACT: f64 = 9_007_199_254_740_992.0;
    match value {
        Value::Int(whole) => Some(*whole),
        Value::UInt(whole) => i64::try_from(*whole).ok(),
        Value::Float(float) if float.abs() <= EXACT => format!("{:.0}", float.trunc()).parse().ok(),
        _ => None,
    }
}

/// Formats a string or an integer for use in a template. Returns `None` for other types.
pub(crate) fn as_field(value: &Value) -> Option<String> {
    match value {
        Value::Int(whole) => Some(whole.to_string()),
        Value::UInt(whole) => Some(whole.to_string()),
        other => as_text(other),
    }
}

/// Returns the field `name` of a CEL map.
pub(crate) fn field<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    let Value::Map(map) = value else { return None };
    map.map.get(&Key::String(Arc::new(name.to_owned())))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn json_integers_become_cel_int() {
        assert_eq!(from_json(&json!(3)), Some(Value::Int(3)));
        assert_eq!(from_json(&json!(-3)), Some(Value::Int(-3)));
        assert_eq!(from_json(&json!(0.5)), Some(Value::Float(0.5)));
    }

    #[test]
    fn json_above_a_limit_is_rejected() {
        assert!(from_json(&json!(vec![0; MAX_ITEMS])).is_some());
        assert!(from_json(&json!(vec![0; MAX_ITEMS + 1])).is_none());
        assert!(from_json(&json!("a".repeat(MAX_TEXT))).is_some());
        assert!(from_json(&json!("a".repeat(MAX_TEXT + 1))).is_none());
        assert!(from_json(&json!(vec![vec![0; 499]; 8])).is_none(), "4,001 values");
        let deep = |levels: usize| (0..levels).fold(json!(0), |inner, _| json!([inner]));
        assert!(from_json(&deep(MAX_DEPTH)).is_some());
        assert!(from_json(&deep(MAX_DEPTH + 1)).is_none());
    }

    #[test]
    fn integer_conversion_truncates_fractions_and_rejects_out_of_range_numbers() {
        assert_eq!(as_whole(&Value::Float(2.9)), Some(2));
        assert_eq!(as_whole(&Value::Float(-0.4)), Some(0));
        assert_eq!(as_whole(&Value::Float(f64::NAN)), None);
        assert_eq!(as_whole(&Value::Float(f64::INFINITY)), None);
        assert_eq!(as_whole(&Value::UInt(u64::MAX)), None);
    }
}
