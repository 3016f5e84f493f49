//! A gapless watch. It resumes when the API server times it out, and stops for good if it could miss an event.

use std::fmt::Debug;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use kube::api::{Api, WatchEvent, WatchParams};
use kube::{Client, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::background::kubelets;
use crate::plane::ControlPlane;

const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A watch event for one object.
pub(super) enum Change<K> {
    /// The object was added or modified.
    Is(K),
    /// The object was deleted.
    Ended(K),
}

/// The values collected from a watch so far. Dropping it ends the watch.
#[derive(Debug)]
pub(super) struct Following<T> {
    /// The values, or the reason why the watch has ended.
    seen: Arc<Mutex<Result<Vec<T>, String>>>,
    watching: JoinHandle<()>,
}

/// Returns a client whose connections outlive the runtime of one test.
pub(super) fn client(plane: &ControlPlane) -> Client {
    let _background = kubelets().enter();
    plane.client_as_admin()
}

impl<T: Clone + Send + 'static> Following<T> {
    /// Starts watching at `version`, with `known` as the initial values. `extract` returns the value to keep for an
    /// event.
    pub(super) fn start<K>(
        api: Api<K>,
        params: WatchParams,
        version: String,
        known: Vec<T>,
        extract: impl Fn(&Change<K>) -> Option<T> + Send + Sync + 'static,
    ) -> Self
    where
        K: kube::Resource + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
    {
        let seen = Arc::new(Mutex::new(Ok(known)));
        let collected = Arc::clone(&seen);
        let watching = kubelets().spawn(async move {
            let error = follow(&api, &params, version, extract, &collected).await;
            *lock(&collected) = Err(format!("the watch has ended: {error}"));
        });
        Self { seen, watching }
    }

    /// Returns the values in order. Fails if the watch has ended, because some may then be missing.
    pub(super) fn seen(&self) -> Result<Vec<T>, String> {
        lock(&self.seen).clone()
    }
}

impl<T> Drop for Following<T> {
    fn drop(&mut self) {
        self.watching.abort();
    }
}

/// Collects values until the watch cannot be resumed, and returns the reason.
async fn follow<K, T>(
    api: &Api<K>,
    params: &WatchParams,
    mut version: String,
    extract: impl Fn(&Change<K>) -> Option<T>,
    seen: &Mutex<Result<Vec<T>, String>>,
) -> kube::Error
where
    K: kube::Resource + Clone + Debug + DeserializeOwned,
{
    loop {
        let events = match api.watch(params, &version).await {
            Ok(events) => events,
            Err(error) if is_busy(&error) => {
                sleep(RETRY_DELAY).await;
                continue;
            }
            Err(error) => return error,
        };
        let mut events = std::pin::pin!(events);
        while let Some(Ok(event)) = events.next().await {
            let change = match event {
                WatchEvent::Added(object) | WatchEvent::Modified(object) => Change::Is(object),
                WatchEvent::Deleted(object) => Change::Ended(object),
                // The revision of an object that rarely changes expires, so a watch must resume from the bookmark.
                WatchEvent::Bookmark(bookmark) => {
                    version = bookmark.metadata.resource_version;
                    continue;
                }
                WatchEvent::Error(status) => {
                    let error = kube::Error::Api(status);
                    if !is_busy(&error) {
                        return error;
                    }
                    sleep(RETRY_DELAY).await;
                    break;
                }
            };
            let (Change::Is(object) | Change::Ended(object)) = &change;
            version = object.resource_version().unwrap_or_default();
            if let Ok(seen) = &mut *lock(seen) {
                seen.extend(extract(&change));
            }
        }
    }
}

/// Returns whether a retry may succeed. It cannot if the revision has expired (410) or the request is rejected.
fn is_busy(error: &kube::Error) -> bool {
    !matches!(error, kube::Error::Api(status) if (400..429).contains(&status.code))
}

fn lock<T>(seen: &Mutex<T>) -> MutexGuard<'_, T> {
    seen.lock().unwrap_or_else(PoisonError::into_inner)
}
