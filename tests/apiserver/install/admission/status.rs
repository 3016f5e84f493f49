//! Server-side apply of the status, serialized as the operator sends it (R21). The cases come from the CRD's schema, so
//! they include new fields.

use autoscaler_api::Status;
use autoscaler_api::{GROUP, KIND};
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use crate::shared::definition_file;
use crate::test_env::TestEnv;

/// Returns a value with every field of `schema`. Adds the JSON pointer of each object and list to `cases`, with its
/// emptiest value.
fn fill(schema: &Value, pointer: &str, cases: &mut Vec<(String, Value)>) -> Value {
    match schema["type"].as_str().unwrap() {
        "object" => {
            let required = schema["required"].as_array().cloned().unwrap_or_default();
            let mut filled = json!({});
            let mut emptiest = json!({});
            for (name, field) in schema["properties"].as_object().unwrap() {
                // The fields without a type only admit a pasted HPA's status.
                if field["type"].is_null() {
                    continue;
                }
                filled[name] = fill(field, &format!("{pointer}/{name}"), cases);
                if required.contains(&json!(name)) {
                    emptiest[name] = filled[name].clone();
                }
            }
            cases.push((pointer.to_owned(), emptiest));
            filled
        }
        "array" => {
            cases.push((pointer.to_owned(), json!([])));
            json!([fill(&schema["items"], &format!("{pointer}/0"), cases)])
        }
        "boolean" => json!(true),
        "integer" => json!(1),
        "string" if schema["format"] == "date-time" => json!("2026-01-01T00:00:00Z"),
        "string" => schema["enum"].get(0).cloned().unwrap_or(json!("x")),
        other => panic!("{pointer} has the type {other}"),
    }
}

#[tokio::test]
async fn r21_each_object_and_list_of_the_status_can_be_emptied_and_filled_again() {
    let env = TestEnv::new("emptied").await;
    env.autoscale("web", "Deployment", "web", "").await;
    let definition: Value = serde_saphyr::from_str(&std::fs::read_to_string(definition_file()).unwrap()).unwrap();
    let schema = &definition["spec"]["versions"][1]["schema"]["openAPIV3Schema"]["properties"]["status"];
    let mut cases = vec![("/operation".to_owned(), Value::Null)];
    let filled = fill(schema, "", &mut cases);
    // The status itself is never empty, because each write has `operatorLease`.
    cases.last_mut().unwrap().1 = json!({"operatorLease": "x"});
    assert!(cases.contains(&("/rebalance".to_owned(), json!({}))), "{cases:?}");

    let api = env.api(KIND);
    let parameters = PatchParams::apply("metric-autoscaler").force();
    for (pointer, empty) in cases {
        let mut emptied = filled.clone();
        *emptied.pointer_mut(&pointer).unwrap() = empty;
        for status in [&filled, &emptied, &filled] {
            let status: Status = serde_json::from_value(status.clone()).unwrap();
            let patch = Patch::Apply(json!({"apiVersion": format!("{GROUP}/v1beta1"), "kind": KIND, "status": status}));
            let stored = api.patch_status("web", &parameters, &patch).await;
            let stored = stored.unwrap_or_else(|error| panic!("{pointer}: {error}"));
            assert_eq!(stored.data["status"], json!(status), "{pointer}");
        }
    }
}
