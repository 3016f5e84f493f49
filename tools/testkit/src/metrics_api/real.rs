//! Answers: what do the real servers of the metrics APIs say? metrics-server, which scrapes the kubelets of a [`Cluster`], and the
//! test adapter of custom-metrics-apiserver, the library that adapters are made of.
//!
//! The adapter takes its numbers on a fixed port of every address, so it runs only where nodes do: in a network of their own.

use super::registration::{register, unregister};
use super::request::{ALL, CUSTOM, EXTERNAL, RESOURCES};
use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::{answer, client};
use crate::node::Cluster;
use crate::plane::{ControlPlane, PlaneError};
use crate::ports::free_address;
use crate::process::ProcessSpec;

/// See the module.
#[derive(Debug)]
pub struct RealMetrics {
    /// CPU and memory.
    pub metrics_server: Component,
    /// Custom metrics as they are set. Its external metric `my-external-metric` is 42 for `foo=bar` and 43 for `foo=baz`.
    pub adapter: Component,
}

impl RealMetrics {
    /// Starts both, and returns when the API server says that their APIs are available.
    pub async fn start(Cluster { plane, .. }: &Cluster) -> Result<Self, PlaneError> {
        // As often as it can.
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

    /// Sets a custom metric: `namespaces/shop/pods/web-0/hits`, with `?labels=verb=GET` if it has any.
    pub async fn set(&self, metric: &str, quantity: &str) -> Result<(), String> {
        let request = client(None).post(format!("http://127.0.0.1:8080/write-metrics/{metric}"));
        answer(request.json(quantity)).await.map(drop)
    }

    /// Ends both, and takes their APIs away.
    pub async fn end(self, plane: &ControlPlane) -> Result<(), PlaneError> {
        Self::unregister(plane).await
    }

    /// Takes their APIs away, if they are there. While an API is registered and does not answer, no namespace can be deleted.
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
    let [path] = Versions::Tested.locate_all([program]).await?;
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

/// Starts a server that is made of Kubernetes' library for them, and registers its APIs.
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
