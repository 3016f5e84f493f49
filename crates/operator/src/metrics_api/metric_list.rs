//! Parses responses of the metrics APIs. One type covers all of them, because they differ only in a few field names.

use std::collections::BTreeMap;

use autoscaler_core::{Failure, FailureClass, Quantity};
use autoscaler_promql::budget::{Body, Charge};
use jiff::{SignedDuration, Timestamp};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;

/// The length of the measurement window that is assumed if a sample does not specify one, as in the HPA.
const DEFAULT_WINDOW: SignedDuration = SignedDuration::from_mins(1);

/// The memory of a parsed item or container, in bytes.
const ITEM_SIZE: usize = 400;

/// A parsed response of a metrics API: a list of samples, or a discovery document.
#[derive(Debug)]
pub(super) struct MetricList {
    /// When the response arrived.
    pub(super) received: Instant,
    pub(super) items: Vec<Item>,
    /// The index into `items` for each pod or object name.
    by_name: BTreeMap<String, usize>,
    /// The versions that the API serves. Set only in a discovery response.
    versions: Vec<Version>,
    pub(super) charge: Charge,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct List {
    /// The samples. Optional, because Go encodes an empty list as `null`.
    items: Option<Vec<Item>>,
    /// A required field, so that unrelated JSON is rejected instead of being read as an empty list.
    #[serde(rename = "kind")]
    _kind: IgnoredAny,
    #[serde(default)]
    versions: Vec<Version>,
}

#[derive(Debug, Deserialize)]
struct Version {
    version: String,
}

/// One sample: the usage of a pod's containers, or a value with the object that it describes.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Item {
    #[serde(default)]
    metadata: Named,
    #[serde(default)]
    described_object: Named,
    /// The time of the measurement.
    #[serde(default)]
    timestamp: Option<Timestamp>,
    /// The length of the measurement window: a duration such as `15.2s`, or a number of seconds.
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

/// The resource usage of one container.
#[derive(Debug, Deserialize)]
struct Usage {
    name: String,
    #[serde(default, deserialize_with = "pairs")]
    usage: Box<[(String, String)]>,
}

impl MetricList {
    pub(super) fn parse(Body { bytes, mut charge }: Body) -> Result<Self, Failure> {
        let List { items, versions, .. } = serde_json::from_slice(&bytes).map_err(|_| {
            Failure::of(FailureClass::MalformedAnswer).because("the response is not in the format of a metrics API")
        })?;
        let items = items.unwrap_or_default();
        let containers = items.iter().flat_map(|item| item.containers.iter().flatten());
        charge.resize(ITEM_SIZE * (1 + items.len() + containers.count()))?;
        let by_name = items
            .iter()
            .enumerate()
            .map(|(index, item)| (item.name().to_owned(), index));
        Ok(Self {
            received: Instant::now(),
            by_name: by_name.collect(),
            items,
            versions,
            charge,
        })
    }

    pub(super) fn serves(&self, version: &str) -> bool {
        self.versions.iter().any(|served| served.version == version)
    }

    pub(super) fn item(&self, name: &str) -> Option<&Item> {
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

    /// Returns the start of the sample's measurement window. A missing timestamp counts as `now`.
    pub(super) fn since(&self, now: Timestamp) -> Timestamp {
        let window = self.window.as_deref().and_then(|text| {
            let seconds = text.parse::<i64>().ok().map(SignedDuration::from_secs);
            seconds.or_else(|| text.parse().ok())
        });
        let until = self.timestamp.unwrap_or(now);
        until.saturating_sub(window.unwrap_or(DEFAULT_WINDOW)).unwrap_or(until)
    }

    /// Returns the age of the sample. A sample without a timestamp counts as new.
    pub(super) fn age(&self, now: Timestamp) -> SignedDuration {
        now.duration_since(self.timestamp.unwrap_or(now))
    }

    /// Returns a container's usage of a resource, rounded up to a thousandth of a unit. The HPA rounds in the same way
    /// before it sums the containers.
    pub(super) fn usage(&self, container: &str, resource: &str) -> Option<Quantity> {
        const MILLI: i128 = 1_000_000;
        let container = self.containers.iter().flatten().find(|found| found.name == container)?;
        let (_, amount) = container.usage.iter().find(|(name, _)| name == resource)?;
        let amount: Quantity = amount.parse().ok()?;
        let thousandths = -(-amount.nanos()).div_euclid(MILLI);
        Some(Quantity::from_nanos(thousandths * MILLI))
    }
}

/// Deserializes a map as a list, which takes a fifth of the memory.
fn pairs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<[(String, String)]>, D::Error> {
    Ok(BTreeMap::deserialize(deserializer)?.into_iter().collect())
}

/// Deserializes a JSON string or number as a string.
fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let value = Option::<serde_json::Value>::deserialize(deserializer)?;
    Ok(value.and_then(|value| match &value {
        serde_json::Value::String(text) => Some(text.clone()),
        serde_json::Value::Number(number) => Some(number.to_string()),
        _ => None,
    }))
}
