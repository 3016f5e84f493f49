//! One answer for many (R30): each picks its series by labels, from an index that is made once.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::sync::{Arc, Mutex, PoisonError};

use autoscaler_core::{Failure, FailureClass};

use super::{Answer, Series, Value};

/// Labels, with the values that a series must have. As in PromQL, an empty value is a label that is not there.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Pick(pub BTreeMap<String, String>);

/// An answer, and an index for each set of labels that somebody has picked by.
#[derive(Debug)]
pub(crate) struct Indexed {
    pub(crate) whole: Arc<Answer>,
    indexes: Mutex<Vec<Arc<Index>>>,
}

#[derive(Debug)]
struct Index {
    names: Vec<String>,
    hasher: RandomState,
    /// For each series the hash of its values of these labels, and its position. Ordered, so a search reads no labels.
    order: Vec<(u64, usize)>,
    /// The labels that no series has.
    unknown: Vec<String>,
}

impl Indexed {
    pub(crate) fn new(answer: Answer) -> Self {
        Self {
            whole: Arc::new(answer),
            indexes: Mutex::default(),
        }
    }

    /// The same answer with only the series that are picked.
    pub(crate) fn picked(&self, pick: &Pick) -> Answer {
        let Value::Vector(series) = &self.whole.value else {
            return Answer::clone(&self.whole);
        };
        let index = self.index(series, pick);
        let wanted = || pick.0.values().map(String::as_str);
        let sought = hash(&index.hasher, wanted());
        let first = index.order.partition_point(|(found, _)| *found < sought);
        let picked = index.order[first..]
            .iter()
            .take_while(|(found, _)| *found == sought)
            .map(|(_, position)| &series[*position])
            .filter(|series| values(series, &index.names).eq(wanted()));
        Answer {
            value: Value::Vector(picked.cloned().collect()),
            warned: self.whole.warned,
        }
    }

    /// The same for the query of a user. One that drops a label is a mistake, which must not be taken for an absence of load.
    pub(crate) fn of_query(&self, pick: &Pick) -> Result<Answer, Failure> {
        let mistake = match &self.whole.value {
            Value::Scalar(_) => Some("the query answers with one number".to_owned()),
            Value::Vector(series) if !series.is_empty() => {
                let index = self.index(series, pick);
                let needed = index.unknown.iter().find(|name| !pick.0[*name].is_empty());
                needed.map(|name| format!("no series of the answer has the label {name}"))
            }
            Value::Vector(_) | Value::Other => None,
        };
        let Some(mistake) = mistake else {
            return Ok(self.picked(pick));
        };
        let names = pick.0.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        let detail = format!("{mistake}, and series picks by labels: aggregate with sum by ({names})");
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
        indexes.push(Arc::clone(&index));
        index
    }
}

fn values<'a>(series: &'a Series, names: &'a [String]) -> impl Iterator<Item = &'a str> {
    names.iter().map(|name| series.labels.get(name).unwrap_or_default())
}

fn hash<'a>(hasher: &RandomState, values: impl Iterator<Item = &'a str>) -> u64 {
    let mut state = hasher.build_hasher();
    values.for_each(|value| value.hash(&mut state));
    state.finish()
}

#[cfg(test)]
mod tests {
    use autoscaler_core::{Evidence, Quantity, Reading};
    use serde_json::json;

    use super::super::parse;
    use super::*;

    fn answer(kind: &str, result: &serde_json::Value) -> Indexed {
        let body = json!({"status": "success", "data": {"resultType": kind, "result": result}});
        Indexed::new(parse(200, body.to_string().as_bytes()).unwrap())
    }

    fn services() -> Indexed {
        let series = |labels, value| json!({"metric": labels, "value": [0, value]});
        let all = json!([
            series(json!({"namespace": "shop", "service": "cart"}), "3"),
            series(json!({"service": "cart", "namespace": "blog"}), "5"),
            series(json!({"namespace": "shop"}), "7"),
            series(json!({"namespace": "shop", "service": "carts"}), "9"),
        ]);
        answer("vector", &all)
    }

    fn read(answer: &Indexed, labels: serde_json::Value) -> Result<Reading, Failure> {
        let picked = answer.of_query(&Pick(serde_json::from_value(labels).unwrap()))?;
        Ok(picked.reading(Evidence::Unprobed))
    }

    #[test]
    fn r30_each_reads_its_own_series_of_one_index() {
        let answer = services();
        for (namespace, service, value) in [
            ("shop", "cart", 3),
            ("blog", "cart", 5),
            ("shop", "", 7),
            ("shop", "carts", 9),
        ] {
            let reading = read(&answer, json!({"namespace": namespace, "service": service}));
            assert_eq!(reading.unwrap().value(), Some(Quantity::from_units(value)));
        }
        assert_eq!(answer.indexes.lock().unwrap().len(), 1);
        let none = read(&answer, json!({"namespace": "shop", "service": "car"}));
        assert_eq!(none, Ok(Reading::Missing { source_proven: false }));
        let several = read(&answer, json!({"service": "cart"}));
        assert_eq!(several, Ok(Reading::TooMany { series: 2, pod: None }));
    }

    #[test]
    fn r30_a_label_that_the_query_drops_is_a_mistake_and_no_absence() {
        let said = |answer| format!("{:?}", read(&answer, json!({"namespace": "shop", "app": "cart"})));
        let advice = "series picks by labels: aggregate with sum by (app, namespace)";
        assert!(said(services()).contains(&format!("no series of the answer has the label app, and {advice}")));
        assert!(said(answer("scalar", &json!([0, "1"]))).contains(&format!("with one number, and {advice}")));
        assert!(said(answer("vector", &json!([]))).starts_with("Ok(Missing"));
    }
}
