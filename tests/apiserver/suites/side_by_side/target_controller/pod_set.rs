//! The pods of a `Pods` case. They follow the replica count, and occasionally one changes state at random.
//!
//! A finalizer keeps a deleted pod visible as terminating.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, Patch, PatchParams};
use serde_json::json;

use super::PodLog;
use crate::suites::side_by_side::case::Case;
use crate::suites::side_by_side::hpa_cluster::{create_pod, patch_status, pod_name};
use crate::suites::side_by_side::pods::{PodState, Pods};
use crate::suites::side_by_side::random::Random;

pub(super) struct PodSet {
    api: Api<Pod>,
    pod_log: PodLog,
    case: Case,
    random: Random,
    wanted: usize,
    states: Vec<PodState>,
}

impl PodSet {
    /// Starts from the pods that `hpa_cluster` created.
    pub(super) fn new(api: Api<Pod>, pod_log: PodLog, case: Case) -> Self {
        let mut random = case.random.clone();
        let states: Vec<PodState> = (0..case.max).map(|index| case.first_state(index)).collect();
        pod_log.begin(Pods::each(&states));
        Self {
            api,
            pod_log,
            random: random.fork(),
            wanted: usize::try_from(case.start).expect("a small count"),
            states,
            case,
        }
    }

    /// Starts or ends pods until `size` of them are active.
    pub(super) async fn follow(&mut self, size: u32) {
        self.wanted = usize::try_from(size).expect("a small count").min(self.states.len());
        for index in 0..self.states.len() {
            let (wanted, over) = (index < self.wanted, self.states[index].is_over());
            if wanted && over {
                let slow = self.case.pod_behavior.slow_start;
                let begins = if slow { PodState::Pending } else { PodState::Running };
                self.set(index, begins).await;
            } else if !wanted && !over {
                self.set(index, self.case.pod_behavior.ending).await;
            }
        }
    }

    /// Usually starts the desired pods that are not running. If all are running, may change the state of one.
    pub(super) async fn advance(&mut self) {
        let wanted = 0..self.wanted;
        if let Some(index) = wanted.clone().find(|index| self.states[*index] != PodState::Running) {
            if self.random.percent(60) {
                for index in index..self.wanted {
                    self.set(index, PodState::Running).await;
                }
            }
        } else if !wanted.is_empty() && self.random.percent(self.case.pod_behavior.accidents) {
            let wanted: Vec<usize> = wanted.collect();
            let index = self.random.pick(&wanted);
            let accident = self.random.pick(&ACCIDENTS);
            self.set(index, accident).await;
        }
    }

    async fn set(&mut self, index: usize, state: PodState) {
        let name = pod_name(&self.case.name, u32::try_from(index).expect("a small index"));
        if self.states[index] == PodState::Terminating && state != PodState::Terminating {
            // A terminating pod cannot be revived, so replace it with a new pod of the same name.
            let patch = Patch::Merge(json!({"metadata": {"finalizers": null}}));
            let sent = Timestamp::now();
            self.api.patch(&name, &PatchParams::default(), &patch).await.unwrap();
            self.note(sent, index, PodState::Gone);
            let sent = Timestamp::now();
            create_pod(&self.api, &self.case, &name).await;
            self.note(sent, index, PodState::Pending);
        }
        if self.states[index] == state {
            return;
        }
        let sent = Timestamp::now();
        if state == PodState::Terminating {
            self.api.delete(&name, &DeleteParams::default()).await.unwrap();
        } else {
            patch_status(&self.api, &name, json!({"status": {"phase": state.phase()}})).await;
        }
        self.note(sent, index, state);
    }

    fn note(&mut self, sent: Timestamp, index: usize, state: PodState) {
        self.states[index] = state;
        self.pod_log.add(sent, Pods::each(&self.states));
    }
}

const ACCIDENTS: [PodState; 4] = [
    PodState::Pending,
    PodState::Succeeded,
    PodState::Failed,
    PodState::Terminating,
];
