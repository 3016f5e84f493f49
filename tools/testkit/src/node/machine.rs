//! One real node: a containerd and a kubelet.
//!
//! Each node keeps everything under its own directory and cgroup, because two nodes share the machine.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use super::images::{Archive, PAUSE, import};
use super::network::{NodeConfig, PLUGINS};
use super::{NodeError, run};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::isolation::{cgroup_directories, create_cgroups, enable_controllers};
use crate::plane::ControlPlane;
use crate::process::{Process, ProcessError, ProcessSpec};
use crate::wait::DEADLINE;

pub(super) const KUBELET_PORT: u16 = 10_250;
const HEALTH_PORT: u16 = 10_248;

/// The address of the DNS Service, as set in its manifest.
const CLUSTER_DNS: &str = "10.96.0.10";

/// The number of 64 KiB blocks to write, which exceeds the memory limit of every test container.
const FILL: u32 = 16_384;

/// A node of the cluster.
#[derive(Debug)]
pub struct Machine {
    /// The name of the Node object.
    pub name: &'static str,
    /// The node's kubelet. After a restart it fetches everything again, including its pods' tokens.
    pub kubelet: Component,
    pub(super) address: String,
    cgroup: String,
    _containerd: Process,
}

impl Machine {
    /// Starts containerd, imports the images, and then starts the kubelet.
    pub(super) async fn start(
        node: NodeConfig,
        kubelet: &Path,
        plane: &ControlPlane,
        cgroup: &str,
        archives: &[Archive],
    ) -> Result<Self, NodeError> {
        let containerd = spawn_containerd(&node)?;
        wait_for_containerd(&containerd, &node).await?;
        let socket = socket(&node).display().to_string();
        for archive in archives {
            import(&socket, archive).await?;
        }
        enable_controllers(cgroup)?;
        let cgroup = format!("{cgroup}/{}", node.name);
        create_cgroups(&cgroup)?;
        let kubelet = spawn_kubelet(&node, kubelet, plane, &cgroup)?;
        kubelet.wait_ready().await?;
        Ok(Self {
            name: node.name,
            address: node.address.to_string(),
            kubelet,
            cgroup,
            _containerd: containerd,
        })
    }

    /// Fills a container's memory cgroup from outside, and returns once the kernel has OOM-killed the container.
    ///
    /// Pages of a tmpfs file are charged to the writer's cgroup, but belong to no process that the kernel could kill.
    /// The writer itself is small, so it is killed after the container's process.
    pub async fn exhaust_memory(&self, container_id: &str) -> Result<(), NodeError> {
        let processes = self.memory_cgroup(container_id)?.join("cgroup.procs");
        let file = Path::new("/run").join(container_id);
        let (processes, file_name) = (processes.display(), file.display());
        let write = format!("(echo 0 >{processes}; exec dd if=/dev/zero of={file_name} bs=64k count={FILL}) || true");
        let written = run("/bin/sh", &["-c", &write]).await;
        fs::remove_file(file)?;
        written.map(drop)
    }

    /// Sends SIGKILL to all processes of a container.
    pub fn kill_container(&self, container_id: &str) -> Result<(), NodeError> {
        let processes = fs::read_to_string(self.memory_cgroup(container_id)?.join("cgroup.procs"))?;
        let pids = processes.lines().filter_map(|line| Pid::from_raw(line.parse().ok()?));
        for pid in pids {
            // Ignore the error, because the process may have exited already.
            let _ = kill_process(pid, Signal::KILL);
        }
        Ok(())
    }

    /// Finds the memory cgroup whose last path component is the container's ID.
    fn memory_cgroup(&self, container_id: &str) -> io::Result<PathBuf> {
        let mut left: Vec<PathBuf> = cgroup_directories(&self.cgroup)?
            .into_iter()
            .filter(|directory| directory.join("memory.stat").exists())
            .collect();
        while let Some(directory) = left.pop() {
            if directory.file_name().is_some_and(|name| name == container_id) {
                return Ok(directory);
            }
            for entry in fs::read_dir(&directory)? {
                let path = entry?.path();
                if path.is_dir() {
                    left.push(path);
                }
            }
        }
        Err(io::Error::other(format!(
            "no memory cgroup of container {container_id}"
        )))
    }
}

fn socket(node: &NodeConfig) -> PathBuf {
    node.directory.join("containerd.sock")
}

fn spawn_containerd(node: &NodeConfig) -> Result<Process, NodeError> {
    let below = |name: &str| node.directory.join(name).display().to_string();
    let (socket, plugins) = (socket(node).display().to_string(), node.plugin_configuration());
    // `restrict_oom_score_adj` is needed because lowering a score requires CAP_SYS_RESOURCE, and runc then fails
    // silently.
    let configuration = format!(
        r#"version = 2
root = "{root}"
state = "{state}"
[grpc]
address = "{socket}"
[plugins."io.containerd.internal.v1.opt"]
path = "{opt}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{PLUGINS}"
conf_dir = "{plugins}"
[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "{registries}"
"#,
        root = below("containerd"),
        state = below("containerd-state"),
        opt = below("opt"),
        plugins = plugins.display(),
        registries = node.registries.display(),
    );
    let file = node.directory.join("containerd.toml");
    fs::write(&file, configuration)?;
    let spec = ProcessSpec::new("containerd", "containerd", node.directory.join("containerd.log"))
        .args(["--config".to_owned(), file.display().to_string()]);
    Ok(Process::spawn(&spec)?)
}

async fn wait_for_containerd(containerd: &Process, node: &NodeConfig) -> Result<(), ProcessError> {
    let socket = socket(node).display().to_string();
    let answers = || async {
        let version = run("ctr", &["--address", &socket, "version"]).await;
        version.map(drop).map_err(|error| error.to_string())
    };
    containerd.wait_ready(DEADLINE, answers).await
}

fn spawn_kubelet(
    node: &NodeConfig,
    program: &Path,
    plane: &ControlPlane,
    cgroup: &str,
) -> Result<Component, NodeError> {
    let below = |name: &str| node.directory.join(name);
    // Pods that use the node's DNS get no name server.
    fs::write(below("resolv.conf"), "search .\n")?;
    fs::write(below("kubelet.json"), kubelet_configuration(node, cgroup).to_string())?;
    let spec = ProcessSpec::new("kubelet", program, below("kubelet.log")).args([
        format!("--config={}", below("kubelet.json").display()),
        format!("--kubeconfig={}", plane.kubelet_kubeconfig_path().display()),
        format!("--root-dir={}", below("kubelet").display()),
        format!("--cert-dir={}", below("kubelet-pki").display()),
        // cAdvisor ignores `containerRuntimeEndpoint`, and needs this flag to find container names.
        format!("--containerd={}", socket(node).display()),
        format!("--hostname-override={}", node.name),
        format!("--node-ip={}", node.address),
    ]);
    let probe = Probe {
        request: client(None).get(format!("http://{}:{HEALTH_PORT}/healthz", node.address)),
        contains: "ok".to_owned(),
    };
    Ok(Component::spawn(spec, probe)?)
}

/// Returns the kubelet's configuration. It allows anonymous access, because the node is a throwaway in its own network.
fn kubelet_configuration(node: &NodeConfig, cgroup: &str) -> serde_json::Value {
    let below = |name: &str| node.directory.join(name);
    json!({
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": node.address,
        "port": KUBELET_PORT,
        "healthzBindAddress": node.address,
        "healthzPort": HEALTH_PORT,
        "authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}},
        "authorization": {"mode": "AlwaysAllow"},
        "containerRuntimeEndpoint": format!("unix://{}", socket(node).display()),
        "cgroupDriver": "cgroupfs",
        "cgroupRoot": format!("/{cgroup}"),
        "failCgroupV1": false,
        "failSwapOn": false,
        // Fail instead of changing a sysctl of the machine that the isolation does not cover.
        "protectKernelDefaults": true,
        // The node shares the machine, so it enforces no allocatable limits and practically never evicts.
        "enforceNodeAllocatable": [],
        "evictionHard": {"memory.available": "1Mi", "nodefs.available": "1Mi", "imagefs.available": "1Mi"},
        "imageGCHighThresholdPercent": 100,
        "oomScoreAdj": 0,
        "clusterDNS": [CLUSTER_DNS],
        "clusterDomain": "cluster.local",
        "resolvConf": below("resolv.conf"),
        "podLogsDir": below("pods"),
        "volumePluginDir": below("volume-plugins"),
        // Propagate changed ConfigMaps and tokens to pods faster than the default of one minute.
        "syncFrequency": "5s",
    })
}
