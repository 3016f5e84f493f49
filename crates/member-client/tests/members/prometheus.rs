//! A Prometheus stub for membership checks.

use autoscaler_member_client::PromQlSource;
use futures::FutureExt as _;
use futures::future::BoxFuture;

/// A stub that returns the same result for every query.
pub(crate) struct StubPrometheus(pub(crate) Option<f64>);

impl PromQlSource for StubPrometheus {
    fn ask<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Option<f64>> {
        std::future::ready(self.0).boxed()
    }
}
