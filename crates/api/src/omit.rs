//! Decides which objects the serialized status omits.

/// Returns whether an object is absent or has no fields. If a server-side apply of `{}` removes an object's last field,
/// the API server turns the object into `null`, and rejects the whole status (R21).
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
pub(crate) fn is_empty<T: Default + PartialEq>(object: &Option<T>) -> bool {
    object.as_ref().is_none_or(|object| *object == T::default())
}
