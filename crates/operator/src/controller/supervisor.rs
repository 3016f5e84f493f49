//! All autoscalers of one term: watched leniently, one worker each.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use autoscaler_api::MetricAutoscaler;
use autoscaler_core::Continuity;
use kube::core::{ApiResource, DynamicObject};
use kube::runtime::watcher::{Config, Event};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::api_server::resources;
use crate::api_server::snapshot::{Key, Snapshot};
use crate::api_server::watcher::ResilientWatcher;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::spec::EffectiveMode;
use crate::context::Context;
use crate::controller::liveness::Progress;
use crate::controller::worker;
use crate::leader::Handover;
use crate::workload::conflicts::Contender;

/// The worker of one autoscaler, as the supervisor holds it.
#[derive(Debug)]
struct WorkerHandle {
    uid: String,
    newest: watch::Sender<Arc<Snapshot>>,
    stop: CancellationToken,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Supervisor {
    context: Arc<Context>,
    handover: Handover,
    progress: Arc<Progress>,
    stop: CancellationToken,
    workers: HashMap<Key, WorkerHandle>,
    tasks: JoinSet<bool>,
    /// Everything still to be seen in a list that is under way.
    listed: HashSet<Key>,
}

impl Supervisor {
    /// No autoscalers yet.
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

    /// Looks after all autoscalers until the term ends, then waits for those that are writing. Returns whether every
    /// status was accepted.
    pub(crate) async fn run(mut self) -> bool {
        let namespace = self.context.settings.namespace.as_deref();
        let api = resources::autoscalers(&self.context.client, namespace);
        let mut events = ResilientWatcher::new(&ApiResource::erase::<MetricAutoscaler>(&()), api, Config::default());
        let stop = self.stop.clone();
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                event = events.next() => match event {
                    Ok(event) => {
                        if events.is_well() {
                            self.progress.note_watched();
                        }
                        if let Some(event) = event {
                            self.take(event);
                        }
                    }
                    Err(error) => {
                        self.progress.note_watch_failed();
                        tracing::warn!(%error, "failed to watch autoscalers");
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

    fn take(&mut self, event: Event<DynamicObject>) {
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
                    self.end(key);
                }
                self.listed.clear();
                self.context.conflicts.complete();
                self.progress.note_synced();
            }
            Event::Apply(object) => drop(self.apply(object)),
            Event::Delete(object) => {
                if let Some(snapshot) = Snapshot::without_status(object) {
                    self.end(&snapshot.key());
                }
            }
        }
    }

    fn apply(&mut self, object: DynamicObject) -> Option<Key> {
        let key = (object.metadata.namespace.clone()?, object.metadata.name.clone()?);
        let worker = self.workers.get(&key);
        if worker.map(|worker| &worker.uid) != object.metadata.uid.as_ref() {
            // It may have been deleted and created again under the same name while we were not looking.
            self.end(&key);
            let snapshot = Arc::new(Snapshot::of(&object)?);
            self.contend(&snapshot);
            self.start(key.clone(), snapshot);
        }
        // Also for a worker that has just begun: it has taken the status up, and need not hold it twice.
        let snapshot = Arc::new(Snapshot::without_status(object)?);
        self.contend(&snapshot);
        self.workers.get(&key)?.newest.send_replace(snapshot);
        Some(key)
    }

    /// Tells the others of its kind whether this one wants to act on its target.
    fn contend(&self, snapshot: &Snapshot) {
        let conflicts = &self.context.conflicts;
        let acting = snapshot.spec().filter(|spec| {
            let mode = EffectiveMode::of(spec.mode, self.context.settings.max_mode);
            mode == EffectiveMode::Active && !snapshot.terminating
        });
        match acting {
            Some(spec) => {
                let contender = Contender::of(snapshot, &spec.scale_target_ref);
                conflicts.enter(&snapshot.namespace, &snapshot.name, contender);
            }
            None => conflicts.leave(&snapshot.namespace, &snapshot.name),
        }
    }

    fn start(&mut self, key: Key, snapshot: Arc<Snapshot>) {
        let (clock, epoch) = (&self.context.clock, self.context.epoch);
        let uid = snapshot.uid.clone();
        let continuity = self.continuity(&snapshot);
        let (newest, receiver) = watch::channel(snapshot);
        let autoscaler = Autoscaler::resume(receiver, self.context.settings.min_interval, continuity, epoch, clock);
        let (stop, pace) = (self.stop.child_token(), self.progress.begin(key.clone()));
        self.tasks.spawn(worker::run(
            self.context.clone(),
            Box::new(autoscaler),
            pace,
            stop.clone(),
        ));
        self.workers.insert(key, WorkerHandle { uid, newest, stop });
    }

    /// Evaluations were missed unless the lease was given up on purpose less than one interval ago (R16).
    fn continuity(&self, snapshot: &Snapshot) -> Continuity {
        let released = match &self.handover {
            Handover::Released { at } if !self.progress.is_synced() => *at,
            Handover::Released { .. } | Handover::First | Handover::TakenOver => return Continuity::Broken,
        };
        let seconds = snapshot.spec().map_or(0, |spec| spec.interval_seconds);
        let interval = jiff::SignedDuration::from_secs(i64::from(seconds));
        let since = self.context.clock.now().duration_since(released);
        // The time is that of another clock: one that is far ahead of ours tells nothing either.
        if since.abs() <= interval {
            Continuity::Unbroken
        } else {
            Continuity::Broken
        }
    }

    fn end(&mut self, key: &Key) {
        let Some(worker) = self.workers.remove(key) else {
            return;
        };
        worker.stop.cancel();
        self.progress.end(key);
        self.context.conflicts.leave(&key.0, &key.1);
        self.context.events.forget(&worker.uid);
    }
}
