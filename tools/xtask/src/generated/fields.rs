//! Generates `docs/reference/metricautoscaler.md` and `membershipprofile.md` from the CRD schemas.
//!
//! Each object type has a section, and fields of that type link to it. Objects with identical schemas share a section,
//! while each field keeps its own description.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::{Context, Result, ensure};
use autoscaler_api::schema::ONLY_OF_AN_HPA;
use serde_json::{Map, Value};

/// The configuration of one reference page.
pub(super) struct Page {
    /// The text above the field tables.
    introduction: &'static str,
    types: &'static [Type],
}

/// A name for an object type that several fields share. An unnamed type's section takes the path of its first field.
struct Type {
    /// The path of any one field of this type.
    field: &'static str,
    name: &'static str,
    description: &'static str,
}

/// The `MetricAutoscaler` reference page.
pub(super) const AUTOSCALER: Page = Page {
    introduction: "\
<!-- Generated from crates/api by `make generate`. Do not edit. -->
# MetricAutoscaler

`metricautoscaler.dev/v1beta1`, namespaced, short name `mas`, in category `all`. The same descriptions are in
`kubectl explain mas.spec` and `kubectl explain mas.spec.metrics`.

`v1alpha1` is a deprecated name of the same schema.

Durations are whole seconds. Quantities use the Kubernetes format: integers, or strings such as `60m`, `1e3`, `2Gi`.
Fractions must be quoted: `\"0.5\"`, except in an [HPA target](#hpa-target). The description of an optional field says
what happens if you omit it.

An optional object or list can be empty, as charts render it: a bare `behavior:`, `cooldown: {}` or `schedules: []` is the
same as an omitted field. There are three exceptions:

- `perPod: {}` and `rebalance: {}` turn their feature on. Server-side apply rejects these two fields without a value.
- `{}` is rejected if the object has required fields, as `fallback` does.
- `policies: []` is rejected, as in an HPA.
",
    types: &[
        Type {
            field: "spec.behavior.scaleDown",
            name: "Scaling rules",
            description: "How fast the replica count may change in one direction.",
        },
        Type {
            field: "spec.metrics[].resource.target",
            name: "HPA target",
            description: "The target value of a metric in the HorizontalPodAutoscaler's format. Set exactly one amount.",
        },
        Type {
            field: "spec.metrics[].pods.metric",
            name: "Adapter metric",
            description: "Identifies a metric that a metrics adapter serves.",
        },
    ],
};

/// The `MembershipProfile` reference page.
pub(super) const PROFILE: Page = Page {
    introduction: "\
<!-- Generated from crates/api by `make generate`. Do not edit. -->
# MembershipProfile

`metricautoscaler.dev/v1alpha1`, cluster-scoped, short name `mpf`. The same descriptions are in
`kubectl explain mpf.spec`. [profiles.md](profiles.md) explains templates and expressions.

Durations are whole seconds. The order of items in each list is significant.
",
    types: &[
        Type {
            field: "spec.forget",
            name: "Act",
            description: "A request that changes the cluster. Its response can prove that it was rejected. Only the response to spec.forget can also prove success.",
        },
        Type {
            field: "spec.drained",
            name: "Question",
            description: "A read-only request, and the expression that evaluates its response. A missing response never counts as true.",
        },
        Type {
            field: "spec.drained.http",
            name: "HTTP request",
            description: "A request to a member, sent to its pod's IP address.",
        },
    ],
};

/// The page section for one object type of the schema.
struct Section<'a> {
    heading: String,
    /// The type name shown for fields of this type.
    kind: &'a str,
    description: &'a str,
    object: &'a Value,
    shape: Value,
}

pub(super) fn markdown(page: &Page, definition: &Value) -> Result<String> {
    let newest = definition["spec"]["versions"].as_array().and_then(|all| all.last());
    let schema = &for_readers(&newest.context("the CRD has no version")?["schema"]["openAPIV3Schema"]);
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

/// Removes HPA-only fields and the constraints that the page omits, so that they do not split one type into several.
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

/// Returns the schema of a field such as `spec.drain[].act`.
fn find<'a>(schema: &'a Value, field: &str) -> Result<&'a Value> {
    let pointer = field.replace("[]", "/items").replace('.', "/properties/");
    schema
        .pointer(&format!("/properties/{pointer}"))
        .with_context(|| format!("there is no field {field}"))
}

/// Returns the schema without what only describes its field. Objects with equal shapes are the same type.
fn shape(object: &Value) -> Value {
    let mut shape = object.clone();
    if let Some(keys) = shape.as_object_mut() {
        keys.retain(|key, _| !["description", "default", "nullable"].contains(&key.as_str()));
    }
    shape
}

/// Returns the object schema of a field, or of its items if it is a list.
fn object_of(field: &Value) -> Option<&Value> {
    [field, &field["items"]]
        .into_iter()
        .find(|schema| schema["properties"].is_object())
}

/// Adds sections for a field's object type and all nested types, skipping those that already have one.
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

/// Returns the anchor that GitHub generates for a heading.
fn anchor(heading: &str) -> String {
    let is_kept = |character: &char| character.is_alphanumeric() || " -_".contains(*character);
    let kept: String = heading.to_lowercase().chars().filter(is_kept).collect();
    kept.replace(' ', "-")
}

/// Writes one section: its description, a table of its fields, and its validation rules.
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
        let mut description = field["description"].as_str().unwrap_or_default();
        // The field's own section has the whole description.
        if sections.iter().any(|section| section.description == description)
            && let Some(end) = [". ", ".\n"].iter().filter_map(|end| description.find(end)).min()
        {
            description = &description[..=end];
        }
        // Users do not write a status, so its size limits do not concern them.
        let bounds = if heading.starts_with("status") && field["enum"].is_null() {
            Vec::new()
        } else {
            bounds(field)
        };
        writeln!(
            text,
            "| `{name}` | {} | {} | {} | {} |",
            kind(field, sections),
            presence(object, name, field),
            bounds.join("; "),
            cell(description),
        )?;
    }
    rules(text, object, properties)
}

/// Writes the messages of an object's CEL validation rules.
fn rules(text: &mut String, object: &Value, properties: &Map<String, Value>) -> Result<()> {
    let mut sentences = messages(object);
    for (name, field) in properties {
        // A nested object's rules appear in its own section. Rules on lists and scalars are listed here.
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
    writeln!(
        text,
        "\nThe API server rejects an invalid object with one of these messages:\n"
    )?;
    for sentence in sentences {
        writeln!(text, "- {sentence}")?;
    }
    Ok(())
}

fn messages(schema: &Value) -> Vec<String> {
    let rules = schema["x-kubernetes-validations"]
        .as_array()
        .map_or_default(Vec::as_slice);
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

/// Renders a field's type. An object type links to its section.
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

/// Escapes a text for use in a Markdown table cell.
fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace("\n\n", "<br><br>")
}

#[cfg(test)]
mod tests;
