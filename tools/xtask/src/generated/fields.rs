//! `docs/reference/metricautoscaler.md` and `membershipprofile.md`: every field, read off the schema that is installed.
//!
//! Each object has a section, and a field that has such an object links to it. Objects with one schema have one section: what
//! is said of the single field stands at the field.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::{Context, Result, ensure};
use autoscaler_api::schema::ONLY_OF_AN_HPA;
use serde_json::{Map, Value};

/// One page.
pub(super) struct Page {
    /// What stands above the fields.
    introduction: &'static str,
    types: &'static [Type],
}

/// The name of an object that several fields have. Without one its section is called after the first of them.
struct Type {
    /// Any of these fields.
    field: &'static str,
    name: &'static str,
    description: &'static str,
}

/// The fields of an autoscaler.
pub(super) const AUTOSCALER: Page = Page {
    introduction: "\
<!-- Generated from crates/api by `make generate`. Do not edit. -->
# MetricAutoscaler

`metricautoscaler.dev/v1beta1`, namespaced, short name `mas`, in category `all`. The same text is in
`kubectl explain mas.spec` and `kubectl explain mas.spec.metrics`.

`v1alpha1` is served too, and each of its objects is valid in `v1beta1`. `v1alpha1` has only `prometheus` metrics, each with a
`name`, and no `minReplicas: 0`.

Durations are whole seconds. Quantities are those of Kubernetes: integers, or strings such as `60m`, `1e3`, `2Gi`.
Fractions must be quoted: `\"0.5\"`, except in an [HPA target](#hpa-target). If you leave an optional field out, its
description says what happens.
",
    types: &[
        Type {
            field: "spec.behavior.scaleDown",
            name: "Scaling rules",
            description: "How fast the replicas may change in one direction.",
        },
        Type {
            field: "spec.metrics[].resource.target",
            name: "HPA target",
            description: "What a metric of a HorizontalPodAutoscaler is compared with. Set exactly one amount.",
        },
        Type {
            field: "spec.metrics[].pods.metric",
            name: "Adapter metric",
            description: "Names a metric of an adapter.",
        },
    ],
};

/// The fields of a profile.
pub(super) const PROFILE: Page = Page {
    introduction: "\
<!-- Generated from crates/api by `make generate`. Do not edit. -->
# MembershipProfile

`metricautoscaler.dev/v1alpha1`, cluster-scoped, short name `mpf`. The same text is in
`kubectl explain mpf.spec`. [profiles.md](profiles.md) explains templates and expressions.

Durations are whole seconds. The order of each list counts.
",
    types: &[
        Type {
            field: "spec.forget",
            name: "Act",
            description: "A request that changes something. Its reply can prove a refusal. Only the reply to spec.forget can also prove success.",
        },
        Type {
            field: "spec.drained",
            name: "Question",
            description: "What is asked, and the expression that reads the answer. A missing answer never counts as yes.",
        },
        Type {
            field: "spec.drained.http",
            name: "HTTP request",
            description: "A request to a member, at the IP of its pod.",
        },
    ],
};

/// An object of the schema.
struct Section<'a> {
    heading: String,
    /// What a field that has it says of its type.
    kind: &'a str,
    description: &'a str,
    object: &'a Value,
    shape: Value,
}

pub(super) fn markdown(page: &Page, definition: &Value) -> Result<String> {
    let newest = definition["spec"]["versions"].as_array().and_then(|all| all.last());
    let schema = &for_readers(&newest.context("there is no version")?["schema"]["openAPIV3Schema"]);
    let with_shape = |named: &'static Type| Ok((named, shape(find(schema, named.field)?)));
    let types: Vec<(&Type, Value)> = page.types.iter().map(with_shape).collect::<Result<_>>()?;
    let mut sections = Vec::new();
    for part in ["spec", "status"] {
        collect(&mut sections, &types, part, find(schema, part)?);
    }
    let mut text = page.introduction.to_owned();
    let mut anchors = BTreeSet::new();
    for section in &sections {
        let heading = &section.heading;
        ensure!(
            anchors.insert(anchor(heading)),
            "two sections have the anchor of {heading}"
        );
        write(&mut text, section, &sections)?;
    }
    Ok(text)
}

/// Without fields that nobody is to write, and without what the page does not show: that makes no other type.
fn for_readers(schema: &Value) -> Value {
    let Value::Object(keys) = schema else {
        return schema.clone();
    };
    let is_shown = |(key, value): &(&String, &Value)| {
        let is_foreign = value["description"]
            .as_str()
            .is_some_and(|text| text.starts_with(ONLY_OF_AN_HPA));
        !is_foreign && !["oneOf", "anyOf", "pattern", "exclusiveMinimum"].contains(&key.as_str())
    };
    keys.iter()
        .filter(is_shown)
        .map(|(key, value)| (key.clone(), for_readers(value)))
        .collect()
}

/// The schema of a field such as `spec.drain[].act`.
fn find<'a>(schema: &'a Value, field: &str) -> Result<&'a Value> {
    let pointer = field.replace("[]", "/items").replace('.', "/properties/");
    schema
        .pointer(&format!("/properties/{pointer}"))
        .with_context(|| format!("there is no field {field}"))
}

/// What makes two objects one type: everything but what stands at the field.
fn shape(object: &Value) -> Value {
    let mut shape = object.clone();
    if let Some(keys) = shape.as_object_mut() {
        keys.retain(|key, _| key != "description" && key != "default");
    }
    shape
}

/// The object that a field has, or a list of which.
fn object_of(field: &Value) -> Option<&Value> {
    [field, &field["items"]]
        .into_iter()
        .find(|schema| schema["properties"].is_object())
}

/// The section of the object that a field has, and those of the objects inside it, unless they are there already.
fn collect<'a>(sections: &mut Vec<Section<'a>>, types: &[(&'a Type, Value)], path: &str, field: &'a Value) {
    let Some(object) = object_of(field) else { return };
    let shape = shape(object);
    if sections.iter().any(|section| section.shape == shape) {
        return;
    }
    let (heading, kind, description) = if let Some((named, _)) = types.iter().find(|(_, other)| *other == shape) {
        (named.name.to_owned(), named.name, named.description)
    } else {
        let list = if field["items"].is_object() { "[]" } else { "" };
        let description = field["description"].as_str().unwrap_or_default();
        (format!("{path}{list}"), "object", description)
    };
    let inner = object["properties"].as_object().into_iter().flatten();
    let inner = inner
        .map(|(name, field)| (format!("{heading}.{name}"), field))
        .collect::<Vec<_>>();
    sections.push(Section {
        heading,
        kind,
        description,
        object,
        shape,
    });
    for (path, field) in inner {
        collect(sections, types, &path, field);
    }
}

/// How GitHub links to a heading.
fn anchor(heading: &str) -> String {
    let is_kept = |character: &char| character.is_alphanumeric() || " -_".contains(*character);
    let kept: String = heading.to_lowercase().chars().filter(is_kept).collect();
    kept.replace(' ', "-")
}

/// One object: what it is, a table of its fields, and what else must hold.
fn write(text: &mut String, section: &Section<'_>, sections: &[Section<'_>]) -> Result<()> {
    let Section {
        heading,
        description,
        object,
        ..
    } = section;
    let properties = object["properties"]
        .as_object()
        .with_context(|| format!("{heading} has no fields"))?;
    writeln!(text, "\n## {heading}\n")?;
    if !description.is_empty() {
        writeln!(text, "{description}\n")?;
    }
    writeln!(
        text,
        "| field | type | required or default | bounds | description |\n|---|---|---|---|---|"
    )?;
    for (name, field) in properties {
        writeln!(
            text,
            "| `{name}` | {} | {} | {} | {} |",
            kind(field, sections),
            presence(object, name, field),
            bounds(field).join("; "),
            cell(field["description"].as_str().unwrap_or_default()),
        )?;
    }
    rules(text, object, properties)
}

/// The sentences with which the API server refuses what the bounds alone would let pass.
fn rules(text: &mut String, object: &Value, properties: &Map<String, Value>) -> Result<()> {
    let mut sentences = messages(object);
    for (name, field) in properties {
        // An object inside has a section of its own, but a rule on the list around it has not.
        let own = if field["properties"].is_object() {
            Vec::new()
        } else {
            messages(field)
        };
        sentences.extend(own.into_iter().map(|message| format!("`{name}`: {message}")));
    }
    if sentences.is_empty() {
        return Ok(());
    }
    writeln!(text, "\nThe API server refuses an object with one of these messages:\n")?;
    for sentence in sentences {
        writeln!(text, "- {sentence}")?;
    }
    Ok(())
}

fn messages(schema: &Value) -> Vec<String> {
    let rules = schema["x-kubernetes-validations"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    rules
        .iter()
        .filter_map(|rule| {
            let computed = rule["messageExpression"]
                .as_str()
                .and_then(|expression| expression.split('\'').nth(1));
            rule["message"]
                .as_str()
                .or(computed)
                .map(|message| message.replace(" (%d)", ""))
        })
        .collect()
}

/// The type of a field; that of an object links to its section.
fn kind(field: &Value, sections: &[Section<'_>]) -> String {
    if field["x-kubernetes-int-or-string"] == true || field["x-kubernetes-preserve-unknown-fields"] == true {
        return "quantity".to_owned();
    }
    if field["properties"].is_object() {
        let shape = shape(field);
        let section = sections.iter().find(|section| section.shape == shape);
        return section.map_or_else(String::new, |Section { heading, kind, .. }| {
            format!("[{kind}](#{})", anchor(heading))
        });
    }
    match (field["type"].as_str(), field["format"].as_str()) {
        (Some("array"), _) => format!("list of {}s", kind(&field["items"], sections)),
        (_, Some("date-time")) => "time".to_owned(),
        (kind, _) => kind.unwrap_or("any").to_owned(),
    }
}

fn presence(object: &Value, name: &str, field: &Value) -> String {
    let required = object["required"]
        .as_array()
        .is_some_and(|names| names.iter().any(|required| required == name));
    match (required, field.get("default")) {
        (true, _) => "required".to_owned(),
        (false, Some(Value::String(default))) => format!("`{default}`"),
        (false, Some(default)) => format!("`{default}`"),
        (false, None) => String::new(),
    }
}

fn bounds(field: &Value) -> Vec<String> {
    let number = |key: &str| field[key].as_i64();
    let values = field["enum"].as_array().map(|values| {
        let values: Vec<String> = values
            .iter()
            .filter_map(Value::as_str)
            .map(|value| format!("`{value}`"))
            .collect();
        values.join(", ")
    });
    let range = |min: &str, max: &str, unit: &str| match (number(min), number(max)) {
        (Some(min), Some(max)) => Some(format!("{min} to {max}{unit}")),
        (Some(min), None) => Some(format!("at least {min}{unit}")),
        (None, Some(max)) => Some(format!("at most {max}{unit}")),
        (None, None) => None,
    };
    let of_list = range("minItems", "maxItems", " items");
    let of_text = range("minLength", "maxLength", " characters");
    [values, range("minimum", "maximum", ""), of_list, of_text]
        .into_iter()
        .flatten()
        .collect()
}

/// A text within one cell of a table.
fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace("\n\n", "<br><br>")
}

#[cfg(test)]
mod tests;
