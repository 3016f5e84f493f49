//! `/metrics` shows the results of queries only once monitoring is turned on. `suites/integrations/helm.rs` tests the chart.

use std::fs;
use std::path::Path;

use rstest::rstest;
use serde_json::{Value, json};

use super::guide::{overlay, path_between};
use super::rendered::Rendered;
use crate::shared::repository;
use crate::test_env::{Operator, TestEnv, assert_contains};

/// The result of every query. No count, duration or port has these digits.
const RESULT: &str = "123.456789";

/// An operator with autoscalers that read [`RESULT`], and with the export settings of an installation.
pub(crate) struct Exporting<'a> {
    env: &'a TestEnv,
    operator: Operator,
    deployment: Value,
}

impl<'a> Exporting<'a> {
    /// Starts the operator with the `EXPORT_*` variables of the installation's Deployment. The pod's file system is a
    /// directory of the test.
    pub(crate) async fn start(env: &'a TestEnv, installation: &[Value]) -> Self {
        let deployment = installation.iter().find(|it| it["kind"] == "Deployment").unwrap();
        let root = env.directory.join("pod").display().to_string();
        let mut flags = Vec::new();
        for variable in list(&deployment["spec"]["template"]["spec"]["containers"][0]["env"]) {
            match (variable["name"].as_str().unwrap(), variable["value"].as_str()) {
                ("EXPORT_VALUES", Some(value)) => flags.push(format!("--export-values={value}")),
                ("EXPORT_VALUES_FILE", Some(path)) => flags.push(format!("--export-values-file={root}{path}")),
                _ => {}
            }
        }
        let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
        let operator = env.operator_with("operator", &flags).await;
        env.set_load(RESULT.parse().unwrap()).await;
        let metric = json!({"prometheus": {"query": env.load()}, "target": {"value": 120}});
        for (name, spec) in [
            (
                "web",
                json!({"metrics": [metric], "maxReplicasFrom": {"query": env.load()}}),
            ),
            (
                "queue",
                json!({"queue": {"waiting": env.load(), "running": env.load(), "jobSeconds": 1}}),
            ),
        ] {
            env.create_workload("Deployment", name, 1).await;
            env.create(&env.beta("Deployment", name, spec)).await;
            env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
        }
        operator.wait_evaluations(4).await;
        let deployment = deployment.clone();
        Self {
            env,
            operator,
            deployment,
        }
    }

    /// Mounts the `ConfigMap`s among `objects` that the pod's projected volumes name, and returns whether `/metrics`
    /// then shows the results. Asserts that states, conditions and replica counts are shown either way.
    pub(crate) async fn shows_values_with(&self, objects: &[Value]) -> bool {
        self.mount(objects);
        let (_, text) = self.operator.get("/metrics").await.unwrap();
        for name in ["reading_state", "reading_target", "condition", "desired_replicas"] {
            assert_contains(&text, &format!("\nmetric_autoscaler_{name}{{"));
        }
        let names = [
            "reading_value",
            "queue_waiting_jobs",
            "queue_busy_slots",
            "queue_job_seconds",
        ];
        let shown = names.map(|name| text.contains(&format!("\nmetric_autoscaler_{name}{{")));
        let is_shown = text.contains(RESULT);
        assert_eq!(shown, [is_shown; 4], "{text}");
        is_shown
    }

    fn mount(&self, objects: &[Value]) {
        let pod = &self.deployment["spec"]["template"]["spec"];
        let root = self.env.directory.join("pod");
        let _ = fs::remove_dir_all(&root);
        for mount in list(&pod["containers"][0]["volumeMounts"]) {
            let directory = root.join(mount["mountPath"].as_str().unwrap().trim_start_matches('/'));
            fs::create_dir_all(&directory).unwrap();
            let volume = list(&pod["volumes"]).find(|it| it["name"] == mount["name"]).unwrap();
            for source in list(&volume["projected"]["sources"]) {
                let is_named = |it: &&Value| {
                    it["kind"] == "ConfigMap"
                        && it["metadata"]["name"] == source["configMap"]["name"]
                        && it["metadata"]["namespace"] == self.deployment["metadata"]["namespace"]
                };
                for found in objects.iter().filter(is_named) {
                    for (key, text) in found["data"].as_object().unwrap() {
                        fs::write(directory.join(key), text.as_str().unwrap()).unwrap();
                    }
                }
            }
        }
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Renders an overlay of `config/overlays` in a directory of its own.
async fn rendered(parent: &Path, name: &str) -> Rendered {
    let directory = parent.join(name);
    fs::create_dir_all(&directory).unwrap();
    let base = path_between(&directory, &repository().join("config"));
    let kustomization = overlay(name)
        .replace("../../config", "../config")
        .replace("../config", &base);
    fs::write(directory.join("kustomization.yaml"), kustomization).unwrap();
    Rendered::from_directory(&directory).await
}

#[rstest]
#[case::default(false)]
#[case::overlays_for_another_namespace(true)]
#[tokio::test]
async fn results_of_queries_are_exported_only_while_monitoring_is_applied(#[case] is_namespaced: bool) {
    let env = TestEnv::new("export").await;
    let (installation, monitoring) = if is_namespaced {
        (
            rendered(&env.directory, "namespaced").await,
            rendered(&env.directory, "monitoring").await,
        )
    } else {
        (Rendered::new("default").await, Rendered::new("monitoring").await)
    };
    let (without, with) = (installation.all(), [installation.all(), monitoring.all()].concat());
    let exporting = Exporting::start(&env, without).await;
    assert!(!exporting.shows_values_with(without).await);
    assert!(exporting.shows_values_with(&with).await);
    assert!(!exporting.shows_values_with(without).await);
}

#[rstest]
#[case::default(json!([]), false)]
#[case::variable(json!([{"name": "EXPORT_VALUES", "value": "true"}]), true)]
#[tokio::test]
async fn results_of_queries_are_exported_only_with_the_flag(#[case] variables: Value, #[case] is_shown: bool) {
    let env = TestEnv::new("export-flag").await;
    let deployment =
        json!({"kind": "Deployment", "spec": {"template": {"spec": {"containers": [{"env": variables}]}}}});
    let exporting = Exporting::start(&env, &[deployment]).await;
    assert_eq!(exporting.shows_values_with(&[]).await, is_shown);
}
