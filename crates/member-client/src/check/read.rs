//! Derives facts from the responses of a membership check. A missing or unreadable response yields `Unknown`, never
//! `Yes` or `No`.

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::Quantity;
use autoscaler_core::membership::{Fact, Gate, Operation, View};
use cel::Value;

use super::{BacklogReading, Found, MemberFacts, Responses};
use crate::client::{RequestFailure, describe_error, is_denied, is_success};
use crate::cluster::Pod;
use crate::expression::values::{as_bool, as_texts, as_whole, texts};
use crate::profile::{Compiled, CompiledQuestion, Source, StepPart};
use crate::request_context::RequestContext;

/// The maximum number of error messages from one check.
const MAX_ERRORS: usize = 16;

/// Evaluates the profile's expressions against the collected responses.
struct Reading<'a> {
    context: &'a RequestContext<'a>,
    responses: &'a Responses,
    /// The member list that each pod reported, by ordinal.
    lists: BTreeMap<u32, Vec<String>>,
}

pub(super) fn found(
    context: &RequestContext<'_>,
    responses: &Responses,
    profile: &Compiled,
    operation: Option<&Operation>,
) -> Found {
    let mut reading = Reading {
        context,
        responses,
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
        gate_values: parts
            .gates
            .iter()
            .filter_map(|gate| Some((gate.name.clone(), Quantity::from_f64(reading.query_result(&gate.ask)?)?)))
            .collect(),
        done: steps.iter().copied().map(done).collect(),
        residue: steps.iter().map(|step| reading.residue(*step)).collect(),
        drained: reading.fact(&parts.drained),
        progress: parts.progress.as_ref().and_then(|ask| reading.number(ask)),
        backlog: reading.backlog(),
        trouble: reading.errors(),
        rejection: reading.rejection(),
    }
}

impl Reading<'_> {
    /// Returns each pod's member list. An empty list counts as no response, because a member always lists itself.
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

    /// Returns whether the examined member is stopped. The kubelet must report it as not running and its port must be
    /// closed, because either signal alone can lag. A member that responds is not stopped.
    fn is_stopped(&self) -> Fact {
        let leaving = self.context.leaving.as_ref().map(|leaving| leaving.ordinal);
        let Some(pod) = leaving.and_then(|ordinal| self.context.cluster.pod(ordinal)) else {
            return Fact::Unknown;
        };
        let is_reported = pod.is_reported_stopped(self.context.profile.spec.member.container.as_deref());
        let mut responses = self.responses_of(pod).peekable();
        if responses.peek().is_none() {
            return Fact::Unknown;
        }
        let responses: BTreeSet<Option<RequestFailure>> = responses.map(Result::err).collect();
        if responses.contains(&None) {
            return Fact::No;
        }
        let is_port_closed = responses.iter().all(|failure| match failure {
            Some(RequestFailure::Refused | RequestFailure::NoAddress) => true,
            Some(
                RequestFailure::HostNetwork
                | RequestFailure::CredentialMissing
                | RequestFailure::Tls(_)
                | RequestFailure::Unreachable
                | RequestFailure::Timeout
                | RequestFailure::TooLarge,
            )
            | None => false,
        });
        if is_reported && is_port_closed {
            Fact::Yes
        } else {
            Fact::Unknown
        }
    }

    fn responses_of(&self, pod: &Pod) -> impl Iterator<Item = Result<u16, RequestFailure>> {
        let ordinal = pod.ordinal;
        let of_pod = self
            .responses
            .from_members
            .iter()
            .filter(move |((of, _), _)| *of == ordinal);
        of_pod.map(|(_, response)| {
            response
                .as_ref()
                .map(|response| response.status)
                .map_err(|failure| *failure)
        })
    }

    fn residue(&self, step: Option<&StepPart>) -> Fact {
        match step {
            // The operation's step is not in the current profile, so its effect is unknown.
            None => Fact::Unknown,
            Some(step) => step.undo.as_ref().map_or(Fact::No, |undo| self.fact(&undo.residue)),
        }
    }

    /// Returns whether the expression is true for every queried member, or for the PromQL result. Returns `Unknown` if
    /// there is no member to query.
    fn fact(&self, ask: &CompiledQuestion) -> Fact {
        if matches!(ask.source, Source::PromQl(_)) {
            return known(self.prometheus_value(ask).as_ref().and_then(as_bool));
        }
        match self.context.asked(ask.of) {
            Some(pods) if !pods.is_empty() => Fact::all(pods.into_iter().map(|pod| self.fact_of(ask, pod))),
            Some(_) | None => Fact::Unknown,
        }
    }

    fn fact_of(&self, ask: &CompiledQuestion, pod: &Pod) -> Fact {
        known(self.value(ask, pod).as_ref().and_then(as_bool))
    }

    /// Returns the integer that the expression yields for a single member, or for the PromQL result.
    fn number(&self, ask: &CompiledQuestion) -> Option<i64> {
        if matches!(ask.source, Source::PromQl(_)) {
            return as_whole(&self.prometheus_value(ask)?);
        }
        match self.context.asked(ask.of)?.as_slice() {
            [pod] => as_whole(&self.value(ask, pod)?),
            _ => None,
        }
    }

    fn backlog(&self) -> Option<BacklogReading> {
        let backlog = self.context.profile.backlog.as_ref()?;
        let added = self.number(&backlog.added)?;
        let mut removed = backlog.removed.iter();
        let waiting = removed.try_fold(added, |left, ask| left.checked_sub(self.number(ask)?))?;
        let sessions = match &backlog.sessions {
            // VerneMQ subtracts its connections from its sessions, so a probe's connection can make the number negative.
            Some(ask) => Some(u32::try_from(self.number(ask)?.max(0)).ok()?),
            None => None,
        };
        Some(BacklogReading {
            added,
            waiting,
            sessions,
        })
    }

    fn prometheus_value(&self, ask: &CompiledQuestion) -> Option<Value> {
        let value = self.query_result(ask)?;
        ask.expression.evaluate(&vec![("value", Value::Float(value))])
    }

    fn query_result(&self, ask: &CompiledQuestion) -> Option<f64> {
        let Source::PromQl(query) = &ask.source else {
            return None;
        };
        self.responses
            .from_prometheus
            .get(&self.context.promql(query)?)
            .copied()
    }

    /// Evaluates a question's expression against one member's response.
    fn value(&self, ask: &CompiledQuestion, pod: &Pod) -> Option<Value> {
        let mut variables = self.context.variables(pod);
        if let Some(list) = self.lists.get(&pod.ordinal) {
            variables.push(("members", texts(list)));
        }
        if let Source::Http(request) = &ask.source {
            let request = self.context.request(request, pod, None)?;
            let response = self
                .responses
                .from_members
                .get(&(pod.ordinal, request))?
                .as_ref()
                .ok()?;
            // The body of an error response is passed only to an expression that also checks `status`.
            if !is_success(response.status) && !ask.expression.reads("status") {
                return None;
            }
            variables.extend(response.variables());
        }
        ask.expression.evaluate(&variables)
    }

    /// Returns a message for each failed request, unreadable member list and unusable gate query.
    fn errors(&self) -> Vec<String> {
        let mut messages = Vec::new();
        for pod in &self.context.cluster.pods {
            let responses: BTreeSet<Result<u16, RequestFailure>> = self.responses_of(pod).collect();
            for response in responses {
                match response {
                    Err(failure) => messages.push(format!("{} {failure}", pod.name)),
                    Ok(status) if !is_success(status) => {
                        messages.push(describe_error(self.context.cluster, pod, status));
                    }
                    Ok(_) => {}
                }
            }
            messages.extend(self.unreadable(pod));
        }
        for gate in self
            .context
            .profile
            .gates
            .iter()
            .filter(|_| self.responses.are_gates_queried)
        {
            if matches!(gate.ask.source, Source::PromQl(_)) && self.prometheus_value(&gate.ask).is_none() {
                messages.push(format!(
                    "the query of gate {} did not return exactly one usable value",
                    gate.name
                ));
            }
        }
        messages.truncate(MAX_ERRORS);
        messages
    }

    /// Describes the first response that rejected the credential, or that required one.
    fn rejection(&self) -> Option<String> {
        let cluster = self.context.cluster;
        cluster
            .pods
            .iter()
            .filter(|pod| !pod.is_credential_withheld)
            .find_map(|pod| {
                let status = self.responses_of(pod).flatten().find(|status| is_denied(*status))?;
                Some(describe_error(cluster, pod, status))
            })
    }

    /// Returns a message if all requests to a pod succeeded, but the profile cannot extract a member list from the
    /// response.
    fn unreadable(&self, pod: &Pod) -> Option<String> {
        let all_well = self.responses_of(pod).all(|response| response.is_ok_and(is_success));
        let members = &self.context.profile.members;
        let is_unreadable = all_well && !self.lists.contains_key(&pod.ordinal);
        is_unreadable.then(|| format!("{}: {} cannot be read from its response", pod.name, members.field))
    }
}

fn known(value: Option<bool>) -> Fact {
    value.map_or(Fact::Unknown, Fact::from)
}
