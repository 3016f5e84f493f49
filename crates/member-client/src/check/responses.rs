//! Collects the responses of a membership check. Identical requests to the same pod are sent only once.

use std::collections::{BTreeMap, BTreeSet};

use futures::StreamExt as _;
use futures::stream::iter;
use tokio::time::{Instant, timeout_at};

use super::{Limits, PromQlSource, REQUEST_TIMEOUT};
use crate::client::{Client, RequestFailure, Response};
use crate::profile::{CompiledQuestion, Source};
use crate::request_context::{Rendered, RequestContext, requests};

/// The maximum number of concurrent requests.
const CONCURRENCY: usize = 64;

/// All responses of one membership check.
#[derive(Debug, Default)]
pub(super) struct Responses {
    pub(super) from_members: BTreeMap<(u32, Rendered), Result<Response, RequestFailure>>,
    pub(super) from_prometheus: BTreeMap<String, f64>,
    pub(super) are_gates_queried: bool,
}

impl Responses {
    /// Queries the members and Prometheus concurrently. A request that exceeds `limits` has no result.
    pub(super) async fn collect(
        client: &Client,
        context: &RequestContext<'_>,
        questions: &dyn PromQlSource,
        limits: Limits,
    ) -> Self {
        let asks = asks(context, limits.queries_gates);
        let now = Instant::now();
        let (from_members, from_prometheus) = futures::join!(
            from_members(client, context, &asks, now + limits.members),
            from_prometheus(context, &asks, questions, now + limits.prometheus)
        );
        Self {
            from_members,
            from_prometheus,
            are_gates_queried: limits.queries_gates,
        }
    }
}

/// Returns all questions of the profile. The gates' questions are included only if `with_gates` is set.
fn asks<'a>(context: &RequestContext<'a>, with_gates: bool) -> Vec<&'a CompiledQuestion> {
    let profile = context.profile;
    let steps = profile.steps.iter();
    let of_steps = steps.flat_map(|step| [Some(&step.done), step.undo.as_ref().map(|undo| &undo.residue)]);
    let single = [
        Some(&profile.members),
        Some(&profile.healthy),
        profile.idle.as_ref(),
        Some(&profile.drained),
        profile.progress.as_ref(),
    ];
    let gates = profile.gates.iter().filter(|_| with_gates).map(|gate| &gate.ask);
    let backlog = profile
        .backlog
        .iter()
        .flat_map(|it| it.removed.iter().chain([&it.added]).chain(&it.sessions));
    single
        .into_iter()
        .chain(of_steps)
        .flatten()
        .chain(gates)
        .chain(backlog)
        .chain(&profile.leaving)
        .collect()
}

async fn from_members(
    client: &Client,
    context: &RequestContext<'_>,
    asks: &[&CompiledQuestion],
    deadline: Instant,
) -> BTreeMap<(u32, Rendered), Result<Response, RequestFailure>> {
    let wanted: BTreeSet<(u32, Rendered)> = asks.iter().flat_map(|ask| requests(context, ask)).collect();
    let asked = wanted.into_iter().map(|(ordinal, request)| async move {
        let asking = query_member(client, context, ordinal, &request);
        let response = timeout_at(deadline, asking)
            .await
            .unwrap_or(Err(RequestFailure::Timeout));
        ((ordinal, request), response)
    });
    iter(asked).buffer_unordered(CONCURRENCY).collect().await
}

/// Sends one read-only request to the member with this ordinal.
pub(crate) async fn query_member(
    client: &Client,
    context: &RequestContext<'_>,
    ordinal: u32,
    request: &Rendered,
) -> Result<Response, RequestFailure> {
    let pod = context.cluster.pod(ordinal).ok_or(RequestFailure::NoAddress)?;
    client.send(context, pod, request, REQUEST_TIMEOUT).await
}

async fn from_prometheus(
    context: &RequestContext<'_>,
    asks: &[&CompiledQuestion],
    questions: &dyn PromQlSource,
    deadline: Instant,
) -> BTreeMap<String, f64> {
    let queries = asks.iter().filter_map(|ask| match &ask.source {
        Source::PromQl(query) => context.promql(query),
        Source::Members | Source::Http(_) => None,
    });
    let queries: BTreeSet<String> = queries.collect();
    let asked = queries.into_iter().map(|query| async move {
        let value = timeout_at(deadline, questions.ask(&query)).await.ok().flatten();
        // NaN and infinities count as unknown.
        value.filter(|value| value.is_finite()).map(|value| (query, value))
    });
    let responses: Vec<_> = iter(asked).buffer_unordered(CONCURRENCY).collect().await;
    responses.into_iter().flatten().collect()
}
