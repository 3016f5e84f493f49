//! Writes an object as YAML, with each note as a comment above its field. This needs its own code, because
//! `serde_saphyr` can attach comments only to scalars.

use serde_json::{Value, json};

use super::draft::Note;
use crate::text::{one_line, yaml};

pub(crate) fn write(object: &Value, notes: &[Note]) -> String {
    lines(object, "", notes).into_iter().map(|line| line + "\n").collect()
}

fn lines(value: &Value, place: &str, notes: &[Note]) -> Vec<String> {
    let comments = |place: &str| {
        let here = notes.iter().filter(|note| note.place == place);
        here.map(|note| format!("# {}", one_line(&note.text)))
            .collect::<Vec<_>>()
    };
    let has_notes = |place: &str| notes.iter().any(|note| note.place.starts_with(&format!("{place}/")));
    let mut all = Vec::new();
    for (name, value) in value.as_object().into_iter().flatten() {
        let place = format!("{place}/{name}");
        all.extend(comments(&place));
        match value {
            Value::Object(_) if has_notes(&place) => {
                all.push(format!("{name}:"));
                all.extend(indented("  ", lines(value, &place, notes)));
            }
            Value::Array(items) if has_notes(&place) => {
                all.push(format!("{name}:"));
                for (index, item) in items.iter().enumerate() {
                    let place = format!("{place}/{index}");
                    all.extend(comments(&place));
                    all.extend(indented("- ", lines(item, &place, notes)));
                }
            }
            _ => all.extend(yaml(&json!({name: value})).lines().map(str::to_owned)),
        }
    }
    all
}

fn indented(first: &'static str, lines: Vec<String>) -> impl Iterator<Item = String> {
    let prefixes = std::iter::once(first).chain(std::iter::repeat("  "));
    prefixes.zip(lines).map(|(prefix, line)| format!("{prefix}{line}"))
}
