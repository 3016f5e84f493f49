//! Prometheus, as far as a look needs it.

use autoscaler_member_client::Questions;
use futures::FutureExt as _;
use futures::future::BoxFuture;

/// Prometheus that has one answer to everything, and keeps nothing.
pub(crate) struct Says(pub(crate) Option<f64>);

impl Questions for Says {
    fn ask<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Option<f64>> {
        std::future::ready(self.0).boxed()
    }
}
