//! A compiled profile: what [`look`](crate::Members::look) and [`act`](crate::Members::act) work with.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::MembershipProfileSpec;
use autoscaler_api::profile::{Asked, CredentialRule, HttpMethod, Recipient, StepUndo, TlsRule};
use autoscaler_core::membership::{GateTime, Outliving, Profile};

use crate::expression::Expression;
use crate::template::Template;

/// A profile that can be used. Immutable, and cheap to clone.
#[derive(Debug, Clone)]
pub struct Compiled(pub(crate) Arc<Parts>);

/// Its parts, each compiled.
#[derive(Debug)]
pub(crate) struct Parts {
    pub(crate) spec: MembershipProfileSpec,
    pub(crate) machine: Profile,
    pub(crate) name: Template,
    pub(crate) port: u16,
    /// What the certificate of a member must be for; none if it has none.
    pub(crate) server_name: Option<Template>,
    pub(crate) members: Ask,
    pub(crate) healthy: Ask,
    pub(crate) idle: Option<Ask>,
    pub(crate) leaving: Vec<Ask>,
    pub(crate) gates: Vec<GatePart>,
    pub(crate) steps: Vec<StepPart>,
    pub(crate) drained: Ask,
    pub(crate) progress: Option<Ask>,
    pub(crate) forget: Option<ActPart>,
}

/// A question.
#[derive(Debug, Clone)]
pub(crate) struct Ask {
    /// Where it stands in the spec, for people.
    pub(crate) field: String,
    pub(crate) of: Asked,
    pub(crate) source: Source,
    pub(crate) expression: Expression,
}

/// Where the answer comes from.
#[derive(Debug, Clone)]
pub(crate) enum Source {
    /// What the member lists, which is asked for in any case.
    Members,
    /// A request of its own.
    Http(Request),
    /// Prometheus.
    PromQl(Template),
}

/// A request, with its variables.
#[derive(Debug, Clone)]
pub(crate) struct Request {
    pub(crate) method: HttpMethod,
    pub(crate) path: Template,
    pub(crate) query: Vec<(Template, Option<Template>)>,
    pub(crate) body: Option<Template>,
}

#[derive(Debug)]
pub(crate) struct GatePart {
    pub(crate) name: String,
    pub(crate) time: GateTime,
    pub(crate) ask: Ask,
}

#[derive(Debug)]
pub(crate) struct StepPart {
    pub(crate) name: String,
    pub(crate) done: Ask,
    pub(crate) act: ActPart,
    pub(crate) undo: Option<UndoPart>,
}

#[derive(Debug)]
pub(crate) struct UndoPart {
    pub(crate) residue: Ask,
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

impl Compiled {
    /// What the machine of the core has to know.
    pub fn machine(&self) -> &Profile {
        &self.0.machine
    }

    /// The steps whose effect the others keep by the name of the member when its pod is gone: they tell of it, and undo it.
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

    /// The spec it was compiled from.
    pub fn spec(&self) -> &MembershipProfileSpec {
        &self.0.spec
    }

    /// Of the whole profile: another one for every change of it.
    pub fn digest(&self) -> &str {
        &self.0.machine.digest
    }

    /// The secret that goes with each request, if any.
    pub fn credential(&self) -> Option<&CredentialRule> {
        self.0.spec.member.credential.as_ref()
    }

    /// The certificates that members are checked by and shown, if they are asked by https.
    pub fn tls(&self) -> Option<&TlsRule> {
        self.0.spec.member.tls.as_ref()
    }

    /// A step by its name: an operation may know others than the profile has now.
    pub(crate) fn step(&self, name: &str) -> Option<&StepPart> {
        self.0.steps.iter().find(|step| step.name == name)
    }
}
