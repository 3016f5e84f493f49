//! A simulated workload controller. It makes each target's status and pods follow `spec.replicas`, with a lag in some
//! cases, and it simulates manual scaling in others.

mod pod_set;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, Patch, PatchParams, WatchEvent, WatchParams};
use kube::core::DynamicObject;
use serde_json::json;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::suites::side_by_side::case::{Case, Kind};
use crate::suites::side_by_side::hpa_cluster::{HpaCluster, patch_status, pod_name, set_ready};
use crate::suites::side_by_side::pods::Pods;

use pod_set::PodSet;

/// The delay before a failed watch is retried.
const RESTART: Duration = Duration::from_millis(100);

/// The time without a replica change after which pods advance or fail at random.
const IDLE_PERIOD: Duration = Duration::from_millis(700);

/// A recorded state of the pods of one case.
#[derive(Debug, Clone)]
pub(crate) struct Known {
    /// The time at which the request that caused this state was sent.
    pub(crate) sent: Timestamp,
    /// The time of the response.
    pub(crate) answered: Timestamp,
    pub(crate) pods: Pods,
}

/// The pod history of every case, by case name.
pub(crate) type Ledger = Arc<Mutex<BTreeMap<String, Vec<Known>>>>;

/// A handle that appends to the pod history of one case.
#[derive(Clone)]
struct PodLog {
    ledger: Ledger,
    case: String,
}

impl PodLog {
    /// Records the initial state.
    fn begin(&self, pods: Pods) {
        let (sent, answered) = (Timestamp::UNIX_EPOCH, Timestamp::UNIX_EPOCH);
        self.push(Known { sent, answered, pods });
    }

    /// Records the state that results from a request sent at `sent`.
    fn add(&self, sent: Timestamp, pods: Pods) {
        let answered = Timestamp::now();
        self.push(Known { sent, answered, pods });
    }

    fn push(&self, known: Known) {
        let mut ledger = self.ledger.lock().unwrap_or_else(PoisonError::into_inner);
        ledger.entry(self.case.clone()).or_default().push(known);
    }
}

/// The tasks that maintain the status and pods of all targets. Dropping it stops them.
pub(crate) struct TargetController {
    ledger: Ledger,
    _tasks: JoinSet<()>,
}

impl TargetController {
    pub(crate) fn start(cluster: &HpaCluster, cases: &[Case]) -> Self {
        let mut tasks = JoinSet::new();
        let ledger = Ledger::default();
        let mut followers = BTreeMap::new();
        for case in cases {
            let (sender, sizes) = unbounded_channel();
            followers.insert(case.name.clone(), sender);
            let follower = Follower {
                workloads: cluster.workloads(),
                pods: cluster.api(),
                pod_log: PodLog {
                    ledger: Arc::clone(&ledger),
                    case: case.name.clone(),
                },
                case: case.clone(),
            };
            tasks.spawn(follower.follow(sizes));
            if let Some(pause) = case.manual_scaling {
                tasks.spawn(scale_manually(cluster.workloads(), case.clone(), pause));
            }
        }
        tasks.spawn(watch(cluster.workloads(), followers));
        Self { ledger, _tasks: tasks }
    }

    /// Returns the pod history of every case.
    pub(crate) fn known(&self) -> BTreeMap<String, Vec<Known>> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// Sends every change of a target's `spec.replicas` to the target's follower.
async fn watch(workloads: Api<DynamicObject>, followers: BTreeMap<String, UnboundedSender<(Instant, u32)>>) {
    let mut seen = BTreeMap::new();
    loop {
        let Ok(events) = workloads.watch(&WatchParams::default(), "0").await else {
            sleep(RESTART).await;
            continue;
        };
        let mut events = events.boxed();
        while let Ok(Some(event)) = events.try_next().await {
            let (WatchEvent::Added(workload) | WatchEvent::Modified(workload)) = event else {
                continue;
            };
            let name = workload.metadata.name.unwrap_or_default();
            let size = workload.data["spec"]["replicas"].as_u64().unwrap_or(0);
            let size = u32::try_from(size).unwrap_or(u32::MAX);
            if seen.insert(name.clone(), size) != Some(size)
                && let Some(follower) = followers.get(&name)
            {
                // The send fails only when the experiment has ended.
                let _ = follower.send((Instant::now(), size));
            }
        }
    }
}

struct Follower {
    workloads: Api<DynamicObject>,
    pods: Api<Pod>,
    pod_log: PodLog,
    case: Case,
}

impl Follower {
    /// Applies each replica count to the target's status and pods, after the case's lag.
    async fn follow(self, sizes: UnboundedReceiver<(Instant, u32)>) {
        match self.case.kind {
            Kind::Pods => self.follow_with_each(sizes).await,
            Kind::Value | Kind::AverageValue => self.follow_with_ready(sizes).await,
        }
    }

    /// Follows a case in which at most the number of Ready pods matters.
    async fn follow_with_ready(self, mut sizes: UnboundedReceiver<(Instant, u32)>) {
        let mut ready = self.case.start;
        self.pod_log.begin(Pods::ready(ready));
        while let Some(size) = sizes.recv().await {
            let size = self.update_status(size).await;
            if self.case.kind == Kind::Value {
                self.make_ready(&mut ready, size.min(self.case.max)).await;
            }
        }
    }

    /// Follows a case in which the state of each pod matters.
    async fn follow_with_each(self, mut sizes: UnboundedReceiver<(Instant, u32)>) {
        let mut pod_set = PodSet::new(self.pods.clone(), self.pod_log.clone(), self.case.clone());
        loop {
            match timeout(IDLE_PERIOD, sizes.recv()).await {
                Ok(Some(size)) => {
                    let size = self.update_status(size).await;
                    pod_set.follow(size).await;
                }
                Ok(None) => return,
                Err(_) => pod_set.advance().await,
            }
        }
    }

    async fn update_status(&self, (since, size): (Instant, u32)) -> u32 {
        sleep_until(since + self.case.lag).await;
        patch_status(&self.workloads, &self.case.name, json!({"status": {"replicas": size}})).await;
        size
    }

    async fn make_ready(&self, ready: &mut u32, wanted: u32) {
        while *ready != wanted {
            let grows = *ready < wanted;
            let index = if grows { *ready } else { *ready - 1 };
            let sent = Timestamp::now();
            set_ready(&self.pods, &pod_name(&self.case.name, index), grows).await;
            *ready = if grows { *ready + 1 } else { *ready - 1 };
            self.pod_log.add(sent, Pods::ready(*ready));
        }
    }
}

/// Simulates manual scaling at intervals: mostly within the bounds, sometimes above them, and sometimes to zero.
async fn scale_manually(workloads: Api<DynamicObject>, mut case: Case, pause: Duration) {
    let mut zero = false;
    loop {
        sleep(pause).await;
        let size = match case.random.between(0, 9) {
            0 if !zero => 0,
            1 => case.max + 3,
            _ => u32::try_from(case.random.between(case.min.into(), case.max.into())).unwrap_or(case.max),
        };
        zero = size == 0;
        let patch = Patch::Merge(json!({"spec": {"replicas": size}}));
        let patched = workloads.patch_scale(&case.name, &PatchParams::default(), &patch).await;
        patched.unwrap();
    }
}
