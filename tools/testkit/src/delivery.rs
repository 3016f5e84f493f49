//! Runs the controllers of Flagger and Argo Rollouts.
//!
//! Both listen on all interfaces, so run them only in a separate network namespace.

use crate::binaries::build::sources;
use crate::binaries::{Program, Versions};
use crate::isolation::require_own_network;
use crate::plane::{ControlPlane, PlaneError};
use crate::ports::free_address;
use crate::process::{Process, ProcessSpec};

/// Installs Flagger's CRDs, and starts it without a service mesh. `prometheus` is the URL for its analyses.
pub async fn flagger(plane: &ControlPlane, prometheus: &str) -> Result<Process, PlaneError> {
    let definitions = sources("flagger", "github.com/fluxcd/flagger")?.join("artifacts/flagger/crd.yaml");
    plane.install_definitions(&definitions).await?;
    let arguments = [
        "--mesh-provider=kubernetes".to_owned(),
        "--control-loop-interval=1s".to_owned(),
        format!("--metrics-server={prometheus}"),
        format!("--port={}", free_address().port()),
    ];
    start(plane, Program::Flagger, &arguments)
}

/// Installs the CRDs of Argo Rollouts, and starts its controller.
pub async fn argo_rollouts(plane: &ControlPlane) -> Result<Process, PlaneError> {
    let definitions = sources("argo-rollouts", "github.com/argoproj/argo-rollouts")?.join("manifests/crds");
    for kind in [
        "rollout",
        "experiment",
        "analysis-run",
        "analysis-template",
        "cluster-analysis-template",
    ] {
        plane
            .install_definitions(&definitions.join(format!("{kind}-crd.yaml")))
            .await?;
    }
    let arguments = [
        "--leader-elect=false".to_owned(),
        format!("--metricsPort={}", free_address().port()),
        format!("--healthzPort={}", free_address().port()),
    ];
    start(plane, Program::ArgoRollouts, &arguments)
}

fn start(plane: &ControlPlane, program: Program, arguments: &[String]) -> Result<Process, PlaneError> {
    require_own_network(program.name());
    let path = Versions::Tested.locate(program)?;
    let name = program.name();
    let spec = ProcessSpec::new(name, path, plane.directory().join(format!("{name}.log")))
        .arg(format!("--kubeconfig={}", plane.kubeconfig_path().display()))
        .args(arguments);
    Ok(Process::spawn(&spec)?)
}
