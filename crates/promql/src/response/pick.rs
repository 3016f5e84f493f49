//! Shares one query result between many autoscalers (R30). Each autoscaler looks up its own series by labels, in an
//! index that is built once.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use autoscaler_core::{Failure, FailureClass};

use super::{Answer, Series, Value};
use crate::budget::Charge;
use crate::quoting::{label, quoted};

/// The label values that select a series from a result. As in PromQL, an empty value matches an absent label.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Pick(pub BTreeMap<String, String>);

impl Pick {
    /// Returns the matchers that select the series with these label values.
    pub fn matchers(&self) -> Vec<String> {
        let matcher = |(name, value): (&String, &String)| format!("{}={}", label(name), quoted(value));
        self.0.iter().map(matcher).collect()
    }
}

/// A shared response, with one index for each set of label names by which autoscalers select their series.
#[derive(Debug)]
pub(crate) struct Indexed {
    pub(crate) whole: Arc<Answer>,
    indexes: Mutex<Vec<Arc<Index>>>,
    /// The memory of the response and its indexes.
    charge: Mutex<Charge>,
}

#[derive(Debug)]
struct Index {
    names: Vec<String>,
    hasher: RandomState,
    /// For each series, the hash of its lowercase values for `names`, and its position. Sorted for a binary search.
    order: Vec<(u64, usize)>,
    /// The labels in `names` that no series has.
    unknown: Vec<String>,
}

impl Indexed {
    pub(crate) fn new(response: Answer, charge: Charge) -> Self {
        Self {
            whole: Arc::new(response),
            indexes: Mutex::default(),
            charge: Mutex::new(charge),
        }
    }

    pub(crate) fn charge(&self) -> MutexGuard<'_, Charge> {
        self.charge.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the response with only the series that match `pick`. If none does, the case of the values is ignored,
    /// because Azure Monitor may change it.
    pub(crate) fn picked(&self, pick: &Pick) -> Answer {
        let Value::Vector(series) = &self.whole.value else {
            return Answer::clone(&self.whole);
        };
        let index = self.index(series, pick);
        let wanted = || pick.0.values().map(String::as_str);
        let sought = hash(&index.hasher, wanted());
        let first = index.order.partition_point(|(found, _)| *found < sought);
        let similar = index.order[first..]
            .iter()
            .take_while(|(found, _)| *found == sought)
            .map(|(_, position)| &series[*position]);
        let matching = |is_equal: fn(&str, &str) -> bool| -> Vec<Series> {
            let matches = |one: &&Series| values(one, &index.names).zip(wanted()).all(|(a, b)| is_equal(a, b));
            similar.clone().filter(matches).cloned().collect()
        };
        let mut picked = matching(str::eq);
        if picked.is_empty() {
            picked = matching(str::eq_ignore_ascii_case);
        }
        Answer {
            value: Value::Vector(picked),
            warned: self.whole.warned,
        }
    }

    /// Returns the response with the series that match `pick`, followed by those that match each of `further`.
    pub(crate) fn picked_with(&self, pick: &Pick, further: &[Pick]) -> Answer {
        let mut response = self.picked(pick);
        for pick in further {
            if let (Value::Vector(series), Value::Vector(more)) = (&mut response.value, self.picked(pick).value) {
                series.extend(more);
            }
        }
        response
    }

    /// Returns the series of a user's query that match `pick`. Fails if the query's result lacks one of the labels in
    /// `pick`, because that mistake would otherwise look like no load.
    pub(crate) fn picked_for_query(&self, pick: &Pick) -> Result<Answer, Failure> {
        let mistake = match &self.whole.value {
            Value::Scalar(_) => Some("the query returns one number".to_owned()),
            Value::Vector(series) if !series.is_empty() => {
                let index = self.index(series, pick);
                let needed = index.unknown.iter().find(|name| !pick.0[*name].is_empty());
                needed.map(|name| format!("no series of the result has the label {name}"))
            }
            Value::Vector(_) | Value::Other => None,
        };
        let Some(mistake) = mistake else {
            return Ok(self.picked(pick));
        };
        let names = pick.0.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        let detail = format!(
            "{mistake}, but the series field selects by labels: aggregate with sum by ({names}); for copies of one total, use max"
        );
        Err(Failure::of(FailureClass::WrongResultType).because(detail))
    }

    fn index(&self, series: &[Series], pick: &Pick) -> Arc<Index> {
        let mut indexes = self.indexes.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = indexes.iter().find(|index| index.names.iter().eq(pick.0.keys())) {
            return Arc::clone(index);
        }
        let names: Vec<String> = pick.0.keys().cloned().collect();
        let hasher = RandomState::new();
        let key = |one| hash(&hasher, values(one, &names));
        let mut order: Vec<_> = series.iter().map(key).zip(0..).collect();
        order.sort_unstable();
        let is_unknown = |name: &&String| series.iter().all(|one| one.labels.get(name).is_none());
        let unknown = names.iter().filter(is_unknown).cloned().collect();
        let index = Arc::new(Index {
            names,
            hasher,
            order,
            unknown,
        });
        if self.charge().add(size_of_val(&*index.order)).is_ok() {
            indexes.push(Arc::clone(&index));
        }
        index
    }
}

fn values<'a>(series: &'a Series, names: &'a [String]) -> impl Iterator<Item = &'a str> {
    names.iter().map(|name| series.labels.get(name).unwrap_or_default())
}

fn hash<'a>(hasher: &RandomState, values: impl Iterator<Item = &'a str>) -> u64 {
    let mut state = hasher.build_hasher();
    values.for_each(|value| value.to_ascii_lowercase().hash(&mut state));
    state.finish()
}

#[cfg(test)]
mod tests {
    use autoscaler_core::{Evidence, Quantity, Reading};
    use serde_json::json;

    use super::super::parse;
    use super::*;
    use crate::budget::Budget;

    fn response(kind: &str, result: &serde_json::Value) -> Indexed {
        let body = json!({"status": "success", "data": {"resultType": kind, "result": result}});
        let charge = Budget::unlimited().charge(&"shop".into());
        Indexed::new(parse(200, body.to_string().as_bytes()).unwrap(), charge)
    }

    fn services() -> Indexed {
        let series = |labels, value| json!({"metric": labels, "value": [0, value]});
        let all = json!([
            series(json!({"namespace": "shop", "service": "cart"}), "3"),
            series(json!({"service": "cart", "namespace": "blog"}), "5"),
            series(json!({"namespace": "shop"}), "7"),
            series(json!({"namespace": "shop", "service": "carts"}), "9"),
        ]);
        response("vector", &all)
    }

    fn read(response: &Indexed, labels: serde_json::Value) -> Result<Reading, Failure> {
        let picked = response.picked_for_query(&Pick(serde_json::from_value(labels).unwrap()))?;
        Ok(picked.reading(Evidence::Unprobed))
    }

    #[test]
    fn r30_autoscalers_that_select_series_by_the_same_labels_share_one_index() {
        let response = services();
        for (namespace, service, value) in [
            ("shop", "cart", 3),
            ("blog", "cart", 5),
            ("shop", "", 7),
            ("shop", "carts", 9),
        ] {
            let reading = read(&response, json!({"namespace": namespace, "service": service}));
            assert_eq!(reading.unwrap().value(), Some(Quantity::from_units(value)));
        }
        assert_eq!(response.indexes.lock().unwrap().len(), 1);
        let none = read(&response, json!({"namespace": "shop", "service": "car"}));
        assert_eq!(none, Ok(Reading::Missing { source_proven: false }));
        let several = read(&response, json!({"service": "cart"}));
        assert_eq!(several, Ok(Reading::TooMany { series: 2, pod: None }));
    }

    #[test]
    fn r30_query_that_drops_a_picked_label_fails_instead_of_reading_missing() {
        let pick = |response| read(&response, json!({"namespace": "shop", "app": "cart"}));
        let failures = [services(), response("scalar", &json!([0, "1"]))].map(|response| pick(response).unwrap_err());
        assert!(failures.iter().all(|it| it.class == FailureClass::WrongResultType));
        insta::assert_snapshot!(failures.map(|failure| failure.detail.unwrap()).join("\n"));
        assert!(matches!(
            pick(response("vector", &json!([]))),
            Ok(Reading::Missing { .. })
        ));
    }
}
