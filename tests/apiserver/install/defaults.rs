//! The manifests and the chart are safe with no option set, for users with real RBAC.
//!
//! Admission policies are cluster-scoped, so each installation has its own control plane. It has no node, so a test that
//! needs the operator starts one as a process.

mod claims;
mod guard;
mod lifecycle;
mod queries;
mod targets;

use std::fs;
use std::sync::Arc;

use acceptance::docs::marked;
use autoscaler_api::{GROUP, KIND};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::environment::{helm, path_with, tool_command};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::wait::eventually;
use kube::api::{Api, Patch, PatchParams, PostParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use rstest::rstest;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// The way in which the operator is installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Installer {
    Manifests,
    Chart,
}

impl Installer {
    /// Starts a control plane, installs the operator with the manual's command, and waits until the policies on
    /// autoscalers are in force. The guard may take longer, because the API server must first discover the CRD.
    async fn start(self) -> Arc<ControlPlane> {
        self.start_with(PlaneOptions::default()).await
    }

    pub(crate) async fn start_with(self, options: PlaneOptions) -> Arc<ControlPlane> {
        let plane = Arc::new(ControlPlane::start(options).await.unwrap());
        let install = match self {
            Self::Manifests => marked("readme-install")[0].lines().next().unwrap().to_owned(),
            Self::Chart => marked("install-helm")[0].replace(" --wait", ""),
        };
        run(&plane, &install).await;
        let env = self.env_on(&plane, "probe").await;
        let user = User::with_rules(&env, "probe", &[]).await;
        user.wait_refused(&autoscaler(&env, "web", cpu()), targets::POLICY)
            .await;
        let user = User::with_role(&env, "editor", "edit").await;
        let object = autoscaler(&env, "web", json!({"metrics": [metric("load", "up")]}));
        user.wait_refused(&object, queries::POLICY).await;
        plane
    }

    /// Creates an environment on the control plane that the tests of this installation share.
    async fn env(self, name: &str) -> TestEnv {
        static PLANES: [OnceCell<Arc<ControlPlane>>; 2] = [const { OnceCell::const_new() }; 2];
        let plane = PLANES[self as usize].get_or_init(|| Box::pin(self.start())).await;
        self.env_on(plane, name).await
    }

    pub(crate) async fn env_on(self, plane: &Arc<ControlPlane>, name: &str) -> TestEnv {
        // All control planes share one Prometheus, so their namespaces need different names.
        TestEnv::on(plane, &format!("{name}-{self:?}").to_lowercase()).await
    }
}

/// Runs commands as the administrator, in the root of the repository. Returns their output.
pub(crate) async fn run(plane: &ControlPlane, script: &str) -> String {
    let mut programs = vec![Versions::default().locate(Program::Kubectl).unwrap()];
    if script.contains("helm ") {
        programs.push(helm());
    }
    let mut bash = tool_command("bash", plane.directory());
    bash.current_dir(repository())
        .env("PATH", path_with(&programs))
        .env("KUBECONFIG", plane.kubeconfig_path())
        .args(["-ec", script]);
    let output = bash.output().await.unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{script}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// A user of one namespace. Its writes are dry runs, so that each starts from the same stored object.
struct User<'a> {
    env: &'a TestEnv,
    client: kube::Client,
}

impl<'a> User<'a> {
    /// Binds a `ClusterRole` that may write autoscalers, in the environment's namespace.
    async fn with_role(env: &'a TestEnv, name: &str, role: &str) -> Self {
        Self::bind(env, name, "ClusterRole", role).await
    }

    /// Lets a user write autoscalers, and do only what `rules` allow besides.
    async fn with_rules(env: &'a TestEnv, name: &str, rules: &[Value]) -> Self {
        let own = json!({"apiGroups": [GROUP], "resources": ["metricautoscalers"], "verbs": ["*"]});
        let role = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
            "metadata": {"name": name, "namespace": env.namespace}, "rules": ([&[own], rules].concat()),
        });
        env.create(&role.to_string()).await;
        Self::bind(env, name, "Role", name).await
    }

    async fn bind(env: &'a TestEnv, name: &str, kind: &str, role: &str) -> Self {
        let binding = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
            "metadata": {"generateName": "user-", "namespace": env.namespace},
            "roleRef": {"kind": kind, "name": role}, "subjects": [{"kind": "User", "name": name}],
        });
        env.create(&binding.to_string()).await;
        let user = Self::impersonate(env, name, None);
        // The user may write an autoscaler once RBAC lets the request through, and the object is not found.
        eventually("the binding is in effect", DEADLINE, || async {
            let error = user.patch("absent", "v1beta1", &json!({})).await.unwrap_err();
            error.contains(r#""absent" not found"#).then_some(()).ok_or(error)
        })
        .await;
        user
    }

    fn impersonate(env: &'a TestEnv, name: &str, group: Option<&str>) -> Self {
        let mut config = env.plane.config_for_token(env.plane.admin_token());
        config.auth_info.impersonate = Some(name.to_owned());
        config.auth_info.impersonate_groups = group.map(|group| vec![group.to_owned()]);
        let client = config.try_into().unwrap();
        Self { env, client }
    }

    fn autoscalers(&self, version: &str) -> Api<DynamicObject> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, version, KIND));
        Api::namespaced_with(self.client.clone(), &self.env.namespace, &resource)
    }

    async fn create(&self, object: &Value) -> Result<(), String> {
        let (_, version) = object["apiVersion"].as_str().unwrap().split_once('/').unwrap();
        let parameters = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let object = serde_json::from_value(object.clone()).unwrap();
        outcome(self.autoscalers(version).create(&parameters, &object).await)
    }

    async fn patch(&self, name: &str, version: &str, patch: &Value) -> Result<(), String> {
        let (api, parameters) = (self.autoscalers(version), PatchParams::default().dry_run());
        outcome(api.patch(name, &parameters, &Patch::Merge(patch)).await)
    }

    async fn wait_refused(&self, object: &Value, policy: &str) {
        eventually(&format!("{policy} is in force"), DEADLINE, || async {
            match self.create(object).await {
                Err(message) if message.contains(policy) => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
    }
}

/// Returns the API server's message if a request has failed.
fn outcome<T>(result: kube::Result<T>) -> Result<(), String> {
    result.map(drop).map_err(|error| match error {
        kube::Error::Api(status) => status.message.clone(),
        other => other.to_string(),
    })
}

/// Asserts that a validation of `policy` has refused a request. An expression that fails denies it too, but with another
/// message.
#[track_caller]
fn assert_refused(outcome: &Result<(), String>, policy: &str, case: &Value) {
    let is_refusal = |message: &String| message.contains(policy) && !message.contains("resulted in error");
    assert!(outcome.as_ref().is_err_and(is_refusal), "{case}: {outcome:?}");
}

fn autoscaler(env: &TestEnv, name: &str, fields: Value) -> Value {
    serde_json::from_str(&env.beta("Deployment", name, fields)).unwrap()
}

fn metric(name: &str, query: &str) -> Value {
    json!({"name": name, "prometheus": {"query": query}, "target": {"averageValue": 100}})
}

fn cpu() -> Value {
    json!({"metrics": [{"name": "cpu", "resource": {"name": "cpu", "target": {"averageUtilization": 70}}}]})
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn administrator_needs_no_grant_for_the_readme_the_quick_start_or_an_example(#[case] installer: Installer) {
    let env = installer.env("examples").await;
    // Unlike the testkit's administrator, this one is not in system:masters, which bypasses RBAC.
    let bind = "kubectl create clusterrolebinding root --clusterrole=cluster-admin --user=root";
    run(&env.plane, bind).await;
    let root = User::with_role(&env, "root", "view").await;
    let mut files = vec![marked("readme-autoscaler").remove(0), marked("quickstart-up").remove(0)];
    for example in fs::read_dir(repository().join("examples")).unwrap() {
        let directory = example.unwrap().path();
        if directory.is_dir() && !directory.ends_with("quickstart") {
            files.push(fs::read_to_string(directory.join("autoscaler.yaml")).unwrap());
        }
    }
    for file in files {
        for mut object in serde_saphyr::from_multiple::<Value>(&file).unwrap() {
            object["metadata"]["namespace"] = json!(env.namespace);
            assert_eq!(root.create(&object).await, Ok(()), "{file}");
        }
    }
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn definitions_and_namespace_are_annotated_against_pruning(#[case] installer: Installer) {
    let env = installer.env("pruning").await;
    let mut objects = vec![
        "crd/metricautoscalers.metricautoscaler.dev",
        "crd/membershipprofiles.metricautoscaler.dev",
    ];
    // The chart does not contain the namespace, so no tool prunes it.
    if installer == Installer::Manifests {
        objects.push("namespace/metric-autoscaler");
    }
    for object in objects {
        let get = format!("kubectl get {object} -o jsonpath='{{.metadata.annotations}}'");
        let annotations: Value = serde_json::from_str(&run(&env.plane, &get).await).unwrap();
        assert_eq!(annotations["kustomize.toolkit.fluxcd.io/prune"], "disabled", "{object}");
        for option in ["Delete=false", "Prune=false"] {
            assert_contains(annotations["argocd.argoproj.io/sync-options"].as_str().unwrap(), option);
        }
    }
}
