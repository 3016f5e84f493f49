//! Runs KEDA's operator and adapter with their default settings.
//!
//! The adapter serves its own metrics on all interfaces, so run it only in a separate network namespace.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::real::aggregate;
use super::request::EXTERNAL;
use crate::binaries::build::{KEDA_VERSION, sources};
use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::isolation::require_own_network;
use crate::plane::{ControlPlane, PlaneError};
use crate::ports::free_address;
use crate::process::ProcessSpec;

/// A running KEDA installation.
#[derive(Debug)]
pub struct Keda {
    /// The KEDA operator, which creates the HPAs and queries Prometheus.
    pub operator: Component,
    /// The adapter that serves KEDA's metrics to the HPA controller.
    pub adapter: Component,
}

impl Keda {
    /// The KEDA version that the testkit builds.
    pub const VERSION: &str = KEDA_VERSION;

    /// Returns the paths of the operator, the adapter and the CRD folder. The first call takes minutes to build them.
    pub fn locate() -> Result<[PathBuf; 3], PlaneError> {
        let programs = [Program::KedaOperator, Program::KedaAdapter];
        let [operator, adapter] = Versions::Tested.locate_all(programs)?;
        let sources = sources("keda", "github.com/kedacore/keda/v2")?;
        Ok([operator, adapter, sources.join("config/crd/bases")])
    }

    /// Installs KEDA's CRDs, starts KEDA with `kubeconfig`, and waits until its metrics API is available.
    pub async fn start(plane: &ControlPlane, kubeconfig: &Path) -> Result<Self, PlaneError> {
        require_own_network("KEDA");
        let [operator, adapter, definitions] = Self::locate()?;
        plane.install_definitions(&definitions).await?;
        let (keys, service, probes) = (keys(plane)?, free_address(), free_address());
        let spec = |name: &str, program| {
            ProcessSpec::new(name, program, plane.directory().join(format!("{name}.log")))
                .env("KUBECONFIG", kubeconfig.display().to_string())
                .env("WATCH_NAMESPACE", "")
                .env("POD_NAMESPACE", "default")
                .env("KEDA_CLUSTER_OBJECT_NAMESPACE", "default")
                .arg(format!("--cert-dir={}", keys.display()))
        };
        let operator = spec("keda-operator", operator).args([
            format!("--metrics-bind-address={}", free_address()),
            format!("--health-probe-bind-address={probes}"),
            format!("--metrics-service-bind-address={service}"),
        ]);
        let probe = Probe {
            request: client(None).get(format!("http://{probes}/readyz")),
            contains: "ok".to_owned(),
        };
        let operator = Component::spawn(operator, probe)?;
        operator.wait_ready().await?;
        let uses = ["lister", "authentication", "authorization"];
        let adapter = spec("keda-adapter", adapter)
            .args(uses.map(|usage| format!("--{usage}-kubeconfig={}", kubeconfig.display())))
            .arg(format!("--port={}", free_address().port()))
            .arg(format!("--metrics-service-address={service}"));
        let adapter = aggregate(plane, adapter, &[EXTERNAL]).await?;
        Ok(Self { operator, adapter })
    }
}

/// Creates the certificate folder with which KEDA's operator and adapter authenticate each other.
fn keys(plane: &ControlPlane) -> io::Result<PathBuf> {
    let (folder, certificates) = (plane.directory().join("keda"), plane.certificates());
    fs::create_dir(&folder)?;
    fs::copy(certificates.authority_file(), folder.join("ca.crt"))?;
    fs::copy(certificates.serving_file(), folder.join("tls.crt"))?;
    fs::copy(certificates.serving_key_file(), folder.join("tls.key"))?;
    Ok(folder)
}
