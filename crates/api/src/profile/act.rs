//! The drain steps of a profile, and the requests that change a member's state.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HttpRequest, NAME_MESSAGE, NAME_RULE, Question};
use crate::limits::{MAX_ACT_SECONDS, MAX_EXPRESSION, MAX_METRIC_NAME};

/// One step that makes a member leave.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!(has(self.commits) && self.commits && has(self.undo))")
    .message("a step that commits cannot be undone: set either undo or commits, not both"))]
pub struct ProfileStep {
    /// Name of the step, unique in the list. The status and the events use it.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new(NAME_RULE).message(NAME_MESSAGE))]
    pub name: String,

    /// Whether the step cannot be undone. Once the operator has recorded that it will send this step, the leave can no
    /// longer be aborted, unless there is proof that the member has not begun to leave. Default false.
    pub commits: Option<bool>,

    /// Whether the operator may repeat the step until it knows that the step is done. Default false: the operator sends
    /// the step only once.
    pub repeatable: Option<bool>,

    /// The query that shows whether the step is done. The response to the step's own request does not count as proof.
    /// The operator also runs this query before it sends the step, and skips a step that is already done.
    pub done_when: Question,

    /// The request that carries out the step.
    pub act: Act,

    /// How the step is undone. Default: there is nothing to undo.
    pub undo: Option<StepUndo>,
}

/// How a step is undone.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct StepUndo {
    /// The query that shows whether any effect of the step remains. The operator repeats the undo request until this
    /// query shows that no effect remains.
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

/// A request that changes a member's state. Its response is shown to users. It can prove that the request was rejected,
/// but only that of `forget` proves success.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Act {
    /// Which member gets the request.
    ///
    /// Leaving: the member that leaves.
    ///
    /// AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first
    /// other member that responds gets the request. That can happen when the leaving member has no pod, or when the
    /// forget request is repeated.
    pub to: Recipient,

    /// Sends the request once for each item of a list. The operator first gets this list from the same member. The
    /// request can use the variables item.FIELD, or item if the items are strings. If the list is empty, nothing is
    /// sent. Default: the request is sent once.
    pub for_each: Option<ForEach>,

    /// The HTTP request to send.
    pub http: HttpRequest,

    /// An expression that is true if the response is as expected. It can use the variables json and status. Default:
    /// any HTTP status from 200 to 299.
    #[schemars(with = "String", length(min = 1, max = MAX_EXPRESSION))]
    pub ok_when: Option<String>,

    /// An expression that is true if the member has certainly not carried out the request. It can use the variables
    /// json and status. If it is true, the operation is aborted, provided that this is still possible. Default: the
    /// operator never treats a response as a rejection.
    #[schemars(with = "String", length(min = 1, max = MAX_EXPRESSION))]
    pub refused_when: Option<String>,

    /// Seconds that the operator waits for the response: 1 to 60, default 10. The request can still take effect after
    /// that, for up to times.inFlightSeconds.
    #[schemars(range(min = 1, max = MAX_ACT_SECONDS))]
    pub timeout_seconds: Option<i32>,
}

/// The member that receives a request.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Recipient {
    /// The member that leaves.
    Leaving,
    /// The first other member that still lists the leaving member.
    AnySurvivor,
}

/// The list of items for which a request is sent.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ForEach {
    /// The request that returns the list. It goes to the member that will also get the request for each item.
    pub http: HttpRequest,

    /// An expression that returns the items: a list of at most 32 objects or strings.
    #[schemars(length(min = 1, max = MAX_EXPRESSION))]
    pub expr: String,
}
