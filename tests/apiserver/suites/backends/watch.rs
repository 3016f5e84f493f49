//! Watches objects, so that the many concurrent runs do not have to poll the API server.

use std::fmt::Debug;

use futures::TryStreamExt;
use kube::api::{Api, WatchEvent, WatchParams};
use kube::{Resource, ResourceExt};
use serde::de::DeserializeOwned;

/// Spawns a task that calls `handle` for each selected object and for each later change. The second argument of
/// `handle` is false if the object was deleted.
pub(crate) fn watch<K>(api: Api<K>, selector: &str, mut handle: impl FnMut(K, bool) + Send + 'static)
where
    K: Resource + Clone + Debug + DeserializeOwned + Send + 'static,
{
    let parameters = WatchParams::default().labels(selector);
    tokio::spawn(async move {
        // Version "0" is served from the API server's cache. Without a version, a busy server can time out.
        let mut version = "0".to_owned();
        loop {
            let mut events = Box::pin(api.watch(&parameters, &version).await.unwrap());
            while let Some(event) = events.try_next().await.unwrap() {
                let exists = !matches!(event, WatchEvent::Deleted(_));
                match event {
                    WatchEvent::Added(object) | WatchEvent::Modified(object) | WatchEvent::Deleted(object) => {
                        version = object.resource_version().unwrap();
                        handle(object, exists);
                    }
                    WatchEvent::Bookmark(bookmark) => version = bookmark.metadata.resource_version,
                    WatchEvent::Error(error) => panic!("the watch failed: {error:?}"),
                }
            }
        }
    });
}
