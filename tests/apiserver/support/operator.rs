//! Starts the operator as a separate process, with the service account of its test environment.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

pub(crate) use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::process::ProcessSpec;
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use crate::test_env::TestEnv;

/// The production defaults, for a test that waits for a renewal or the expiry of the Lease.
pub(crate) const SHORT_LEASE: &[&str] = &["--lease-duration=30", "--api-timeout=5"];

/// The production default, for a test that waits for a request to time out.
pub(crate) const SHORT_API_TIMEOUT: &[&str] = &["--api-timeout=5"];

impl TestEnv {
    /// Kills the leader, and marks its Lease as released long ago. The next leader acquires it at once, but as after
    /// an expiry, without a clean handover (R16).
    pub(crate) async fn crash(&self, leader: Operator) {
        leader.process.kill();
        let released = json!({"holderIdentity": "", "acquireTime": null, "renewTime": "2000-01-01T00:00:00.000000Z"});
        let patch = Patch::Merge(json!({"spec": released}));
        self.leases()
            .patch("metric-autoscaler", &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Returns the Lease API in this namespace.
    pub(crate) fn leases(&self) -> Api<Lease> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Starts an operator for this namespace and waits until it leads.
    pub(crate) async fn operator(&self) -> Operator {
        self.operator_with("operator", &[]).await
    }

    /// Starts an operator with this name and extra flags, and waits until it is ready, as a leader or a standby.
    pub(crate) async fn operator_with(&self, name: &str, flags: &[&str]) -> Operator {
        let operator = self.start_operator(name, flags).await;
        operator.wait_ready().await;
        operator
    }

    /// Starts an operator with this name and extra flags, without waiting for it.
    pub(crate) async fn start_operator(&self, name: &str, flags: &[&str]) -> Operator {
        self.start_operator_via(self.plane.api_server_address(), name, flags)
            .await
    }

    /// Starts an operator that connects to `server`, such as a proxy in front of the API server. Does not wait for it.
    pub(crate) async fn start_operator_via(&self, server: SocketAddr, name: &str, flags: &[&str]) -> Operator {
        let kubeconfig = self.directory.join(format!("{name}.kubeconfig"));
        let lifetime = Duration::from_hours(1);
        let token = self
            .plane
            .service_account_token(&self.namespace, "metric-autoscaler", lifetime)
            .await
            .unwrap();
        self.plane.write_kubeconfig_via(&kubeconfig, &token, server).unwrap();
        self.spawn_operator(name, &kubeconfig, flags)
    }

    /// Starts an operator with the given kubeconfig. Does not wait for it. If it exits by itself, the test fails.
    pub(crate) fn spawn_operator(&self, name: &str, kubeconfig: &Path, flags: &[&str]) -> Operator {
        let operator = Operator::spawn(self.operator_spec(name, kubeconfig, flags)).unwrap();
        operator.process.require();
        operator
    }

    /// Returns the command line and the environment of an operator.
    pub(crate) fn operator_spec(&self, name: &str, kubeconfig: &Path, flags: &[&str]) -> ProcessSpec {
        let log = self.directory.join(format!("{name}.log"));
        ProcessSpec::new(name, &self.program, log)
            .args(["--kubeconfig", &kubeconfig.display().to_string()])
            .args(self.source.iter().flat_map(|url| ["--prometheus-url", url.as_str()]))
            .env(
                "WATCH_NAMESPACE",
                if self.has_the_cluster { "" } else { &self.namespace },
            )
            .env("BUILT_IN_PROFILES_ONLY", (!self.watches_profiles).to_string())
            .args(["--lease-namespace", &self.namespace])
            .args(["--identity", name])
            .env("MIN_INTERVAL", "1")
            // However busy the machine is, the operator must not lose its Lease or give up a write.
            .env("LEASE_DURATION", "600")
            .env("API_TIMEOUT", "60")
            .args(flags.iter().copied())
    }
}
