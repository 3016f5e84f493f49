//! One act: to whom it goes, what is sent, and what the reply says. A reply proves nothing but a refusal.

use std::time::Duration;

use autoscaler_api::profile::Recipient;
use autoscaler_core::membership::{Effect, Operation, Reply};
use cel::Value;

use crate::client::{Answer, Client, is_success};
use crate::cluster::{Cluster, Pod};
use crate::expression::Expression;
use crate::expression::values::{as_bool, as_texts};
use crate::look::ask_member;
use crate::profile::{ActPart, Compiled, Source};
use crate::request_context::{Rendered, RequestContext};

/// Most items that an act is sent for.
const MAX_ITEMS: usize = 32;

/// What to do.
#[derive(Debug, Clone, Copy)]
pub struct ActRequest<'a> {
    /// How its members are spoken to.
    pub profile: &'a Compiled,
    /// The cluster.
    pub cluster: &'a Cluster,
    /// The operation that it is a part of.
    pub operation: &'a Operation,
    /// The act.
    pub effect: Effect,
}

pub(crate) async fn act(
    client: &Client,
    request: ActRequest<'_>,
    may_send: impl Fn(Duration) -> bool + Send + Sync,
) -> Reply {
    let ActRequest {
        profile,
        cluster,
        operation,
        effect,
    } = request;
    let member = &operation.member;
    let context = RequestContext::new(&profile.0, cluster, Some(member.ordinal), Some(&member.name));
    let Some(act) = part(profile, operation, effect) else {
        return Reply::Unclear;
    };
    let may_be_unlisted = operation.is_repeated() || profile.outliving().is_undone_by(operation, effect);
    let Some(recipient) = recipient(client, &context, operation, act.to, may_be_unlisted).await else {
        return Reply::Unclear;
    };
    let Some(requests) = requests(client, &context, act, recipient).await else {
        return Reply::Unclear;
    };
    let mut replies = Vec::new();
    for request in &requests {
        if !may_send(act.timeout) {
            return Reply::Unclear;
        }
        let reply = send(client, &context, act, recipient, request).await;
        if reply == Reply::Refused && replies.is_empty() {
            return Reply::Refused;
        }
        replies.push(reply);
    }
    let is_expected = replies.iter().all(|reply| *reply == Reply::Expected);
    if is_expected { Reply::Expected } else { Reply::Unclear }
}

/// What the profile says about an effect. A step is found by its name: the profile may be another one by now.
fn part<'a>(profile: &'a Compiled, operation: &Operation, effect: Effect) -> Option<&'a ActPart> {
    let step = |index: usize| profile.step(&operation.plan.steps.get(index)?.name);
    match effect {
        Effect::Drain(index) => step(index).map(|step| &step.act),
        Effect::Undo(index) => step(index)?.undo.as_ref().map(|undo| &undo.act),
        Effect::Forget => profile.0.forget.as_ref(),
        // The API server's, not a member's.
        Effect::Lower { .. } | Effect::Raise { .. } => None,
    }
}

/// The pod that the act is sent to: the very pod of the operation, or the first survivor that lists the member. One that is forgotten
/// once more, or whose name is taken off a list, may be listed by nobody; of any other name that would be a typo, which VerneMQ answers
/// with `Done`.
async fn recipient<'a>(
    client: &Client,
    context: &RequestContext<'a>,
    operation: &Operation,
    to: Recipient,
    may_be_unlisted: bool,
) -> Option<&'a Pod> {
    let member = &operation.member;
    match to {
        Recipient::Leaving => {
            let pod = context.cluster.pod(member.ordinal)?;
            (member.uid.as_ref() == Some(&pod.uid)).then_some(pod)
        }
        Recipient::AnySurvivor => {
            let mut survivors: Vec<&Pod> = context.cluster.pods.iter().collect();
            survivors.retain(|pod| pod.ordinal != member.ordinal);
            survivors.sort_by_key(|pod| pod.ordinal);
            let mut answered = None;
            for pod in survivors {
                match lists(client, context, pod).await {
                    Some(lists) if lists.contains(&member.name) => return Some(pod),
                    Some(_) => answered = answered.or(Some(pod)),
                    None => {}
                }
            }
            answered.filter(|_| may_be_unlisted)
        }
    }
}

/// The members that a pod lists at this moment.
async fn lists(client: &Client, context: &RequestContext<'_>, pod: &Pod) -> Option<Vec<String>> {
    let members = &context.profile.members;
    let Source::Http(request) = &members.source else {
        return None;
    };
    let answer = ask(client, context, pod, &context.request(request, pod, None)?).await?;
    let mut variables = context.variables(pod);
    variables.extend(answer.variables());
    as_texts(&members.expression.evaluate(&variables)?)
}

/// What is to be sent, in order: one request, or one for each item that the recipient tells of at this moment.
async fn requests(client: &Client, context: &RequestContext<'_>, act: &ActPart, to: &Pod) -> Option<Vec<Rendered>> {
    let Some((question, items)) = &act.for_each else {
        return Some(vec![context.request(&act.request, to, None)?]);
    };
    let answer = ask(client, context, to, &context.request(question, to, None)?).await?;
    let mut variables = context.variables(to);
    variables.extend(answer.variables());
    let Value::List(items) = items.evaluate(&variables)? else {
        return None;
    };
    if items.len() > MAX_ITEMS {
        return None;
    }
    items
        .iter()
        .map(|item| context.request(&act.request, to, Some(item)))
        .collect()
}

async fn send(client: &Client, context: &RequestContext<'_>, act: &ActPart, to: &Pod, request: &Rendered) -> Reply {
    match client.send(context, to, request, act.timeout).await {
        Ok(answer) => classify(context, act, to, &answer),
        // It was not sent, or whatever came of it, nobody told.
        Err(_) => Reply::Unclear,
    }
}

fn classify(context: &RequestContext<'_>, act: &ActPart, to: &Pod, answer: &Answer) -> Reply {
    let mut variables = context.variables(to);
    variables.extend(answer.variables());
    let holds = |expression: &Expression| expression.evaluate(&variables).as_ref().and_then(as_bool) == Some(true);
    if act.refused.as_ref().is_some_and(holds) {
        return Reply::Refused;
    }
    let is_expected = act.ok.as_ref().map_or(is_success(answer.status), holds);
    if is_expected { Reply::Expected } else { Reply::Unclear }
}

/// The answer of one pod to one question that is not part of a look; what is no success is none.
async fn ask(client: &Client, context: &RequestContext<'_>, pod: &Pod, request: &Rendered) -> Option<Answer> {
    let answer = ask_member(client, context, pod.ordinal, request).await.ok()?;
    is_success(answer.status).then_some(answer)
}
