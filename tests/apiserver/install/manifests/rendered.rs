//! Renders a kustomization of `config/` with the real kubectl.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::shared::{plane, repository};
use crate::test_env::TestEnv;

/// Returns the directory of a kustomization in `config/`.
pub(crate) fn directory(target: &str) -> PathBuf {
    repository().join("config").join(target)
}

/// The objects that a kustomization renders to.
pub(crate) struct Rendered(Vec<Value>);

impl Rendered {
    /// Renders `config/<target>`, as `kubectl apply -k` would.
    pub(crate) async fn new(target: &str) -> Self {
        Self::from_directory(&directory(target)).await
    }

    /// Renders the kustomization in any directory.
    pub(crate) async fn from_directory(directory: &Path) -> Self {
        let directory = directory.display().to_string();
        let output = plane().await.kubectl(&["kustomize", &directory]).await.unwrap();
        assert!(output.success, "{}", output.stderr);
        Self(serde_saphyr::from_multiple(&output.stdout).unwrap())
    }

    /// Reads one file of `config/` that is applied without kustomize.
    pub(crate) fn from_file(file: &str) -> Self {
        Self(serde_saphyr::from_multiple(&std::fs::read_to_string(directory(file)).unwrap()).unwrap())
    }

    /// Returns all objects.
    pub(crate) fn all(&self) -> &[Value] {
        &self.0
    }

    /// Returns the objects of one kind.
    pub(crate) fn of_kind(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.0.iter().filter(move |object| object["kind"] == kind)
    }

    /// Returns the only object of a kind. Panics if there are none or several.
    pub(crate) fn only(&self, kind: &str) -> &Value {
        let mut found = self.of_kind(kind);
        let only = found.next().unwrap_or_else(|| panic!("there is no {kind}"));
        assert!(found.next().is_none(), "there are several of kind {kind}");
        only
    }

    /// Applies an admission policy with a binding to the environment's namespace only, because other tests share the
    /// control plane.
    pub(crate) async fn enforce(&self, policy: &str, env: &TestEnv) {
        let name = format!("{policy}-{}", env.namespace);
        let shipped = json!(format!("{policy}.metricautoscaler.dev"));
        let named = |kind: &str| {
            let mut found = self
                .of_kind(kind)
                .filter(|object| object["metadata"]["name"] == shipped);
            found
                .next()
                .unwrap_or_else(|| panic!("there is no {kind} {shipped}"))
                .clone()
        };
        let mut policy = named("ValidatingAdmissionPolicy");
        policy["metadata"]["name"] = json!(name);
        let mut binding = named("ValidatingAdmissionPolicyBinding");
        binding["metadata"]["name"] = json!(name);
        binding["spec"]["policyName"] = json!(name);
        let labels = json!({"kubernetes.io/metadata.name": env.namespace});
        binding["spec"]["matchResources"] = json!({"namespaceSelector": {"matchLabels": labels}});
        for object in [policy, binding] {
            env.plane.apply(&object.to_string()).await.unwrap();
        }
    }
}
