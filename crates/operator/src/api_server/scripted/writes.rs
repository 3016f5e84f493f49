//! The writes that the scripted server supports: status, finalizers, scale and events.

use autoscaler_api::{GROUP, KIND, VERSION};
use axum::body::Body;
use http::Response;
use serde_json::{Value, json};

use super::{ScriptedServer, error_response, respond};

const NAMESPACE: &str = "default";

/// Returns the API path of a `StatefulSet`.
pub(crate) fn stateful_set(name: &str) -> String {
    format!("/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{name}")
}

/// Returns the API path of the pod list.
pub(crate) fn pods() -> String {
    format!("/api/v1/namespaces/{NAMESPACE}/pods")
}

fn autoscaler_path(name: &str) -> String {
    format!("/apis/{GROUP}/{VERSION}/namespaces/{NAMESPACE}/metricautoscalers/{name}")
}

impl ScriptedServer {
    pub(super) fn write(&self, path: &str, sent: &Value) -> Response<Body> {
        match path.strip_prefix(&autoscaler_path("")) {
            Some(name) if name.ends_with("/status") => self.apply_status(name.trim_end_matches("/status"), sent),
            Some(name) => self.patch_finalizers(name, sent),
            None if path.ends_with("/scale") => self.patch_scale(path, sent),
            None if path.ends_with("/events") => {
                self.state().events.push(sent.clone());
                respond(201, sent)
            }
            None => self.read(path, ""),
        }
    }

    /// Bumps an object's `resourceVersion`, as an unrelated write by another client would.
    pub(crate) fn touch(&self, path: &str) {
        self.state().object(path).map(bump_resource_version);
    }

    /// Stores a new autoscaler. The fields of `more` are merged into its spec.
    pub(crate) fn put(&self, name: &str, kind: &str, more: &Value) {
        let metric = json!({"name": "load", "prometheus": {"query": "sum(load)"}, "target": {"averageValue": 100}});
        let mut object = json!({
            "apiVersion": format!("{GROUP}/{VERSION}"),
            "kind": KIND,
            "metadata": {"name": name, "namespace": NAMESPACE, "uid": format!("uid-of-{name}"), "resourceVersion": "1"},
            "spec": {
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": kind, "name": name},
                "maxReplicas": 10, "intervalSeconds": 15, "metrics": [metric],
            },
        });
        for (field, value) in more.as_object().unwrap() {
            object["spec"][field] = value.clone();
        }
        self.serve(&autoscaler_path(name), object);
    }

    /// Returns the stored autoscaler.
    pub(crate) fn object(&self, name: &str) -> Value {
        self.found(&autoscaler_path(name)).unwrap()
    }

    /// Returns every status patch that was received, including rejected ones.
    pub(crate) fn statuses(&self) -> Vec<Value> {
        self.state().statuses.clone()
    }

    /// Returns every event that was created.
    pub(crate) fn events(&self) -> Vec<Value> {
        self.state().events.clone()
    }

    /// Edits an autoscaler as another client would.
    pub(crate) fn edit(&self, name: &str, edit: impl FnOnce(&mut Value)) {
        let mut state = self.state();
        let object = state.object(&autoscaler_path(name)).unwrap();
        edit(object);
        bump_resource_version(object);
    }

    /// Applies the status like a server-side apply by the only field manager: omitted fields are deleted, and a
    /// `resourceVersion`, if given, must be current.
    fn apply_status(&self, name: &str, sent: &Value) -> Response<Body> {
        let phase = sent["status"]["operation"]["record"].as_str().unwrap_or("none");
        let (arrives, responded) = self.arrives(&format!("status {phase}"));
        if !arrives {
            return error_response(503);
        }
        let mut state = self.state();
        state.statuses.push(sent.clone());
        let Some(object) = state.object(&autoscaler_path(name)) else {
            return error_response(404);
        };
        let version = &sent["metadata"]["resourceVersion"];
        if !version.is_null() && *version != object["metadata"]["resourceVersion"] {
            return error_response(409);
        }
        object["status"] = sent["status"].clone();
        bump_resource_version(object);
        if !responded {
            return error_response(503);
        }
        respond(200, object)
    }

    /// Applies a scale patch: either a merge patch with a `resourceVersion`, or a JSON patch with `test` operations.
    fn patch_scale(&self, path: &str, sent: &Value) -> Response<Body> {
        let target_path = path.trim_end_matches("/scale");
        let Some(target) = self.found(target_path) else {
            return error_response(404);
        };
        let wanted = match sent.as_array() {
            Some(operations) => {
                // A Scale omits `spec.replicas` when it is 0.
                let replicas = &target["spec"]["replicas"];
                let spec = if replicas == 0 {
                    json!({})
                } else {
                    json!({"replicas": replicas})
                };
                let scale = json!({"metadata": target["metadata"], "spec": spec});
                let holds = |test: &Value| scale.pointer(test["path"].as_str().unwrap()) == Some(&test["value"]);
                let mut tests = operations.iter().filter(|operation| operation["op"] == "test");
                if !tests.all(holds) {
                    return error_response(422);
                }
                operations.last().unwrap()["value"].clone()
            }
            None if sent["metadata"]["resourceVersion"] != target["metadata"]["resourceVersion"] => {
                return error_response(409);
            }
            None => sent["spec"]["replicas"].clone(),
        };
        let (arrives, responded) = self.arrives(&format!("scale {} > {wanted}", target["spec"]["replicas"]));
        let mut target = target;
        if arrives {
            target["spec"]["replicas"] = wanted.clone();
            bump_resource_version(&mut target);
            self.serve(target_path, target.clone());
        }
        if !responded {
            return error_response(503);
        }
        let scale = json!({"metadata": target["metadata"], "spec": {"replicas": wanted}});
        respond(200, &scale)
    }

    fn patch_finalizers(&self, name: &str, patch: &Value) -> Response<Body> {
        let object = self.object(name);
        if patch["metadata"]["resourceVersion"] != object["metadata"]["resourceVersion"] {
            return error_response(409);
        }
        let finalizers = patch["metadata"]["finalizers"].clone();
        let (arrives, responded) = self.arrives(&format!("finalizers {finalizers}"));
        if arrives {
            self.edit(name, |object| object["metadata"]["finalizers"] = finalizers);
        }
        if responded {
            respond(200, &self.object(name))
        } else {
            error_response(503)
        }
    }
}

/// Increments the object's `resourceVersion`.
fn bump_resource_version(object: &mut Value) {
    let version = &mut object["metadata"]["resourceVersion"];
    let number: u64 = version.as_str().unwrap().parse().unwrap();
    *version = json!((number + 1).to_string());
}
