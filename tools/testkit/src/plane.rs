//! A real Kubernetes control plane that runs as child processes on loopback.
//!
//! It consists of etcd, kube-apiserver and kube-controller-manager. Optionally kube-scheduler binds pods to a fake node,
//! where they become Ready. All tests of one binary should share a control plane, each in its own namespace.

mod access;
mod commands;
mod kubectl;

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

pub use crate::component::Component;
use k8s_openapi::api::authentication::v1::{TokenRequest, TokenRequestSpec};
use k8s_openapi::api::core::v1::{Namespace, ServiceAccount};
use kube::api::{Api, ObjectMeta, PostParams};
use kube::{Client, Config};
pub use kubectl::Output;
use tokio_util::task::AbortOnDropHandle;

use crate::binaries::{BinaryError, Program, Versions};
use crate::certificates::{CertificateError, Certificates};
use crate::kubelet::fake_node;
use crate::ports::free_address;
use crate::process::ProcessError;
use crate::scratch::Scratch;
use access::{Access, User};
use commands::Commands;

/// An error while starting or using the control plane.
#[derive(Debug, thiserror::Error)]
pub enum PlaneError {
    /// A program is missing.
    #[error(transparent)]
    Binary(#[from] BinaryError),
    /// A program did not start.
    #[error(transparent)]
    Process(#[from] ProcessError),
    /// The certificates could not be generated.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// A file could not be written, or kubectl could not be run.
    #[error("failed to set up the control plane")]
    File(#[from] io::Error),
    /// The API server rejected a request.
    #[error("failed to set up the cluster")]
    Api(#[from] kube::Error),
    /// The API server cannot reach the server of an aggregated API.
    #[error("failed to make {name} available: {last}")]
    Unavailable {
        /// The name of the `APIService`.
        name: String,
        /// The last message from the API server.
        last: String,
    },
    /// `kubectl` exited with an error.
    #[error("failed to run kubectl {arguments}: {stderr}")]
    Kubectl {
        /// The arguments of kubectl.
        arguments: String,
        /// The error output of kubectl.
        stderr: String,
    },
}

/// The way in which a control plane runs pods.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Pods {
    /// There is no scheduler, so pods stay Pending.
    #[default]
    Pending,
    /// kube-scheduler binds pods to the node of `kubelet/fake_node.rs`.
    Fake,
    /// kube-scheduler binds pods to the kubelets that the caller starts.
    Real,
}

/// The options for starting a control plane.
#[derive(Debug, Clone, Default)]
pub struct PlaneOptions {
    versions: Versions,
    pods: Pods,
    api_server: Vec<String>,
    controller_manager: Vec<String>,
}

impl PlaneOptions {
    /// Sets the acceptable versions of the control plane's programs.
    #[must_use]
    pub fn with_versions(mut self, versions: Versions) -> Self {
        self.versions = versions;
        self
    }

    /// Adds kube-scheduler and a fake node, so that pods become Ready and claims are bound. By default pods stay
    /// Pending.
    #[must_use]
    pub fn with_ready_pods(mut self) -> Self {
        self.pods = Pods::Fake;
        self
    }

    /// Adds kube-scheduler, for the node of a [`crate::kubelet::Kubelet`]. Claims are not bound.
    #[must_use]
    pub fn with_scheduler(mut self) -> Self {
        self.pods = Pods::Real;
        self
    }

    /// Adds kube-scheduler, and makes the API server reachable for pods at this local address.
    #[must_use]
    pub(crate) fn with_real_nodes(mut self, address: &str) -> Self {
        self.pods = Pods::Real;
        self.api_server.extend([
            "--bind-address=0.0.0.0".to_owned(),
            format!("--advertise-address={address}"),
            // Restore the default, so that the Service `kubernetes` points to that address.
            "--endpoint-reconciler-type=lease".to_owned(),
            "--kubelet-preferred-address-types=InternalIP".to_owned(),
        ]);
        self
    }

    /// Adds an argument for kube-apiserver, which overrides the testkit's own.
    #[must_use]
    pub fn with_api_server_arg(mut self, argument: impl Into<String>) -> Self {
        self.api_server.push(argument.into());
        self
    }

    /// Adds an argument for kube-controller-manager, which overrides the testkit's own. An example is
    /// `--horizontal-pod-autoscaler-sync-period=1s`.
    #[must_use]
    pub fn with_controller_manager_arg(mut self, argument: impl Into<String>) -> Self {
        self.controller_manager.push(argument.into());
        self
    }
}

/// A running control plane. It stops when it is dropped or this process exits.
///
/// Its directory is then removed, unless the environment variable `TESTKIT_KEEP` is set to keep the logs.
#[derive(Debug)]
pub struct ControlPlane {
    /// The etcd process.
    pub etcd: Component,
    /// The kube-apiserver process.
    pub api_server: Component,
    /// The kube-controller-manager process.
    pub controller_manager: Component,
    /// The kube-scheduler process, unless pods stay Pending.
    pub scheduler: Option<Component>,
    _fake_node: Option<AbortOnDropHandle<()>>,
    access: Access,
    kubectl: PathBuf,
    namespaces: AtomicU32,
    scratch: Scratch,
}

impl ControlPlane {
    /// Starts a control plane, and waits until the API server passes `/readyz` and the controllers pass `/healthz`.
    pub async fn start(options: PlaneOptions) -> Result<Self, PlaneError> {
        use Program::{Etcd, KubeApiserver, KubeControllerManager, Kubectl};
        let programs = options
            .versions
            .locate_all([Etcd, KubeApiserver, KubeControllerManager, Kubectl])?;
        let [etcd, api_server, controller_manager, kubectl] = programs;

        let scratch = Scratch::new("testkit-plane-")?;
        let directory = scratch.path();
        let certificates = Certificates::generate(&directory.join("pki"))?;
        let access = Access::create(directory, certificates, free_address())?;
        let commands = Commands {
            directory,
            access: &access,
        };

        let etcd_address = free_address();
        let (spec, probe) = commands.etcd(etcd, etcd_address, free_address());
        let etcd = Component::spawn(spec, probe)?;
        etcd.wait_ready().await?;
        let (spec, probe) = commands.api_server(api_server, etcd_address)?;
        let api_server = Component::spawn(spec.args(&options.api_server), probe)?;
        api_server.wait_ready().await?;
        let (spec, probe) = commands.controller_manager(controller_manager, free_address());
        let controller_manager = Component::spawn(spec.args(&options.controller_manager), probe)?;
        let scheduler = match options.pods {
            Pods::Pending => None,
            Pods::Fake | Pods::Real => Some(spawn_scheduler(&commands, options.versions)?),
        };
        let connect = || Access::client(access.config(access.token(User::Kubelet), access.server()));
        let fake_node = (options.pods == Pods::Fake).then(|| fake_node::start(connect));

        let namespaces = AtomicU32::new(0);
        let plane = Self {
            etcd,
            api_server,
            controller_manager,
            scheduler,
            _fake_node: fake_node,
            access,
            kubectl,
            namespaces,
            scratch,
        };
        if options.pods == Pods::Fake {
            plane.apply(fake_node::OBJECTS).await?;
        }
        for component in [&plane.controller_manager].into_iter().chain(&plane.scheduler) {
            component.wait_ready().await?;
        }
        Ok(plane)
    }

    /// Returns a cluster-admin client. Each call creates a new one, because its connections belong to the caller's
    /// runtime.
    pub fn client_as_admin(&self) -> Client {
        Access::client(self.config_for_token(self.access.token(User::Admin)))
    }

    /// Returns a client that authenticates with this token.
    pub fn client_for_token(&self, token: &str) -> Client {
        Access::client(self.config_for_token(token))
    }

    /// Returns a client configuration that authenticates with this token.
    pub fn config_for_token(&self, token: &str) -> Config {
        self.access.config(token, self.access.server())
    }

    /// Returns the admin's token.
    pub fn admin_token(&self) -> &str {
        self.access.token(User::Admin)
    }

    /// Returns the API server's address.
    pub fn api_server_address(&self) -> SocketAddr {
        self.access.server()
    }

    /// Returns the path of the admin's kubeconfig.
    pub fn kubeconfig_path(&self) -> PathBuf {
        self.access.kubeconfig_path(User::Admin)
    }

    /// Returns the path of the kubectl that this control plane uses.
    pub(crate) fn kubectl_path(&self) -> &Path {
        &self.kubectl
    }

    /// Returns the path of the kubeconfig for kubelets and kube-proxy.
    pub(crate) fn kubelet_kubeconfig_path(&self) -> PathBuf {
        self.access.kubeconfig_path(User::Kubelet)
    }

    /// Writes a kubeconfig that authenticates with this token.
    pub fn write_kubeconfig(&self, path: &Path, token: &str) -> io::Result<()> {
        self.access.write_kubeconfig(path, token, self.access.server())
    }

    /// Writes a kubeconfig that connects through `server`, such as a [`crate::tcp_proxy::TcpProxy`] in front of the API
    /// server.
    pub fn write_kubeconfig_via(&self, path: &Path, token: &str, server: SocketAddr) -> io::Result<()> {
        self.access.write_kubeconfig(path, token, server)
    }

    /// Requests a token for a service account. The API server rejects a `ttl` below ten minutes.
    pub async fn service_account_token(
        &self,
        namespace: &str,
        name: &str,
        ttl: Duration,
    ) -> Result<String, kube::Error> {
        let accounts: Api<ServiceAccount> = Api::namespaced(self.client_as_admin(), namespace);
        let expiration_seconds = i64::try_from(ttl.as_secs()).ok();
        let spec = TokenRequestSpec {
            audiences: None,
            expiration_seconds,
            bound_object_ref: None,
        };
        let request = TokenRequest {
            spec: Some(spec),
            ..TokenRequest::default()
        };
        let granted = accounts
            .create_token_request(name, &PostParams::default(), &request)
            .await?;
        Ok(granted
            .status
            .and_then(|status| status.token)
            .expect("a granted request has a token"))
    }

    /// Creates a namespace with a unique name that starts with `prefix`.
    pub async fn namespace(&self, prefix: &str) -> Result<String, kube::Error> {
        let number = self.namespaces.fetch_add(1, Ordering::Relaxed);
        let name = format!("{prefix}-{}-{number}", std::process::id());
        let metadata = ObjectMeta {
            name: Some(name.clone()),
            ..ObjectMeta::default()
        };
        let namespaces: Api<Namespace> = Api::all(self.client_as_admin());
        namespaces
            .create(
                &PostParams::default(),
                &Namespace {
                    metadata,
                    ..Namespace::default()
                },
            )
            .await?;
        Ok(name)
    }

    /// Returns the control plane's certificates, for use by servers that the API server connects to.
    pub fn certificates(&self) -> &Certificates {
        self.access.certificates()
    }

    /// Rotates the signing key of service account tokens, and restarts the API server. Existing tokens stay valid.
    pub async fn renew_token_key(&self) -> Result<(), PlaneError> {
        self.certificates().renew_signing_key()?;
        Ok(self.api_server.restart().await?)
    }

    /// Invalidates the tokens signed before [`ControlPlane::renew_token_key`], and restarts the API server.
    pub async fn distrust_old_tokens(&self) -> Result<(), PlaneError> {
        self.certificates().distrust_old_signing_keys()?;
        Ok(self.api_server.restart().await?)
    }

    /// Returns the path of the API server's audit log, which [`crate::audit`] reads.
    pub fn audit_log_path(&self) -> PathBuf {
        commands::audit_log(self.scratch.path())
    }

    /// Returns the directory with the control plane's logs, keys and data.
    pub fn directory(&self) -> &Path {
        self.scratch.path()
    }
}

fn spawn_scheduler(commands: &Commands<'_>, versions: Versions) -> Result<Component, PlaneError> {
    let scheduler = versions.locate(Program::KubeScheduler)?;
    let (spec, probe) = commands.scheduler(scheduler, free_address());
    Ok(Component::spawn(spec, probe)?)
}
