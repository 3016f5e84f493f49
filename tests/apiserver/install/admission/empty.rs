//! Empty objects and lists, as charts render them, with server-side apply.

use autoscaler_api::Spec;
use autoscaler_api::profile::ProfileSpec;
use autoscaler_api::{GROUP, MembershipProfile};
use kube::api::{DeleteParams, DynamicObject, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use super::{autoscaler, autoscaler_with, resource, submit};
use crate::shared::repository;
use crate::test_env::TestEnv;

async fn apply(object: &Value) -> Result<DynamicObject, String> {
    let (api, _) = resource(object).await;
    let name = object["metadata"]["name"].as_str().unwrap();
    let applied = api
        .patch(name, &PatchParams::apply("helm"), &Patch::Apply(object))
        .await;
    applied.map_err(|error| error.to_string())
}

fn in_env(mut autoscaler: Value, env: &TestEnv, version: &str) -> Value {
    autoscaler["apiVersion"] = json!(format!("{GROUP}/{version}"));
    autoscaler["metadata"] = json!({"name": version, "namespace": env.namespace});
    autoscaler
}

/// Applies each value in turn at `path`, and asserts that the last one has the effect of an omitted field.
async fn assert_like_omitted(env: &TestEnv, version: &str, path: &str, values: &[Value]) {
    let policy = |object: &DynamicObject| {
        let mut spec = Spec::parse(object).spec.unwrap();
        let policy = spec.policy(|_| autoscaler_core::Seconds::ZERO).unwrap();
        // The policy covers these two.
        (spec.behavior, spec.cooldown) = (None, None);
        (policy, spec)
    };
    let mut applied = apply(&in_env(autoscaler(), env, version)).await.unwrap();
    let expected = policy(&applied);
    for value in values {
        let object = in_env(autoscaler_with(path, value.clone()), env, version);
        applied = apply(&object)
            .await
            .unwrap_or_else(|error| panic!("{path}: {value}: {error}"));
    }
    assert_eq!(policy(&applied), expected, "{version} {path}: {values:?}");
}

#[rstest]
#[case("v1alpha1")]
#[case("v1beta1")]
#[tokio::test]
async fn empty_object_or_list_of_an_autoscaler_is_like_an_omitted_one(#[case] version: &str) {
    let env = TestEnv::new(&format!("empty-{version}")).await;
    let window = json!({"stabilizationWindowSeconds": 60});
    let mut cases = vec![
        ("behavior", json!({"scaleDown": window}), json!({})),
        ("behavior.scaleUp", window.clone(), json!({})),
        (
            "behavior.scaleDown.policies",
            json!([{"type": "Pods", "value": 1, "periodSeconds": 60}]),
            Value::Null,
        ),
        ("cooldown", json!({"scaleDownSeconds": 60}), json!({})),
        ("fallback", json!({"afterSeconds": 60, "minReplicas": 2}), Value::Null),
    ];
    if version == "v1beta1" {
        cases.extend([
            ("metrics.0.prometheus.series", json!({"service": "web"}), json!({})),
            ("forecast", json!({"readyAfterSeconds": 60}), Value::Null),
            ("maxReplicasFrom", json!({"query": "cap"}), Value::Null),
            ("busyPods", json!({"query": "jobs", "maxWaitSeconds": 60}), Value::Null),
            ("schedules", json!([]), json!([])),
            ("queue", Value::Null, Value::Null),
            ("membership", Value::Null, Value::Null),
        ]);
    }
    for (path, filled, empty) in cases {
        for values in [
            vec![Value::Null],
            vec![filled.clone(), Value::Null],
            vec![filled, empty],
        ] {
            assert_like_omitted(&env, version, path, &values).await;
        }
    }
}

#[tokio::test]
async fn bare_lists_of_metrics_and_days_get_their_defaults() {
    let env = TestEnv::new("bare-lists").await;
    let mut object = in_env(autoscaler_with("metrics", Value::Null), &env, "v1beta1");
    object["spec"]["timeZone"] = json!("UTC");
    object["spec"]["schedules"] =
        json!([{"name": "day", "from": "08:00", "until": "18:00", "minReplicas": 2, "days": null, "except": null}]);
    apply(&object).await.unwrap();
    let again = apply(&object).await.unwrap();
    assert_eq!(again.metadata.generation, Some(1));
    let spec = Spec::parse(&again).spec.unwrap();
    assert_eq!(spec.named_metrics()[0].0, "cpu");
    assert!(spec.schedules[0].days.is_empty());
}

#[tokio::test]
async fn change_to_an_empty_object_does_not_silently_turn_per_pod_off() {
    let env = TestEnv::new("empty-per-pod").await;
    let with = |value| in_env(autoscaler_with("metrics.0.prometheus.perPod", value), &env, "v1beta1");
    apply(&with(json!({"podLabel": "name"}))).await.unwrap();
    match apply(&with(json!({}))).await {
        Ok(applied) => assert_eq!(applied.data["spec"]["metrics"][0]["prometheus"]["perPod"], json!({})),
        Err(error) => assert!(error.contains("perPod"), "{error}"),
    }
}

#[tokio::test]
async fn empty_object_that_has_required_fields_is_rejected_with_their_names() {
    let errors = submit(&autoscaler_with("fallback", json!({}))).await.unwrap_err();
    assert!(
        errors.contains(&"spec.fallback.minReplicas: Required value".to_owned()),
        "{errors:?}"
    );
}

#[tokio::test]
async fn empty_object_or_list_of_a_profile_is_like_an_omitted_one() {
    let text = std::fs::read_to_string(repository().join("config/profiles/vernemq.yaml")).unwrap();
    let mut profile: Value = serde_saphyr::from_str(&text).unwrap();
    profile["metadata"] = json!({"name": "with-empty-values"});
    let parsed = |spec: &Value| serde_json::from_value::<ProfileSpec>(spec.clone()).unwrap();
    for (pointer, empty) in [
        ("/gates", json!([])),
        ("/gates", Value::Null),
        ("/times", Value::Null),
        ("/rebalance", Value::Null),
        ("/member/credential", Value::Null),
        ("/subject/leaving", json!([])),
        ("/membership/members/http/query", json!([])),
        ("/moveClients/failingProbes/paths", Value::Null),
    ] {
        let (parent, name) = pointer.rsplit_once('/').unwrap();
        let (mut emptied, mut omitted) = (profile.clone(), profile["spec"].clone());
        emptied["spec"].pointer_mut(parent).unwrap()[name] = empty;
        omitted
            .pointer_mut(parent)
            .unwrap()
            .as_object_mut()
            .unwrap()
            .remove(name);
        apply(&profile).await.unwrap();
        let applied = apply(&emptied)
            .await
            .unwrap_or_else(|error| panic!("{pointer}: {error}"));
        assert_eq!(parsed(&applied.data["spec"]), parsed(&omitted), "{pointer}");
        applied.try_parse::<MembershipProfile>().unwrap();
    }
    let (api, _) = resource(&profile).await;
    api.delete("with-empty-values", &DeleteParams::default()).await.unwrap();
}
