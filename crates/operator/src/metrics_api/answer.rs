//! What the APIs answer: one shape for all of them, for they differ in a few names.

use std::collections::BTreeMap;

use autoscaler_core::{Failure, FailureClass, Quantity};
use jiff::{SignedDuration, Timestamp};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;

/// The window of a sample that tells none, as the HPA has it.
const WINDOW: SignedDuration = SignedDuration::from_mins(1);

/// One answer.
#[derive(Debug)]
pub(super) struct Answer {
    /// When the response arrived.
    pub(super) received: Instant,
    pub(super) items: Vec<Item>,
    /// By the name of the pod or object.
    by_name: BTreeMap<String, usize>,
    /// Of an API that was asked which it has.
    versions: Vec<Version>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct List {
    /// Go writes an empty list as `null`.
    items: Option<Vec<Item>>,
    /// Each has one: without it this is anybody's JSON, and not an empty list.
    #[serde(rename = "kind")]
    _kind: IgnoredAny,
    #[serde(default)]
    versions: Vec<Version>,
}

#[derive(Debug, Deserialize)]
struct Version {
    version: String,
}

/// A pod with its containers, or a value with the object that it describes.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Item {
    #[serde(default)]
    metadata: Named,
    #[serde(default)]
    described_object: Named,
    /// When it was measured.
    #[serde(default)]
    timestamp: Option<Timestamp>,
    /// For how long: `15.2s`, or seconds.
    #[serde(default, alias = "windowSeconds", deserialize_with = "text")]
    window: Option<String>,
    #[serde(default, deserialize_with = "text")]
    value: Option<String>,
    #[serde(default)]
    containers: Option<Vec<Usage>>,
}

#[derive(Debug, Default, Deserialize)]
struct Named {
    #[serde(default)]
    name: String,
}

/// What one container uses.
#[derive(Debug, Deserialize)]
struct Usage {
    name: String,
    #[serde(default)]
    usage: BTreeMap<String, String>,
}

impl Answer {
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        let List { items, versions, .. } = serde_json::from_str(text).map_err(|_| {
            Failure::of(FailureClass::MalformedAnswer).because("the answer is not that of a metrics API")
        })?;
        let items = items.unwrap_or_default();
        let by_name = items
            .iter()
            .enumerate()
            .map(|(index, item)| (item.name().to_owned(), index));
        Ok(Self {
            received: Instant::now(),
            by_name: by_name.collect(),
            items,
            versions,
        })
    }

    pub(super) fn serves(&self, version: &str) -> bool {
        self.versions.iter().any(|served| served.version == version)
    }

    pub(super) fn of(&self, name: &str) -> Option<&Item> {
        self.items.get(*self.by_name.get(name)?)
    }
}

impl Item {
    fn name(&self) -> &str {
        match self.metadata.name.as_str() {
            "" => &self.described_object.name,
            name => name,
        }
    }

    pub(super) fn value(&self) -> Option<Quantity> {
        self.value.as_ref()?.parse().ok()
    }

    /// From when on it was measured, if it says when.
    pub(super) fn since(&self, now: Timestamp) -> Timestamp {
        let window = self.window.as_deref().and_then(|text| {
            let seconds = text.parse::<i64>().ok().map(SignedDuration::from_secs);
            seconds.or_else(|| text.parse().ok())
        });
        let until = self.timestamp.unwrap_or(now);
        until.saturating_sub(window.unwrap_or(WINDOW)).unwrap_or(until)
    }

    /// One that tells no time is taken to be new.
    pub(super) fn age(&self, now: Timestamp) -> SignedDuration {
        now.duration_since(self.timestamp.unwrap_or(now))
    }

    /// What a container uses, rounded up to a thousandth, as the HPA does before it adds.
    pub(super) fn usage(&self, container: &str, resource: &str) -> Option<Quantity> {
        const MILLI: i128 = 1_000_000;
        let container = self.containers.iter().flatten().find(|found| found.name == container)?;
        let amount: Quantity = container.usage.get(resource)?.parse().ok()?;
        let thousandths = -(-amount.nanos()).div_euclid(MILLI);
        Some(Quantity::from_nanos(thousandths * MILLI))
    }
}

/// A text or a number, as a text.
fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let value = Option::<serde_json::Value>::deserialize(deserializer)?;
    Ok(value.and_then(|value| match &value {
        serde_json::Value::String(text) => Some(text.clone()),
        serde_json::Value::Number(number) => Some(number.to_string()),
        _ => None,
    }))
}
