//! Sends a profile's rebalance requests, which count, list and disconnect the clients of one member (M23, M24).
//!
//! Each error is a message for the status, and never contains a client ID.

use cel::Value;

use crate::check::query_member;
use crate::client::{Client, Response, describe_error, is_success};
use crate::cluster::{Cluster, Pod};
use crate::expression::values::{as_texts, as_whole, text};
use crate::profile::{Compiled, ListPart, RebalancePart, Request};
use crate::request_context::RequestContext;

/// A client ID that is safe to put into a request.
///
/// Clients choose their IDs, and URL encoding is not enough, because a member may parse the decoded value again.
/// VerneMQ pastes it unescaped into a query of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientId(String);

impl ClientId {
    /// Returns `None` if the ID might select another client.
    pub fn new(id: String) -> Option<Self> {
        let is_plain = id
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "-_.:/@+=".contains(it));
        // In a URL path, such a segment refers to another path.
        let has_dot_segment = id.split('/').any(|segment| matches!(segment, "" | "." | ".."));
        (is_plain && !has_dot_segment && id.len() <= 256).then_some(Self(id))
    }
}

/// The member that gets a rebalance request.
#[derive(Debug, Clone, Copy)]
pub struct RebalanceMember<'a> {
    /// The profile that defines the requests.
    pub profile: &'a Compiled,
    /// The `StatefulSet` and its pods.
    pub cluster: &'a Cluster,
    /// The member's pod.
    pub pod: &'a Pod,
}

impl RebalanceMember<'_> {
    pub(crate) async fn connections(&self, client: &Client) -> Result<u32, String> {
        let sum = |list: &Value| {
            let Value::List(counts) = list else { return None };
            let mut sum: u32 = 0;
            for count in counts.iter() {
                sum = sum.checked_add(as_whole(count)?.try_into().ok()?)?;
            }
            Some(sum)
        };
        self.query(client, &self.part()?.connections, sum).await
    }

    pub(crate) async fn clients(&self, client: &Client) -> Result<Vec<ClientId>, String> {
        let part = self.part()?;
        let mut ids = self.query(client, &part.clients, as_texts).await?;
        if ids.is_empty()
            && let Some(fallback) = &part.fallback_clients
        {
            ids = self.query(client, fallback, as_texts).await?;
        }
        Ok(ids.into_iter().filter_map(ClientId::new).collect())
    }

    pub(crate) async fn disconnect(&self, client: &Client, id: &ClientId) -> Result<(), String> {
        self.send(client, &self.part()?.disconnect, Some(&text(&id.0))).await?;
        Ok(())
    }

    fn part(&self) -> Result<&RebalancePart, &'static str> {
        self.profile
            .0
            .rebalance
            .as_ref()
            .ok_or("the profile has no rebalance requests")
    }

    fn context(&self) -> RequestContext<'_> {
        RequestContext::new(&self.profile.0, self.cluster, None, None)
    }

    async fn query<T>(&self, client: &Client, query: &ListPart, read: fn(&Value) -> Option<T>) -> Result<T, String> {
        let mut variables = self.context().variables(self.pod);
        variables.extend(self.send(client, &query.request, None).await?.variables());
        let result = query.expression.evaluate(&variables).as_ref().and_then(read);
        result.ok_or_else(|| {
            format!(
                "cannot evaluate the profile's {}.expr on the response of {}",
                query.field, self.pod.name
            )
        })
    }

    async fn send(&self, client: &Client, request: &Request, item: Option<&Value>) -> Result<Response, String> {
        let context = self.context();
        let request = context.request(request, self.pod, item);
        let request = request
            .ok_or("cannot build a rebalance request: it is too long, or uses $(item.FIELD) instead of $(item)")?;
        let response = query_member(client, &context, self.pod.ordinal, &request).await;
        let response = response.map_err(|failure| format!("{} {failure}", self.pod.name))?;
        if !is_success(response.status) {
            return Err(describe_error(self.cluster, self.pod, response.status));
        }
        Ok(response)
    }
}
