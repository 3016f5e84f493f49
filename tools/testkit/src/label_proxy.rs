//! Runs the real prom-label-proxy, which restricts each query to the namespace in its `namespace` parameter, as in
//! `OpenShift`.

use std::net::SocketAddr;
use std::path::Path;

use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::plane::PlaneError;
use crate::ports::free_address;
use crate::process::ProcessSpec;

/// A running prom-label-proxy.
#[derive(Debug)]
pub struct LabelProxy {
    /// The URL to send queries to.
    pub url: String,
    _component: Component,
}

impl LabelProxy {
    /// Starts a proxy in front of `upstream`, with its log in `directory`.
    pub async fn start(upstream: SocketAddr, directory: &Path) -> Result<Self, PlaneError> {
        let program = Versions::Tested.locate(Program::PromLabelProxy)?;
        let address = free_address();
        let spec = ProcessSpec::new("prom-label-proxy", program, directory.join("prom-label-proxy.log"))
            .args(["--label=namespace", "--query-param=namespace"])
            .args([
                format!("--upstream=http://{upstream}"),
                format!("--insecure-listen-address={address}"),
            ]);
        let url = format!("http://{address}");
        let probe = Probe {
            request: client(None).get(format!("{url}/healthz")),
            contains: "ok".to_owned(),
        };
        let component = Component::spawn(spec, probe)?;
        component.wait_ready().await?;
        Ok(Self {
            url,
            _component: component,
        })
    }
}
