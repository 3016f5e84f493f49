//! Tests of properties that hold for the whole schema. The admission tests check the schema against a real API server.

use serde_json::json;

use super::*;

/// Returns the schema without the HPA's fields that are only listed to be rejected or dropped.
fn schema() -> Value {
    schema_of(&finish(definition::<Autoscaler>()))
}

fn schema_of(definition: &Value) -> Value {
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone()
}

/// Returns the schemas of both CRDs.
fn schemas() -> [Value; 2] {
    [schema(), schema_of(&profile_definition())]
}

/// Calls `visit` with the path and schema of this field and of every nested field.
fn walk(path: &str, schema: &Value, visit: &mut impl FnMut(&str, &Value)) {
    visit(path, schema);
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        walk(&format!("{path}.{name}"), field, visit);
    }
    if schema["items"].is_object() {
        walk(&format!("{path}[]"), &schema["items"], visit);
    }
}

#[test]
fn schema_has_no_nullable_scalars_or_status_fields_and_no_null_enum_values() {
    for schema in schemas() {
        walk("", &schema, &mut |path, field| {
            let is_container = field["type"] == "object" || field["type"] == "array";
            if !(is_container && path.starts_with(".spec.")) {
                assert_eq!(field.get("nullable"), None, "{path}");
            }
            let values = field["enum"].as_array().cloned().unwrap_or_default();
            assert!(!values.contains(&Value::Null), "{path}");
        });
    }
}

#[test]
fn spec_schema_limits_the_size_of_all_strings_lists_and_numbers() {
    for schema in schemas() {
        let spec = &schema["properties"]["spec"];
        walk("spec", spec, &mut |path, field| match field["type"].as_str() {
            Some("array") => assert!(field["maxItems"].is_i64() || field["maxItems"].is_u64(), "{path}"),
            Some("string") => assert!(field["maxLength"].is_u64() || field["enum"].is_array(), "{path}"),
            Some("integer") => assert!(field["minimum"].is_i64() && field["maximum"].is_i64(), "{path}"),
            Some("number") => assert!(field["minimum"].is_number() && field["maximum"].is_number(), "{path}"),
            Some("object" | "boolean") => {}
            _ => assert_eq!(
                field["maxLength"], 32,
                "{path} is a quantity and needs a maximum length"
            ),
        });
    }
}

#[test]
fn status_schema_limits_the_length_of_all_strings_and_lists() {
    for schema in schemas() {
        let status = &schema["properties"]["status"];
        walk("status", status, &mut |path, field| match field["type"].as_str() {
            Some("array") => assert!(field["maxItems"].is_u64() || field["maxItems"].is_i64(), "{path}"),
            Some("string") => {
                let bounded = field["maxLength"].is_u64() || field["enum"].is_array() || field["format"] == "date-time";
                assert!(bounded, "{path}");
            }
            Some("boolean" | "integer" | "object") => {}
            other => panic!("{path}: {other:?}"),
        });
    }
}

#[test]
fn every_spec_field_has_a_description_without_source_line_breaks() {
    for schema in schemas() {
        walk("", &schema["properties"]["spec"], &mut |path, field| {
            if path.ends_with("[]") {
                return assert_eq!(
                    field.get("description"),
                    None,
                    "{path}: only the list should have a description"
                );
            }
            let text = field["description"].as_str().unwrap_or_default();
            assert!(text.ends_with(['.', '`']), "{path}: {text:?}");
            assert!(!text.replace("\n\n", "").contains('\n'), "{path}: {text:?}");
            assert!(!text.contains("[`"), "{path} links to Rust: {text:?}");
        });
    }
}

#[test]
fn only_the_status_and_a_few_scalar_fields_of_the_spec_have_defaults() {
    let mut defaults = Vec::new();
    for schema in [custom_resource_definition(), profile_definition()]
        .iter()
        .map(schema_of)
    {
        walk("", &schema, &mut |path, field| {
            if let Some(default) = field.get("default") {
                defaults.push((path.to_owned(), default.clone()));
            }
        });
    }
    let expected = [
        (".spec.intervalSeconds", json!(15)),
        (".spec.minReplicas", json!(1)),
        (".spec.mode", json!("Active")),
        (".spec.rebalance.clientsPerSecond", json!(10)),
        (".status", json!({"observedGeneration": -1})),
        (".status.loweringException.expired", json!(false)),
    ];
    assert_eq!(defaults, expected.map(|(path, default)| (path.to_owned(), default)));
}

#[test]
fn schema_uses_only_formats_that_the_api_server_knows() {
    for schema in schemas() {
        walk("", &schema, &mut |path, field| {
            let format = field["format"].as_str().unwrap_or("int32");
            assert!(["int32", "int64", "date-time"].contains(&format), "{path}: {format}");
        });
    }
}

#[test]
fn name_field_sorts_first_in_a_current_metrics_entry() {
    let schema = schema();
    let entry = &schema["properties"]["status"]["properties"]["currentMetrics"]["items"]["properties"];
    let first = entry.as_object().unwrap().keys().min().map(String::as_str);
    assert_eq!(first, Some("name"));
}

#[test]
fn paragraphs_joins_lines_but_keeps_blank_lines() {
    assert_eq!(paragraphs("one\ntwo\n\nthree\nfour"), "one two\n\nthree four");
}

#[test]
fn schema_bound_becomes_an_integer_only_if_it_is_a_whole_number() {
    assert_eq!(whole(&json!(3600.0)), json!(3600));
    assert_eq!(whole(&json!(-1.0)), json!(-1));
    assert_eq!(whole(&json!(0.5)), json!(0.5));
    assert_eq!(whole(&json!(7)), json!(7));
}
