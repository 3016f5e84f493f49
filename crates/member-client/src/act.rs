//! Sends one act and classifies the response. An act is a request that changes the application's cluster: a drain step,
//! the undo of a step, or a request to forget a member.
//!
//! Only a rejection is conclusive. If a member accepts the act, the next membership check shows whether it took effect.

use std::time::Duration;

use autoscaler_api::profile::Recipient;
use autoscaler_core::membership::{Effect, Operation, Reply};
use cel::Value;

use crate::check::query_member;
use crate::client::{Client, Response, describe_error, is_success};
use crate::cluster::{Cluster, Pod};
use crate::expression::Expression;
use crate::expression::values::{as_bool, as_texts};
use crate::profile::{ActPart, Compiled, Request, Source};
use crate::request_context::{Rendered, RequestContext};

/// The maximum number of `forEach` items in one act.
const MAX_ITEMS: usize = 32;

/// The input of [`Members::act`](crate::Members::act).
#[derive(Debug, Clone, Copy)]
pub struct ActRequest<'a> {
    /// The profile that defines the requests.
    pub profile: &'a Compiled,
    /// The `StatefulSet` and its pods.
    pub cluster: &'a Cluster,
    /// The operation that the act belongs to.
    pub operation: &'a Operation,
    /// The act to send, as requested by the state machine.
    pub effect: Effect,
}

/// The result of an act.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acted {
    /// The outcome that the state machine receives.
    pub reply: Reply,
    /// A message that describes the first response with an HTTP error status, if there was one.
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

/// Returns the profile's definition of the act that `effect` requests. Steps are matched by name, because the profile
/// may have been edited since the operation began.
fn part<'a>(profile: &'a Compiled, operation: &Operation, effect: Effect) -> Option<&'a ActPart> {
    let step = |index: usize| profile.step(&operation.plan.steps.get(index)?.name);
    match effect {
        Effect::Drain(index) => step(index).map(|step| &step.act),
        Effect::Undo(index) => step(index)?.undo.as_ref().map(|undo| &undo.act),
        Effect::Forget => profile.0.forget.as_ref(),
        // The operator sends these to the API server, not to a member.
        Effect::Lower { .. } | Effect::Raise { .. } | Effect::DeleteClaims => None,
    }
}

/// Returns the pod that receives the act. That is the leaving member's pod if its UID is unchanged, or the first
/// remaining member whose member list contains the leaving member.
///
/// If no list contains it and `may_be_unlisted` is set, returns the first remaining member that responds. This is
/// needed to repeat a request to forget a member, and to remove a name from an exclusion list. In other cases an
/// unlisted name may be a typo, and VerneMQ would still respond with `Done`.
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
            let mut first_responder = None;
            for pod in survivors {
                match lists(client, context, pod).await {
                    Some(lists) if lists.contains(&member.name) => return Some(pod),
                    Some(_) => first_responder = first_responder.or(Some(pod)),
                    None => {}
                }
            }
            first_responder.filter(|_| may_be_unlisted)
        }
    }
}

/// Fetches a pod's current member list.
async fn lists(client: &Client, context: &RequestContext<'_>, pod: &Pod) -> Option<Vec<String>> {
    let members = &context.profile.members;
    let Source::Http(request) = &members.source else {
        return None;
    };
    let response = ask(client, context, pod, request).await.ok()?;
    let mut variables = context.variables(pod);
    variables.extend(response.variables());
    as_texts(&members.expression.evaluate(&variables)?)
}

/// Returns the requests to send, in order: a single one, or one per `forEach` item that the recipient reports. If the
/// items cannot be read, `Err` holds the result to report for the whole act.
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
        Ok(response) => Acted {
            reply: classify(context, act, to, &response),
            error: http_error(context, to, &response),
        },
        // The request was not sent, or its outcome is unknown.
        Err(_) => Acted::UNCLEAR,
    }
}

fn http_error(context: &RequestContext<'_>, pod: &Pod, response: &Response) -> Option<String> {
    (!is_success(response.status)).then(|| describe_error(context.cluster, pod, response.status))
}

fn classify(context: &RequestContext<'_>, act: &ActPart, to: &Pod, response: &Response) -> Reply {
    let mut variables = context.variables(to);
    variables.extend(response.variables());
    let holds = |expression: &Expression| expression.evaluate(&variables).as_ref().and_then(as_bool) == Some(true);
    if act.refused.as_ref().is_some_and(holds) {
        return Reply::Refused;
    }
    let is_expected = act.ok.as_ref().map_or(is_success(response.status), holds);
    if is_expected { Reply::Expected } else { Reply::Unclear }
}

/// Sends a read-only request outside a membership check. Returns the response if its HTTP status is 2xx.
async fn ask(client: &Client, context: &RequestContext<'_>, pod: &Pod, request: &Request) -> Result<Response, Acted> {
    let request = context.request(request, pod, None).ok_or(Acted::UNCLEAR)?;
    let response = query_member(client, context, pod.ordinal, &request)
        .await
        .or(Err(Acted::UNCLEAR))?;
    match http_error(context, pod, &response) {
        None => Ok(response),
        error => Err(Acted {
            error,
            ..Acted::UNCLEAR
        }),
    }
}
