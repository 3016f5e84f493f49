//! Runs one pod, from its assignment to this node until its process has exited and its object is deleted.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::Api;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::pod_command::{Place, PodCommand};
use super::probe::{run_probe, wait_until_dead};
use super::status::{Container, Object, Status};
use super::{Order, Shared};
use crate::environment::clean_command;
use crate::process::{Process, ProcessSpec, Signal};
use crate::recorder::{Callee, RecordedPort};

/// The retry interval while a container cannot be started.
const TICK: Duration = Duration::from_millis(100);
/// The first non-zero crash back-off. A real kubelet backs off from 10 s, doubling up to 5 minutes; this one uses a
/// fiftieth of that. In both, the first restart is immediate.
const FIRST_BACK_OFF: Duration = Duration::from_millis(200);
const LAST_BACK_OFF: Duration = Duration::from_secs(6);

/// The reason why a pod's process stopped.
enum Stopped {
    Exited(i32),
    Ordered(Order),
}

/// The task that runs one pod.
pub(super) struct PodWorker {
    shared: Arc<Shared>,
    pod: Pod,
    address: Ipv4Addr,
    host: Option<String>,
    object: Object,
    orders: watch::Receiver<Order>,
    statuses: watch::Sender<Option<Status>>,
    status: Status,
    volumes: BTreeMap<String, PathBuf>,
}

impl PodWorker {
    pub(super) fn new(shared: Arc<Shared>, pod: Pod, orders: watch::Receiver<Order>) -> Self {
        let (name, namespace) = (text(pod.metadata.name.as_ref()), text(pod.metadata.namespace.as_ref()));
        let uid = text(pod.metadata.uid.as_ref());
        let object = Object {
            pods: Api::namespaced(shared.client.clone(), &namespace),
            name: name.clone(),
            uid,
        };
        let address = shared.address_of(&pod);
        let (statuses, updates) = watch::channel(None);
        tokio::spawn(object.clone().publish_statuses(updates, shared.reachable.subscribe()));
        let status = first_status(&pod, address);
        let host = host(&pod, &name, &namespace);
        Self {
            shared,
            pod,
            address,
            host,
            object,
            orders,
            statuses,
            status,
            volumes: BTreeMap::new(),
        }
    }

    /// Runs the pod until it is deleted or killed, and then cleans up.
    pub(super) async fn run(mut self) {
        let order = match self.prepare().await {
            Err(order) => order,
            Ok((pod_command, ports)) => self.run_with_restarts(&pod_command, &ports).await,
        };
        // A newer pod with the same name may already own the host record.
        let is_own_record = |host: &&String| self.shared.hosts.get(host) == Some(self.address.into());
        if let Some(host) = self.host.as_ref().filter(is_own_record) {
            self.shared.hosts.remove(host);
        }
        if order == Order::Delete {
            self.object.remove(self.shared.reachable.subscribe()).await;
        }
    }

    /// Sets up the volumes, host record and recorded ports. Returns `Err` if the pod is deleted or killed first.
    async fn prepare(&mut self) -> Result<(PodCommand, Vec<RecordedPort>), Order> {
        let mut orders = self.orders.clone();
        let prepared = async {
            self.volumes = loop {
                match self.claims().await {
                    Ok(volumes) => break volumes,
                    Err(missing) => self.wait_for("ContainerCreating", &missing).await,
                }
            };
            if let Some(host) = &self.host {
                // Ignore the error: an unwritable directory also fails the next write, which is reported.
                let _ = self.shared.hosts.set(host, self.address.into());
            }
            let place = Place {
                address: self.address,
                hosts: self.shared.hosts.directory(),
                volumes: self.volumes.clone(),
            };
            let pod_command = match PodCommand::new(&self.pod, &place) {
                Ok(pod_command) => pod_command,
                Err(error) => loop {
                    self.wait_for("RunContainerError", &error.to_string()).await;
                },
            };
            let ports = loop {
                match self.ports(&pod_command) {
                    Ok(ports) => break ports,
                    Err(error) => self.wait_for("RunContainerError", &error.to_string()).await,
                }
            };
            (pod_command, ports)
        };
        tokio::select! {
            order = stop_order(&mut orders) => Err(order),
            prepared = prepared => Ok(prepared),
        }
    }

    async fn wait_for(&mut self, reason: &str, message: &str) {
        let (reason, message) = (reason.to_owned(), message.to_owned());
        self.status.now = Container::Waiting { reason, message };
        self.publish();
        sleep(TICK).await;
    }

    /// Returns a directory for each volume: the bound claim's directory, or a per-pod one for an `emptyDir`.
    async fn claims(&self) -> Result<BTreeMap<String, PathBuf>, String> {
        let namespace = text(self.pod.metadata.namespace.as_ref());
        let claims: Api<PersistentVolumeClaim> = Api::namespaced(self.shared.client.clone(), &namespace);
        let mut volumes = BTreeMap::new();
        let wanted = self.pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        for volume in wanted {
            let directory = if let Some(source) = &volume.persistent_volume_claim {
                let claim = claims
                    .get(&source.claim_name)
                    .await
                    .map_err(|error| error.to_string())?;
                let phase = claim.status.and_then(|status| status.phase);
                if phase.as_deref() != Some("Bound") {
                    return Err(format!("claim {} is not bound", source.claim_name));
                }
                self.shared.claim_directory(&text(claim.metadata.uid.as_ref()))
            } else if volume.empty_dir.is_some() {
                self.shared.root.join("pods").join(&self.object.uid).join(&volume.name)
            } else {
                continue;
            };
            fs::create_dir_all(&directory).map_err(|error| error.to_string())?;
            volumes.insert(volume.name.clone(), directory);
        }
        Ok(volumes)
    }

    fn ports(&self, pod_command: &PodCommand) -> io::Result<Vec<RecordedPort>> {
        let callee = Callee {
            namespace: text(self.pod.metadata.namespace.as_ref()),
            pod: self.object.name.clone(),
            uid: self.object.uid.clone(),
        };
        let port = |(outer, inner): &(u16, u16)| {
            let (outer, inner) = ((self.address, *outer).into(), (self.address, *inner).into());
            RecordedPort::closed(outer, inner, callee.clone(), self.shared.log.clone())
        };
        pod_command.recorded.iter().map(port).collect()
    }

    /// Runs the process and restarts it after each exit, until the pod is deleted or killed.
    async fn run_with_restarts(&mut self, pod_command: &PodCommand, ports: &[RecordedPort]) -> Order {
        self.status.name.clone_from(&pod_command.container);
        self.status.image.clone_from(&pod_command.image);
        let mut back_off = None;
        loop {
            let since = Timestamp::now();
            let stopped = match self.start(pod_command) {
                Ok(process) => {
                    ports.iter().for_each(RecordedPort::open);
                    let stopped = self.watch(pod_command, &process, since).await;
                    let stopped = match stopped {
                        Stopped::Ordered(Order::Delete) => {
                            self.stop(pod_command, &process).await;
                            Stopped::Ordered(Order::Delete)
                        }
                        other => other,
                    };
                    process.kill();
                    self.shared.ended(&self.object.uid);
                    ports.iter().for_each(RecordedPort::close);
                    stopped
                }
                Err(code) => Stopped::Exited(code),
            };
            let code = match stopped {
                Stopped::Ordered(order) => return order,
                Stopped::Exited(code) => code,
            };
            self.exited(code, since, pod_command.restarts);
            if !pod_command.restarts {
                return stop_order(&mut self.orders).await;
            }
            let pause = back_off.map_or(Duration::ZERO, |last: Duration| {
                (last * 2).clamp(FIRST_BACK_OFF, LAST_BACK_OFF)
            });
            back_off = Some(pause);
            if let Ok(order) = timeout(pause, stop_order(&mut self.orders)).await {
                return order;
            }
            self.status.restarts += 1;
        }
    }

    /// Starts the pod's process. Returns exit code 127 if it cannot be spawned.
    fn start(&mut self, pod_command: &PodCommand) -> Result<Arc<Process>, i32> {
        let directory = self.shared.root.join("logs");
        // Ignore the error, because the spawn below fails if it cannot open its log.
        let _ = fs::create_dir_all(&directory);
        let log = directory.join(format!("{}.{}.log", self.object.name, self.object.uid));
        let mut spec = ProcessSpec::new(&self.object.name, &pod_command.program, log).args(&pod_command.arguments);
        for (name, value) in &pod_command.environment {
            spec = spec.env(name, value);
        }
        let process = Arc::new(Process::spawn(&spec).map_err(|_| 127)?);
        self.status.id = format!("testkit://{}-{}", self.object.uid, self.status.restarts);
        self.shared.started(&self.object.uid, &process);
        Ok(process)
    }

    /// Publishes the pod's readiness until the process exits, fails its liveness probe, or is ordered to stop.
    async fn watch(&mut self, pod_command: &PodCommand, process: &Process, since: Timestamp) -> Stopped {
        self.status.now = Container::Running { since };
        self.status.phase = "Running";
        let (ready, mut readiness) = watch::channel(pod_command.readiness.is_none());
        self.set_ready(pod_command.readiness.is_none());
        let is_first = self.status.restarts == 0;
        let probing = async {
            match pod_command.readiness.clone() {
                Some(probe) => run_probe(probe, is_first, self.address, ready).await,
                None => std::future::pending().await,
            }
        };
        let dead = wait_until_dead(pod_command.liveness.clone(), is_first, self.address);
        tokio::pin!(probing, dead);
        let mut orders = self.orders.clone();
        loop {
            tokio::select! {
                biased;
                order = stop_order(&mut orders) => return Stopped::Ordered(order),
                code = exit(process) => return Stopped::Exited(code),
                Ok(()) = readiness.changed() => {
                    let is_ready = *readiness.borrow_and_update();
                    // `self.set_ready` cannot be called here, because the probe borrows `self.address`.
                    change_ready(&mut self.status, is_ready);
                    publish(&self.statuses, &self.status);
                }
                // The caller sends SIGKILL.
                () = &mut dead => return Stopped::Exited(137),
                () = &mut probing => {}
            }
        }
    }

    /// Runs the preStop hook, sends SIGTERM, and waits for the exit until the grace period ends. The caller sends
    /// SIGKILL.
    async fn stop(&self, pod_command: &PodCommand, process: &Process) {
        let grace = self.shared.grace_of(&self.object.uid).unwrap_or(30);
        let end = Instant::now() + Duration::from_secs(grace);
        if let Some((program, arguments)) = pod_command.pre_stop.as_ref().and_then(|command| command.split_first()) {
            let mut hook = clean_command(program, &self.shared.root);
            hook.args(arguments).envs(&pod_command.environment).kill_on_drop(true);
            // A failed hook does not prevent the deletion.
            let _ = timeout(end - Instant::now(), hook.output()).await;
        }
        let _ = process.signal(Signal::TERM);
        // As in the real kubelet (kuberuntime), the process gets at least two seconds, however long the hook took.
        let left = end
            .saturating_duration_since(Instant::now())
            .max(Duration::from_secs(2));
        let mut orders = self.orders.clone();
        let vanished = async {
            orders
                .wait_for(|order| *order != Order::Delete && *order != Order::Run)
                .await
                .is_ok()
        };
        tokio::select! {
            _ = process.wait_exit(left) => {}
            _ = vanished => {}
        }
    }

    fn exited(&mut self, code: i32, since: Timestamp, restarts: bool) {
        let ended = Container::Terminated {
            code,
            since,
            at: Timestamp::now(),
            id: self.status.id.clone(),
        };
        self.status.before = Some(ended.clone());
        self.status.now = ended;
        if !restarts {
            self.status.phase = if code == 0 { "Succeeded" } else { "Failed" };
        }
        self.set_ready(false);
    }

    fn set_ready(&mut self, is_ready: bool) {
        change_ready(&mut self.status, is_ready);
        self.publish();
    }

    fn publish(&self) {
        publish(&self.statuses, &self.status);
    }
}

/// Passes on a status only if it has changed, because a write after each probe would load the API server.
fn publish(statuses: &watch::Sender<Option<Status>>, status: &Status) {
    statuses.send_if_modified(|last| last.replace(status.clone()).as_ref() != Some(status));
}

fn change_ready(status: &mut Status, is_ready: bool) {
    if status.is_ready != is_ready {
        (status.is_ready, status.ready_changed) = (is_ready, Timestamp::now());
    }
}

/// Waits for an order to delete or kill the pod, and returns it.
async fn stop_order(orders: &mut watch::Receiver<Order>) -> Order {
    match orders.wait_for(|order| *order != Order::Run).await {
        Ok(order) => *order,
        // The kubelet is gone.
        Err(_) => Order::Kill,
    }
}

async fn exit(process: &Process) -> i32 {
    loop {
        if let Some(status) = process.wait_exit(Duration::from_mins(1)).await {
            return status.code().unwrap_or(-1);
        }
    }
}

/// Returns a pod's initial status. A container that ran before, such as before a node loss, counts as one restart.
fn first_status(pod: &Pod, address: Ipv4Addr) -> Status {
    let known = pod
        .status
        .as_ref()
        .and_then(|status| status.container_statuses.as_ref()?.first());
    let ran_before = known.is_some_and(|known| known.container_id.as_ref().is_some_and(|id| !id.is_empty()));
    let now = Timestamp::now();
    let waiting = ("ContainerCreating".to_owned(), String::new());
    Status {
        phase: "Pending",
        address,
        started: pod
            .status
            .as_ref()
            .and_then(|status| status.start_time.as_ref())
            .map_or(now, |time| time.0),
        is_ready: false,
        ready_changed: now,
        name: pod
            .spec
            .iter()
            .flat_map(|spec| &spec.containers)
            .map(|container| container.name.clone())
            .next()
            .unwrap_or_default(),
        image: String::new(),
        restarts: known.filter(|_| ran_before).map_or(0, |known| known.restart_count + 1),
        id: String::new(),
        now: Container::Waiting {
            reason: waiting.0,
            message: waiting.1,
        },
        before: None,
    }
}

/// Returns the DNS name that a headless Service gives the pod.
fn host(pod: &Pod, name: &str, namespace: &str) -> Option<String> {
    let spec = pod.spec.as_ref()?;
    let host = spec.hostname.as_deref().unwrap_or(name);
    let domain = spec.subdomain.as_ref()?;
    Some(format!("{host}.{domain}.{namespace}.svc.cluster.local"))
}

fn text(value: Option<&String>) -> String {
    value.cloned().unwrap_or_default()
}
