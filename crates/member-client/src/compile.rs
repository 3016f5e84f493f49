//! From a spec to a profile that can be used, or to every fault of it, each with its field. Nothing is asked of anybody.

mod machine;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::limits::{MAX_ACT_SECONDS, MAX_QUERY, MAX_STEPS, MAX_TEMPLATE};
use autoscaler_api::profile::{
    Act, Asked, CredentialRule, ForEach, GateAt, HttpRequest, MemberAccess, ProfileGate, ProfileStep, Question,
    StepUndo, SubjectQuestions, TlsRule,
};
use autoscaler_api::{MembershipProfileSpec, SpecError};
use autoscaler_core::membership::GateTime;

use crate::expression::{Expression, Use};
use crate::profile::{ActPart, Ask, Compiled, GatePart, Parts, Request, Source, StepPart, UndoPart};
use crate::template::{Place, Template};
use crate::tls::is_server_name;

/// How long a reply is waited for unless the act says otherwise.
const ACT_SECONDS: i32 = 10;
/// The name that a pod of a `StatefulSet` has in the cluster's DNS.
const SERVER_NAME: &str = "$(pod).$(service).$(namespace).svc.$(domain)";

/// Variables of every template.
const OF_THE_TARGET: [&str; 4] = ["namespace", "target", "service", "domain"];
/// Of the name of a member, besides.
const OF_A_POD: [&str; 2] = ["pod", "ordinal"];
/// Of a request, besides: the member that is asked, and the one that leaves.
const OF_MEMBERS: [&str; 6] = [
    "member.name",
    "member.pod",
    "member.ordinal",
    "leaving.name",
    "leaving.pod",
    "leaving.ordinal",
];

impl Compiled {
    /// Compiles a profile, or tells every fault of it.
    pub fn compile(spec: &MembershipProfileSpec) -> Result<Self, Vec<SpecError>> {
        let mut faults = Faults::default();
        let parts = faults.profile(spec);
        match parts {
            Some(parts) if faults.0.is_empty() => Ok(Self(Arc::new(parts))),
            _ => Err(faults.0),
        }
    }
}

/// Whatever is wrong, in the order in which it is found.
#[derive(Debug, Default)]
struct Faults(Vec<SpecError>);

impl Faults {
    /// Notes a fault, and goes on with the rest.
    fn note<T>(&mut self, field: &str, outcome: Result<T, String>) -> Option<T> {
        outcome
            .map_err(|message| self.0.push(SpecError::new(field, message)))
            .ok()
    }

    fn profile(&mut self, spec: &MembershipProfileSpec) -> Option<Parts> {
        let each_member = Position::of(Asked::EachMember).before_anybody_leaves();
        let access = self.access(&spec.member);
        let server_name = self.optional(spec.member.tls.as_ref(), Self::tls);
        let members = self.members(&spec.membership.members, each_member);
        let healthy = self.question("spec.membership.healthy", &spec.membership.healthy, each_member.proof());
        let subject = self.subject(spec.subject.as_ref());
        self.doubt(spec);
        let gates = self.gates(spec.gates.as_deref().unwrap_or_default());
        let steps = self.steps(spec.drain.as_deref().unwrap_or_default());
        let drained = self.question("spec.drained", &spec.drained, Position::of(Asked::EachSurvivor).proof());
        let progress = self.optional(spec.progress.as_ref(), |faults, ask| {
            faults.question("spec.progress", ask, Position::of(Asked::Leaving).or_prometheus())
        });
        let forget = self.optional(spec.forget.as_ref(), |faults, act| faults.act("spec.forget", act));
        let machine = machine::profile(self, spec);
        let (name, port) = access?;
        let (idle, leaving) = subject?;
        Some(Parts {
            spec: spec.clone(),
            machine: machine?,
            name,
            port,
            server_name: server_name?,
            members: members?,
            healthy: healthy?,
            idle,
            leaving,
            gates: gates?,
            steps: steps?,
            drained: drained?,
            progress: progress?,
            forget: forget?,
        })
    }

    fn access(&mut self, member: &MemberAccess) -> Option<(Template, u16)> {
        let name = self.name(&member.name);
        if let Some(credential) = &member.credential {
            self.credential(credential);
        }
        let port = u16::try_from(member.port).ok().filter(|port| *port > 0);
        let port = self.note("spec.member.port", port.ok_or_else(|| "must be 1 to 65535".to_owned()));
        Some((name?, port?))
    }

    fn members(&mut self, question: &Question, position: Position) -> Option<Ask> {
        let field = "spec.membership.members";
        if question.http.is_none() {
            self.fault(field, "needs http: it is what the other questions may read as members");
            return None;
        }
        self.question(field, question, position)
    }

    fn subject(&mut self, questions: Option<&SubjectQuestions>) -> Option<(Option<Ask>, Vec<Ask>)> {
        let position = Position::of(Asked::Leaving);
        let idle = questions.and_then(|of| of.idle.as_ref());
        if idle.is_none() && questions.is_some_and(|of| of.may_stay_ready == Some(true)) {
            self.fault(
                "spec.subject.mayStayReady",
                "requires subject.idle: without it, the operator cannot tell when to remove a Ready pod",
            );
        }
        let idle = self.optional(idle, |faults, ask| {
            faults.question("spec.subject.idle", ask, position.proof())
        });
        let leaving = questions.and_then(|of| of.leaving.as_deref()).unwrap_or_default();
        let leaving = self.each(leaving, |faults, at, ask| {
            faults.question(&format!("spec.subject.leaving[{at}]"), ask, position)
        });
        Some((idle?, leaving?))
    }

    /// After a crash only the member itself can tell that what may not be sent twice was never sent (M1).
    fn doubt(&mut self, spec: &MembershipProfileSpec) {
        let questions = spec.subject.as_ref().and_then(|of| of.leaving.as_deref());
        let is_told = questions.is_some_and(|leaving| !leaving.is_empty());
        let once = |step: &&ProfileStep| step.commits.unwrap_or(false) && !step.repeatable.unwrap_or(false);
        if let (Some(step), false) = (spec.drain.iter().flatten().find(once), is_told) {
            let name = &step.name;
            let why = format!(
                "is needed: {name:?} commits and is not repeatable, and nobody else can tell whether it was begun"
            );
            self.fault("spec.subject.leaving", &why);
        }
    }

    fn fault(&mut self, field: &str, message: &str) {
        self.0.push(SpecError::new(field, message));
    }

    /// What need not be there.
    #[expect(clippy::option_option, reason = "it may be faulty, or not there")]
    fn optional<S, T>(
        &mut self,
        part: Option<&S>,
        compile: impl FnOnce(&mut Self, &S) -> Option<T>,
    ) -> Option<Option<T>> {
        match part {
            None => Some(None),
            Some(part) => compile(self, part).map(Some),
        }
    }

    /// Every item, so that every fault is told.
    fn each<S, T>(
        &mut self,
        items: &[S],
        mut compile: impl FnMut(&mut Self, usize, &S) -> Option<T>,
    ) -> Option<Vec<T>> {
        let parts: Vec<Option<T>> = items
            .iter()
            .enumerate()
            .map(|(at, item)| compile(self, at, item))
            .collect();
        parts.into_iter().collect()
    }

    fn name(&mut self, name: &str) -> Option<Template> {
        let field = "spec.member.name";
        let template = self.template(field, name, &[&OF_THE_TARGET, &OF_A_POD], false)?;
        if !name.contains("$(pod)") && !name.contains("$(ordinal)") {
            self.fault(field, "must tell one member from the next: use $(pod) or $(ordinal)");
        }
        Some(template)
    }

    fn credential(&mut self, credential: &CredentialRule) {
        if reqwest::header::HeaderName::from_bytes(credential.header.as_bytes()).is_err() {
            self.fault("spec.member.credential.header", "is not the name of an HTTP header");
        }
        self.file_name("spec.member.credential.name", &credential.name);
    }

    /// It becomes part of a path: whatever could lead out of the directory is refused here too.
    fn file_name(&mut self, field: &str, name: &str) {
        let is_plain =
            |character: char| character.is_ascii_lowercase() || character.is_ascii_digit() || character == '-';
        if name.is_empty() || !name.chars().all(is_plain) {
            self.fault(field, "must be lower case letters, digits and '-'");
        }
    }

    /// The name that the certificate of a member must be for.
    fn tls(&mut self, rule: &TlsRule) -> Option<Template> {
        self.file_name("spec.member.tls.name", &rule.name);
        let field = "spec.member.tls.serverName";
        let name = rule.server_name.as_deref().unwrap_or(SERVER_NAME);
        let template = self.template(field, name, &[&OF_THE_TARGET, &OF_A_POD], false)?;
        let sample = template.render(Place::Plain, |_| Some("x".to_owned()));
        if !sample.is_some_and(|sample| is_server_name(&sample)) {
            self.fault(field, "must be a DNS name in lower case, without port or wildcard");
        }
        Some(template)
    }

    fn gates(&mut self, gates: &[ProfileGate]) -> Option<Vec<GatePart>> {
        self.names("spec.gates", gates.iter().map(|gate| gate.name.as_str()));
        let position = Position::chosen(Asked::EachMember).or_prometheus().proof();
        self.each(gates, |faults, at, gate| {
            Some(GatePart {
                name: gate.name.clone(),
                time: match gate.at.unwrap_or_default() {
                    GateAt::Start => GateTime::Start,
                    GateAt::Always => GateTime::Always,
                },
                ask: faults.question(&format!("spec.gates[{at}].ask"), &gate.ask, position)?,
            })
        })
    }

    fn steps(&mut self, steps: &[ProfileStep]) -> Option<Vec<StepPart>> {
        self.names("spec.drain", steps.iter().map(|step| step.name.as_str()));
        self.each(steps, Self::step)
    }

    fn step(&mut self, at: usize, step: &ProfileStep) -> Option<StepPart> {
        let field = format!("spec.drain[{at}]");
        if step.commits.unwrap_or(false) && step.undo.is_some() {
            self.fault(
                &format!("{field}.undo"),
                "a step that commits cannot be undone: set either undo or commits, not both",
            );
        }
        let position = Position::chosen(Asked::Leaving).proof();
        let done = self.question(&format!("{field}.doneWhen"), &step.done_when, position);
        let act = self.act(&format!("{field}.act"), &step.act);
        let undo = self.optional(step.undo.as_ref(), |faults, undo| faults.undo(&field, undo));
        Some(StepPart {
            name: step.name.clone(),
            done: done?,
            act: act?,
            undo: undo?,
        })
    }

    fn undo(&mut self, step: &str, undo: &StepUndo) -> Option<UndoPart> {
        let residue = self.question(
            &format!("{step}.undo.residue"),
            &undo.residue,
            Position::chosen(Asked::Leaving),
        );
        let act = self.act(&format!("{step}.undo.act"), &undo.act);
        Some(UndoPart {
            residue: residue?,
            act: act?,
        })
    }

    fn names<'a>(&mut self, field: &str, names: impl Iterator<Item = &'a str>) {
        let mut known = BTreeSet::new();
        for (at, name) in names.enumerate() {
            if at >= MAX_STEPS {
                return self.fault(field, &format!("has more than {MAX_STEPS} items"));
            }
            if !known.insert(name) {
                self.fault(&format!("{field}[{at}].name"), &format!("there is another {name:?}"));
            }
        }
    }

    fn question(&mut self, field: &str, question: &Question, position: Position) -> Option<Ask> {
        if position.of.is_some() && question.of.is_some() {
            self.fault(&format!("{field}.of"), "it is said already who is asked here");
        }
        let source = match (&question.http, &question.promql) {
            (None, None) => Some(Source::Members),
            (Some(http), None) => self
                .request(&format!("{field}.http"), http, position.has_leaving, false)
                .map(Source::Http),
            (None, Some(_)) if !position.may_ask_prometheus => {
                self.fault(&format!("{field}.promql"), "is for gates and progress only");
                None
            }
            (None, Some(query)) => self.promql(&format!("{field}.promql"), query),
            (Some(_), Some(_)) => {
                self.fault(field, "ask by http or by promql, not by both");
                None
            }
        };
        let variables = readable(question, position);
        let purpose = Use {
            variables: &variables,
            is_proof: position.is_proof,
        };
        let expression = self.note(&format!("{field}.expr"), Expression::compile(&question.expr, purpose));
        Some(Ask {
            field: field.strip_prefix("spec.").unwrap_or(field).to_owned(),
            of: question.of.unwrap_or(position.default_of),
            source: source?,
            expression: expression?,
        })
    }

    fn act(&mut self, field: &str, act: &Act) -> Option<ActPart> {
        let for_each = self.optional(act.for_each.as_ref(), |faults, each| {
            faults.for_each(&format!("{field}.forEach"), each)
        });
        let request = self.request(&format!("{field}.http"), &act.http, true, act.for_each.is_some());
        let reply = Use {
            variables: &["json", "status", "leaving", "member"],
            is_proof: false,
        };
        let ok = self.optional(act.ok_when.as_ref(), |faults, text| {
            faults.note(&format!("{field}.okWhen"), Expression::compile(text, reply))
        });
        let refused = self.optional(act.refused_when.as_ref(), |faults, text| {
            faults.note(&format!("{field}.refusedWhen"), Expression::compile(text, reply))
        });
        let seconds = act.timeout_seconds.unwrap_or(ACT_SECONDS);
        if !(1..=MAX_ACT_SECONDS).contains(&seconds) {
            self.fault(
                &format!("{field}.timeoutSeconds"),
                &format!("must be 1 to {MAX_ACT_SECONDS}"),
            );
        }
        Some(ActPart {
            to: act.to,
            for_each: for_each?,
            request: request?,
            ok: ok?,
            refused: refused?,
            timeout: Duration::from_secs(u64::try_from(seconds).ok()?),
        })
    }

    fn for_each(&mut self, field: &str, each: &ForEach) -> Option<(Request, Expression)> {
        let request = self.request(&format!("{field}.http"), &each.http, true, false);
        let purpose = Use {
            variables: &["json", "status", "leaving", "member"],
            is_proof: false,
        };
        let items = self.note(&format!("{field}.expr"), Expression::compile(&each.expr, purpose));
        Some((request?, items?))
    }
}

/// Requests and queries: their templates, and that what stands in them is a path, a query and JSON.
impl Faults {
    fn promql(&mut self, field: &str, query: &str) -> Option<Source> {
        if query.chars().count() > MAX_QUERY {
            self.fault(field, &format!("has more than {MAX_QUERY} characters"));
            return None;
        }
        // It is asked once, not of a member: only the one that leaves is known.
        let of_leaving = &OF_MEMBERS[3..];
        self.compiled(field, query, &[&OF_THE_TARGET, of_leaving], false)
            .map(Source::PromQl)
    }

    fn request(&mut self, field: &str, request: &HttpRequest, has_leaving: bool, has_item: bool) -> Option<Request> {
        let of_members = if has_leaving { &OF_MEMBERS[..] } else { &OF_MEMBERS[..3] };
        let variables = [&OF_THE_TARGET[..], of_members];
        let path_field = format!("{field}.path");
        let path = self.template(&path_field, &request.path, &variables, has_item);
        if !request.path.starts_with('/') || request.path.starts_with("//") {
            self.fault(&path_field, "must begin with one '/'");
        }
        let may_stand = |character: char| character.is_ascii_graphic() && !"?#\"<>\\^`{|}".contains(character);
        if let Some(path) = &path
            && !path.literals().all(|literal| literal.chars().all(may_stand))
        {
            self.fault(
                &path_field,
                "must be the path of a URL: what stands behind the '?' belongs to query",
            );
        }
        let query = self.query(&format!("{field}.query"), request, &variables, has_item);
        let body = self.optional(request.body.as_ref(), |faults, body| {
            faults.body(&format!("{field}.body"), body, &variables, has_item)
        });
        Some(Request {
            method: request.method.unwrap_or_default(),
            path: path?,
            query: query?,
            body: body?,
        })
    }

    fn query(
        &mut self,
        field: &str,
        request: &HttpRequest,
        variables: &[&[&str]],
        has_item: bool,
    ) -> Option<Vec<(Template, Option<Template>)>> {
        self.each(request.query.as_deref().unwrap_or_default(), |faults, at, part| {
            let name = faults.template(&format!("{field}[{at}].name"), &part.name, variables, has_item);
            let value = faults.optional(part.value.as_ref(), |faults, value| {
                faults.template(&format!("{field}[{at}].value"), value, variables, has_item)
            });
            Some((name?, value?))
        })
    }

    fn body(&mut self, field: &str, body: &str, variables: &[&[&str]], has_item: bool) -> Option<Template> {
        let template = self.template(field, body, variables, has_item)?;
        let sample = template.render(Place::Json, |_| Some("x".to_owned()));
        let is_json = sample.is_some_and(|sample| serde_json::from_str::<serde_json::Value>(&sample).is_ok());
        if !is_json {
            self.fault(field, "must be JSON, with its variables inside of texts");
        }
        Some(template)
    }

    fn template(&mut self, field: &str, text: &str, variables: &[&[&str]], has_item: bool) -> Option<Template> {
        if text.chars().count() > MAX_TEMPLATE {
            self.fault(field, &format!("has more than {MAX_TEMPLATE} characters"));
            return None;
        }
        self.compiled(field, text, variables, has_item)
    }

    fn compiled(&mut self, field: &str, text: &str, variables: &[&[&str]], has_item: bool) -> Option<Template> {
        let is_known = |name: &str| {
            let of_item = has_item && (name == "item" || name.strip_prefix("item.").is_some_and(is_word));
            of_item || variables.iter().any(|names| names.contains(&name))
        };
        self.note(field, Template::compile(text, is_known))
    }
}

/// A field of an item.
fn is_word(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|character| character.is_ascii_alphanumeric() || "_-".contains(character))
}

/// Where a question stands: what it may ask and read, and what it is for.
#[derive(Debug, Clone, Copy)]
struct Position {
    /// Who is asked; none if the question may say so itself.
    of: Option<Asked>,
    /// Who is asked if the question does not say so.
    default_of: Asked,
    /// There is a member that leaves.
    has_leaving: bool,
    may_ask_prometheus: bool,
    is_proof: bool,
}

impl Position {
    const fn of(asked: Asked) -> Self {
        Self {
            of: Some(asked),
            default_of: asked,
            has_leaving: true,
            may_ask_prometheus: false,
            is_proof: false,
        }
    }

    const fn chosen(default_of: Asked) -> Self {
        Self {
            of: None,
            default_of,
            ..Self::of(default_of)
        }
    }

    const fn proof(self) -> Self {
        Self { is_proof: true, ..self }
    }

    const fn before_anybody_leaves(self) -> Self {
        Self {
            has_leaving: false,
            ..self
        }
    }

    const fn or_prometheus(self) -> Self {
        Self {
            may_ask_prometheus: true,
            ..self
        }
    }
}

/// What the expression of a question may read.
fn readable(question: &Question, position: Position) -> Vec<&'static str> {
    if question.promql.is_some() {
        return vec!["value"];
    }
    let mut variables = Vec::new();
    if question.http.is_some() {
        variables.extend(["json", "status"]);
    }
    if position.has_leaving {
        variables.extend(["members", "leaving"]);
    }
    variables.push("member");
    variables
}

#[cfg(test)]
mod tests;
