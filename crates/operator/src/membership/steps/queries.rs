//! Runs a profile's PromQL queries. They go to the same source as the autoscaler's first query, because that source is
//! assumed to scrape the members.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::Reading;
use autoscaler_member_client::PromQlSource;
use autoscaler_promql::{PlannedQuery, Prometheus};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::context::Context;

/// The Prometheus client and the timeout for a profile's queries.
#[derive(Debug)]
pub(super) struct ProfileQueries {
    prometheus: Option<Arc<Prometheus>>,
    limit: Duration,
}

impl ProfileQueries {
    pub(super) fn new(context: &Context, source: &str, namespace: &str) -> Self {
        Self {
            prometheus: context.sources.client(source, namespace).ok(),
            limit: context.settings.query_timeout.min(Duration::from_secs(5)),
        }
    }
}

impl PromQlSource for ProfileQueries {
    fn ask<'a>(&'a self, query: &'a str) -> BoxFuture<'a, Option<f64>> {
        async move {
            let prometheus = self.prometheus.as_ref()?;
            let planned = PlannedQuery::new(query, None);
            match prometheus.read(&planned, Instant::now() + self.limit).await {
                Reading::Fresh { value, .. } => Some(value.as_f64()),
                _ => None,
            }
        }
        .boxed()
    }
}
