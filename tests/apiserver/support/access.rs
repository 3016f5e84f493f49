//! Reads the RBAC rules of `config/rbac`, and grants or revokes permissions for the operators of one test environment.

use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::install::manifests::Rendered;
use crate::shared::rbac_file;
use crate::test_env::{DEADLINE, TestEnv};

/// Returns all permissions that the roles in one file of `config/rbac` grant.
pub(crate) fn rights_in_file(file: &str) -> Vec<Right> {
    rbac_objects(file).iter().flat_map(Right::in_role).collect()
}

/// Parses the objects in one file of `config/rbac`.
fn rbac_objects(file: &str) -> Vec<Value> {
    let text = rbac_file(file);
    let documents = text.split("\n---\n");
    documents
        .map(|document| serde_saphyr::from_str(document).unwrap())
        .collect()
}

/// Returns an object of `config/namespaced` as JSON, moved to `namespace`.
pub(crate) fn object_in(namespace: &str, object: &Value) -> String {
    let own = format!(r#""namespace":"{namespace}""#);
    object.to_string().replace(r#""namespace":"default""#, &own)
}

impl TestEnv {
    /// Revokes all access to the resources in `rights` for this environment's operators only, and waits until that
    /// takes effect. The resources must be in `apps` or `metricautoscaler.dev`.
    pub(crate) async fn revoke_permissions(&self, rights: &[Right]) {
        self.rights_are_missing();
        let name = self.cluster_name();
        let mut role = rbac_objects("operator_role.yaml").remove(1);
        for rule in role["rules"].as_array_mut().unwrap() {
            let resources = rule["resources"].as_array_mut().unwrap();
            resources.retain(|resource| rights.iter().all(|right| right.resource != *resource));
        }
        role["rules"]
            .as_array_mut()
            .unwrap()
            .retain(|rule| rule["resources"] != json!([]));
        role["metadata"] = json!({"name": name});
        self.plane.apply(&role.to_string()).await.unwrap();
        self.bind_to(&name).await;
        for right in rights {
            let gone = || async { !self.is_allowed(right).await };
            eventually(&format!("{right:?} is gone"), DEADLINE, gone).await;
        }
    }

    /// Restores the full `ClusterRole`, and waits until the permissions in `rights` take effect.
    pub(crate) async fn restore_permissions(&self, rights: &[Right]) {
        self.bind_to("metric-autoscaler").await;
        self.wait_for_rights(rights).await;
    }

    /// Binds the membership role in this namespace, as `docs/guide/stateful.md` describes.
    pub(crate) async fn give_rights_to_members(&self) {
        self.plane.apply(&rbac_file("membership_role.yaml")).await.unwrap();
        let binding = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": "RoleBinding",
            "metadata": {"name": "metric-autoscaler-membership", "namespace": self.namespace},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "metric-autoscaler-membership"},
            "subjects": [{"kind": "ServiceAccount", "name": "metric-autoscaler", "namespace": self.namespace}],
        });
        self.plane.apply(&binding.to_string()).await.unwrap();
        self.wait_for_rights(&[Right::new("policy", "poddisruptionbudgets", "list")])
            .await;
    }

    /// Lets the operators watch all namespaces, with the role that `config/guard` adds. This needs a control plane that
    /// no other test uses.
    pub(crate) async fn watch_the_cluster(&mut self) {
        self.has_the_cluster = true;
        let role = Rendered::new("guard").await.only("ClusterRole").to_string();
        self.plane.apply(&role).await.unwrap();
        self.wait_for_rights(&[Right::new("metricautoscaler.dev", "metricautoscalers", "patch")])
            .await;
    }

    /// Applies the role of `config/guard/busy_pods.yaml`, and enforces its admission policy in this namespace.
    pub(crate) async fn install_pod_guard(&self) {
        let guard = Rendered::from_file("guard/busy_pods.yaml");
        let role = guard.only("ClusterRole").to_string();
        // Retry, because another test may create the role at the same time.
        eventually("the role is applied", DEADLINE, || self.plane.apply(&role)).await;
        guard.enforce("what-the-operator-writes-on-pods", self).await;
    }

    /// Lets the operators mark pods in this namespace, as `docs/guide/queue-workers.md` describes.
    pub(crate) async fn give_rights_to_pods(&self) {
        self.install_pod_guard().await;
        let (role, namespace) = ("metric-autoscaler-busy-pods", &self.namespace);
        let bind =
            format!("create rolebinding {role} --clusterrole={role} --serviceaccount={namespace}:metric-autoscaler");
        self.typed(&bind, "").await.unwrap();
        self.wait_for_rights(&[Right::new("", "pods", "patch")]).await;
    }

    /// Replaces the operator's `ClusterRole` with the Role of `config/namespaced`.
    pub(crate) async fn use_namespaced_role(&self) {
        self.unbind_cluster_role().await;
        let namespaced = Rendered::new("namespaced").await;
        for object in namespaced.of_kind("Role").chain(namespaced.of_kind("RoleBinding")) {
            self.plane.apply(&object_in(&self.namespace, object)).await.unwrap();
        }
        self.wait_for_rights(&rights_in_file("operator_role.yaml")).await;
    }

    /// Deletes the `ClusterRoleBinding` of this environment's operators.
    pub(crate) async fn unbind_cluster_role(&self) {
        self.rights_are_missing();
        let binding = self.cluster_name();
        let deleted = self.plane.kubectl(&["delete", "clusterrolebinding", &binding]).await;
        assert!(deleted.unwrap().success);
    }

    /// Binds the operators to another `ClusterRole`. The binding is recreated because its `roleRef` is immutable.
    async fn bind_to(&self, role: &str) {
        self.unbind_cluster_role().await;
        let binding = self.cluster_name();
        let subject = format!("--serviceaccount={}:metric-autoscaler", self.namespace);
        let role = format!("--clusterrole={role}");
        let created = ["create", "clusterrolebinding", &binding, &role, &subject];
        assert!(self.plane.kubectl(&created).await.unwrap().success);
    }
}
