//! Runs the real metrics API servers: metrics-server, which scrapes the kubelets of a [`Cluster`], and the test adapter
//! of the custom-metrics-apiserver library.
//!
//! The adapter accepts values on a fixed port on all interfaces, so it runs only in the nodes' separate network
//! namespace.

use super::registration::{register, unregister};
use super::request::{ALL, CUSTOM, EXTERNAL, RESOURCES};
use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::{answer, client};
use crate::node::Cluster;
use crate::plane::{ControlPlane, PlaneError};
use crate::ports::free_address;
use crate::process::ProcessSpec;

/// A running metrics-server and test adapter.
#[derive(Debug)]
pub struct RealMetrics {
    /// The server of CPU and memory metrics.
    pub metrics_server: Component,
    /// The adapter, which serves the custom metrics that a test sets. Its external metric `my-external-metric` is 42
    /// for `foo=bar` and 43 for `foo=baz`.
    pub adapter: Component,
}

impl RealMetrics {
    /// Starts both servers, and waits until the API server reports their APIs as available.
    pub async fn start(Cluster { plane, .. }: &Cluster) -> Result<Self, PlaneError> {
        // 10 s is the shortest resolution that metrics-server accepts.
        let scrapes = [
            "--metric-resolution=10s",
            "--kubelet-request-timeout=9s",
            "--kubelet-insecure-tls",
            "--kubelet-preferred-address-types=InternalIP",
        ];
        let (metrics_server, adapter) = futures::try_join!(
            serve(plane, Program::MetricsServer, "--kubeconfig", &scrapes, &[RESOURCES]),
            serve(
                plane,
                Program::TestAdapter,
                "--lister-kubeconfig",
                &[],
                &[CUSTOM, EXTERNAL]
            ),
        )?;
        Ok(Self {
            metrics_server,
            adapter,
        })
    }

    /// Sets a custom metric such as `namespaces/shop/pods/web-0/hits`. Append `?labels=verb=GET` to give it labels.
    pub async fn set(&self, metric: &str, quantity: &str) -> Result<(), String> {
        let request = client(None).post(format!("http://127.0.0.1:8080/write-metrics/{metric}"));
        answer(request.json(quantity)).await.map(drop)
    }

    /// Unregisters the metrics APIs and stops both servers.
    pub async fn end(self, plane: &ControlPlane) -> Result<(), PlaneError> {
        Self::unregister(plane).await
    }

    /// Unregisters the metrics APIs if they exist. A registered API that does not respond blocks every namespace
    /// deletion.
    pub async fn unregister(plane: &ControlPlane) -> Result<(), PlaneError> {
        unregister(plane, &ALL).await
    }
}

pub(super) async fn serve(
    plane: &ControlPlane,
    program: Program,
    own_kubeconfig: &str,
    arguments: &[&str],
    apis: &[(&str, &str)],
) -> Result<Component, PlaneError> {
    let path = Versions::Tested.locate(program)?;
    let name = program.name();
    let spec = ProcessSpec::new(name, path, plane.directory().join(format!("{name}.log")));
    let kubeconfigs = [
        own_kubeconfig,
        "--authentication-kubeconfig",
        "--authorization-kubeconfig",
    ];
    let spec = spec.args(kubeconfigs.map(|flag| format!("{flag}={}", plane.kubeconfig_path().display())));
    aggregate(plane, spec.args(arguments.iter().copied()), apis).await
}

/// Starts an extension API server that is built on `k8s.io/apiserver`, and registers its APIs.
pub(super) async fn aggregate(
    plane: &ControlPlane,
    spec: ProcessSpec,
    apis: &[(&str, &str)],
) -> Result<Component, PlaneError> {
    let (address, certificates) = (free_address(), plane.certificates());
    let spec = spec.args([
        "--bind-address=127.0.0.1".to_owned(),
        format!("--secure-port={}", address.port()),
        format!("--tls-cert-file={}", certificates.serving_file().display()),
        format!("--tls-private-key-file={}", certificates.serving_key_file().display()),
        format!("--client-ca-file={}", certificates.authority_file().display()),
    ]);
    let probe = Probe {
        request: client(Some(certificates.authority_der())).get(format!("https://{address}/livez")),
        contains: "ok".to_owned(),
    };
    let server = Component::spawn(spec, probe)?;
    server.wait_ready().await?;
    register(plane, address.port(), apis).await?;
    Ok(server)
}
