//! The namespace, the operator and the Prometheus that the runs of one test share.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::scrape_targets::ScrapeTargets;
use serde_json::json;
use tokio::sync::OnceCell;

use crate::shared::own_plane;
use crate::test_env::{Operator, TestEnv};

pub(super) struct MonitoredNamespace {
    pub(super) operator: Operator,
    pub(super) env: TestEnv,
    /// The Prometheus that the autoscalers query.
    pub(super) store: Prometheus,
    /// For late samples, the Prometheus that scrapes, and its connection to the store.
    sender: Option<(Prometheus, FaultProxy)>,
}

impl MonitoredNamespace {
    /// Starts the servers. With a `delay`, the store gets all samples that late, by remote write.
    pub(super) async fn start(delay: Option<Duration>) -> Self {
        let mut env = Box::pin(TestEnv::on(Box::pin(plane()).await, "reaction")).await;
        let options = PrometheusOptions::default().with_scrape_interval(Duration::from_secs(15));
        let receiver = options.clone().with_arg("--web.enable-remote-write-receiver");
        let store = Prometheus::start(receiver).await.unwrap();
        let mut sender = None;
        if let Some(delay) = delay {
            let link = FaultProxy::start(store.address());
            link.inject(Fault::Queued(delay));
            let url = format!("{}/api/v1/write", link.url());
            let remote_write = json!([{"url": url, "queue_config": {"batch_send_deadline": "300ms"}}]);
            let options = options.with_section("remote_write", remote_write);
            sender = Some((Prometheus::start(options).await.unwrap(), link));
        }
        env.source = Some(store.url());
        Self {
            operator: env.operator().await,
            env,
            store,
            sender,
        }
    }

    pub(super) fn targets(&self) -> ScrapeTargets {
        let scraper = self.sender.as_ref().map_or(&self.store, |(sender, _)| sender);
        scraper.targets.clone()
    }
}

/// Returns a control plane that only this suite uses, because a cluster can have only one adapter.
async fn plane() -> &'static Arc<ControlPlane> {
    static PLANE: OnceCell<Arc<ControlPlane>> = OnceCell::const_new();
    PLANE.get_or_init(own_plane).await
}
