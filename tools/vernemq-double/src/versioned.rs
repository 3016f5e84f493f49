//! A replicated map in which the newest version of each key wins.
//!
//! It stands in for the observed-remove set of VerneMQ's peer service, and for its replicated metadata. Like those, it
//! can be merged in any order and any number of times.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The versioned value of one key. The value is `None` after a removal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Entry<T> {
    version: u64,
    value: Option<T>,
}

/// The member list. Its values are `true` and not `()`, because JSON cannot distinguish `Some(())` from `None`.
pub(crate) type Members = Versioned<bool>;

/// A map that every node has a copy of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Versioned<T> {
    words: BTreeMap<String, Entry<T>>,
}

impl<T> Default for Versioned<T> {
    fn default() -> Self {
        Self { words: BTreeMap::new() }
    }
}

impl<T: Ord + Clone> Versioned<T> {
    pub(crate) fn put(&mut self, key: &str, value: T) {
        self.set(key, Some(value));
    }

    pub(crate) fn remove(&mut self, key: &str) {
        self.set(key, None);
    }

    pub(crate) fn get(&self, key: &str) -> Option<&T> {
        self.words.get(key)?.value.as_ref()
    }

    pub(crate) fn contains(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    pub(crate) fn keys(&self) -> Vec<String> {
        self.iter().map(|(key, _)| key.clone()).collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &T)> {
        self.words
            .iter()
            .filter_map(|(key, entry)| Some((key, entry.value.as_ref()?)))
    }

    /// Merges another copy, and returns whether anything changed. At equal versions the greater value wins.
    pub(crate) fn merge(&mut self, other: Self) -> bool {
        let mut changed = false;
        for (key, incoming) in other.words {
            let known = self.words.get(&key);
            if known.is_none_or(|known| *known < incoming) {
                self.words.insert(key, incoming);
                changed = true;
            }
        }
        changed
    }

    /// Returns a map with only this key's entry, to send to other nodes.
    pub(crate) fn delta(&self, key: &str) -> Self {
        let entry = self.words.get(key).map(|entry| (key.to_owned(), entry.clone()));
        Self {
            words: entry.into_iter().collect(),
        }
    }

    fn set(&mut self, key: &str, value: Option<T>) {
        let version = self.words.get(key).map_or(0, |entry| entry.version) + 1;
        self.words.insert(key.to_owned(), Entry { version, value });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_of_a_key_wins_over_its_older_value_in_a_merge() {
        let mut here = Versioned::default();
        here.put("a", 1);
        let mut there = here.clone();
        there.remove("a");
        assert!(here.merge(there.clone()));
        assert!(!here.contains("a"));
        assert!(!there.merge(here));
    }

    #[test]
    fn concurrent_writes_converge_in_either_merge_order() {
        let (mut here, mut there) = (Versioned::default(), Versioned::default());
        here.put("a", 1);
        there.put("a", 2);
        let before = here.clone();
        here.merge(there.clone());
        there.merge(before);
        assert_eq!(here, there);
    }
}
