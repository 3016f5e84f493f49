//! The objects of a cache, by namespace and name, with an optional index.

use std::collections::{BTreeSet, HashMap};

/// Returns the key under which the index lists a value. Different values may have the same key.
pub(super) type IndexKey<V> = fn(&V) -> u64;

/// The cached values of all namespaces.
pub(super) struct Objects<V> {
    namespaces: HashMap<String, Namespace<V>>,
    key: Option<IndexKey<V>>,
}

struct Namespace<V> {
    by_name: HashMap<String, V>,
    /// The index key and the name of each object.
    index: BTreeSet<(u64, String)>,
}

impl<V> Objects<V> {
    pub(super) fn new(key: Option<IndexKey<V>>) -> Self {
        let namespaces = HashMap::new();
        Self { namespaces, key }
    }

    /// Returns an empty collection with the same kind of index.
    pub(super) fn emptied(&self) -> Self {
        Self::new(self.key)
    }

    /// Removes and returns all objects.
    pub(super) fn take(&mut self) -> Self {
        std::mem::replace(self, self.emptied())
    }

    pub(super) fn in_namespace(&self, namespace: &str) -> Option<&HashMap<String, V>> {
        Some(&self.namespaces.get(namespace)?.by_name)
    }

    /// Returns the objects with this index key, in alphabetical order.
    pub(super) fn with_key(&self, namespace: &str, key: u64) -> impl Iterator<Item = (&String, &V)> {
        self.namespaces.get(namespace).into_iter().flat_map(move |objects| {
            let entries = objects.index.range((key, String::new())..);
            let entries = entries.take_while(move |(found, _)| *found == key);
            entries.filter_map(|(_, name)| objects.by_name.get_key_value(name))
        })
    }

    pub(super) fn insert(&mut self, namespace: &str, name: &str, value: V) {
        let objects = self
            .namespaces
            .entry(namespace.to_owned())
            .or_insert_with(|| Namespace {
                by_name: HashMap::new(),
                index: BTreeSet::new(),
            });
        objects.remove(name, self.key);
        objects.index.extend(self.key.map(|key| (key(&value), name.to_owned())));
        objects.by_name.insert(name.to_owned(), value);
    }

    pub(super) fn remove(&mut self, namespace: &str, name: &str) {
        if let Some(objects) = self.namespaces.get_mut(namespace) {
            objects.remove(name, self.key);
            if objects.by_name.is_empty() {
                self.namespaces.remove(namespace);
            }
        }
    }
}

impl<V> Namespace<V> {
    fn remove(&mut self, name: &str, key: Option<IndexKey<V>>) {
        if let Some(((name, value), key)) = self.by_name.remove_entry(name).zip(key) {
            self.index.remove(&(key(&value), name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_follows_inserts_changes_and_removals() {
        let mut objects = Objects::<u64>::new(Some(|value| *value));
        let names = |objects: &Objects<u64>, key| -> Vec<String> {
            objects.with_key("shop", key).map(|(name, _)| name.clone()).collect()
        };
        for (namespace, name, value) in [("shop", "b", 1), ("shop", "a", 1), ("shop", "c", 2), ("other", "d", 1)] {
            objects.insert(namespace, name, value);
        }
        assert_eq!(names(&objects, 1), ["a", "b"]);
        objects.insert("shop", "a", 2);
        objects.remove("shop", "c");
        assert_eq!([names(&objects, 1), names(&objects, 2)], [["b"], ["a"]]);
    }
}
