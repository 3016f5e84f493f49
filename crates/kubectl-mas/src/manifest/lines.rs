//! Maps the fields of a YAML document to their line numbers.

use std::collections::HashMap;
use std::fmt;

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_saphyr::Spanned;

use crate::text::steps;

/// The fields of a map or the items of a list, each with its line, counted from one.
#[derive(Debug, Default)]
pub(super) struct Lines(HashMap<String, (u64, Self)>);

impl Lines {
    /// Returns the line of the field at a JSON pointer, or of its nearest existing parent.
    pub(super) fn line_of(&self, pointer: &str) -> usize {
        let (mut line, mut lines) = (1, self);
        for step in steps(pointer) {
            let Some((found, within)) = lines.0.get(&step) else {
                break;
            };
            (line, lines) = (line.max(*found), within);
        }
        usize::try_from(line).unwrap_or(1)
    }
}

impl<'de> Deserialize<'de> for Lines {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

macro_rules! have_no_fields {
    ($($method:ident($($kind:ty)?)),*) => {$(
        fn $method<E>(self $(, _: $kind)?) -> Result<Self, E> {
            Ok(self)
        }
    )*};
}

impl<'de> Visitor<'de> for Lines {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any value")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((key, within)) = map.next_entry::<Spanned<String>, Self>()? {
            self.0.insert(key.value, (key.referenced.line(), within));
        }
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        while let Some(item) = items.next_element::<Spanned<Self>>()? {
            self.0
                .insert(self.0.len().to_string(), (item.referenced.line(), item.value));
        }
        Ok(self)
    }

    have_no_fields!(
        visit_unit(),
        visit_none(),
        visit_bool(bool),
        visit_i64(i64),
        visit_u64(u64),
        visit_f64(f64),
        visit_str(&str)
    );
}
