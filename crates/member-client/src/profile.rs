//! The compiled form of a profile, which [`look`](crate::Members::look) and [`act`](crate::Members::act) use.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::profile::{
    Asked, CredentialRule, HttpMethod, MoveClients, ProfileSpec, Recipient, StepUndo, TlsRule,
};
use autoscaler_core::membership::{Event, GateTime, Operation, Outliving, Profile, Step, step};
use jiff::Timestamp;

use crate::expression::Expression;
use crate::template::Template;

/// A validated and compiled profile. It is immutable and cheap to clone.
#[derive(Debug, Clone)]
pub struct Compiled(pub(crate) Arc<Parts>);

/// The compiled fields of a profile.
#[derive(Debug)]
pub(crate) struct Parts {
    pub(crate) spec: ProfileSpec,
    pub(crate) machine: Profile,
    pub(crate) name: Template,
    pub(crate) port: u16,
    /// The name that a member's certificate must match. `None` without TLS.
    pub(crate) server_name: Option<Template>,
    pub(crate) members: CompiledQuestion,
    pub(crate) healthy: CompiledQuestion,
    pub(crate) idle: Option<CompiledQuestion>,
    pub(crate) leaving: Vec<CompiledQuestion>,
    pub(crate) gates: Vec<GatePart>,
    pub(crate) steps: Vec<StepPart>,
    pub(crate) drained: CompiledQuestion,
    pub(crate) progress: Option<CompiledQuestion>,
    pub(crate) backlog: Option<BacklogPart>,
    pub(crate) forget: Option<ActPart>,
    pub(crate) rebalance: Option<RebalancePart>,
}

/// A compiled question: a data source, and the expression that evaluates its response.
#[derive(Debug, Clone)]
pub(crate) struct CompiledQuestion {
    /// The question's field path in the spec, for error messages.
    pub(crate) field: String,
    pub(crate) of: Asked,
    pub(crate) source: Source,
    pub(crate) expression: Expression,
}

/// The data source of a question.
#[derive(Debug, Clone)]
pub(crate) enum Source {
    /// The member list, which every check fetches anyway.
    Members,
    /// A separate HTTP request.
    Http(Request),
    /// A PromQL query.
    PromQl(Template),
}

/// An HTTP request whose templates are not rendered yet.
#[derive(Debug, Clone)]
pub(crate) struct Request {
    pub(crate) method: HttpMethod,
    pub(crate) path: Template,
    pub(crate) query: Vec<(Template, Option<Template>)>,
    pub(crate) body: Option<Template>,
}

#[derive(Debug)]
pub(crate) struct BacklogPart {
    pub(crate) added: CompiledQuestion,
    pub(crate) removed: Vec<CompiledQuestion>,
    pub(crate) sessions: Option<CompiledQuestion>,
}

#[derive(Debug)]
pub(crate) struct GatePart {
    pub(crate) name: String,
    pub(crate) time: GateTime,
    pub(crate) ask: CompiledQuestion,
}

#[derive(Debug)]
pub(crate) struct StepPart {
    pub(crate) name: String,
    pub(crate) done: CompiledQuestion,
    pub(crate) act: ActPart,
    pub(crate) undo: Option<UndoPart>,
}

#[derive(Debug)]
pub(crate) struct UndoPart {
    pub(crate) residue: CompiledQuestion,
    pub(crate) act: ActPart,
}

#[derive(Debug)]
pub(crate) struct ActPart {
    pub(crate) to: Recipient,
    pub(crate) for_each: Option<(Request, Expression)>,
    pub(crate) request: Request,
    pub(crate) ok: Option<Expression>,
    pub(crate) refused: Option<Expression>,
    pub(crate) timeout: Duration,
}

#[derive(Debug)]
pub(crate) struct RebalancePart {
    pub(crate) connections: ListPart,
    pub(crate) clients: ListPart,
    pub(crate) fallback_clients: Option<ListPart>,
    pub(crate) disconnect: Request,
}

#[derive(Debug)]
pub(crate) struct ListPart {
    /// The query's field path in the spec, for error messages.
    pub(crate) field: &'static str,
    pub(crate) request: Request,
    pub(crate) expression: Expression,
}

impl Compiled {
    /// Returns the part of the profile that the core's state machine needs.
    pub fn machine(&self) -> &Profile {
        &self.0.machine
    }

    /// Decides the next step of an operation with this profile. See [`step`].
    pub fn advance(&self, operation: &Operation, event: &Event, pod_start: Option<Timestamp>, now: Timestamp) -> Step {
        step(operation, event, self.machine(), &self.outliving(), pod_start, now)
    }

    /// Returns the drain steps whose effect outlives the member's pod, such as an entry in an exclusion list. The
    /// remaining members store such an effect under the member's name, so they also report it and undo it (M21).
    pub fn outliving(&self) -> Outliving {
        let outlives = |undo: &StepUndo| {
            let is_of_others = undo.residue.of == Some(Asked::EachSurvivor) && undo.act.to == Recipient::AnySurvivor;
            is_of_others && !undo.ends_with_pod.unwrap_or(false)
        };
        let steps = self.0.spec.drain.iter().flatten();
        let steps = steps.filter(|step| step.undo.as_ref().is_some_and(outlives));
        Outliving(steps.map(|step| step.name.clone()).collect())
    }

    /// Returns whether the pod of an idle member may be removed while it is Ready.
    pub fn may_stay_ready(&self) -> bool {
        self.0.spec.subject.as_ref().and_then(|subject| subject.may_stay_ready) == Some(true)
    }

    /// Returns whether the profile has the requests that move clients.
    pub fn can_rebalance(&self) -> bool {
        self.0.rebalance.is_some()
    }

    /// Returns the settings of the step `move`, if the profile has that step (M24).
    pub fn move_clients(&self) -> Option<&MoveClients> {
        self.0.spec.move_clients.as_ref()
    }

    /// Returns the fields that an operation needs, and therefore stores (M9).
    pub fn stored_spec(&self) -> ProfileSpec {
        let mut spec = self.0.spec.clone();
        spec.recognize = None;
        if spec.move_clients.is_none() {
            spec.rebalance = None;
        }
        spec
    }

    /// Returns the profile's fields.
    pub fn spec(&self) -> &ProfileSpec {
        &self.0.spec
    }

    /// Returns a hash of the profile's fields, except those that move clients or recognize a workload.
    pub fn digest(&self) -> &str {
        &self.0.machine.digest
    }

    /// Returns the settings of the credential that is sent with each request, if any.
    pub fn credential(&self) -> Option<&CredentialRule> {
        self.0.spec.member.credential.as_ref()
    }

    /// Returns the TLS settings, if members are queried over HTTPS.
    pub fn tls(&self) -> Option<&TlsRule> {
        self.0.spec.member.tls.as_ref()
    }

    /// Finds a step by name. An operation may name steps that an edit has since removed from the profile.
    pub(crate) fn step(&self, name: &str) -> Option<&StepPart> {
        self.0.steps.iter().find(|step| step.name == name)
    }
}
