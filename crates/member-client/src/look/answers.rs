//! Every question of a profile, asked once: the same request to the same pod is sent once, whoever needs it.

use std::collections::{BTreeMap, BTreeSet};

use futures::StreamExt as _;
use futures::stream::iter;
use tokio::time::{Instant, timeout_at};

use super::{ANSWER_TIMEOUT, Limits, Questions};
use crate::client::{Answer, Client, NoAnswer};
use crate::profile::{Ask, Source};
use crate::request_context::{Rendered, RequestContext, requests};

/// So many requests are under way at once.
const CONCURRENCY: usize = 64;

/// All answers of one look.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) of_members: BTreeMap<(u32, Rendered), Result<Answer, NoAnswer>>,
    pub(super) of_prometheus: BTreeMap<String, f64>,
    pub(super) are_gates_asked: bool,
}

impl Answers {
    /// What is not answered within the limits is not known.
    pub(super) async fn collect(
        client: &Client,
        context: &RequestContext<'_>,
        questions: &dyn Questions,
        limits: Limits,
    ) -> Self {
        let asks = asks(context, limits.asks_gates);
        let now = Instant::now();
        let (of_members, of_prometheus) = futures::join!(
            of_members(client, context, &asks, now + limits.members),
            of_prometheus(context, &asks, questions, now + limits.prometheus)
        );
        Self {
            of_members,
            of_prometheus,
            are_gates_asked: limits.asks_gates,
        }
    }
}

/// Every question, wherever it stands in the profile.
fn asks<'a>(context: &RequestContext<'a>, with_gates: bool) -> Vec<&'a Ask> {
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
    single
        .into_iter()
        .chain(of_steps)
        .flatten()
        .chain(gates)
        .chain(&profile.leaving)
        .collect()
}

async fn of_members(
    client: &Client,
    context: &RequestContext<'_>,
    asks: &[&Ask],
    deadline: Instant,
) -> BTreeMap<(u32, Rendered), Result<Answer, NoAnswer>> {
    let wanted: BTreeSet<(u32, Rendered)> = asks.iter().flat_map(|ask| requests(context, ask)).collect();
    let asked = wanted.into_iter().map(|(ordinal, request)| async move {
        let asking = ask_member(client, context, ordinal, &request);
        let answer = timeout_at(deadline, asking).await.unwrap_or(Err(NoAnswer::Timeout));
        ((ordinal, request), answer)
    });
    iter(asked).buffer_unordered(CONCURRENCY).collect().await
}

/// One question to one member.
pub(crate) async fn ask_member(
    client: &Client,
    context: &RequestContext<'_>,
    ordinal: u32,
    request: &Rendered,
) -> Result<Answer, NoAnswer> {
    let pod = context.cluster.pod(ordinal).ok_or(NoAnswer::NoAddress)?;
    client.send(context, pod, request, ANSWER_TIMEOUT).await
}

async fn of_prometheus(
    context: &RequestContext<'_>,
    asks: &[&Ask],
    questions: &dyn Questions,
    deadline: Instant,
) -> BTreeMap<String, f64> {
    let queries = asks.iter().filter_map(|ask| match &ask.source {
        Source::PromQl(query) => context.promql(query),
        Source::Members | Source::Http(_) => None,
    });
    let queries: BTreeSet<String> = queries.collect();
    let asked = queries.into_iter().map(|query| async move {
        let value = timeout_at(deadline, questions.ask(&query)).await.ok().flatten();
        // Not a number and infinities are no knowledge.
        value.filter(|value| value.is_finite()).map(|value| (query, value))
    });
    let answers: Vec<_> = iter(asked).buffer_unordered(CONCURRENCY).collect().await;
    answers.into_iter().flatten().collect()
}
