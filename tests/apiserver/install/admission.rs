//! Schema and CEL validation: which objects the API server accepts, and which errors it returns for the others.

mod behavior;
mod empty;
mod fields;
mod kubectl;
mod profiles;
mod quantities;
mod queue;
mod status;
mod typed;

use autoscaler_api::{GROUP, KIND, VERSION};
use kube::Api;
use kube::api::{DynamicObject, PostParams};
use kube::core::{ApiResource, GroupVersionKind};
use serde_json::{Value, json};

use crate::shared;
use crate::test_env::assert_mentions;

/// A note that the API server appends after a schema error. The tests ignore it.
const INCOMPLETE: &str = "some validation rules were not checked because the object was invalid; correct the existing \
                          errors to complete validation";

/// Returns the minimal valid autoscaler with one field set. `path` is relative to `spec`, such as `metrics.0.name`.
fn autoscaler_with(path: &str, value: Value) -> Value {
    let mut autoscaler = autoscaler();
    let place = path
        .split('.')
        .fold(&mut autoscaler["spec"], |at, step| match step.parse::<usize>() {
            Ok(index) => &mut at[index],
            Err(_) => &mut at[step],
        });
    *place = value;
    autoscaler
}

/// Returns the minimal valid autoscaler.
fn autoscaler() -> Value {
    json!({
        "apiVersion": format!("{GROUP}/{VERSION}"),
        "kind": KIND,
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
            "maxReplicas": 10,
            "metrics": [metric("rate")],
        },
    })
}

fn metric(name: &str) -> Value {
    json!({"name": name, "prometheus": {"query": "sum(rate(m[1m]))"}, "target": {"averageValue": 100}})
}

/// Creates an object in a dry run. Returns the object as it would be stored, or one `field: message` per error.
async fn submit(object: &Value) -> Result<Value, Vec<String>> {
    let (api, object) = resource(object).await;
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    match api.create(&dry_run, &object).await {
        Ok(stored) => Ok(serde_json::to_value(stored).unwrap()),
        Err(kube::Error::Api(status)) => Err(reasons(&status)),
        Err(error) => panic!("the request failed: {error}"),
    }
}

/// Asserts that `errors` holds exactly one error, which matches `pattern`.
///
/// Errors that the API server words are compared in full. For a message from a CEL rule, write `prefix ... term term`:
/// the error must start with the prefix, and the rest of it must mention each term.
#[track_caller]
fn assert_one_error(errors: &[String], pattern: &str) {
    let [error] = errors else {
        panic!("expected one error: {errors:?}")
    };
    let Some((prefix, terms)) = pattern.split_once(" ... ") else {
        return assert_eq!(error, pattern);
    };
    let message = error
        .strip_prefix(prefix)
        .unwrap_or_else(|| panic!("{error:?} does not start with {prefix:?}"));
    assert_mentions(message, &terms.split(' ').collect::<Vec<_>>());
}

/// Returns the field errors of a rejection, without the [`INCOMPLETE`] note.
fn reasons(status: &kube::core::Status) -> Vec<String> {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    let reasons: Vec<String> = causes
        .filter(|cause| !cause.message.ends_with(INCOMPLETE))
        .map(|cause| format!("{}: {}", cause.field, cause.message))
        .collect();
    if reasons.is_empty() {
        vec![status.message.clone()]
    } else {
        reasons
    }
}

async fn resource(object: &Value) -> (Api<DynamicObject>, DynamicObject) {
    let (group, version) = object["apiVersion"]
        .as_str()
        .and_then(|name| name.split_once('/'))
        .unwrap();
    let kind = GroupVersionKind::gvk(group, version, object["kind"].as_str().unwrap());
    let client = shared::plane().await.client_as_admin();
    let resource = ApiResource::from_gvk(&kind);
    let api = match object["metadata"]["namespace"].as_str() {
        Some(namespace) => Api::namespaced_with(client, namespace, &resource),
        None => Api::all_with(client, &resource),
    };
    (api, serde_json::from_value(object.clone()).unwrap())
}
