//! What the API server takes of a `HorizontalPodAutoscaler`, what it refuses, and the way from `v1alpha1`.

use autoscaler_api::KIND;
use autoscaler_testkit::wait::eventually;
use kube::api::PostParams;
use serde_json::{Value, json};

use super::cpu;
use crate::shared::definition_file;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// Fields of a spec, and after ` => ` a part of the refusal.
const CASES: &str = "
metrics: [{pods: {metric: {name: m}, target: {averageValue: 0.5}}}]
metrics: [{external: {metric: {name: 'a.b|c'}, target: {value: '.15'}}}]
metrics: [{object: {describedObject: {kind: Service, name: s}, metric: {name: m}, target: {type: AverageValue, averageValue: 1k, value: '0'}}}]
{minReplicas: 0, metrics: [{external: {metric: {name: m}, target: {value: 1}}}]}
metrics: []
targetCPUUtilizationPercentage: 50 => write metrics: [{resource: {name: cpu, target: {averageUtilization: 50}}}]
metrics: [{resource: {name: cpu, targetAverageUtilization: 70}}] => write target: {averageUtilization: 70}
metrics: [{resource: {name: memory, targetAverageValue: 1Gi}}] => write target: {averageValue: 1Gi}
metrics: [{pods: {metricName: hits, targetAverageValue: 0.5}}] => write metric: {name: hits}
metrics: [{object: {metricName: hits, target: {kind: Service, name: s}, targetValue: .15}}] => write describedObject
metrics: [{external: {metricName: hits, metricSelector: {}, targetValue: 5}}] => write metric: {name: hits
metrics: [{external: {metric: {name: m}, metricSelector: {}, target: {value: 1}}}] => metricSelector
metrics: [{pods: {metric: {name: m}, target: {averageValue: 0}}}] => should be greater than 0
metrics: [{pods: {metric: {name: m}, target: {averageValue: lots}}}] => averageValue in body should match
metrics: [{pods: {metric: {name: m}, target: {value: 1}}}] => averageValue: Required value
metrics: [{external: {metric: {name: ../other/m}, target: {value: 1}}}] => name must not contain
metrics: [{type: Pods, resource: {name: cpu, target: {averageValue: 1}}}] => type does not match
metrics: [{name: a}] => exactly one of prometheus
metrics: [{prometheus: {query: up}, target: {value: 0.5}}] => must be of type integer,string
metrics: [{name: a, resource: {name: cpu, target: {averageValue: 1}}}, {name: a, resource: {name: cpu, target: {averageValue: 2}}}] => unique
minReplicas: 0 => a metric must be able to wake the target
{minReplicas: 0, membership: {profileName: etcd}} => the last member stays
{minReplicas: 0, behavior: {scaleUp: {selectPolicy: Disabled}}} => could never wake";

#[tokio::test]
async fn what_an_hpa_may_say_is_taken_and_older_names_are_refused_with_what_to_write() {
    let env = TestEnv::new("pasted").await;
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    for case in CASES.trim().lines() {
        let (fields, refusal) = case.split_once(" => ").unwrap_or((case, "taken"));
        let object = env.beta("StatefulSet", "web", serde_saphyr::from_str(fields).unwrap());
        let told = env
            .api(KIND)
            .create(&dry_run, &serde_json::from_str(&object).unwrap())
            .await;
        assert_contains(
            &told.map_or_else(|error| error.to_string(), |_| "taken".to_owned()),
            refusal,
        );
    }
}

#[tokio::test]
async fn an_exported_status_is_dropped_and_an_older_version_of_the_target_is_found() {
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
async fn an_object_of_v1alpha1_moves_to_metrics_without_names_by_either_apply() {
    let env = TestEnv::new("moves").await;
    env.set_load(100.0).await;
    let _operator = env.operator().await;
    for (name, apply) in [
        ("client", "apply -f -"),
        ("server", "apply --server-side --field-manager=flux -f -"),
    ] {
        env.workload("Deployment", name, 1).await;
        let older = env.autoscaler_manifest(name, "Deployment", name, &env.default_spec(""));
        env.typed(apply, &older).await.unwrap();
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
        if name == "server" {
            // As the guide says: first the version alone.
            env.typed(apply, &older.replace("v1alpha1", "v1beta1")).await.unwrap();
            eventually("the operator writes that version too", DEADLINE, || async {
                let managers = json!(env.api(KIND).get(name).await.unwrap().metadata.managed_fields).to_string();
                (!managers.contains("v1alpha1")).then_some(()).ok_or(managers)
            })
            .await;
        }
        env.typed(apply, &env.beta("Deployment", name, cpu())).await.unwrap();
        let told = env.wait_condition(name, "Ready", "False", "SourceNotConfigured").await;
        assert_contains(
            &told,
            "metric cpu: cannot be read: the cluster has no API metrics.k8s.io: install metrics-server",
        );
        // The status that was written meanwhile has taken no field from its owner.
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
fn the_definition_fits_into_the_annotation_of_a_client_side_apply() {
    let definition: Value = serde_saphyr::from_str(&std::fs::read_to_string(definition_file()).unwrap()).unwrap();
    assert!(definition.to_string().len() < 262_144 / 2, "with room for more");
}
