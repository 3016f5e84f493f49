//! A local image registry for the nodes, under the placeholder name that `docs/guide/install.md` uses.
//!
//! It stores images in memory and requires no authentication.

use std::fs;
use std::path::{Path, PathBuf};

use super::{NodeError, run};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::process::ProcessSpec;

/// The registry's host name.
const NAME: &str = "registry.example.com";

/// The registry's address. Clients without TLS expect port 80, which is free in this network namespace.
const ADDRESS: &str = "127.0.0.1:80";

/// The hosts file, which is overridden only inside the mount namespace of [`crate::isolation`].
const HOSTS: &str = "/etc/hosts";
/// The registry configuration of buildah and skopeo, also overridden only inside the mount namespace.
const REGISTRIES: &str = "/etc/containers/registries.conf";

/// A running registry.
#[derive(Debug)]
pub(super) struct Registry {
    _component: Component,
}

impl Registry {
    pub(super) async fn start(program: PathBuf, directory: &Path) -> Result<Self, NodeError> {
        let directory = directory.join("registry");
        fs::create_dir_all(&directory)?;
        configure_containerd(&directory)?;
        configure_buildah(&directory).await?;
        let spec = ProcessSpec::new("registry", program, directory.join("registry.log")).arg("-port=80");
        let probe = Probe {
            request: client(None).get(format!("http://{ADDRESS}/v2/")),
            contains: String::new(),
        };
        let component = Component::spawn(spec, probe)?;
        component.wait_ready().await?;
        Ok(Self { _component: component })
    }

    /// Returns the directory to use as containerd's `config_path`.
    pub(super) fn hosts_directory(directory: &Path) -> PathBuf {
        directory.join("registry/hosts")
    }
}

/// Writes containerd's configuration for the registry (see containerd's docs/hosts.md).
fn configure_containerd(directory: &Path) -> Result<(), NodeError> {
    let hosts = directory.join("hosts").join(NAME);
    fs::create_dir_all(&hosts)?;
    let server =
        format!("server = \"http://{ADDRESS}\"\n[host.\"http://{ADDRESS}\"]\ncapabilities = [\"pull\", \"resolve\"]\n");
    Ok(fs::write(hosts.join("hosts.toml"), server)?)
}

/// Marks the registry as plain HTTP for buildah, and adds its name to the hosts file. A different `location` in
/// containers-registries.conf(5) would not work, because it applies only to pulls.
async fn configure_buildah(directory: &Path) -> Result<(), NodeError> {
    let registries = format!("[[registry]]\nlocation = \"{NAME}\"\ninsecure = true\n");
    fs::write(directory.join("registries.conf"), registries)?;
    run(
        "mount",
        &[
            "--bind",
            &directory.join("registries.conf").display().to_string(),
            REGISTRIES,
        ],
    )
    .await?;
    let hosts = directory.join("etc-hosts");
    let known = fs::read_to_string(HOSTS)?;
    fs::write(&hosts, format!("127.0.0.1 {NAME}\n{known}"))?;
    run("mount", &["--bind", &hosts.display().to_string(), HOSTS]).await?;
    Ok(())
}
