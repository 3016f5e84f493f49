//! One act: to whom it is sent, what is sent, how the reply is read; and the steps of a drain.

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]
#![expect(
    clippy::doc_markdown,
    reason = "kubectl explain shows this text as it stands, without Markdown"
)]

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HttpRequest, NAME_MESSAGE, NAME_RULE, Question};
use crate::limits::{MAX_ACT_SECONDS, MAX_EXPRESSION, MAX_METRIC_NAME};

/// One step that makes a member leave.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!(has(self.commits) && self.commits && has(self.undo))")
    .message("a step that commits cannot be undone: set either undo or commits, not both"))]
pub struct ProfileStep {
    /// Name of the step, unique in the list. The status and the events use it.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new(NAME_RULE).message(NAME_MESSAGE))]
    pub name: String,

    /// Whether the step cannot be undone. The leave is final once the operator stores its intent to send this step. The
    /// only exception is proof that the member has not begun to leave. Default false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commits: Option<bool>,

    /// Whether the operator may send the step again while it does not know that the step is done. Default false: it
    /// sends the step once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeatable: Option<bool>,

    /// The question that shows that the step is done. The reply to the request does not count as proof. The operator
    /// also asks before it sends the step, and skips a step that is already done.
    pub done_when: Question,

    /// The request that carries out the step.
    pub act: Act,

    /// How the step is undone. Default: there is nothing to undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<StepUndo>,
}

/// How a step is undone.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct StepUndo {
    /// Whether something of the step is left. The operator undoes the step until it knows that nothing is left.
    ///
    /// An effect can outlive the pod: for example, the member's name stays on a list of members that must not be given
    /// data. The next pod has the same name. For such a step, set `of: EachSurvivor` here, and `to: AnySurvivor` in
    /// `act`. The operator then also undoes the step after a leave, and before it adds a pod of that name.
    pub residue: Question,

    /// The request that undoes the step. The operator may send it several times.
    pub act: Act,

    /// Whether the effect of the step is only in-memory state, which ends with the pod. Default false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_with_pod: Option<bool>,
}

/// One request that changes something. People can read its reply, but the reply can prove only a refusal.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Act {
    /// Which member gets the request.
    ///
    /// Leaving: the member that leaves.
    ///
    /// AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first
    /// other member that answers gets the request. That can happen when the leaving member has no pod, or is forgotten a
    /// second time.
    pub to: Recipient,

    /// Sends the request once for each item of a list. The operator first gets this list from the same member. The
    /// request can use the variables item.FIELD, or item if the items are texts. If the list is empty, nothing is sent.
    /// Default: the request is sent once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_each: Option<ForEach>,

    /// The request.
    pub http: HttpRequest,

    /// Whether the reply is as expected: an expression that reads json and status. Default: any status from 200 to 299.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_EXPRESSION))]
    pub ok_when: Option<String>,

    /// Whether the reply says that the request was certainly not carried out: an expression that reads json and status.
    /// The operation is then taken back, if that is still possible. Default: replies are never refusals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_EXPRESSION))]
    pub refused_when: Option<String>,

    /// How many seconds the operator waits for the reply: 1 to 60, default 10. The request can go on after that, for up
    /// to times.inFlightSeconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_ACT_SECONDS))]
    pub timeout_seconds: Option<i32>,
}

/// To whom an act is sent.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Recipient {
    /// The member that leaves.
    Leaving,
    /// The first other member that lists it.
    AnySurvivor,
}

/// The list of items for which a request is sent.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ForEach {
    /// The request for the list. It goes to the same member.
    pub http: HttpRequest,

    /// An expression that gives the items: a list of at most 32 objects or texts.
    #[schemars(length(min = 1, max = MAX_EXPRESSION))]
    pub expr: String,
}
