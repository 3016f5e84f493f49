//! The single Lease of the fake API server. The server can create, list and watch it, and update it with a
//! `resourceVersion` check.

use axum::body::Body;
use http::Response;
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::{Value, json};

use super::{ScriptedServer, error_response, respond};

pub(crate) const NAMESPACE: &str = "operator";
pub(crate) const NAME: &str = "metric-autoscaler";
pub(super) const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/operator/leases";
const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/operator/leases/metric-autoscaler";

impl ScriptedServer {
    pub(crate) fn without_lease() -> Self {
        let server = Self::default();
        server.serve(LEASES, json!({"metadata": {"resourceVersion": "0"}, "items": []}));
        server
    }

    pub(crate) fn lease(&self) -> Option<Lease> {
        self.found(LEASE).map(|lease| serde_json::from_value(lease).unwrap())
    }

    pub(crate) fn create_lease(&self, lease: Lease) {
        self.publish("ADDED", lease);
    }

    /// Edits the Lease as a user would, without a `resourceVersion` check. Does nothing if there is no Lease.
    pub(crate) fn edit_lease(&self, edit: impl FnOnce(&mut Lease)) {
        if let Some(mut lease) = self.lease() {
            edit(&mut lease);
            self.publish("MODIFIED", lease);
        }
    }

    pub(crate) fn delete_lease(&self) {
        self.lease().map(|lease| self.publish("DELETED", lease));
    }

    /// Returns the verbs of the requests received so far, and clears that log. A verb is `PUT`, `POST`, `GET`, `LIST`
    /// or `WATCH`.
    pub(crate) fn take_requests(&self) -> Vec<String> {
        let verb = |request: String| match request.split_once(' ').unwrap() {
            ("get", LEASES) => "LIST".to_owned(),
            (verb, _) => verb.to_uppercase(),
        };
        self.state().requests.drain(..).map(verb).collect()
    }

    pub(super) fn write_lease(&self, method: &str, sent: Lease) -> Response<Body> {
        self.state().requests.push(format!("{method} {LEASE}"));
        let identity = |lease: &Lease| (lease.metadata.uid.clone(), lease.metadata.resource_version.clone());
        match (method, self.lease()) {
            ("POST", None) => respond(201, &self.publish("ADDED", sent)),
            ("PUT", Some(kept)) if identity(&kept) == identity(&sent) => respond(200, &self.publish("MODIFIED", sent)),
            (_, Some(_)) => error_response(409),
            (_, None) => error_response(404),
        }
    }

    fn publish(&self, event: &str, mut lease: Lease) -> Value {
        let version = (self.state().changes.len() + 1).to_string();
        lease.metadata.uid.get_or_insert_with(|| format!("uid-{version}"));
        lease.metadata.resource_version = Some(version.clone());
        match event {
            "DELETED" => self.unserve(LEASE),
            _ => self.serve(LEASE, json!(lease)),
        }
        let list = json!({"metadata": {"resourceVersion": version}, "items": self.found(LEASE).as_slice()});
        self.serve(LEASES, list);
        self.tell(LEASES, event, &json!(lease));
        json!(lease)
    }
}
