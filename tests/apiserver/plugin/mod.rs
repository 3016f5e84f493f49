//! Tests the `kubectl mas` binary: the API server accepts its conversions, and `why` and `list` show the operator's
//! messages.

mod cases;
mod convert;
mod delivery;
mod diagnoses;
mod first_run;
mod fleet;
mod habits;
pub(crate) mod init;
mod installations;
mod kustomize;
mod limits;
mod lint;
mod replay;
mod series;
mod untidy;
mod validation;

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use autoscaler_api::KIND;
use autoscaler_testkit::environment::tool_command;
use autoscaler_testkit::prometheus::Prometheus;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use crate::shared::{operator_binary, repository};
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// Runs the plugin, and returns its exit code, stdout and stderr. Set `TESTED_PLUGIN` to test another binary.
pub(crate) async fn mas(arguments: &[&str], input: &[u8]) -> (i32, String, String) {
    output_of(&mut without_cluster(plugin()), arguments, input).await
}

/// Returns a command that finds no kubeconfig unless the test names one.
pub(crate) fn without_cluster(program: impl AsRef<OsStr>) -> Command {
    tool_command(program, env!("CARGO_TARGET_TMPDIR"))
}

pub(crate) fn plugin() -> PathBuf {
    std::env::var_os("TESTED_PLUGIN").map_or_else(|| operator_binary().with_file_name("kubectl-mas"), PathBuf::from)
}

/// Runs the plugin as the cluster's administrator, in the test's namespace.
pub(crate) async fn as_admin(env: &TestEnv, command: &str) -> (i32, String, String) {
    let kubeconfig = env.plane.kubeconfig_path();
    let flags = ["-n", &env.namespace, "--kubeconfig", kubeconfig.to_str().unwrap()];
    mas(&command.split(' ').chain(flags).collect::<Vec<_>>(), &[]).await
}

/// Returns an HPA with the default metric, for the Deployment of the same name.
pub(crate) fn hpa(name: &str) -> Value {
    let spec =
        json!({"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}, "maxReplicas": 9});
    json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name}, "spec": spec})
}

/// Returns a copy of an object with a JSON merge patch applied.
pub(crate) fn patched(mut object: Value, patch: &Value) -> Value {
    json_patch::merge(&mut object, patch);
    object
}

pub(crate) async fn output_of(command: &mut Command, arguments: &[&str], input: &[u8]) -> (i32, String, String) {
    let piped = command
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input).await.unwrap();
    let output = child.wait_with_output().await.unwrap();
    let [stdout, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    (output.status.code().unwrap(), stdout, errors)
}

/// Returns a function that runs the plugin as a user who has only the `view` role in the namespace.
pub(crate) async fn viewer(env: &TestEnv) -> impl AsyncFn(&str) -> (i32, String, String) {
    let roles = repository().join("config/crd/user_roles.yaml");
    eventually("the roles are applied", DEADLINE, || env.plane.apply_file(&roles)).await;
    env.typed("create serviceaccount viewer", "").await.unwrap();
    let binding = format!(
        "create rolebinding viewer --clusterrole=view --serviceaccount={}:viewer",
        env.namespace
    );
    env.typed(&binding, "").await.unwrap();
    let token = env
        .plane
        .service_account_token(&env.namespace, "viewer", Duration::from_hours(1));
    let kubeconfig = env.directory.join("viewer.kubeconfig");
    env.plane.write_kubeconfig(&kubeconfig, &token.await.unwrap()).unwrap();
    let viewer = async move |command: &str| {
        let flags = ["-n", &env.namespace, "--kubeconfig", kubeconfig.to_str().unwrap()];
        mas(&command.split(' ').chain(flags).collect::<Vec<_>>(), &[]).await
    };
    eventually("the viewer may list", DEADLINE, || async {
        let (code, _, errors) = viewer("list").await;
        (code == 0).then_some(()).ok_or(errors)
    })
    .await;
    viewer
}

/// Returns the output of `replay -o json` for a manifest in the namespace `shop`, or stderr if the command fails.
pub(crate) async fn replayed(prometheus: &Prometheus, manifest: &Value, flags: &[&str]) -> Result<Value, String> {
    let command = [
        "replay",
        "-f",
        "-",
        "-n",
        "shop",
        "-o",
        "json",
        "--prometheus",
        &prometheus.url(),
    ];
    let (code, output, errors) = mas(&[&command, flags].concat(), manifest.to_string().as_bytes()).await;
    (code == 0)
        .then(|| serde_json::from_str(&output).unwrap())
        .ok_or(errors)
}

/// Returns the successive replica counts in one result of `replay -o json`. A gap from a failed scrape does not count
/// as a change.
pub(crate) fn replica_counts(run: &Value) -> Vec<u64> {
    let changes = run["replicas"].as_array().into_iter().flatten();
    let mut replica_counts: Vec<_> = changes.filter_map(|change| change[1].as_u64()).collect();
    replica_counts.dedup();
    replica_counts
}

/// Returns an autoscaler for the Deployment `web`, with the HPA's default behavior.
pub(crate) fn autoscaler(metrics: &Value) -> Value {
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "maxReplicas": 20, "metrics": metrics});
    json!({"apiVersion": "metricautoscaler.dev/v1beta1", "kind": KIND, "metadata": {"name": "web"}, "spec": spec})
}

/// Returns the MetricAutoscalers in a YAML stream, with their namespaces removed.
pub(crate) fn autoscalers(text: &str) -> Vec<Value> {
    let documents = text
        .split("\n---")
        .filter(|document| document.contains(&format!("\nkind: {KIND}\n")));
    let mut objects: Vec<Value> = documents
        .map(|document| serde_saphyr::from_str(document).unwrap())
        .collect();
    for object in &mut objects {
        object["metadata"].as_object_mut().unwrap().remove("namespace");
    }
    objects
}

#[tokio::test]
async fn converted_cron_trigger_recommends_its_replicas_in_a_dry_run() {
    let env = TestEnv::new("cron").await;
    env.workload("Deployment", "web", 1).await;
    // The first schedule is active now, and the second is not.
    let at = |hours| {
        (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours))
            .strftime("%M %H * * %w")
            .to_string()
    };
    let trigger = |replicas: &str, start, end| json!({"type": "cron", "metadata": {"timezone": "UTC", "start": at(start), "end": at(end), "desiredReplicas": replicas}});
    let triggers = [trigger("3", -1, 2), trigger("4", 2, 4)];
    let spec = json!({"scaleTargetRef": {"name": "web"}, "pollingInterval": 1, "triggers": triggers});
    let scaled_object = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
    let (_, converted, _) = mas(&["convert", "-f", "-"], scaled_object.to_string().as_bytes()).await;
    env.typed("create -f -", &converted).await.unwrap();
    let _operator = env.operator().await;
    eventually("the dry run recommends 3 replicas", DEADLINE, || async {
        let status = env.status("web").await;
        (status.desired_replicas == Some(3))
            .then_some(())
            .ok_or(format!("{status:?}"))
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 1);
}

#[tokio::test]
async fn list_and_why_commands_show_a_read_only_user_the_worst_problem_first() {
    let env = TestEnv::new("why").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("at-rest", "Deployment", "web", "").await;
    env.autoscale("lost", "Deployment", "nothing", "").await;
    let _operator = env.operator().await;
    env.wait_condition("at-rest", "Ready", "True", "ValidMetricFound").await;
    let message = env.wait_condition("lost", "Ready", "False", "TargetNotFound").await;

    let viewer = viewer(&env).await;
    let (_, table, _) = viewer("list").await;
    println!("{table}");
    let names: Vec<_> = table.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(names, ["NAME", "lost", "at-rest"]);
    let problems: Value = serde_json::from_str(&viewer("list --problems -o json").await.1).unwrap();
    assert_eq!(problems.as_array().unwrap().len(), 1);
    assert_eq!(
        problems[0]["problems"],
        json!([{"reason": "TargetNotFound", "message": message}])
    );
    assert_eq!(viewer("why mas/lost").await.1, format!("TargetNotFound: {message}\n"));
    for (command, why) in [("why nobody", "\"nobody\" not found"), ("list -A", "is forbidden")] {
        let (code, output, errors) = viewer(command).await;
        assert_eq!((code, output.as_str()), (1, ""));
        assert_contains(&errors, why);
    }
}
