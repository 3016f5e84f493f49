//! The PromQL of profiles, asked of the source of the autoscaler's first query: that one scrapes the members.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::Reading;
use autoscaler_member_client::Questions;
use autoscaler_promql::{PlannedQuery, Prometheus};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::context::Context;

/// See the module.
#[derive(Debug)]
pub(super) struct ProfileQueries {
    prometheus: Option<Arc<Prometheus>>,
    limit: Duration,
}

impl ProfileQueries {
    pub(super) fn of(context: &Context, source: &str, namespace: &str) -> Self {
        Self {
            prometheus: context.sources.client(source, namespace).ok(),
            limit: context.settings.query_timeout.min(Duration::from_secs(5)),
        }
    }
}

impl Questions for ProfileQueries {
    fn ask<'a>(&'a self, query: &'a str) -> BoxFuture<'a, Option<f64>> {
        async move {
            let prometheus = self.prometheus.as_ref()?;
            let planned = PlannedQuery::new(query, None);
            match prometheus.read(&planned, Instant::now() + self.limit).await {
                Reading::Fresh { value, .. } => Some(value.as_f64()),
                Reading::Stale { .. }
                | Reading::Missing { .. }
                | Reading::NotANumber { .. }
                | Reading::TooMany { .. }
                | Reading::Partial { .. }
                | Reading::Failed(_) => None,
            }
        }
        .boxed()
    }
}
