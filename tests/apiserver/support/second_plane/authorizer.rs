//! The authorization webhook. It allows a patch once the gate of its namespace is open, and has no opinion on other
//! requests.

use std::collections::HashMap;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::{Arc, Mutex};

use autoscaler_testkit::fault_proxy::Gate;
use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};

/// The gate of each namespace, and whether a request has reached it since it was closed.
type Gates = Arc<Mutex<HashMap<String, (Gate, bool)>>>;

pub(crate) struct Authorizer {
    gates: Gates,
    address: SocketAddr,
}

impl Authorizer {
    /// Starts the webhook on its own thread, because it must outlive the runtime of any single test.
    pub(super) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        listener.set_nonblocking(true).unwrap();
        let gates = Gates::default();
        let router = Router::new().route("/", post(answer)).with_state(gates.clone());
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Runtime::new().unwrap();
            runtime.block_on(async {
                let listener = tokio::net::TcpListener::from_std(listener).unwrap();
                axum::serve(listener, router).await.unwrap();
            });
        });
        Self { gates, address }
    }

    /// Returns the API server flags that send each request that RBAC does not allow to this webhook.
    pub(super) fn arguments(&self) -> [String; 4] {
        let kubeconfig =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("authorizer-{}.yaml", self.address.port()));
        let (user, cluster) = (
            json!({"name": "api-server", "user": {}}),
            json!({"server": format!("http://{}/", self.address)}),
        );
        let content = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "door", "users": [user],
            "clusters": [{"name": "door", "cluster": cluster}],
            "contexts": [{"name": "door", "context": {"cluster": "door", "user": "api-server"}}],
        });
        std::fs::write(&kubeconfig, content.to_string()).unwrap();
        [
            "--authorization-mode=Webhook".to_owned(),
            "--authorization-webhook-version=v1".to_owned(),
            // Disable caching, so that the API server calls the webhook for every write.
            "--authorization-webhook-cache-authorized-ttl=1ms".to_owned(),
            format!("--authorization-webhook-config-file={}", kubeconfig.display()),
        ]
    }

    pub(crate) fn close(&self, namespace: &str) {
        let closed = (Gate::closed(), false);
        self.gates.lock().unwrap().insert(namespace.to_owned(), closed);
    }

    pub(crate) fn open(&self, namespace: &str) {
        self.gates.lock().unwrap()[namespace].0.open();
    }

    pub(crate) fn has_held_request(&self, namespace: &str) -> bool {
        self.gates.lock().unwrap()[namespace].1
    }
}

/// Responds to a `SubjectAccessReview`, after waiting at the gate if it is for a patch.
async fn answer(State(gates): State<Gates>, Json(review): Json<Value>) -> Json<Value> {
    let attributes = &review["spec"]["resourceAttributes"];
    let is_write = attributes["verb"] == "patch";
    let held = attributes["namespace"].as_str().filter(|_| is_write);
    let held = held.and_then(|namespace| {
        let mut gates = gates.lock().unwrap();
        let (gate, called) = gates.get_mut(namespace)?;
        *called = true;
        Some(gate.clone())
    });
    if let Some(gate) = &held {
        gate.pass().await;
    }
    Json(json!({
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SubjectAccessReview",
        "status": {"allowed": held.is_some()},
    }))
}
