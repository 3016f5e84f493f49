//! Which pasted HPA specs the API server accepts, which it rejects, and the migration from `v1alpha1`.

use autoscaler_api::KIND;
use kube::api::PostParams;
use serde_json::{Value, json};

use super::cpu;
use crate::shared::definition_file;
use crate::test_env::{TestEnv, assert_contains, assert_mentions};

/// One case per line: the fields of a spec, and for an invalid spec ` => ` and a part of the expected error.
const CASES: &str = "
metrics: [{pods: {metric: {name: m}, target: {averageValue: 0.5}}}]
metrics: [{external: {metric: {name: 'a.b|c'}, target: {value: '.15'}}}]
metrics: [{object: {describedObject: {kind: Service, name: s}, metric: {name: m}, target: {type: AverageValue, averageValue: 1k, value: '0'}}}]
{minReplicas: 0, metrics: [{external: {metric: {name: m}, target: {value: 1}}}]}
metrics: []
targetCPUUtilizationPercentage: 50 => metrics: [{resource: {name: cpu, target: {averageUtilization: 50}}}]
metrics: [{resource: {name: cpu, targetAverageUtilization: 70}}] => target: {averageUtilization: 70}
metrics: [{resource: {name: memory, targetAverageValue: 1Gi}}] => target: {averageValue: 1Gi}
metrics: [{pods: {metricName: hits, targetAverageValue: 0.5}}] => metric: {name: hits}
metrics: [{object: {metricName: hits, target: {kind: Service, name: s}, targetValue: .15}}] => describedObject
metrics: [{external: {metricName: hits, metricSelector: {}, targetValue: 5}}] => metric: {name: hits
metrics: [{external: {metric: {name: m}, metricSelector: {}, target: {value: 1}}}] => metricSelector
metrics: [{pods: {metric: {name: m}, target: {averageValue: 0}}}] => should be greater than 0
metrics: [{pods: {metric: {name: m}, target: {averageValue: lots}}}] => averageValue in body should match
metrics: [{pods: {metric: {name: m}, target: {value: 1}}}] => averageValue: Required value
metrics: [{external: {metric: {name: ../other/m}, target: {value: 1}}}] => '%'
metrics: [{type: Pods, resource: {name: cpu, target: {averageValue: 1}}}] => spec.metrics[0].type
metrics: [{name: a}] => exactly one
metrics: [{prometheus: {query: up}, target: {value: 0.5}}] => must be of type integer,string
metrics: [{name: a, resource: {name: cpu, target: {averageValue: 1}}}, {name: a, resource: {name: cpu, target: {averageValue: 2}}}] => unique
minReplicas: 0 => without perPod
{minReplicas: 0, membership: {profileName: etcd}} => with membership
{minReplicas: 0, behavior: {scaleUp: {selectPolicy: Disabled}}} => behavior.scaleUp.selectPolicy";

#[tokio::test]
async fn hpa_v2_fields_are_accepted_and_errors_for_older_fields_name_the_replacement() {
    let env = TestEnv::new("pasted").await;
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    for case in CASES.trim().lines() {
        let (fields, expected) = case.split_once(" => ").unwrap_or((case, "accepted"));
        let object = env.beta("StatefulSet", "web", serde_saphyr::from_str(fields).unwrap());
        let result = env
            .api(KIND)
            .create(&dry_run, &serde_json::from_str(&object).unwrap())
            .await;
        assert_contains(
            &result.map_or_else(|error| error.to_string(), |_| "accepted".to_owned()),
            expected,
        );
    }
}

#[tokio::test]
async fn exported_hpa_works_despite_its_status_and_an_outdated_target_api_version() {
    let env = TestEnv::new("exported").await;
    env.workload("Deployment", "web", 1).await;
    let mut exported: Value = serde_json::from_str(&env.beta("Deployment", "web", json!({"minReplicas": 2}))).unwrap();
    exported["spec"]["scaleTargetRef"]["apiVersion"] = json!("apps/v1beta1");
    exported["status"] = json!({
        "currentReplicas": 7, "desiredReplicas": 7, "currentCPUUtilizationPercentage": 3,
        "currentMetrics": [{"type": "Resource", "resource": {"name": "cpu", "current": {"averageValue": "1m"}}}, {"type": ""}],
    });
    for apply in ["apply --dry-run=server -f -", "apply --server-side -f -"] {
        env.typed(apply, &exported.to_string()).await.unwrap();
    }
    assert_eq!(env.status("web").await.current_replicas, None);
    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn v1alpha1_object_can_switch_to_unnamed_metrics_with_client_or_server_side_apply() {
    let env = TestEnv::new("moves").await;
    env.set_load(100.0).await;
    let _operator = env.operator().await;
    for (name, apply) in [
        ("client", "apply -f -"),
        ("server", "apply --server-side --field-manager=flux -f -"),
    ] {
        env.workload("Deployment", name, 1).await;
        let older = env.autoscaler_manifest(name, "Deployment", name, &env.default_spec(""));
        env.typed(apply, &older.replace("v1beta1", "v1alpha1")).await.unwrap();
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
        env.typed(apply, &env.beta("Deployment", name, cpu())).await.unwrap();
        let summary = env
            .wait_summary(name, "ScalingActive", "False", "SourceNotConfigured")
            .await;
        assert_mentions(&summary, &["cpu", "metrics.k8s.io", "metrics-server"]);
        // The operator's status writes must not have taken ownership of any spec field.
        env.typed(
            apply,
            &env.beta("Deployment", name, json!({"minReplicas": 2, "maxReplicas": 4})),
        )
        .await
        .unwrap();
        env.wait_wanted("Deployment", name, 2).await;
    }
}

#[test]
fn crd_fits_into_the_client_side_apply_annotation() {
    let definition: Value = serde_saphyr::from_str(&std::fs::read_to_string(definition_file()).unwrap()).unwrap();
    assert!(
        definition.to_string().len() < 262_144 * 3 / 4,
        "the CRD uses over three quarters of the annotation limit"
    );
}
