//! From answers to facts. Whatever was not answered, or cannot be read, is not known: never a yes, and never a no.

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::membership::{Fact, Gate, Operation, View};
use cel::Value;

use super::{Answers, Found, MemberFacts};
use crate::client::{NoAnswer, describe_error, is_denied, is_success};
use crate::cluster::Pod;
use crate::expression::values::{as_bool, as_texts, as_whole, texts};
use crate::profile::{Ask, Compiled, Source, StepPart};
use crate::request_context::RequestContext;

/// So many sentences of trouble are told.
const MAX_TROUBLE: usize = 16;

/// What the answers say.
struct Reading<'a> {
    context: &'a RequestContext<'a>,
    answers: &'a Answers,
    /// The members that each pod lists.
    lists: BTreeMap<u32, Vec<String>>,
}

pub(super) fn found(
    context: &RequestContext<'_>,
    answers: &Answers,
    profile: &Compiled,
    operation: Option<&Operation>,
) -> Found {
    let mut reading = Reading {
        context,
        answers,
        lists: BTreeMap::new(),
    };
    reading.lists = reading.lists();
    let parts = context.profile;
    let steps: Vec<Option<&StepPart>> = match operation {
        Some(operation) => operation
            .plan
            .steps
            .iter()
            .map(|step| profile.step(&step.name))
            .collect(),
        None => parts.steps.iter().map(Some).collect(),
    };
    let done = |step: Option<&StepPart>| step.map_or(Fact::Unknown, |step| reading.fact(&step.done));
    Found {
        views: context.cluster.pods.iter().map(|pod| reading.view(pod)).collect(),
        subject: reading.subject(),
        gates: parts
            .gates
            .iter()
            .map(|gate| Gate {
                name: gate.name.clone(),
                time: gate.time,
                is_open: reading.fact(&gate.ask),
            })
            .collect(),
        done: steps.iter().copied().map(done).collect(),
        residue: steps.iter().map(|step| reading.residue(*step)).collect(),
        drained: reading.fact(&parts.drained),
        progress: parts.progress.as_ref().and_then(|ask| reading.number(ask)),
        trouble: reading.trouble(),
        rejection: reading.rejection(),
    }
}

impl Reading<'_> {
    /// An empty list is no answer: whoever belongs to a cluster lists itself.
    fn lists(&self) -> BTreeMap<u32, Vec<String>> {
        let members = &self.context.profile.members;
        let lists = self.context.cluster.pods.iter().filter_map(|pod| {
            let list = self.value(members, pod).as_ref().and_then(as_texts)?;
            (!list.is_empty()).then_some((pod.ordinal, list))
        });
        lists.collect()
    }

    fn view(&self, pod: &Pod) -> View {
        View {
            ordinal: pod.ordinal,
            lists: self.lists.get(&pod.ordinal).cloned(),
            is_healthy: self.fact_of(&self.context.profile.healthy, pod),
        }
    }

    fn subject(&self) -> MemberFacts {
        let parts = self.context.profile;
        MemberFacts {
            is_stopped: self.is_stopped(),
            is_leaving: parts
                .leaving
                .iter()
                .map(|ask| self.fact(ask))
                .max()
                .unwrap_or(Fact::Unknown),
            is_idle: parts.idle.as_ref().map_or(Fact::Unknown, |ask| self.fact(ask)),
        }
    }

    /// Two witnesses, for each may be behind: the kubelet reports nothing that runs, and nobody listens. Whoever answers is
    /// not stopped.
    fn is_stopped(&self) -> Fact {
        let leaving = self.context.leaving.as_ref().map(|leaving| leaving.ordinal);
        let Some(pod) = leaving.and_then(|ordinal| self.context.cluster.pod(ordinal)) else {
            return Fact::Unknown;
        };
        let is_reported = pod.is_reported_stopped(self.context.profile.spec.member.container.as_deref());
        let mut answers = self.answers_of(pod).peekable();
        if answers.peek().is_none() {
            return Fact::Unknown;
        }
        let answers: BTreeSet<Option<NoAnswer>> = answers.map(Result::err).collect();
        if answers.contains(&None) {
            return Fact::No;
        }
        let nobody_listens = answers.iter().all(|no_answer| match no_answer {
            Some(NoAnswer::Refused | NoAnswer::NoAddress) => true,
            Some(
                NoAnswer::HostNetwork
                | NoAnswer::CredentialMissing
                | NoAnswer::Tls(_)
                | NoAnswer::Unreachable
                | NoAnswer::Timeout
                | NoAnswer::TooLarge,
            )
            | None => false,
        });
        if is_reported && nobody_listens {
            Fact::Yes
        } else {
            Fact::Unknown
        }
    }

    fn answers_of(&self, pod: &Pod) -> impl Iterator<Item = Result<u16, NoAnswer>> {
        let ordinal = pod.ordinal;
        let of_pod = self
            .answers
            .of_members
            .iter()
            .filter(move |((of, _), _)| *of == ordinal);
        of_pod.map(|(_, answer)| {
            answer
                .as_ref()
                .map(|answer| answer.status)
                .map_err(|no_answer| *no_answer)
        })
    }

    fn residue(&self, step: Option<&StepPart>) -> Fact {
        match step {
            // An operation of another profile: nothing is known of what it did.
            None => Fact::Unknown,
            Some(step) => step.undo.as_ref().map_or(Fact::No, |undo| self.fact(&undo.residue)),
        }
    }

    /// Whether everybody who is asked affirms it. Nobody affirms nothing.
    fn fact(&self, ask: &Ask) -> Fact {
        if matches!(ask.source, Source::PromQl(_)) {
            return known(self.of_prometheus(ask).as_ref().and_then(as_bool));
        }
        match self.context.asked(ask.of) {
            Some(pods) if !pods.is_empty() => Fact::all(pods.into_iter().map(|pod| self.fact_of(ask, pod))),
            Some(_) | None => Fact::Unknown,
        }
    }

    fn fact_of(&self, ask: &Ask, pod: &Pod) -> Fact {
        known(self.value(ask, pod).as_ref().and_then(as_bool))
    }

    /// A number that one member, or Prometheus, gives.
    fn number(&self, ask: &Ask) -> Option<i64> {
        if matches!(ask.source, Source::PromQl(_)) {
            return as_whole(&self.of_prometheus(ask)?);
        }
        match self.context.asked(ask.of)?.as_slice() {
            [pod] => as_whole(&self.value(ask, pod)?),
            _ => None,
        }
    }

    fn of_prometheus(&self, ask: &Ask) -> Option<Value> {
        let Source::PromQl(query) = &ask.source else {
            return None;
        };
        let value = *self.answers.of_prometheus.get(&self.context.promql(query)?)?;
        ask.expression.evaluate(&vec![("value", Value::Float(value))])
    }

    /// What an expression makes of the answer of one member.
    fn value(&self, ask: &Ask, pod: &Pod) -> Option<Value> {
        let mut variables = self.context.variables(pod);
        if let Some(list) = self.lists.get(&pod.ordinal) {
            variables.push(("members", texts(list)));
        }
        if let Source::Http(request) = &ask.source {
            let request = self.context.request(request, pod, None)?;
            let answer = self.answers.of_members.get(&(pod.ordinal, request))?.as_ref().ok()?;
            // Whoever does not ask for the status reads only what is meant to be read.
            if !is_success(answer.status) && !ask.expression.reads("status") {
                return None;
            }
            variables.extend(answer.variables());
        }
        ask.expression.evaluate(&variables)
    }

    /// One sentence for each pod that does not answer, or whose answer about the membership cannot be read.
    fn trouble(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for pod in &self.context.cluster.pods {
            let answers: BTreeSet<Result<u16, NoAnswer>> = self.answers_of(pod).collect();
            for answer in answers {
                match answer {
                    Err(no_answer) => sentences.push(format!("{} {no_answer}", pod.name)),
                    Ok(status) if !is_success(status) => {
                        sentences.push(describe_error(self.context.cluster, pod, status));
                    }
                    Ok(_) => {}
                }
            }
            sentences.extend(self.unreadable(pod));
        }
        for gate in self
            .context
            .profile
            .gates
            .iter()
            .filter(|_| self.answers.are_gates_asked)
        {
            if matches!(gate.ask.source, Source::PromQl(_)) && self.of_prometheus(&gate.ask).is_none() {
                sentences.push(format!(
                    "the query of gate {} has no one answer that can be read",
                    gate.name
                ));
            }
        }
        sentences.truncate(MAX_TROUBLE);
        sentences
    }

    /// Describes the first response that rejected the credential, or that required one.
    fn rejection(&self) -> Option<String> {
        let cluster = self.context.cluster;
        cluster
            .pods
            .iter()
            .filter(|pod| !pod.is_credential_withheld)
            .find_map(|pod| {
                let status = self.answers_of(pod).flatten().find(|status| is_denied(*status))?;
                Some(describe_error(cluster, pod, status))
            })
    }

    /// Who answers everything, but not in the words that the profile reads.
    fn unreadable(&self, pod: &Pod) -> Option<String> {
        let all_well = self.answers_of(pod).all(|answer| answer.is_ok_and(is_success));
        let members = &self.context.profile.members;
        let is_unreadable = all_well && !self.lists.contains_key(&pod.ordinal);
        is_unreadable.then(|| format!("{}: {} cannot be read from its answer", pod.name, members.field))
    }
}

fn known(value: Option<bool>) -> Fact {
    value.map_or(Fact::Unknown, Fact::from)
}
