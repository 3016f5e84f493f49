//! Sends the requests to the metrics APIs, within the limits on their concurrency and memory.

use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::Arc;

use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::budget::{Body, Budget};
use autoscaler_promql::single_flight::Sent;
use autoscaler_promql::slots::Slots;
use futures::AsyncBufReadExt;
use kube::Client;

use super::failure::from_call_error;
use super::metric::Api;
use super::metric_list::MetricList;
use crate::api_server::client::RESPONSE_HEADER_TIMEOUT;
use crate::api_server::guard::ApiGuard;
use crate::args::Args;

/// The range of the limit on concurrent requests to each API.
const CONCURRENCY: RangeInclusive<u32> = 8..=256;

/// The connection to one metrics API. Each has its own slots, so that a hanging API does not block the others.
pub(super) struct Transport {
    api: Api,
    pub(super) client: Client,
    pub(super) guard: ApiGuard,
    pub(super) slots: Slots,
    budget: Arc<Budget>,
    max_bytes: usize,
}

impl Transport {
    pub(super) fn new(api: Api, client: Client, guard: &ApiGuard, budget: Arc<Budget>, args: &Args) -> Self {
        let guard = guard.with_own_slots(*CONCURRENCY.end() as usize);
        Self {
            api,
            client,
            // Do not apply `--api-timeout`, because an adapter queries its backend during the request and can be slow.
            // The caller's query deadline applies instead, up to the client's timeout for response headers.
            guard: guard.with_timeout(RESPONSE_HEADER_TIMEOUT),
            slots: Slots::new(&CONCURRENCY, args.query_timeout),
            budget,
            // The usage of a pod takes about twice the bytes of its series, because it comes with all labels.
            max_bytes: args.max_answer_bytes.saturating_mul(2),
        }
    }

    /// Waits for a slot, and sends a request for an autoscaler of this namespace.
    pub(super) async fn send(&self, namespace: &Arc<str>, path: &str, sent: &Sent) -> Result<MetricList, Failure> {
        let request = http::Request::get(path).body(Vec::new());
        let request = request.map_err(|_| Failure::of(FailureClass::BadQuery).because("its selector is too long"))?;
        let slot = self.slots.acquire(namespace, path, false).await;
        sent.now();
        let body = Box::pin(self.guard.read("read a metric", self.body(namespace, request))).await;
        let body = body.unwrap_or_else(|error| Err(from_call_error(self.api, &error)));
        slot.end(body.as_ref().err());
        MetricList::parse(body?)
    }

    /// Reads a response. The inner error is that of a body that is too large.
    async fn body(&self, namespace: &Arc<str>, request: http::Request<Vec<u8>>) -> kube::Result<Result<Body, Failure>> {
        let mut stream = pin!(self.client.request_stream(request).await?);
        let mut body = Body::new(self.budget.charge(namespace));
        loop {
            let chunk = stream.fill_buf().await.map_err(kube::Error::ReadEvents)?;
            if chunk.is_empty() {
                return Ok(Ok(body));
            }
            if let Err(failure) = body.push(chunk, self.max_bytes) {
                return Ok(Err(failure));
            }
            let length = chunk.len();
            stream.consume_unpin(length);
        }
    }
}
