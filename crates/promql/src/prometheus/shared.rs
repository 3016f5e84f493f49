//! Sends queries that many autoscalers share. Each autoscaler selects its own series from the one result (R30).
//!
//! The autoscalers evaluate at the same time, but thousands of evaluations take seconds. So these responses are cached
//! for longer than others. Failures are cached too, and so are large responses while there is room.

use std::sync::Arc;

use autoscaler_core::Failure;
use tokio::time::Instant;

use super::{Prometheus, has_room};
use crate::budget::is_refusal;
use crate::observer::RequestKind;
use crate::plan::PlannedQuery;
use crate::response::Indexed;
use crate::single_flight::Sharing;
use crate::source::Size;

impl Prometheus {
    /// Returns the whole response to a shared query or to one of its probes, before any series is selected from it.
    pub(crate) async fn fetch_shared(
        &self,
        kind: RequestKind,
        query: &PlannedQuery,
        text: &Arc<str>,
        deadline: Instant,
    ) -> Result<Arc<Indexed>, Failure> {
        if kind == RequestKind::PastProbe {
            return self.fetch_indexed(kind, text, Size::Large, deadline).await;
        }
        // A probe must not be older than the query response that it checks, or it would miss a failure between the two.
        // If the query response has left the cache, any cached probe is newer and may be used.
        let query_sent_at = || self.picked_responses.sent(query.text());
        let sharing = Sharing {
            answered: Some(query.shared_for()),
            under_way: query.shared_for(),
            not_before: (kind == RequestKind::Probe).then(query_sent_at).flatten(),
        };
        let ask = || {
            self.picked_responses
                .ask(text, sharing, has_room, self.request(kind, text, Size::Large))
        };
        let pending = ask();
        let is_joined = pending.joined;
        match self.wait(kind, pending, deadline).await {
            // The response was charged to the namespace that asked first, and this one may have room for it.
            Err(failure) if is_joined && is_refusal(&failure) => self.wait(kind, ask(), deadline).await,
            response => response,
        }
    }
}
