//! Shows a scenario's world on the scripted API server, and reads what the operator has written there.

use std::collections::BTreeMap;

use jiff::SignedDuration;
use scenario::STATEFUL_SET as WEB;
use scenario::world::World;
use serde_json::{Value, json};

use crate::api_server::scripted::{self, ScriptedServer};

const STATEFUL_SETS: &str = "/apis/apps/v1/statefulsets";

/// The state that lasts from one process to the next.
pub(super) struct Cluster {
    pub server: ScriptedServer,
    /// The objects of each list, by name.
    lists: BTreeMap<String, BTreeMap<String, Listed>>,
    /// The number of watch events so far, which is the newest `resourceVersion`.
    version: usize,
    reported_events: usize,
}

struct Listed {
    shown: Value,
    /// The same object with its `resourceVersion`.
    served: Value,
}

impl Cluster {
    pub(super) fn new() -> Self {
        let server = ScriptedServer::default();
        server.serve_kinds("apps/v1", &[("statefulsets", "StatefulSet")]);
        server.serve_list("/apis/autoscaling/v2/horizontalpodautoscalers", &[]);
        server.put(WEB, "StatefulSet", &json!({}));
        Self {
            server,
            lists: BTreeMap::new(),
            version: 0,
            reported_events: 0,
        }
    }

    /// Makes the API server show the world.
    pub(super) fn show(&mut self, world: &World, now: SignedDuration) {
        self.show_list(&scripted::pods(), world.target.pod_objects(now));
        let sets = self.show_list(STATEFUL_SETS, vec![world.target.stateful_set(now)]);
        self.server.serve(&scripted::stateful_set(WEB), sets[0].clone());
        let (spec, stored) = (&world.object.spec.manifest, self.server.object(WEB));
        if stored["spec"] != *spec {
            let generation = stored["metadata"]["generation"].as_i64().unwrap_or_default() + 1;
            self.server.edit(WEB, |object| {
                (object["spec"], object["metadata"]["generation"]) = (spec.clone(), json!(generation));
            });
        }
        // Clear the faults.
        self.server.cut(None);
        if !world.object.accepts_status {
            self.server.reject_writes("/status", 500);
        }
    }

    /// Serves a list, tells its watches what has changed, and returns its items.
    fn show_list(&mut self, path: &str, objects: Vec<Value>) -> Vec<Value> {
        let mut tell = |event, mut object: Value| {
            self.version += 1;
            object["metadata"]["resourceVersion"] = json!(self.version.to_string());
            self.server.tell(path, event, &object);
            object
        };
        let list = self.lists.entry(path.to_owned()).or_default();
        let mut before = std::mem::take(list);
        for object in objects {
            let name = object["metadata"]["name"].to_string();
            let unchanged = before.remove(&name).filter(|old| old.shown == object);
            let entry = unchanged.unwrap_or_else(|| Listed {
                shown: object.clone(),
                served: tell("MODIFIED", object),
            });
            list.insert(name, entry);
        }
        for gone in before.into_values() {
            tell("DELETED", gone.shown);
        }
        let items: Vec<Value> = list.values().map(|it| it.served.clone()).collect();
        let metadata = json!({"resourceVersion": self.version.to_string()});
        self.server.serve(path, json!({"metadata": metadata, "items": items}));
        items
    }

    /// Returns the stored status, and the events since the last call.
    pub(super) fn facts(&mut self) -> Vec<(String, String)> {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let fact = |object: &Value, key: &[&str]| {
            let key: Vec<_> = key.iter().map(|field| text(&object[field])).collect();
            (key.join(" "), text(&object["message"]))
        };
        let events = self.server.events().split_off(self.reported_events);
        self.reported_events += events.len();
        let mut facts: Vec<_> = events.iter().map(|it| fact(it, &["type", "reason"])).collect();
        for (field, value) in self.server.object(WEB)["status"].as_object().into_iter().flatten() {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            facts.extend(items.iter().map(|item| match field.as_str() {
                "conditions" => fact(item, &["type", "status", "reason"]),
                _ => (field.clone(), text(item).replace('"', "")),
            }));
        }
        facts
    }
}
