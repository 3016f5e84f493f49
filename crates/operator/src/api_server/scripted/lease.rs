//! The one Lease of the scripted server: created, replaced by its version, listed and watched.

use axum::body::Body;
use http::Response;
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::{Value, json};

use super::{ScriptedServer, refusal, respond};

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

    /// Changes the lease as a person would, without asking for its version. Without a lease, nothing happens.
    pub(crate) fn edit_lease(&self, edit: impl FnOnce(&mut Lease)) {
        if let Some(mut lease) = self.lease() {
            edit(&mut lease);
            self.publish("MODIFIED", lease);
        }
    }

    pub(crate) fn delete_lease(&self) {
        self.lease().map(|lease| self.publish("DELETED", lease));
    }

    /// What was asked since this was last called: `PUT`, `POST`, `GET`, `LIST`, `WATCH`.
    pub(crate) fn take_requests(&self) -> Vec<String> {
        let verb = |asked: String| match asked.split_once(' ').unwrap() {
            ("get", LEASES) => "LIST".to_owned(),
            (verb, _) => verb.to_uppercase(),
        };
        self.state().asked.drain(..).map(verb).collect()
    }

    pub(super) fn write_lease(&self, method: &str, sent: Lease) -> Response<Body> {
        self.state().asked.push(format!("{method} {LEASE}"));
        let identity = |lease: &Lease| (lease.metadata.uid.clone(), lease.metadata.resource_version.clone());
        match (method, self.lease()) {
            ("POST", None) => respond(201, &self.publish("ADDED", sent)),
            ("PUT", Some(kept)) if identity(&kept) == identity(&sent) => respond(200, &self.publish("MODIFIED", sent)),
            (_, Some(_)) => refusal(409),
            (_, None) => refusal(404),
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
