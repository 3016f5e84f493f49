//! The members as the driver sees them: they are asked, and acted on. The one implementation outside tests is
//! `autoscaler-member-client`.

use std::time::Duration;

use autoscaler_member_client::{ActRequest, Acted, Found, LookRequest, Members, Questions};
use futures::FutureExt;
use futures::future::BoxFuture;

/// Whether a request may be sent whose reply is waited for so long.
pub(crate) type MaySend = Box<dyn Fn(Duration) -> bool + Send + Sync>;

/// See the module.
pub(crate) trait MemberClient: Send + Sync {
    /// What the members tell.
    fn look<'a>(&'a self, request: LookRequest<'a>, questions: &'a dyn Questions) -> BoxFuture<'a, Found>;

    /// Carries out one act, if it may be sent at that moment.
    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted>;
}

impl MemberClient for Members {
    fn look<'a>(&'a self, request: LookRequest<'a>, questions: &'a dyn Questions) -> BoxFuture<'a, Found> {
        Self::look(self, request, questions).boxed()
    }

    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted> {
        Self::act(self, request, may_send).boxed()
    }
}
