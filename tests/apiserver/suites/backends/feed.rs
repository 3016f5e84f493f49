//! Delivers samples from exporters to the store, by scrape, remote write or OTLP.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::otlp::OtlpSender;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::remote_write::{self, TimeSeries};
use autoscaler_testkit::scrape_targets::ScrapeTargets;
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use super::store::{Backend, Store};
use crate::test_env::DEADLINE;

/// The seconds of history that are backfilled for a series. The operator's checks look back 5 minutes plus one range.
const HISTORY: u64 = 480;

/// A monitored process: an exporter, and the labels that the monitoring system adds to its series.
#[derive(Clone)]
pub(super) struct Instance {
    exporter: Arc<Exporter>,
    job: &'static str,
    labels: BTreeMap<String, String>,
}

impl Instance {
    pub(super) fn new(job: &'static str, labels: &[(&str, &str)]) -> Self {
        let labels = labels
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Self {
            exporter: Arc::new(Exporter::start()),
            job,
            labels: labels.collect(),
        }
    }

    /// Returns the target labels. `job` and `instance` are the label names to use for the job and the address.
    fn labels_with(&self, job: &str, instance: &str) -> BTreeMap<String, String> {
        let mut labels = self.labels.clone();
        labels.insert(job.to_owned(), self.job.to_owned());
        labels.insert(instance.to_owned(), self.address().to_string());
        labels
    }

    /// Writes the samples that the store would have if the process had long been running with its current load.
    pub(super) async fn write_history(&self, store: &Store) {
        self.backdate(Duration::from_secs(HISTORY));
        let (now, time) = (Instant::now(), SystemTime::now().duration_since(UNIX_EPOCH).unwrap());
        let series = |name: &str, mut labels: BTreeMap<_, _>, value: &dyn Fn(u64) -> f64| {
            labels.append(&mut self.labels_with("job", "instance"));
            labels.insert("__name__".to_owned(), name.to_owned());
            let sample = |ago| (u64::try_from(time.as_millis()).unwrap() - 1000 * ago, value(ago));
            let samples = (1..HISTORY).rev().map(sample).collect();
            TimeSeries { labels, samples }
        };
        let before = self.samples(now.checked_sub(Duration::from_secs(1)).unwrap());
        let mut all = Vec::new();
        for (sample, before) in self.samples(now).into_iter().zip(before) {
            let value = |ago| sample.value - (sample.value - before.value) * Duration::from_secs(ago).as_secs_f64();
            all.push(series(&sample.name, before.labels.clone(), &value));
        }
        if store.backend != Backend::Otlp {
            all.push(series("up", BTreeMap::new(), &|_| 1.0));
        }
        let url = format!("http://{}", store.write_address());
        remote_write::write(&url, &all).await.unwrap();
    }
}

impl Deref for Instance {
    type Target = Exporter;

    fn deref(&self) -> &Exporter {
        &self.exporter
    }
}

enum Collector {
    Scraper {
        targets: ScrapeTargets,
        /// The Prometheus that scrapes and sends by remote write, unless the store scrapes by itself.
        _sender: Option<Box<Prometheus>>,
    },
    Otlp(OtlpSender),
}

/// Collects the samples of instances, and delivers them to the store.
pub(super) struct Feed {
    collector: Collector,
    /// The connection from a sender to the store.
    link: FaultProxy,
}

impl Feed {
    /// Starts a feed whose samples are at least `delay` late. Remote write sends one batch at a time over a slow
    /// connection, so its samples arrive in bursts, up to twice that late.
    pub(super) async fn start(store: &Store, delay: Duration) -> Self {
        let link = FaultProxy::start(store.write_address());
        let collector = if store.backend == Backend::Otlp {
            Collector::Otlp(OtlpSender::start(&link.url(), delay))
        } else if delay.is_zero() {
            Collector::Scraper {
                targets: store.targets().clone(),
                _sender: None,
            }
        } else {
            link.inject(Fault::Slow(delay));
            let sender = remote_writer(link.address()).await;
            Collector::Scraper {
                targets: sender.targets.clone(),
                _sender: Some(Box::new(sender)),
            }
        };
        Self { collector, link }
    }

    pub(super) fn add(&self, instance: &Instance) {
        self.add_at(instance, instance.address());
    }

    /// Adds a scrape target that has the labels of `instance` but is scraped at `address`.
    pub(super) fn add_at(&self, instance: &Instance, address: SocketAddr) {
        match &self.collector {
            Collector::Scraper { targets, .. } => {
                let labels = instance
                    .labels
                    .iter()
                    .map(|(name, value)| (&**name, &**value))
                    .collect::<Vec<_>>();
                targets.add(instance.job, address, &labels).unwrap();
            }
            Collector::Otlp(sender) => {
                let attributes = instance.labels_with("service.name", "service.instance.id");
                sender.add(Arc::clone(&instance.exporter), attributes);
            }
        }
    }

    /// Waits for a complete scrape. A scraper writes staleness markers only for series that it has seen itself.
    pub(super) async fn wait_scraped(&self, instance: &Instance) {
        if let Collector::Scraper { .. } = self.collector {
            eventually("a second scrape", DEADLINE, || async { instance.scrapes() >= 2 }).await;
        }
    }

    pub(super) fn remove(&self, instance: &Instance) {
        match &self.collector {
            Collector::Scraper { targets, .. } => targets.remove(instance.job, instance.address()).unwrap(),
            Collector::Otlp(sender) => sender.remove(instance),
        }
    }

    /// Cuts the connection from the sender to the store.
    pub(super) fn disconnect(&self) {
        self.link.refuse();
    }

    /// Restores the connection, at full speed.
    pub(super) fn reconnect(&self) {
        self.link.clear();
    }
}

async fn remote_writer(receiver: SocketAddr) -> Prometheus {
    let remote_write = json!([{
        "url": format!("http://{receiver}/api/v1/write"),
        "queue_config": {"batch_send_deadline": "300ms", "max_backoff": "1s", "max_shards": 1},
        "metadata_config": {"send": false},
    }]);
    let options = PrometheusOptions::default().with_section("remote_write", remote_write);
    Prometheus::start(options).await.unwrap()
}
