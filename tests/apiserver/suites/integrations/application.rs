//! An Application of Argo CD, with its own namespace and git repository.

use std::fs;

use acceptance::docs::marked;
use autoscaler_testkit::argo_cd::{self, NAMESPACE};
use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::process::Process;
use autoscaler_testkit::wait::eventually_slowly;
use futures::future::join_all;
use kube::api::{Api, Patch, PatchParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use serde_json::{Value, json};

use super::on_own_plane;
use crate::test_env::{DEADLINE, TestEnv};

/// Starts Argo CD with the guide's health check.
pub(super) async fn start_argo_cd(plane: &ControlPlane) -> [Process; 3] {
    let settings: Value = serde_saphyr::from_str(&marked("argo-cd-health")[0]).unwrap();
    argo_cd::start(plane, &settings).await.unwrap()
}

/// Runs a test with plain manifests and with a chart, beside one Argo CD.
pub(super) async fn with_each_source(name: &str, is_server_side: bool, test: impl AsyncFn(TestEnv, Source)) {
    // All control planes share one Prometheus, so their namespaces need different names.
    let name = format!("{name}-{}", if is_server_side { "server" } else { "client" });
    let manifests = on_own_plane(&name).await;
    let _argo_cd = start_argo_cd(&manifests.plane).await;
    let chart = TestEnv::on(&manifests.plane, &format!("{name}-chart")).await;
    join_all([test(manifests, Source::Manifests), test(chart, Source::Chart)]).await;
}

/// Returns the part of an Application's spec that selects server-side or client-side apply.
pub(super) fn sync_options(is_server_side: bool) -> Value {
    json!({"syncPolicy": {"syncOptions": [format!("ServerSideApply={is_server_side}")]}})
}

/// The form of the manifests in git.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    Manifests,
    Chart,
}

pub(super) struct Application {
    pub(super) env: TestEnv,
    source: Source,
}

impl Application {
    /// Creates an Application whose only manifest is a Deployment `web`. Returns once the pods are Ready.
    pub(super) async fn create(env: TestEnv, source: Source, replicas: u32, more: &Value) -> Self {
        let mut web = env.workload_manifest("Deployment", "web", replicas);
        if source == Source::Chart {
            env.shell(&format!("mkdir git; echo 'replicaCount: {replicas}' >git/values.yaml"))
                .await;
            web = web.replace(&format!("replicas: {replicas}"), "replicas: {{ .Values.replicaCount }}");
        }
        let application = Self::from_manifest(env, source, &web, more).await;
        application.env.wait_replicas("Deployment", "web", replicas).await;
        application
    }

    /// Commits `web.yaml`, and creates an Application with auto-sync and self-heal. `more` is merged into its spec.
    pub(super) async fn from_manifest(env: TestEnv, source: Source, web: &str, more: &Value) -> Self {
        let application = Self { env, source };
        let env = &application.env;
        env.shell("git init --quiet --initial-branch=main git; mkdir git/templates")
            .await;
        if source == Source::Chart {
            let chart = "apiVersion: v2\nname: web\nversion: 1.0.0\n";
            fs::write(env.directory.join("git/Chart.yaml"), chart).unwrap();
        }
        application.write("web.yaml", web);
        application.commit().await;
        let path = match source {
            Source::Manifests => "templates",
            Source::Chart => ".",
        };
        let repository = format!("file://{}", env.directory.join("git").display());
        let mut spec = json!({
            "project": "default",
            "source": {"repoURL": repository, "path": path, "targetRevision": "main"},
            "destination": {"name": "in-cluster", "namespace": env.namespace},
            "syncPolicy": {"automated": {"selfHeal": true}},
        });
        json_patch::merge(&mut spec, more);
        let metadata = json!({"name": env.namespace, "namespace": NAMESPACE});
        let object =
            json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": metadata, "spec": spec});
        env.create(&object.to_string()).await;
        application
    }

    /// Writes a manifest, which the next commit includes.
    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.env.directory.join("git/templates").join(name), text).unwrap();
    }

    /// Runs a command in the directory of the manifests, commits all changes, and refreshes the Application with the
    /// guide's commands. Returns the commit's ID.
    pub(super) async fn push(&self, command: &str) -> String {
        self.env.shell(&format!("cd git/templates; {command}")).await;
        let revision = self.commit().await;
        let refresh = marked("argo-cd-refresh")[0].replace("application/web", "application/$NS");
        self.env.shell(&format!("cd git\n{refresh}")).await;
        revision
    }

    async fn commit(&self) -> String {
        let script = "cd git; git add --all
            git -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message=change
            git rev-parse HEAD";
        self.env.shell(script).await.trim().to_owned()
    }

    pub(super) async fn set_auto_sync(&self, is_enabled: bool) {
        let patch = Patch::Merge(json!({"spec": {"syncPolicy": {"automated": {"enabled": is_enabled}}}}));
        self.api()
            .patch(&self.env.namespace, &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Waits until Argo CD has applied this commit, and reports the Application as Synced and Healthy.
    pub(super) async fn wait_healthy(&self, revision: &str) {
        self.wait("the commit is Synced and Healthy", |object| {
            let status = &object["status"];
            status["operationState"]["syncResult"]["revision"] == revision
                && status["operationState"]["phase"] == "Succeeded"
                && status["sync"]["status"] == "Synced"
                && status["health"]["status"] == "Healthy"
        })
        .await;
    }

    pub(super) async fn wait(&self, what: &str, holds: impl Fn(&Value) -> bool) {
        eventually_slowly(&format!("{:?}: {what}", self.source), DEADLINE, || async {
            let object = self.api().get(&self.env.namespace).await.unwrap().data;
            holds(&object).then_some(()).ok_or(object.to_string())
        })
        .await;
    }

    fn api(&self) -> Api<DynamicObject> {
        let kind = GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Application");
        Api::namespaced_with(self.env.client.clone(), NAMESPACE, &ApiResource::from_gvk(&kind))
    }
}
