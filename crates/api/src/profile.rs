//! The `MembershipProfile` resource: how one kind of clustered system lets a member go and takes one in, as data.
//!
//! Only shapes and bounds stand here. What the templates and expressions mean is `docs/reference/profiles.md`; they are
//! compiled, under bounds, by `autoscaler-member-client`, and the status says whether that worked. Every list is ordered, and so
//! are the parts of a query: to VerneMQ their order matters.

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]
#![expect(
    clippy::doc_markdown,
    reason = "kubectl explain shows this text as it stands, without Markdown"
)]
#![expect(clippy::duplicated_attributes, reason = "each printcolumn has its own type and path")]

pub mod act;
pub mod question;
pub mod status;
pub mod times;

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use act::{Act, ForEach, ProfileStep, Recipient, StepUndo};
pub use question::{Asked, HttpMethod, HttpRequest, QueryPart, Question};
pub use status::{MembershipProfileStatus, accepted};
pub use times::{AllowedSizes, ProfileTimes, QuorumRule, SizeRule};

use crate::limits::{MAX_CREDENTIAL_NAME, MAX_HEADER_NAME, MAX_METRIC_NAME, MAX_STEPS, MAX_TEMPLATE};

/// How the operator asks the members of one kind of cluster, and how members leave and are forgotten.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[kube(
    group = "metricautoscaler.dev",
    version = "v1alpha1",
    kind = "MembershipProfile",
    plural = "membershipprofiles",
    singular = "membershipprofile",
    shortname = "mpf",
    status = "MembershipProfileStatus",
    derive = "PartialEq",
    doc = "Describes how members of one kind of cluster leave and join. A MetricAutoscaler names it in spec.membership.profileName.",
    printcolumn(
        name = "Accepted",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Accepted')].status",
        description = "Whether the profile can be used."
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp",
        description = "Time since it was created."
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type=='Accepted')].message",
        description = "Why the profile cannot be used: each wrong field, and what is wrong with it."
    )
)]
#[serde(rename_all = "camelCase")]
pub struct MembershipProfileSpec {
    /// The name of a member, and how the operator reaches it.
    pub member: MemberAccess,

    /// Which members belong to the cluster, and whether it is healthy. The operator asks every member, because an
    /// isolated member can give another answer than the rest.
    pub membership: MembershipQuestions,

    /// What a member says about itself while it leaves or joins. Default: nothing. The operator then knows
    /// only that a stopped member serves no clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<SubjectQuestions>,

    /// Additional conditions that must be true before a member leaves. Default: none. The operator always checks these
    /// conditions: all pods are Ready, all members agree and are healthy, a quorum remains, no rollout runs, and the
    /// PodDisruptionBudgets have room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<ProfileGate>", length(min = 1, max = MAX_STEPS))]
    pub gates: Option<Vec<ProfileGate>>,

    /// The steps that make a member leave, in this order. Default: none. The operator then only waits until `drained`
    /// is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<ProfileStep>", length(min = 1, max = MAX_STEPS))]
    pub drain: Option<Vec<ProfileStep>>,

    /// The proof that the member has left the cluster. The operator asks every other member, and all must confirm it.
    /// If the expression tests a list in the answer, it must also test that the list is not empty.
    pub drained: Question,

    /// A number that changes while a member leaves. The leaving member or Prometheus gives it. It must be 0 for a
    /// member without data. If it stays the same for times.stallSeconds, the member is stuck. Default: only the steps
    /// show progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Question>,

    /// The request that makes the other members forget a member whose pod is gone but which they still list. Default:
    /// none. The others then forget it by themselves, or a person must remove it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget: Option<Act>,

    /// The allowed sizes of the cluster. The operator rounds the wanted size up to an allowed one. If there is none up
    /// to maxReplicas, it rounds down. On the way, the cluster has each size in between for a short time. Default: any
    /// size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sizes: Option<SizeRule>,

    /// How many members must remain. Default Majority.
    ///
    /// One: one member is enough.
    ///
    /// Majority: the cluster needs more than half of its members. If there are only two, none can leave.
    ///
    /// MajorityOrOne: the same, but one of two members can leave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "QuorumRule")]
    pub quorum: Option<QuorumRule>,

    /// How long things take, and how long the operator waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<ProfileTimes>,
}

/// The name of a member, and how the operator reaches it.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct MemberAccess {
    /// The name of a member in the cluster. It is a template with the variables pod, ordinal, target, namespace,
    /// service (the serviceName of the StatefulSet) and domain (the DNS domain of the Kubernetes cluster).
    ///
    /// Example: `VerneMQ@$(pod).$(service).$(namespace).svc.$(domain)`
    #[schemars(length(min = 1, max = MAX_TEMPLATE))]
    pub name: String,

    /// Port of the member's HTTP interface, at the IP of the pod: 1 to 65535.
    #[schemars(range(min = 1, max = 65_535))]
    pub port: i32,

    /// Name of the container in which the member runs. The member counts as stopped when this container is not running
    /// and the port refuses connections. If the name is left out or matches no container, the operator looks at all
    /// containers of the pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_METRIC_NAME))]
    pub container: Option<String>,

    /// A secret that the operator sends with each request. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credential: Option<CredentialRule>,

    /// Certificates for requests by HTTPS. Default: none, so the operator uses HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsRule>,
}

/// Which secret the operator sends with each request, and how.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct CredentialRule {
    /// Name of the credential: lower case letters, digits and '-'. The operator reads the file NAMESPACE.NAME in its
    /// credentials directory. NAMESPACE is the namespace of the MetricAutoscaler.
    #[schemars(length(min = 1, max = MAX_CREDENTIAL_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
        .message("name must be lower case letters, digits and '-', with a letter or digit first and last"))]
    pub name: String,

    /// The request header for the secret, such as x-api-key. Its value is the whole content of the credential file.
    #[schemars(length(min = 1, max = MAX_HEADER_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[A-Za-z0-9-]+$')")
        .message("header must be the name of an HTTP header: letters, digits and '-'"))]
    pub header: String,

    /// Whether the operator sends requests without the secret if the file does not exist. Default false: no requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub optional: Option<bool>,
}

/// Which certificate a member must have, and which one the operator shows.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct TlsRule {
    /// Name of the certificates: lower case letters, digits and '-'. The operator reads these files in its credentials
    /// directory. NAMESPACE is the namespace of the MetricAutoscaler.
    ///
    /// NAMESPACE.NAME.ca.crt: the certificate authorities that the operator trusts.
    ///
    /// NAMESPACE.NAME.tls.crt and NAMESPACE.NAME.tls.key: the operator's own certificate and key. They are only needed
    /// if members ask for a client certificate.
    #[schemars(length(min = 1, max = MAX_CREDENTIAL_NAME))]
    #[x_kube(validation = Rule::new(NAME_RULE).message(NAME_MESSAGE))]
    pub name: String,

    /// The DNS name that the certificate of a member must be valid for: a template with the variables of member.name.
    /// The operator does not look the name up, because it calls the IP of the pod. Default:
    /// `$(pod).$(service).$(namespace).svc.$(domain)`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_TEMPLATE))]
    pub server_name: Option<String>,
}

/// What each member says about the cluster.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct MembershipQuestions {
    /// The members that the asked member lists. The expression gives a list of names. An empty list does not count as
    /// an answer.
    pub members: Question,

    /// Whether the cluster is healthy, as the asked member sees it.
    pub healthy: Question,
}

/// What a member says about itself.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct SubjectQuestions {
    /// Whether the member has no clients (or no data) left. Without this field, a member that has left keeps its pod until
    /// the member is stopped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle: Option<Question>,

    /// Whether the member may be leaving for good, because a step that commits has begun. It is leaving if any of these
    /// questions is true. It is not leaving if all of them are false. Without this field, the operator always assumes
    /// that such a step may have had an effect. Required if a step commits and is not repeatable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Question>", length(min = 1, max = MAX_STEPS))]
    pub leaving: Option<Vec<Question>>,

    /// Whether the operator may remove the pod of an idle member although the pod is Ready. Set it to true only if a client
    /// loses nothing when the member that it uses stops, because the member only forwards requests. It requires `idle`.
    /// Default false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may_stay_ready: Option<bool>,
}

/// A condition that must be true before a member leaves.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ProfileGate {
    /// Name of the gate, unique in the list. The status and the events use it.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new(NAME_RULE).message(NAME_MESSAGE))]
    pub name: String,

    /// When the gate must be open. Default Always.
    ///
    /// Start: only before the first step.
    ///
    /// Always: before every step, until the operator begins a step that cannot be undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "GateAt")]
    pub at: Option<GateAt>,

    /// The question of the gate. The gate is open if the answer of everyone who is asked is true. While an answer is
    /// unknown, the gate is closed.
    pub ask: Question,
}

/// When a gate is asked.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum GateAt {
    /// Before the first act.
    Start,
    /// Before every act.
    #[default]
    Always,
}

pub(crate) const NAME_RULE: &str = "self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')";
pub(crate) const NAME_MESSAGE: &str =
    "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last";
