//! The interface through which the operator queries cluster members and sends them drain requests. It is a trait so
//! that tests can replace it. The real implementation is in `autoscaler-member-client`.

use std::time::Duration;

use autoscaler_member_client::{
    ActRequest, Acted, CheckRequest, ClientId, Found, Members, PromQlSource, RebalanceMember,
};
use futures::FutureExt;
use futures::future::BoxFuture;

/// A callback that returns whether a request with the given timeout may be sent now.
pub(crate) type MaySend = Box<dyn Fn(Duration) -> bool + Send + Sync>;

/// A client for the members of a cluster.
pub(crate) trait MemberClient: Send + Sync {
    /// Runs one membership check against the members.
    fn look<'a>(&'a self, request: CheckRequest<'a>, questions: &'a dyn PromQlSource) -> BoxFuture<'a, Found>;

    /// Sends one drain, undo or forget request, if `may_send` allows it at that moment.
    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted>;

    /// Returns the number of client connections of a member.
    fn connections<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<u32, String>>;

    /// Lists some connected clients of a member.
    fn clients<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<Vec<ClientId>, String>>;

    /// Asks a member to disconnect a client.
    fn disconnect<'a>(&'a self, member: RebalanceMember<'a>, id: &'a ClientId) -> BoxFuture<'a, Result<(), String>>;
}

impl MemberClient for Members {
    fn look<'a>(&'a self, request: CheckRequest<'a>, questions: &'a dyn PromQlSource) -> BoxFuture<'a, Found> {
        Self::look(self, request, questions).boxed()
    }

    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted> {
        Self::act(self, request, may_send).boxed()
    }

    fn connections<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<u32, String>> {
        Self::connections(self, member).boxed()
    }

    fn clients<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<Vec<ClientId>, String>> {
        Self::clients(self, member).boxed()
    }

    fn disconnect<'a>(&'a self, member: RebalanceMember<'a>, id: &'a ClientId) -> BoxFuture<'a, Result<(), String>> {
        Self::disconnect(self, member, id).boxed()
    }
}
