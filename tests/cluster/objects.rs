//! Reads objects with an in-process client, because running kubectl for each poll would dominate the suite's CPU time.

use kube::Api;
use kube::api::ListParams;
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

use crate::installation::Installation;

impl Installation {
    /// Gets one object. `kind` is case-insensitive.
    pub(crate) async fn object(&self, kind: &str, namespace: &str, name: &str) -> Result<Value, kube::Error> {
        let object = self.api(kind, namespace).get(name).await?;
        Ok(serde_json::to_value(object).unwrap())
    }

    /// The objects with these labels.
    pub(crate) async fn objects(&self, kind: &str, namespace: &str, labels: &str) -> Vec<Value> {
        let selected = ListParams::default().labels(labels);
        let list = self.api(kind, namespace).list(&selected).await.unwrap();
        let objects = list.items.into_iter();
        objects.map(|object| serde_json::to_value(object).unwrap()).collect()
    }

    /// Creates a new client, because a connection ends with the runtime of its test.
    fn api(&self, kind: &str, namespace: &str) -> Api<DynamicObject> {
        let kind = kind.to_lowercase();
        let (group, version) = match kind.as_str() {
            "deployment" | "replicaset" | "statefulset" => ("apps", "v1"),
            "lease" => ("coordination.k8s.io", "v1"),
            "metricautoscaler" => ("metricautoscaler.dev", "v1beta1"),
            "pod" | "service" => ("", "v1"),
            other => panic!("the API group of {other} is unknown"),
        };
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, &kind));
        Api::namespaced_with(self.cluster.plane.client_as_admin(), namespace, &resource)
    }
}
