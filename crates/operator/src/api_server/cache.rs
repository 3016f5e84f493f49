//! A watch-backed cache of one resource kind. It stores only the fields that the operator needs from each object.

mod failure;
mod objects;

use std::collections::HashMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use kube::api::Api;
use kube::core::{ApiResource, DynamicObject};
use kube_runtime::watcher::{self, Event};
use tokio::sync::watch;
use tokio::time::Instant;

pub(crate) use failure::WatchFailure;
use objects::{IndexKey, Objects};

use crate::api_server::guard::{describe_error, describe_status};
use crate::api_server::watcher::ResilientWatcher;

type Projection<V> = Box<dyn Fn(&DynamicObject) -> Option<V> + Send + Sync>;

/// The sync state of a cache.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Listing {
    /// The initial list of objects has not arrived yet. Contains the current watch failure, if any.
    Pending(Option<WatchFailure>),
    /// The cache is in sync.
    Done,
    /// The watch has been failing for so long that the cache may be stale.
    Stale(WatchFailure),
    /// The API server keeps denying the list or watch request. The denials have lasted too long to come from a server
    /// that is still starting.
    Forbidden,
}

/// The outcome of the initial list request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InitialList {
    Pending,
    Done,
    Forbidden,
}

/// A cache of one resource kind, keyed by namespace and name. `V` holds the fields that are kept from each object.
pub(crate) struct Cache<V> {
    project: Projection<V>,
    first: watch::Sender<InitialList>,
    failure: Mutex<Option<WatchFailure>>,
    objects: RwLock<Objects<V>>,
}

impl<V> fmt::Debug for Cache<V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Cache")
            .field("first", &*self.first.borrow())
            .finish_non_exhaustive()
    }
}

impl<V: Clone> Cache<V> {
    /// Creates an empty cache. `project` returns the value to store for an object, or `None` to skip the object.
    pub(crate) fn new(project: impl Fn(&DynamicObject) -> Option<V> + Send + Sync + 'static) -> Self {
        Self {
            project: Box::new(project),
            first: watch::Sender::new(InitialList::Pending),
            failure: Mutex::default(),
            objects: RwLock::new(Objects::new(None)),
        }
    }

    /// Adds an index to an empty cache, for [`Self::find`].
    pub(crate) fn with_index(self, key: IndexKey<V>) -> Self {
        let objects = RwLock::new(Objects::new(Some(key)));
        Self { objects, ..self }
    }

    /// Returns the sync state. If the watch is denied after the initial list, the state is `Forbidden` only until RBAC
    /// allows the watch again.
    pub(crate) fn listing(&self) -> Listing {
        let (first, failure) = (*self.first.borrow(), self.failure());
        match (first, failure) {
            (InitialList::Pending, failure) => Listing::Pending(failure),
            (InitialList::Forbidden, _) => Listing::Forbidden,
            (InitialList::Done, Some(failure)) if failure.lacks_permission() => Listing::Forbidden,
            (InitialList::Done, Some(failure)) if failure.is_stale() => Listing::Stale(failure),
            (InitialList::Done, _) => Listing::Done,
        }
    }

    /// Returns the current watch failure, or `None` if the watch is healthy.
    pub(crate) fn failure(&self) -> Option<WatchFailure> {
        let now = Instant::now();
        self.latest_failure().clone().filter(|failure| !failure.is_over(now))
    }

    /// Marks the cache as synced without waiting for a watch.
    pub(crate) fn complete(&self) {
        self.first.send_replace(InitialList::Done);
    }

    /// Waits up to `limit` until the initial list has arrived or was denied, and returns the sync state.
    pub(crate) async fn settled(&self, limit: Duration) -> Listing {
        let mut first = self.first.subscribe();
        let settled = first.wait_for(|first| *first != InitialList::Pending);
        let _ = tokio::time::timeout(limit, settled).await;
        self.listing()
    }

    /// Returns the cached value of an object. Cluster-scoped objects have the empty namespace.
    pub(crate) fn get(&self, namespace: &str, name: &str) -> Option<V> {
        self.read().in_namespace(namespace)?.get(name).cloned()
    }

    /// Returns the names of all cached objects in a namespace, or no names if there are more than `limit`.
    pub(crate) fn names_if_at_most(&self, namespace: &str, limit: usize) -> Vec<String> {
        let objects = self.read();
        let few = objects.in_namespace(namespace).filter(|all| all.len() <= limit);
        few.into_iter().flat_map(HashMap::keys).cloned().collect()
    }

    /// Returns the alphabetically first name among the objects in `namespace` that have the index key and match the
    /// predicate.
    pub(crate) fn find(&self, namespace: &str, key: u64, fits: impl Fn(&V) -> bool) -> Option<String> {
        let objects = self.read();
        let (name, _) = objects.with_key(namespace, key).find(|(_, value)| fits(value))?;
        Some(name.clone())
    }

    /// Inserts a value that does not come from a watch.
    pub(crate) fn put(&self, namespace: &str, name: &str, value: V) {
        self.write().insert(namespace, name, value);
    }

    /// Replaces the cached value of an object if `is_older` returns true for it. Does not insert a missing object,
    /// because the object may have been deleted since the caller fetched it.
    pub(crate) fn update(&self, namespace: &str, name: &str, value: &V, is_older: impl FnOnce(&V) -> bool) {
        let mut objects = self.write();
        let known = objects.in_namespace(namespace).and_then(|names| names.get(name));
        if known.is_some_and(is_older) {
            objects.insert(namespace, name, value.clone());
        }
    }

    /// Removes an object from the cache.
    pub(crate) fn remove(&self, namespace: &str, name: &str) {
        self.write().remove(namespace, name);
    }

    /// Returns all values in `namespace` that have the index key and match the predicate.
    pub(crate) fn select(&self, namespace: &str, key: u64, fits: impl Fn(&V) -> bool) -> Vec<V> {
        let objects = self.read();
        let values = objects.with_key(namespace, key).map(|(_, value)| value);
        values.filter(|value| fits(value)).cloned().collect()
    }

    /// Empties the cache and marks it as synced. Used when the API server does not serve the kind.
    pub(crate) fn clear(&self) {
        self.write().take();
        self.clear_failure();
        self.complete();
    }

    /// Applies watch events to the cache. Never returns.
    pub(crate) async fn follow(&self, resource: &ApiResource, api: Api<DynamicObject>, config: watcher::Config) {
        self.follow_until(resource, api, config, |_| false).await;
    }

    /// Applies watch events until the API server no longer serves the kind (HTTP 404). The cached objects are kept.
    pub(crate) async fn follow_while_served(
        &self,
        resource: &ApiResource,
        api: Api<DynamicObject>,
        config: watcher::Config,
    ) {
        let is_unknown = |error: &watcher::Error| code(error) == Some(404);
        self.follow_until(resource, api, config, is_unknown).await;
    }

    async fn follow_until(
        &self,
        resource: &ApiResource,
        api: Api<DynamicObject>,
        config: watcher::Config,
        is_fatal: impl Fn(&watcher::Error) -> bool,
    ) {
        let mut events = ResilientWatcher::new(resource, api, config);
        let mut listed = self.read().emptied();
        loop {
            match events.next().await {
                Ok(None) => self.clear_failure(),
                Ok(Some(Event::Init)) => drop(listed.take()),
                Ok(Some(Event::InitApply(object))) => self.store(&mut listed, &object),
                Ok(Some(Event::InitDone)) => {
                    if events.is_healthy() {
                        self.clear_failure();
                    }
                    *self.write() = listed.take();
                    self.complete();
                }
                Ok(Some(Event::Apply(object))) => {
                    self.clear_failure();
                    self.store(&mut self.write(), &object);
                }
                Ok(Some(Event::Delete(object))) => {
                    self.clear_failure();
                    if let Some((namespace, name)) = key(&object) {
                        self.remove(&namespace, &name);
                    }
                }
                Err(error) => {
                    self.record_error(&resource.plural, &error);
                    if is_fatal(&error) {
                        return;
                    }
                }
            }
        }
    }

    /// Records that the watch cannot be started, with a message that explains why.
    pub(crate) fn record_unavailable(&self, message: String) {
        self.record_failure(message, false);
    }

    fn record_failure(&self, message: String, is_forbidden: bool) {
        let mut failure = self.latest_failure();
        *failure = Some(WatchFailure::after(
            failure.as_ref(),
            message,
            is_forbidden,
            Instant::now(),
        ));
    }

    fn store(&self, objects: &mut Objects<V>, object: &DynamicObject) {
        let Some((namespace, name)) = key(object) else {
            return;
        };
        match (self.project)(object) {
            Some(value) => objects.insert(&namespace, &name, value),
            None => objects.remove(&namespace, &name),
        }
    }

    fn clear_failure(&self) {
        *self.latest_failure() = None;
    }

    fn record_error(&self, what: &str, error: &watcher::Error) {
        let forbidden = code(error) == Some(403);
        tracing::warn!(what, forbidden, %error, "failed to watch");
        if let watcher::Error::WatchFailed(_) = error {
            // The watch had started successfully, so it missed no event and earlier failures are over. This error might
            // only mean that a proxy closed an idle connection.
            self.clear_failure();
        }
        self.record_failure(error_message(error), forbidden);
        let lacks_permission = self.failure().is_some_and(|failure| failure.lacks_permission());
        if lacks_permission && *self.first.borrow() == InitialList::Pending {
            self.first.send_replace(InitialList::Forbidden);
        }
    }

    fn latest_failure(&self) -> MutexGuard<'_, Option<WatchFailure>> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn read(&self) -> RwLockReadGuard<'_, Objects<V>> {
        self.objects.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Objects<V>> {
        self.objects.write().unwrap_or_else(PoisonError::into_inner)
    }
}

fn key(object: &DynamicObject) -> Option<(String, String)> {
    let namespace = object.metadata.namespace.clone().unwrap_or_default();
    Some((namespace, object.metadata.name.clone()?))
}

/// Returns the HTTP status code of a watch error, if it has one.
pub(crate) fn code(error: &watcher::Error) -> Option<u16> {
    let (watcher::Error::InitialListFailed(kube::Error::Api(status))
    | watcher::Error::WatchStartFailed(kube::Error::Api(status))
    | watcher::Error::WatchFailed(kube::Error::Api(status))
    | watcher::Error::WatchError(status)) = error
    else {
        return None;
    };
    Some(status.code)
}

/// Returns a user-facing description of a watch error.
fn error_message(error: &watcher::Error) -> String {
    match error {
        watcher::Error::InitialListFailed(error)
        | watcher::Error::WatchStartFailed(error)
        | watcher::Error::WatchFailed(error) => describe_error(error),
        watcher::Error::WatchError(status) => describe_status(status),
        watcher::Error::NoResourceVersion => error.to_string(),
    }
}
