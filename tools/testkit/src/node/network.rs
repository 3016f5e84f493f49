//! Sets up pod and Service networking in the network namespace of [`crate::isolation`].
//!
//! The node addresses are on a bridge, because a kubelet rejects loopback and not every kernel has dummy devices. Pods
//! are attached point-to-point, so every packet is routed. Replies between pods on one node therefore pass through
//! kube-proxy's rules, which on a bridge would require `br_netfilter`.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde_json::json;

use super::registry::Registry;
use super::{NODES, NodeError, run};
use crate::certificates::NODE_ADDRESS;
use crate::component::{Component, Probe};
use crate::http::client;
use crate::process::{ProcessError, ProcessSpec};

const BRIDGE: &str = "knode";
const SECOND_ADDRESS: &str = "10.250.0.2";
const PODS: &str = "10.244.0.0/16";
const PROXY_HEALTH: &str = "127.0.0.1:10256";

/// The directory of Debian's containernetworking-plugins.
pub(super) const PLUGINS: &str = "/usr/lib/cni";

/// One node's addresses and directories.
#[derive(Debug)]
pub(super) struct NodeConfig {
    pub(super) name: &'static str,
    pub(super) address: &'static str,
    /// The directory for all of the node's files.
    pub(super) directory: PathBuf,
    /// The directory of containerd's registry configuration.
    pub(super) registries: PathBuf,
    /// The node's pod subnet.
    subnet: &'static str,
}

/// Creates the bridge, and a configuration for each node under `directory`.
pub(super) async fn set_up(directory: &Path) -> Result<[NodeConfig; 2], NodeError> {
    run("ip", &["link", "add", BRIDGE, "type", "bridge"]).await?;
    for address in [NODE_ADDRESS, SECOND_ADDRESS] {
        run("ip", &["address", "add", &format!("{address}/24"), "dev", BRIDGE]).await?;
    }
    run("ip", &["link", "set", BRIDGE, "up"]).await?;
    // Service addresses need a route, because the kernel rewrites them only after the route lookup.
    run("ip", &["route", "add", "default", "dev", BRIDGE]).await?;
    let node = |name, address, subnet| NodeConfig {
        name,
        address,
        subnet,
        directory: directory.join(name),
        registries: Registry::hosts_directory(directory),
    };
    let nodes = [
        node(NODES[0], NODE_ADDRESS, "10.244.0.0/24"),
        node(NODES[1], SECOND_ADDRESS, "10.244.1.0/24"),
    ];
    for node in &nodes {
        fs::create_dir_all(&node.directory)?;
        node.configure_plugins()?;
    }
    Ok(nodes)
}

impl NodeConfig {
    pub(super) fn plugin_configuration(&self) -> PathBuf {
        self.directory.join("cni")
    }

    fn configure_plugins(&self) -> io::Result<()> {
        let configuration = json!({
            "cniVersion": "0.4.0",
            "name": self.name,
            "plugins": [{
                "type": "ptp",
                "ipam": {
                    "type": "host-local",
                    "ranges": [[{"subnet": self.subnet}]],
                    "routes": [{"dst": "0.0.0.0/0"}],
                    "dataDir": self.directory.join("addresses"),
                },
            }],
        });
        fs::create_dir_all(self.plugin_configuration())?;
        fs::write(
            self.plugin_configuration().join("pods.conflist"),
            configuration.to_string(),
        )
    }
}

/// Starts a single kube-proxy for both nodes, because they share one packet filter.
pub(super) fn proxy(program: PathBuf, kubeconfig: &Path, directory: &Path) -> Result<Component, NodeError> {
    let configuration = json!({
        "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
        "kind": "KubeProxyConfiguration",
        "mode": "iptables",
        "clientConnection": {"kubeconfig": kubeconfig},
        "hostnameOverride": NODES[0],
        "clusterCIDR": PODS,
        "healthzBindAddress": PROXY_HEALTH,
        "metricsBindAddress": "127.0.0.1:10249",
        // Do not resize the conntrack table, because the whole machine shares it.
        "conntrack": {"maxPerCore": 0},
    });
    let file = directory.join("kube-proxy.json");
    fs::write(&file, configuration.to_string())?;
    let spec = ProcessSpec::new("kube-proxy", program, directory.join("kube-proxy.log"))
        .arg(format!("--config={}", file.display()));
    let probe = Probe {
        request: client(None).get(format!("http://{PROXY_HEALTH}/livez")),
        contains: "lastUpdated".to_owned(),
    };
    Component::spawn(spec, probe).map_err(|error: ProcessError| error.into())
}
