//! Combines the selectors of several targets into one request, and finds the targets of a pod.
//!
//! The API server cannot combine selectors with OR. But selectors that require values of the same labels, such as
//! `app=web` and `app=db`, are all covered by `app in (db,web)`. So a request need not return unrelated pods.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use kube::core::{Expression, Selector, SelectorExt};

/// The longest list of values in a request. A label with more is only required to exist, because proxies reject request
/// lines above 8 KiB.
const LONGEST_LIST: usize = 1500;

type Labels = BTreeMap<String, String>;

/// The parsed selector of a target.
#[derive(Debug, Clone)]
pub(super) struct PodSelector {
    pub(super) text: String,
    parsed: Selector,
    /// The labels that must have one certain value.
    required: Labels,
}

/// Selectors that require values of the same labels.
#[derive(Debug)]
pub(super) struct Selectors {
    /// The selectors, by [`PodSelector::values_hash`].
    by_values: HashMap<u64, Vec<PodSelector>>,
    names: Vec<String>,
    /// A selector that matches the pods of all of them, and few others. It is empty if they require no value.
    pub(super) combined: Arc<str>,
}

impl PodSelector {
    pub(super) fn new(text: &str, parsed: Selector) -> Self {
        let required = parsed.clone().into_iter().filter_map(|expression| match expression {
            Expression::Equal(name, value) => Some((name, value)),
            Expression::In(name, mut values) if values.len() == 1 => Some((name, values.pop_first()?)),
            _ => None,
        });
        Self {
            text: text.to_owned(),
            // The API server would reject the request of all targets for one invalid value.
            required: required.filter(|(_, value)| is_label_value(value)).collect(),
            parsed,
        }
    }

    /// Returns this selector for a request that any selector can share.
    pub(super) fn for_any_pod(self) -> Self {
        let required = Labels::new();
        Self { required, ..self }
    }

    /// Returns the names of the labels that must have one certain value.
    pub(super) fn names(&self) -> Vec<String> {
        self.required.keys().cloned().collect()
    }

    /// Returns the hash of the required values. [`Selectors::values_hash`] returns the same for each matching pod.
    pub(super) fn values_hash(&self) -> u64 {
        hash(self.required.values().map(Some))
    }

    pub(super) fn matches(&self, labels: &Labels) -> bool {
        self.parsed.matches(labels)
    }
}

impl Selectors {
    /// Combines selectors that have the same [`PodSelector::names`].
    pub(super) fn new(selectors: Vec<PodSelector>) -> Self {
        let names = selectors.first().map_or_default(PodSelector::names);
        let requirement = |name: &String| {
            let values: BTreeSet<&str> = selectors.iter().map(|one| one.required[name].as_str()).collect();
            match Vec::from_iter(values).join(",") {
                list if list.len() > LONGEST_LIST => name.clone(),
                list if list.contains(',') => format!("{name} in ({list})"),
                value => format!("{name}={value}"),
            }
        };
        let combined = names.iter().map(requirement).collect::<Vec<_>>().join(",").into();
        let mut by_values: HashMap<_, Vec<_>> = HashMap::new();
        for selector in selectors {
            by_values.entry(selector.values_hash()).or_default().push(selector);
        }
        Self {
            by_values,
            names,
            combined,
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &PodSelector> {
        self.by_values.values().flatten()
    }

    pub(super) fn contains(&self, selector: &PodSelector) -> bool {
        let mut similar = self.by_values.get(&selector.values_hash()).into_iter().flatten();
        similar.any(|known| known.text == selector.text)
    }

    /// Returns the hash of a pod's values for the required labels, if any selector matches the pod.
    pub(super) fn values_hash(&self, labels: &Labels) -> Option<u64> {
        let hash = hash(self.names.iter().map(|name| labels.get(name)));
        let is_selected = self.by_values.get(&hash)?.iter().any(|one| one.matches(labels));
        is_selected.then_some(hash)
    }
}

fn hash<'a>(values: impl Iterator<Item = Option<&'a String>>) -> u64 {
    let mut hasher = DefaultHasher::new();
    values.for_each(|value| value.hash(&mut hasher));
    hasher.finish()
}

/// Checks what the parser of selectors does not: the length of a value, and its first and last character.
fn is_label_value(value: &str) -> bool {
    let is_alphanumeric = |character: char| character.is_ascii_alphanumeric();
    value.len() <= 63 && value.starts_with(is_alphanumeric) && value.ends_with(is_alphanumeric)
}

#[cfg(test)]
mod tests {
    use autoscaler_api::selector::parse;
    use proptest::prelude::*;
    use rstest::rstest;

    use super::*;

    fn selector(text: &str) -> PodSelector {
        PodSelector::new(text, parse(text).unwrap())
    }

    #[rstest]
    #[case(&["app=web"], "app=web")]
    #[case(&["app=web,tier!=db", "app in (db)"], "app in (db,web)")]
    #[case(&["name=shop,part=web", "part=db,name=shop"], "name=shop,part in (db,web)")]
    #[case(&["app in (a,b)", "app=-", "app="], "")]
    fn r10_selectors_are_combined_into_one(#[case] texts: &[&str], #[case] expected: &str) {
        let selectors = Selectors::new(texts.iter().copied().map(selector).collect());
        assert_eq!(&*selectors.combined, expected);
    }

    #[test]
    fn r10_label_with_too_many_values_is_only_required_to_exist() {
        let many = (0..1_000).map(|number| selector(&format!("app=app-{number},team=a")));
        assert_eq!(&*Selectors::new(many.collect()).combined, "app,team=a");
    }

    proptest! {
        #[test]
        fn r10_combined_selector_and_index_find_every_pod_of_each_selector(
            texts in prop::collection::vec("[abc](=[xy-]?|!=[xy]| in \\([xy](,z)?\\)|)(,[abc]!?=[xy]){0,2}", 1..8),
            labels in prop::collection::btree_map("[abc]", "[xyz]?", 0..=3),
        ) {
            let all: Vec<_> = texts.iter().map(|text| selector(text)).collect();
            for one in all.iter().filter(|one| one.matches(&labels)) {
                let group = Selectors::new(all.iter().filter(|other| other.names() == one.names()).cloned().collect());
                prop_assert!(group.combined.is_empty() || parse(&group.combined).unwrap().matches(&labels));
                prop_assert_eq!(group.values_hash(&labels), Some(one.values_hash()));
                prop_assert!(group.contains(one));
            }
        }
    }
}
