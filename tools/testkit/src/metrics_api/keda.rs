//! Answers: what does KEDA do with a `ScaledObject`? Its operator and its adapter, with their defaults.
//!
//! The adapter serves its own metrics on every address, so it is for a network namespace of one's own.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use serde_json::Value;
use tokio::process::Command;

use super::real::aggregate;
use super::request::EXTERNAL;
use crate::binaries::build::KEDA_VERSION;
use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::plane::{ControlPlane, PlaneError};
use crate::ports::free_address;
use crate::process::ProcessSpec;
use crate::wait::eventually;

/// See the module.
#[derive(Debug)]
pub struct Keda {
    /// Makes the HPAs, and asks Prometheus.
    pub operator: Component,
    /// Hands the numbers to the HPA controller.
    pub adapter: Component,
}

impl Keda {
    /// The one that is built.
    pub const VERSION: &str = KEDA_VERSION;

    /// Finds or gets its two programs, and the folder of its definitions. That takes minutes the first time.
    pub async fn locate() -> Result<[PathBuf; 3], PlaneError> {
        let programs = [Program::KedaOperator, Program::KedaAdapter];
        let [operator, adapter] = Versions::Tested.locate_all(programs).await?;
        let mut go = Command::new("go");
        go.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tools/keda"));
        let output = go
            .args(["mod", "download", "-json", "github.com/kedacore/keda/v2"])
            .output()
            .await?;
        let module: Value = serde_json::from_slice(&output.stdout).map_err(io::Error::other)?;
        let folder = module["Dir"]
            .as_str()
            .ok_or_else(|| io::Error::other(module.to_string()))?;
        Ok([operator, adapter, Path::new(folder).join("config/crd/bases")])
    }

    /// Installs its definitions and starts it with this identity. Returns when the API server says that its API is available.
    pub async fn start(plane: &ControlPlane, kubeconfig: &Path) -> Result<Self, PlaneError> {
        let [operator, adapter, definitions] = Self::locate().await?;
        let definitions = definitions.display().to_string();
        plane.run(&["create", "-f", &definitions]).await?;
        let established = ["wait", "--for=condition=Established", "-f", &definitions];
        let attempt = async || plane.run(&established).await.map_err(|error| error.to_string());
        eventually("KEDA's kinds are served", Duration::from_mins(1), attempt).await;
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

/// A folder with what its two programs know each other by.
fn keys(plane: &ControlPlane) -> io::Result<PathBuf> {
    let (folder, certificates) = (plane.directory().join("keda"), plane.certificates());
    fs::create_dir(&folder)?;
    fs::copy(certificates.authority_file(), folder.join("ca.crt"))?;
    fs::copy(certificates.serving_file(), folder.join("tls.crt"))?;
    fs::copy(certificates.serving_key_file(), folder.join("tls.key"))?;
    Ok(folder)
}
