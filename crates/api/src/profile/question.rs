//! One question: who is asked what, and the expression that reads the answer.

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

use crate::limits::{MAX_EXPRESSION, MAX_QUERY, MAX_QUERY_PARTS, MAX_TEMPLATE};

/// A question, and the expression that reads its answer. A missing or unreadable answer never counts as yes.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.http) || !has(self.promql)").message("ask by http or by promql, not by both"))]
#[x_kube(validation = Rule::new("!has(self.of) || !has(self.promql)").message("promql is asked of Prometheus: leave out `of`"))]
pub struct Question {
    /// Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen
    /// and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.
    ///
    /// Leaving: the member that leaves.
    ///
    /// EachSurvivor: every other member.
    ///
    /// EachMember: every member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Asked")]
    pub of: Option<Asked>,

    /// The request to the member. The expression reads the answer as json and status. Default: no request. The
    /// expression then reads `members`, the list that the asked member gives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpRequest>,

    /// A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in
    /// gates and progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_QUERY))]
    pub promql: Option<String>,

    /// The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.
    ///
    /// Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
    #[schemars(length(min = 1, max = MAX_EXPRESSION))]
    pub expr: String,
}

/// Which members are asked.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Asked {
    /// The member that leaves.
    Leaving,
    /// Every other member.
    EachSurvivor,
    /// Every member.
    EachMember,
}

/// One HTTP request to a member, at the IP of its pod.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct HttpRequest {
    /// The HTTP method. Default GET.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "HttpMethod")]
    pub method: Option<HttpMethod>,

    /// The path of the URL, from the first slash to the question mark: a template.
    #[schemars(length(min = 1, max = MAX_TEMPLATE))]
    pub path: String,

    /// The parts of the URL after the question mark. They are sent in this order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<QueryPart>", length(min = 1, max = MAX_QUERY_PARTS))]
    pub query: Option<Vec<QueryPart>>,

    /// The body, in JSON: a template. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_TEMPLATE))]
    pub body: Option<String>,
}

/// One part of the URL after the question mark.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct QueryPart {
    /// The text before the '=': a template. If `value` is not set, only the name is sent.
    #[schemars(length(min = 1, max = MAX_TEMPLATE))]
    pub name: String,

    /// The text after the '=': a template. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_TEMPLATE))]
    pub value: Option<String>,
}

/// How something is asked for.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum HttpMethod {
    /// GET.
    #[default]
    #[serde(rename = "GET")]
    Get,
    /// POST.
    #[serde(rename = "POST")]
    Post,
    /// PUT.
    #[serde(rename = "PUT")]
    Put,
    /// DELETE.
    #[serde(rename = "DELETE")]
    Delete,
}
