//! One act: to whom it goes, what is sent, and what the reply says. A reply proves nothing but a refusal.

use std::time::Duration;

use autoscaler_api::profile::Recipient;
use autoscaler_core::membership::{Effect, Operation, Reply};
use cel::Value;

use crate::client::{Answer, Client, describe_error, is_success};
use crate::cluster::{Cluster, Pod};
use crate::expression::Expression;
use crate::expression::values::{as_bool, as_texts};
use crate::look::ask_member;
use crate::profile::{ActPart, Compiled, Request, Source};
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

/// The result of an act.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acted {
    /// The outcome that the state machine receives.
    pub reply: Reply,
    /// A sentence about the first response whose HTTP status was an error.
    pub error: Option<String>,
}

impl Acted {
    const UNCLEAR: Self = Self {
        reply: Reply::Unclear,
        error: None,
    };
}

impl From<Reply> for Acted {
    fn from(reply: Reply) -> Self {
        Self { reply, error: None }
    }
}

pub(crate) async fn act(
    client: &Client,
    request: ActRequest<'_>,
    may_send: impl Fn(Duration) -> bool + Send + Sync,
) -> Acted {
    let ActRequest {
        profile,
        cluster,
        operation,
        effect,
    } = request;
    let member = &operation.member;
    let context = RequestContext::new(&profile.0, cluster, Some(member.ordinal), Some(&member.name));
    let Some(act) = part(profile, operation, effect) else {
        return Acted::UNCLEAR;
    };
    let may_be_unlisted = operation.is_repeated() || profile.outliving().is_undone_by(operation, effect);
    let Some(recipient) = recipient(client, &context, operation, act.to, may_be_unlisted).await else {
        return Acted::UNCLEAR;
    };
    let requests = match requests(client, &context, act, recipient).await {
        Ok(requests) => requests,
        Err(acted) => return acted,
    };
    let mut acted = Acted::from(Reply::Expected);
    for (index, request) in requests.iter().enumerate() {
        if !may_send(act.timeout) {
            return Acted::UNCLEAR;
        }
        let sent = send(client, &context, act, recipient, request).await;
        match sent.reply {
            Reply::Refused if index == 0 => return sent,
            Reply::Expected => {}
            Reply::Refused | Reply::Unclear => {
                acted.reply = Reply::Unclear;
                acted.error = acted.error.or(sent.error);
            }
        }
    }
    acted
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
    let answer = ask(client, context, pod, request).await.ok()?;
    let mut variables = context.variables(pod);
    variables.extend(answer.variables());
    as_texts(&members.expression.evaluate(&variables)?)
}

/// Returns the requests to send, in order: one, or one for each item that the recipient reports at this moment.
/// If the items are unknown, the error is the result of the act.
async fn requests(
    client: &Client,
    context: &RequestContext<'_>,
    act: &ActPart,
    to: &Pod,
) -> Result<Vec<Rendered>, Acted> {
    let Some((question, items)) = &act.for_each else {
        return Ok(vec![context.request(&act.request, to, None).ok_or(Acted::UNCLEAR)?]);
    };
    let mut variables = context.variables(to);
    variables.extend(ask(client, context, to, question).await?.variables());
    match items.evaluate(&variables) {
        Some(Value::List(items)) if items.len() <= MAX_ITEMS => {
            let requests = items.iter().map(|item| context.request(&act.request, to, Some(item)));
            requests.collect::<Option<_>>().ok_or(Acted::UNCLEAR)
        }
        _ => Err(Acted::UNCLEAR),
    }
}

async fn send(client: &Client, context: &RequestContext<'_>, act: &ActPart, to: &Pod, request: &Rendered) -> Acted {
    match client.send(context, to, request, act.timeout).await {
        Ok(answer) => Acted {
            reply: classify(context, act, to, &answer),
            error: http_error(context, to, &answer),
        },
        // It was not sent, or whatever came of it, nobody told.
        Err(_) => Acted::UNCLEAR,
    }
}

fn http_error(context: &RequestContext<'_>, pod: &Pod, answer: &Answer) -> Option<String> {
    (!is_success(answer.status)).then(|| describe_error(context.cluster, pod, answer.status))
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

/// Sends one question outside a look, and returns its successful response.
async fn ask(client: &Client, context: &RequestContext<'_>, pod: &Pod, request: &Request) -> Result<Answer, Acted> {
    let request = context.request(request, pod, None).ok_or(Acted::UNCLEAR)?;
    let answer = ask_member(client, context, pod.ordinal, &request)
        .await
        .or(Err(Acted::UNCLEAR))?;
    match http_error(context, pod, &answer) {
        None => Ok(answer),
        error => Err(Acted {
            error,
            ..Acted::UNCLEAR
        }),
    }
}
