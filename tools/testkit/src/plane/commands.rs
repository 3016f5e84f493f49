//! The command line and readiness probe of each control plane component.
//!
//! All components listen on loopback and write to the control plane's directory. The caller's arguments are appended
//! last, so they take precedence.

use std::fs;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::component::Probe;
use crate::http::client;
use crate::plane::access::{Access, User};
use crate::process::ProcessSpec;

/// The audit policy. It logs metadata for every request, and also the body of scale writes, to get the replica count.
///
/// Only the group `apps` is listed, because there is no wildcard for groups. The stage `RequestReceived` is omitted,
/// because it would double every line.
const AUDIT_POLICY: &str = r#"{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
"rules": [
    {"level": "Request", "verbs": ["patch", "update"], "resources": [{"group": "apps", "resources": ["*/scale"]}]},
    {"level": "Metadata"}
]}"#;

/// A builder of component command lines, from the control plane's directory and credentials.
#[derive(Debug)]
pub(super) struct Commands<'a> {
    pub(super) directory: &'a Path,
    pub(super) access: &'a Access,
}

impl Commands<'_> {
    pub(super) fn etcd(&self, program: PathBuf, clients: SocketAddr, peers: SocketAddr) -> (ProcessSpec, Probe) {
        // The random name lets the probe distinguish this etcd from another one on the same port.
        let name = format!("testkit-{}", self.access.token(User::Admin).split_at(8).0);
        let (client_url, peer_url) = (format!("http://{clients}"), format!("http://{peers}"));
        let spec = self.spec("etcd", program).args([
            format!("--name={name}"),
            format!("--data-dir={}", self.file("etcd")),
            format!("--listen-client-urls={client_url}"),
            format!("--advertise-client-urls={client_url}"),
            format!("--listen-peer-urls={peer_url}"),
            format!("--initial-advertise-peer-urls={peer_url}"),
            format!("--initial-cluster={name}={peer_url}"),
            "--unsafe-no-fsync".to_owned(),
            "--log-level=warn".to_owned(),
        ]);
        let members = client(None)
            .post(format!("{client_url}/v3/cluster/member/list"))
            .body("{}");
        let probe = Probe {
            request: members,
            contains: name,
        };
        (spec, probe)
    }

    pub(super) fn api_server(&self, program: PathBuf, etcd: SocketAddr) -> io::Result<(ProcessSpec, Probe)> {
        let (server, certificates) = (self.access.server(), self.access.certificates());
        fs::write(self.directory.join("audit-policy.json"), AUDIT_POLICY)?;
        let spec = self.spec("kube-apiserver", program).args([
            format!("--etcd-servers=http://{etcd}"),
            format!("--secure-port={}", server.port()),
            "--bind-address=127.0.0.1".to_owned(),
            // Endpoints may not be loopback addresses, so the server must not try to publish its own.
            "--endpoint-reconciler-type=none".to_owned(),
            // The server still requires an address, and cannot detect one without a default route.
            "--advertise-address=192.0.2.1".to_owned(),
            format!("--tls-cert-file={}", certificates.serving_file().display()),
            format!("--tls-private-key-file={}", certificates.serving_key_file().display()),
            format!("--token-auth-file={}", self.access.token_file().display()),
            // An aggregated API server, such as metrics-server, uses these settings to authenticate proxied requests.
            format!(
                "--requestheader-client-ca-file={}",
                certificates.authority_file().display()
            ),
            "--requestheader-username-headers=X-Remote-User".to_owned(),
            "--requestheader-group-headers=X-Remote-Group".to_owned(),
            format!("--proxy-client-cert-file={}", certificates.serving_file().display()),
            format!("--proxy-client-key-file={}", certificates.serving_key_file().display()),
            "--authorization-mode=RBAC".to_owned(),
            "--allow-privileged=true".to_owned(),
            "--service-cluster-ip-range=10.96.0.0/16".to_owned(),
            "--service-account-issuer=https://kubernetes.default.svc".to_owned(),
            format!(
                "--service-account-signing-key-file={}",
                certificates.signing_key_file().display()
            ),
            format!(
                "--service-account-key-file={}",
                certificates.signing_public_key_file().display()
            ),
            format!("--audit-policy-file={}", self.file("audit-policy.json")),
            format!("--audit-log-path={}", audit_log(self.directory).display()),
            // Prevent rotation (the unit is megabytes), because tests that count requests would miss the rotated ones.
            "--audit-log-maxsize=100000".to_owned(),
        ]);
        let readyz = client(Some(certificates.authority_der())).get(format!("https://{server}/readyz"));
        // Another server on the same port would reject the admin's token.
        let probe = Probe {
            request: readyz.bearer_auth(self.access.token(User::Admin)),
            contains: "ok".to_owned(),
        };
        Ok((spec, probe))
    }

    pub(super) fn controller_manager(&self, program: PathBuf, address: SocketAddr) -> (ProcessSpec, Probe) {
        let certificates = self.access.certificates();
        let spec = self
            .kubernetes_client("kube-controller-manager", program, User::ControllerManager, address)
            .args([
                "--use-service-account-credentials".to_owned(),
                format!("--root-ca-file={}", certificates.authority_file().display()),
                format!(
                    "--service-account-private-key-file={}",
                    certificates.signing_key_file().display()
                ),
                // The fake node sends no heartbeats.
                "--node-monitor-grace-period=10000h".to_owned(),
                "--node-startup-grace-period=10000h".to_owned(),
                // Raise the rate limits, so that tests that share a control plane are not throttled.
                "--kube-api-qps=500".to_owned(),
                "--kube-api-burst=1000".to_owned(),
            ]);
        (spec, self.healthz(address))
    }

    pub(super) fn scheduler(&self, program: PathBuf, address: SocketAddr) -> (ProcessSpec, Probe) {
        let spec = self.kubernetes_client("kube-scheduler", program, User::Scheduler, address);
        let spec = spec.args(["--kube-api-qps=500", "--kube-api-burst=1000"]);
        (spec, self.healthz(address))
    }

    /// Returns the arguments that the controller manager and the scheduler share.
    fn kubernetes_client(&self, name: &str, program: PathBuf, user: User, address: SocketAddr) -> ProcessSpec {
        let certificates = self.access.certificates();
        self.spec(name, program).args([
            format!("--kubeconfig={}", self.access.kubeconfig_path(user).display()),
            // There is only one instance, so leader election would just cost time and requests.
            "--leader-elect=false".to_owned(),
            "--bind-address=127.0.0.1".to_owned(),
            format!("--secure-port={}", address.port()),
            format!("--tls-cert-file={}", certificates.serving_file().display()),
            format!("--tls-private-key-file={}", certificates.serving_key_file().display()),
        ])
    }

    /// Returns a `/healthz` probe. It trusts only this control plane's CA, so another server on the port cannot pass
    /// it.
    fn healthz(&self, address: SocketAddr) -> Probe {
        let client = client(Some(self.access.certificates().authority_der()));
        Probe {
            request: client.get(format!("https://{address}/healthz")),
            contains: "ok".to_owned(),
        }
    }

    fn spec(&self, name: &str, program: PathBuf) -> ProcessSpec {
        ProcessSpec::new(name, program, self.directory.join(format!("{name}.log")))
    }

    fn file(&self, name: &str) -> String {
        self.directory.join(name).display().to_string()
    }
}

pub(super) fn audit_log(directory: &Path) -> PathBuf {
    directory.join("audit.log")
}
