//! The real prometheus-adapter, which serves series of a Prometheus as custom and external metrics.

use std::fs;

use super::real::serve;
use super::request::EXTERNAL;
use crate::binaries::Program;
use crate::component::Component;
use crate::plane::{ControlPlane, PlaneError};

/// The version that the adapter's Helm chart registers.
const CUSTOM: (&str, &str) = ("custom.metrics.k8s.io", "v1beta1");

/// Starts the adapter with this configuration file, and returns when the API server reports its APIs as available.
pub async fn start_prometheus_adapter(
    plane: &ControlPlane,
    prometheus_url: &str,
    configuration: &str,
) -> Result<Component, PlaneError> {
    let file = plane.directory().join("prometheus-adapter.yaml");
    fs::write(&file, configuration)?;
    let arguments = [
        &format!("--prometheus-url={prometheus_url}"),
        &format!("--config={}", file.display()),
        "--metrics-relist-interval=5s",
        "--metrics-max-age=10m",
    ];
    let (program, apis) = (Program::PrometheusAdapter, [CUSTOM, EXTERNAL]);
    serve(plane, program, "--lister-kubeconfig", &arguments, &apis).await
}
