//! Watches the autoscalers during one leadership term, and runs one worker task for each, even if its spec is invalid.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use autoscaler_api::Mode;
use autoscaler_core::Continuity;
use kube::core::{ApiResource, DynamicObject};
use kube_runtime::watcher::{Config, Event};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::api_server::snapshot::{Key, Snapshot};
use crate::api_server::watcher::ResilientWatcher;
use crate::api_server::{cache, resources};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::mode::limited_mode;
use crate::context::Context;
use crate::controller::liveness::Progress;
use crate::controller::worker;
use crate::leader::Handover;
use crate::workload::conflicts::Contender;

/// The supervisor's handle to the worker task of one autoscaler.
#[derive(Debug)]
struct WorkerHandle {
    uid: String,
    newest: watch::Sender<Arc<Snapshot>>,
    stop: CancellationToken,
}

/// The owner of all worker tasks. It starts, updates and stops them as the autoscaler watch delivers events.
#[derive(Debug)]
pub(crate) struct Supervisor {
    context: Arc<Context>,
    handover: Handover,
    progress: Arc<Progress>,
    stop: CancellationToken,
    workers: HashMap<Key, WorkerHandle>,
    tasks: JoinSet<bool>,
    /// The autoscalers seen so far in the current list response. When the list is complete, the workers of all other
    /// autoscalers are stopped.
    listed: HashSet<Key>,
}

impl Supervisor {
    /// Creates a supervisor without workers.
    pub(crate) fn new(context: Context, handover: Handover, progress: Arc<Progress>, stop: CancellationToken) -> Self {
        let (workers, tasks, listed) = (HashMap::new(), JoinSet::new(), HashSet::new());
        Self {
            context: Arc::new(context),
            handover,
            progress,
            stop,
            workers,
            tasks,
            listed,
        }
    }

    /// Supervises the workers until the term ends, then waits for them to finish their writes. Returns whether every
    /// worker stored its status and has no write in flight.
    pub(crate) async fn run(mut self) -> bool {
        let namespace = self.context.settings.namespace.as_deref();
        let api = resources::autoscalers(&self.context.client, namespace);
        let mut events = ResilientWatcher::new(
            &ApiResource::erase::<autoscaler_api::Autoscaler>(&()),
            api,
            Config::default(),
        );
        let stop = self.stop.clone();
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                event = events.next() => match event {
                    Ok(event) => {
                        if events.is_healthy() {
                            self.progress.note_watched();
                        }
                        if let Some(event) = event {
                            self.handle_event(event);
                        }
                    }
                    Err(error) => {
                        self.progress.note_watch_failed();
                        if cache::code(&error) == Some(404) {
                            tracing::warn!(
                                "failed to watch autoscalers, because their CRD is not installed: in a clone of the \
                                 repository, run kubectl apply -f crds/"
                            );
                        } else {
                            tracing::warn!(%error, "failed to watch autoscalers");
                        }
                    }
                },
                Some(_) = self.tasks.join_next() => {}
            }
        }
        let mut flushed = true;
        while let Some(ended) = self.tasks.join_next().await {
            flushed &= ended.unwrap_or(false);
        }
        flushed
    }

    fn handle_event(&mut self, event: Event<DynamicObject>) {
        match event {
            Event::Init => self.listed.clear(),
            Event::InitApply(object) => {
                if let Some(key) = self.apply(object) {
                    self.listed.insert(key);
                }
            }
            Event::InitDone => {
                let gone: Vec<Key> = self
                    .workers
                    .keys()
                    .filter(|key| !self.listed.contains(*key))
                    .cloned()
                    .collect();
                for key in &gone {
                    self.stop_worker(key);
                }
                self.listed = HashSet::new();
                self.context.conflicts.complete();
                self.progress.note_synced();
            }
            Event::Apply(object) => drop(self.apply(object)),
            Event::Delete(object) => {
                if let Some(snapshot) = Snapshot::without_status(object) {
                    self.stop_worker(&snapshot.key());
                }
            }
        }
    }

    fn apply(&mut self, object: DynamicObject) -> Option<Key> {
        let key = (object.metadata.namespace.clone()?, object.metadata.name.clone()?);
        // The UID differs if the autoscaler was deleted and recreated while the watch was down.
        let is_same = |worker: &&WorkerHandle| Some(&worker.uid) == object.metadata.uid.as_ref();
        if let Some(worker) = self.workers.get(&key).filter(is_same) {
            let snapshot = Snapshot::without_status(object)?;
            self.update_claim(&snapshot);
            worker.newest.send_replace(Arc::new(snapshot));
        } else {
            self.stop_worker(&key);
            let snapshot = Snapshot::from_object(&object)?;
            self.update_claim(&snapshot);
            self.start_worker(key.clone(), snapshot);
        }
        Some(key)
    }

    /// Records which target an active autoscaler scales, so that other autoscalers with the same target can detect the
    /// conflict. Removes the record if the autoscaler is not active.
    fn update_claim(&self, snapshot: &Snapshot) {
        let conflicts = &self.context.conflicts;
        let acting = snapshot.spec().filter(|spec| {
            // A temporary pause keeps the record, so that no younger autoscaler undoes the user's override (R38).
            limited_mode(spec.mode, self.context.settings.max_mode) == Mode::Active && !snapshot.is_terminating()
        });
        match acting {
            Some(spec) => {
                let contender = Contender::new(snapshot, &spec.scale_target_ref);
                conflicts.enter(&snapshot.namespace, &snapshot.name, contender);
            }
            None => conflicts.leave(&snapshot.namespace, &snapshot.name),
        }
    }

    fn start_worker(&mut self, key: Key, mut snapshot: Snapshot) {
        let (clock, epoch) = (&self.context.clock, self.context.epoch);
        let uid = snapshot.uid.clone();
        let continuity = self.continuity(&snapshot);
        let (mut status, min_interval) = (snapshot.take_status(), self.context.settings.min_interval);
        // A status that names another Lease, or none, must be written again.
        if status.operator_lease.as_ref() != Some(&self.context.settings.lease) {
            status.effective_mode = None;
        }
        let (newest, receiver) = watch::channel(Arc::new(snapshot));
        let autoscaler = Autoscaler::resume(receiver, &status, min_interval, continuity, epoch, clock);
        let (stop, pace) = (self.stop.child_token(), self.progress.begin(key.clone()));
        self.tasks.spawn(worker::run(
            self.context.clone(),
            Box::new(autoscaler),
            pace,
            stop.clone(),
        ));
        self.workers.insert(key, WorkerHandle { uid, newest, stop });
    }

    /// Returns whether an autoscaler's history has no gap. That is the case only if the previous leader released the
    /// Lease at most one interval ago. Otherwise, evaluations were missed (R16).
    fn continuity(&self, snapshot: &Snapshot) -> Continuity {
        let released = match &self.handover {
            Handover::Released { at } if !self.progress.is_synced() => *at,
            Handover::Released { .. } | Handover::First | Handover::TakenOver => return Continuity::Broken,
        };
        let seconds = snapshot.spec().map_or(0, |spec| spec.interval_seconds);
        let interval = jiff::SignedDuration::from_secs(i64::from(seconds));
        let since = self.context.clock.now().duration_since(released);
        // The release time comes from the previous leader's clock. If it is far in the future, a clock is wrong, so
        // assume that the history has a gap.
        if since.abs() <= interval {
            Continuity::Unbroken
        } else {
            Continuity::Broken
        }
    }

    fn stop_worker(&mut self, key: &Key) {
        let Some(worker) = self.workers.remove(key) else {
            return;
        };
        // Close the channel first, so that the worker can tell a deletion from the end of the term.
        drop(worker.newest);
        worker.stop.cancel();
        self.progress.end(key);
        self.context.conflicts.leave(&key.0, &key.1);
        self.context.events.forget(&worker.uid);
    }
}
