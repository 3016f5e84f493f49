//! Questions that many autoscalers ask with the same text, and of whose answer each reads its own part (R30).
//!
//! They evaluate at the same instant, but thousands of them take seconds: so these answers are kept longer than others, whatever
//! their size, and even if they are failures.

use std::sync::Arc;

use autoscaler_core::Failure;
use tokio::time::Instant;

use super::Prometheus;
use crate::answer::Indexed;
use crate::observer::RequestKind;
use crate::plan::PlannedQuery;
use crate::share::Sharing;
use crate::source::Size;

impl Prometheus {
    /// The whole answer to a query with a pick, or to a probe of it.
    pub(super) async fn ask_for_many(
        &self,
        kind: RequestKind,
        query: &PlannedQuery,
        text: &Arc<str>,
        deadline: Instant,
    ) -> Result<Arc<Indexed>, Failure> {
        // A probe that is older than the answer which it judges would not know what has failed in between. An answer that is not
        // known any more is older than all that is shared.
        let read = || self.for_many.sent(query.text());
        let sharing = Sharing {
            answered: Some(query.shared_for()),
            under_way: query.shared_for(),
            not_before: (kind == RequestKind::Probe).then(read).flatten(),
        };
        let asked = self
            .for_many
            .ask(text, sharing, |_| true, self.request(kind, text, Size::Large));
        self.wait(kind, asked, deadline).await
    }
}
