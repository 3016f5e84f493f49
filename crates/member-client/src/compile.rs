//! Validates and compiles a `MembershipProfile` spec, without I/O. Reports every error with its field path.

mod machine;
mod rebalance;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::SpecError;
use autoscaler_api::limits::{MAX_ACT_SECONDS, MAX_QUERY, MAX_STEPS, MAX_TEMPLATE};
use autoscaler_api::profile::{
    Act, Asked, Backlog, CredentialRule, ForEach, GateAt, HttpRequest, MemberAccess, ProfileGate, ProfileSpec,
    ProfileStep, Question, StepUndo, SubjectQuestions, TlsRule,
};
use autoscaler_core::membership::GateTime;

use crate::expression::{Expression, Options};
use crate::profile::{
    ActPart, BacklogPart, Compiled, CompiledQuestion, GatePart, Parts, Request, Source, StepPart, UndoPart,
};
use crate::template::{Escaping, Template};
use crate::tls::is_server_name;

/// The default of an act's `timeoutSeconds`.
const ACT_SECONDS: i32 = 10;
/// The default of `tls.serverName`: the DNS name of a `StatefulSet` pod.
const SERVER_NAME: &str = "$(pod).$(service).$(namespace).svc.$(domain)";

/// The variables that every template may use.
const TARGET_VARIABLES: [&str; 4] = ["namespace", "target", "service", "domain"];
/// The additional variables of the templates for a member's name and its TLS server name.
const POD_VARIABLES: [&str; 2] = ["pod", "ordinal"];
/// The additional variables of request templates: the member that receives the request, and the leaving member.
const MEMBER_VARIABLES: [&str; 6] = [
    "member.name",
    "member.pod",
    "member.ordinal",
    "leaving.name",
    "leaving.pod",
    "leaving.ordinal",
];

impl Compiled {
    /// Compiles a profile, or returns all its errors.
    pub fn compile(spec: &ProfileSpec) -> Result<Self, Vec<SpecError>> {
        let mut compiler = Compiler::default();
        let parts = compiler.profile(spec);
        match parts {
            Some(parts) if compiler.0.is_empty() => Ok(Self(Arc::new(parts))),
            _ => Err(compiler.0),
        }
    }
}

/// The compiler's state: the errors found so far, in order.
#[derive(Debug, Default)]
struct Compiler(Vec<SpecError>);

impl Compiler {
    /// Returns the value of a successful result. Otherwise records the error under `field`, so that compilation can
    /// continue.
    fn note<T>(&mut self, field: &str, outcome: Result<T, String>) -> Option<T> {
        outcome
            .map_err(|message| self.0.push(SpecError::new(field, message)))
            .ok()
    }

    fn profile(&mut self, spec: &ProfileSpec) -> Option<Parts> {
        let each_member = Position::fixed(Asked::EachMember).without_subject();
        let access = self.access(&spec.member);
        let server_name = self.optional(spec.member.tls.as_ref(), Self::tls);
        let members = self.members(&spec.membership.members, each_member);
        let healthy = self.question("spec.membership.healthy", &spec.membership.healthy, each_member.proof());
        let subject = self.subject(spec.subject.as_ref());
        self.require_leaving_check(spec);
        let gates = self.gates(spec.gates.as_deref().unwrap_or_default());
        let steps = self.steps(spec.drain.as_deref().unwrap_or_default());
        let drained = self.question(
            "spec.drained",
            &spec.drained,
            Position::fixed(Asked::EachSurvivor).proof(),
        );
        let progress = self.optional(spec.progress.as_ref(), |compiler, ask| {
            compiler.question("spec.progress", ask, Position::fixed(Asked::Leaving).or_prometheus())
        });
        let backlog = spec.move_clients.as_ref().and_then(|step| step.backlog.as_ref());
        let backlog = self.optional(backlog, Self::backlog);
        let forget = self.optional(spec.forget.as_ref(), |compiler, act| compiler.act("spec.forget", act));
        let rebalance = self.optional(spec.rebalance.as_ref(), rebalance::requests);
        rebalance::validate_move(self, spec);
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
            backlog: backlog?,
            forget: forget?,
            rebalance: rebalance?,
        })
    }

    fn backlog(&mut self, backlog: &Backlog) -> Option<BacklogPart> {
        let position = Position::fixed(Asked::Leaving);
        let added = self.question("spec.moveClients.backlog.added", &backlog.added, position);
        let removed = self.each(&backlog.removed, |compiler, at, ask| {
            compiler.question(&format!("spec.moveClients.backlog.removed[{at}]"), ask, position)
        });
        let sessions = self.optional(backlog.sessions.as_ref(), |compiler, ask| {
            compiler.question("spec.moveClients.backlog.sessions", ask, position)
        });
        Some(BacklogPart {
            added: added?,
            removed: removed?,
            sessions: sessions?,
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

    fn members(&mut self, question: &Question, position: Position) -> Option<CompiledQuestion> {
        let field = "spec.membership.members";
        if question.http.is_none() {
            self.error(
                field,
                "must set the field `http`, because other expressions read its result as the variable `members`",
            );
            return None;
        }
        self.question(field, question, position)
    }

    fn subject(
        &mut self,
        questions: Option<&SubjectQuestions>,
    ) -> Option<(Option<CompiledQuestion>, Vec<CompiledQuestion>)> {
        let position = Position::fixed(Asked::Leaving);
        let idle = questions.and_then(|of| of.idle.as_ref());
        if idle.is_none() && questions.is_some_and(|of| of.may_stay_ready == Some(true)) {
            self.error(
                "spec.subject.mayStayReady",
                "requires spec.subject.idle: without it, the operator cannot tell when to remove a Ready pod",
            );
        }
        let idle = self.optional(idle, |compiler, ask| {
            compiler.question("spec.subject.idle", ask, position.proof())
        });
        let leaving = questions.and_then(|of| of.leaving.as_deref()).unwrap_or_default();
        let leaving = self.each(leaving, |compiler, at, ask| {
            compiler.question(&format!("spec.subject.leaving[{at}]"), ask, position)
        });
        Some((idle?, leaving?))
    }

    /// Records an error if a commit step is not repeatable and the profile lacks `subject.leaving`. After an operator
    /// crash, only the member can report whether it received that step (M1).
    fn require_leaving_check(&mut self, spec: &ProfileSpec) {
        let questions = spec.subject.as_ref().and_then(|of| of.leaving.as_deref());
        let has_leaving_check = questions.is_some_and(|leaving| !leaving.is_empty());
        let once = |step: &&ProfileStep| step.commits.unwrap_or(false) && !step.repeatable.unwrap_or(false);
        if let (Some(step), false) = (spec.drain.iter().flatten().find(once), has_leaving_check) {
            let name = &step.name;
            let why = format!(
                "is required: step {name:?} commits and is not repeatable, and only the member can report \
                 whether it has begun"
            );
            self.error("spec.subject.leaving", &why);
        }
    }

    fn error(&mut self, field: &str, message: &str) {
        self.0.push(SpecError::new(field, message));
    }

    /// Compiles an optional part. Returns `Some(None)` if the part is absent, and `None` if it is invalid.
    #[expect(clippy::option_option, reason = "a part can be invalid or absent")]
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

    /// Compiles every item, even after an error, so that all errors are reported.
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
        let template = self.template(field, name, &[&TARGET_VARIABLES, &POD_VARIABLES], false)?;
        if !name.contains("$(pod)") && !name.contains("$(ordinal)") {
            self.error(field, "must be unique for each member: use $(pod) or $(ordinal)");
        }
        Some(template)
    }

    fn credential(&mut self, credential: &CredentialRule) {
        if reqwest::header::HeaderName::from_bytes(credential.header.as_bytes()).is_err() {
            self.error("spec.member.credential.header", "is not the name of an HTTP header");
        }
        self.file_name("spec.member.credential.name", &credential.name);
    }

    /// Validates a name that becomes part of a file path, so that it cannot escape the credentials directory.
    fn file_name(&mut self, field: &str, name: &str) {
        let is_plain =
            |character: char| character.is_ascii_lowercase() || character.is_ascii_digit() || character == '-';
        if name.is_empty() || !name.chars().all(is_plain) {
            self.error(field, "must be lower case letters, digits and '-'");
        }
    }

    /// Validates the TLS settings, and compiles the server name that a member's certificate must match.
    fn tls(&mut self, rule: &TlsRule) -> Option<Template> {
        self.file_name("spec.member.tls.name", &rule.name);
        let field = "spec.member.tls.serverName";
        let name = rule.server_name.as_deref().unwrap_or(SERVER_NAME);
        let template = self.template(field, name, &[&TARGET_VARIABLES, &POD_VARIABLES], false)?;
        let sample = template.render(Escaping::Plain, |_| Some("x".to_owned()));
        if !sample.is_some_and(|sample| is_server_name(&sample)) {
            self.error(field, "must be a DNS name in lower case, without port or wildcard");
        }
        Some(template)
    }

    fn gates(&mut self, gates: &[ProfileGate]) -> Option<Vec<GatePart>> {
        self.names("spec.gates", gates.iter().map(|gate| gate.name.as_str()));
        let position = Position::chosen(Asked::EachMember).or_prometheus().proof();
        self.each(gates, |compiler, at, gate| {
            Some(GatePart {
                name: gate.name.clone(),
                time: match gate.at.unwrap_or_default() {
                    GateAt::Start => GateTime::Start,
                    GateAt::Always => GateTime::Always,
                },
                ask: compiler.question(&format!("spec.gates[{at}].ask"), &gate.ask, position)?,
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
            self.error(
                &format!("{field}.undo"),
                "a step that commits cannot be undone: set either undo or commits, not both",
            );
        }
        let position = Position::chosen(Asked::Leaving).proof();
        let done = self.question(&format!("{field}.doneWhen"), &step.done_when, position);
        let act = self.act(&format!("{field}.act"), &step.act);
        let undo = self.optional(step.undo.as_ref(), |compiler, undo| compiler.undo(&field, undo));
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
                return self.error(field, &format!("has more than {MAX_STEPS} items"));
            }
            if !known.insert(name) {
                self.error(&format!("{field}[{at}].name"), &format!("duplicate name {name:?}"));
            }
        }
    }

    fn question(&mut self, field: &str, question: &Question, position: Position) -> Option<CompiledQuestion> {
        if position.of.is_some() && question.of.is_some() {
            self.error(
                &format!("{field}.of"),
                "must not be set: this field always queries the same members",
            );
        }
        let source = match (&question.http, &question.promql) {
            (None, None) => Some(Source::Members),
            (Some(http), None) => self
                .request(&format!("{field}.http"), http, position.has_leaving, false)
                .map(Source::Http),
            (None, Some(_)) if !position.allows_promql => {
                self.error(&format!("{field}.promql"), "is allowed only in gates and progress");
                None
            }
            (None, Some(query)) => self.promql(&format!("{field}.promql"), query),
            (Some(_), Some(_)) => {
                self.error(field, "set either http or promql, not both");
                None
            }
        };
        let variables = readable(question, position);
        let options = Options {
            variables: &variables,
            is_proof: position.is_proof,
        };
        let expression = self.note(&format!("{field}.expr"), Expression::compile(&question.expr, options));
        Some(CompiledQuestion {
            field: field.strip_prefix("spec.").unwrap_or(field).to_owned(),
            of: question.of.unwrap_or(position.default_of),
            source: source?,
            expression: expression?,
        })
    }

    fn act(&mut self, field: &str, act: &Act) -> Option<ActPart> {
        let for_each = self.optional(act.for_each.as_ref(), |compiler, each| {
            compiler.for_each(&format!("{field}.forEach"), each)
        });
        let request = self.request(&format!("{field}.http"), &act.http, true, act.for_each.is_some());
        let reply = Options {
            variables: &["json", "status", "leaving", "member"],
            is_proof: false,
        };
        let ok = self.optional(act.ok_when.as_ref(), |compiler, text| {
            compiler.note(&format!("{field}.okWhen"), Expression::compile(text, reply))
        });
        let refused = self.optional(act.refused_when.as_ref(), |compiler, text| {
            compiler.note(&format!("{field}.refusedWhen"), Expression::compile(text, reply))
        });
        let seconds = act.timeout_seconds.unwrap_or(ACT_SECONDS);
        if !(1..=MAX_ACT_SECONDS).contains(&seconds) {
            self.error(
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
        let options = Options {
            variables: &["json", "status", "leaving", "member"],
            is_proof: false,
        };
        let items = self.note(&format!("{field}.expr"), Expression::compile(&each.expr, options));
        Some((request?, items?))
    }
}

/// Compilation of the templates in HTTP requests and PromQL queries.
impl Compiler {
    fn promql(&mut self, field: &str, query: &str) -> Option<Source> {
        if query.chars().count() > MAX_QUERY {
            self.error(field, &format!("has more than {MAX_QUERY} characters"));
            return None;
        }
        // A PromQL query runs once, not per member, so it may use `leaving.*` but not `member.*`.
        let of_leaving = &MEMBER_VARIABLES[3..];
        self.compiled(field, query, &[&TARGET_VARIABLES, of_leaving], false)
            .map(Source::PromQl)
    }

    fn request(&mut self, field: &str, request: &HttpRequest, has_leaving: bool, has_item: bool) -> Option<Request> {
        let of_members = if has_leaving {
            &MEMBER_VARIABLES[..]
        } else {
            &MEMBER_VARIABLES[..3]
        };
        let variables = [&TARGET_VARIABLES[..], of_members];
        let path_field = format!("{field}.path");
        let path = self.template(&path_field, &request.path, &variables, has_item);
        if !request.path.starts_with('/') || request.path.starts_with("//") {
            self.error(&path_field, "must begin with one '/'");
        }
        let is_allowed = |character: char| character.is_ascii_graphic() && !"?#\"<>\\^`{|}".contains(character);
        if let Some(path) = &path
            && !path.literals().all(|literal| literal.chars().all(is_allowed))
        {
            self.error(
                &path_field,
                "must be a plain URL path: put query parameters into the field `query`",
            );
        }
        let query = self.query(&format!("{field}.query"), request, &variables, has_item);
        let body = self.optional(request.body.as_ref(), |compiler, body| {
            compiler.body(&format!("{field}.body"), body, &variables, has_item)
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
        self.each(request.query.as_deref().unwrap_or_default(), |compiler, at, part| {
            let name = compiler.template(&format!("{field}[{at}].name"), &part.name, variables, has_item);
            let value = compiler.optional(part.value.as_ref(), |compiler, value| {
                compiler.template(&format!("{field}[{at}].value"), value, variables, has_item)
            });
            Some((name?, value?))
        })
    }

    fn body(&mut self, field: &str, body: &str, variables: &[&[&str]], has_item: bool) -> Option<Template> {
        let template = self.template(field, body, variables, has_item)?;
        let sample = template.render(Escaping::Json, |_| Some("x".to_owned()));
        let is_json = sample.is_some_and(|sample| serde_json::from_str::<serde_json::Value>(&sample).is_ok());
        if !is_json {
            self.error(field, "must be JSON, with variables only inside strings");
        }
        Some(template)
    }

    fn template(&mut self, field: &str, text: &str, variables: &[&[&str]], has_item: bool) -> Option<Template> {
        if text.chars().count() > MAX_TEMPLATE {
            self.error(field, &format!("has more than {MAX_TEMPLATE} characters"));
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

/// Returns whether `name` is a valid field name for `$(item.<name>)`.
fn is_word(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|character| character.is_ascii_alphanumeric() || "_-".contains(character))
}

/// The validation rules of one profile field that contains a question.
#[derive(Debug, Clone, Copy)]
struct Position {
    /// The members that are always queried for this field of the profile. `None` if the question may choose them with
    /// its `of` field.
    of: Option<Asked>,
    /// The members that are queried if the question does not set `of`.
    default_of: Asked,
    /// Whether the `leaving` and `members` variables are available.
    has_leaving: bool,
    allows_promql: bool,
    is_proof: bool,
}

impl Position {
    const fn fixed(asked: Asked) -> Self {
        Self {
            of: Some(asked),
            default_of: asked,
            has_leaving: true,
            allows_promql: false,
            is_proof: false,
        }
    }

    const fn chosen(default_of: Asked) -> Self {
        Self {
            of: None,
            default_of,
            ..Self::fixed(default_of)
        }
    }

    const fn proof(self) -> Self {
        Self { is_proof: true, ..self }
    }

    const fn without_subject(self) -> Self {
        Self {
            has_leaving: false,
            ..self
        }
    }

    const fn or_prometheus(self) -> Self {
        Self {
            allows_promql: true,
            ..self
        }
    }
}

/// Returns the variables that a question's expression may read.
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
