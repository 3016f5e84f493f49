//! `Broker`, a custom resource with a scale subresource and no controller, for use as a scale target.

use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::wait::{DEADLINE, eventually};

use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::test_env::{TestEnv, api_version};

const CRD: &str = r"
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: brokers.example.com}
spec:
  group: example.com
  names: {kind: Broker, plural: brokers, singular: broker}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {members: {type: integer}}}
          status: {type: object, properties: {members: {type: integer}, selector: {type: string}}}
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.members, statusReplicasPath: .status.members, labelSelectorPath: .status.selector}
";

/// Applies the `Broker` CRD, and waits until it is served.
pub(crate) async fn install(plane: &ControlPlane) {
    install_as(plane, "Broker").await;
}

/// Applies a copy of the `Broker` CRD under another kind, in that kind's API group and version.
pub(crate) async fn install_as(plane: &ControlPlane, kind: &str) {
    let (group, version) = api_version(kind).split_once('/').unwrap();
    let definition = CRD
        .replace("Broker", kind)
        .replace("broker", &kind.to_lowercase())
        .replace("example.com", group)
        .replace("name: v1", &format!("name: {version}"));
    plane.apply(&definition).await.unwrap();
    let resource = format!("{}s.{group}", kind.to_lowercase());
    eventually(&format!("{resource} are served"), DEADLINE, || async {
        let listed = plane.kubectl(&["get", &resource]).await.unwrap();
        listed.success.then_some(()).ok_or(listed.stderr)
    })
    .await;
}

pub(crate) async fn create(env: &TestEnv, name: &str, members: u32) {
    let namespace = &env.namespace;
    let broker = format!(
        "apiVersion: example.com/v1\nkind: Broker\nmetadata: {{name: {name}, namespace: {namespace}}}\nspec: \
         {{members: {members}}}\n"
    );
    env.create(&broker).await;
}

/// Sets the pod selector in a broker's status, as its controller would.
pub(crate) async fn select(env: &TestEnv, name: &str, selector: &str) {
    let status = Patch::Merge(json!({"status": {"selector": selector}}));
    let (api, parameters) = (env.api("Broker"), PatchParams::default());
    api.patch_status(name, &parameters, &status).await.unwrap();
}

/// Grants these RBAC rules to the operators of one test environment, in its namespace only.
pub(crate) async fn grant(env: &TestEnv, rules: &[&str]) {
    let (namespace, rules) = (&env.namespace, rules.join("\n- "));
    let role = format!(
        "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {{name: brokers, namespace: \
         {namespace}}}\nrules:\n- {rules}\n"
    );
    env.plane.apply(&role).await.unwrap();
    let subject = format!("--serviceaccount={namespace}:metric-autoscaler");
    let binding = [
        "create",
        "rolebinding",
        "brokers",
        "--role=brokers",
        &subject,
        "-n",
        namespace,
    ];
    assert!(env.plane.kubectl(&binding).await.unwrap().success);
}
