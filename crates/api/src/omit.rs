//! Treats an empty value like an omitted field.

use serde::{Deserialize, Deserializer};

/// Returns whether an object is absent or has no fields. If a server-side apply of `{}` removes an object's last field,
/// the API server turns the object into `null`, and rejects the whole status (R21).
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
pub(crate) fn is_empty<T: Default + PartialEq>(object: &Option<T>) -> bool {
    object.as_ref().is_none_or(|object| *object == T::default())
}

/// Reads `null` as an empty list. A chart can render a bare `schedules:`, and the API server stores that.
pub(crate) fn empty_if_null<'de, D: Deserializer<'de>, T: Deserialize<'de>>(field: D) -> Result<Vec<T>, D::Error> {
    Ok(Option::deserialize(field)?.unwrap_or_default())
}

/// Reads an empty list or map as `None`.
pub(crate) fn none_if_empty<'de, D, T>(field: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default + PartialEq,
{
    let value = Option::deserialize(field)?;
    Ok(if is_empty(&value) { None } else { value })
}
