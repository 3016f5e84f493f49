//! Supplies the variables of a profile's templates and expressions, and renders requests. Does no I/O.

use std::collections::BTreeMap;

use autoscaler_api::profile::{Asked, HttpMethod};
use cel::Value;

use crate::cluster::{Cluster, Pod};
use crate::expression::Variables;
use crate::expression::values::{as_field, field, map, text};
use crate::profile::{CompiledQuestion, Parts, Request, Source};
use crate::template::{Escaping, Template, encoded};

/// The names of a member in its cluster and in Kubernetes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberRef {
    /// The member's name in the clustered system.
    pub(crate) name: String,
    /// The name of the member's pod.
    pub(crate) pod: String,
    pub(crate) ordinal: u32,
}

/// A rendered HTTP request, without host and credential.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rendered {
    pub(crate) method: HttpMethod,
    pub(crate) path_and_query: String,
    pub(crate) body: Option<String>,
}

/// The source of the variable values for one membership check or act.
#[derive(Debug, Clone)]
pub(crate) struct RequestContext<'a> {
    pub(crate) profile: &'a Parts,
    pub(crate) cluster: &'a Cluster,
    /// The member that is leaving or joining, if any.
    pub(crate) leaving: Option<MemberRef>,
}

impl<'a> RequestContext<'a> {
    /// Creates a context in which the leaving or joining member has the ordinal `about`. `name` is the member's name as
    /// stored in the operation. It is preferred because an edit of the profile does not change it (M9).
    pub(crate) fn new(profile: &'a Parts, cluster: &'a Cluster, about: Option<u32>, name: Option<&str>) -> Self {
        let leaving = about.map(|ordinal| {
            let member = member_ref(profile, cluster, ordinal);
            MemberRef {
                name: name.map_or(member.name, ToOwned::to_owned),
                ..member
            }
        });
        Self {
            profile,
            cluster,
            leaving,
        }
    }

    /// Returns the pods to query. Returns `None` for `EachSurvivor` if no member is leaving or joining.
    pub(crate) fn asked(&self, of: Asked) -> Option<Vec<&'a Pod>> {
        let pods = self.cluster.pods.iter();
        let leaving = self.leaving.as_ref().map(|leaving| leaving.ordinal);
        Some(match (of, leaving) {
            (Asked::EachMember, _) => pods.collect(),
            (Asked::Leaving, leaving) => pods.filter(|pod| Some(pod.ordinal) == leaving).collect(),
            (Asked::EachSurvivor, Some(leaving)) => pods.filter(|pod| pod.ordinal != leaving).collect(),
            (Asked::EachSurvivor, None) => return None,
        })
    }

    /// Renders a request to a member. Returns `None` if a variable has no value.
    pub(crate) fn request(&self, request: &Request, pod: &Pod, item: Option<&Value>) -> Option<Rendered> {
        let asked = self.member_ref(pod);
        let value = |name: &str| self.text(Some(&asked), item, name);
        let mut path_and_query = request.path.render(Escaping::Url, value)?;
        for (at, (name, given)) in request.query.iter().enumerate() {
            path_and_query.push(if at == 0 { '?' } else { '&' });
            path_and_query.push_str(&encoded(&name.render(Escaping::Plain, value)?));
            if let Some(given) = given {
                path_and_query.push('=');
                path_and_query.push_str(&encoded(&given.render(Escaping::Plain, value)?));
            }
        }
        let body = request.body.as_ref().map(|body| body.render(Escaping::Json, value));
        Some(Rendered {
            method: request.method,
            path_and_query,
            body: body.map_or(Some(None), |body| body.map(Some))?,
        })
    }

    /// Renders a PromQL query. Returns `None` if a variable has no value.
    pub(crate) fn promql(&self, query: &Template) -> Option<String> {
        query.render(Escaping::PromQl, |name| self.text(None, None, name))
    }

    /// Returns the CEL variables `member` and `leaving`.
    pub(crate) fn variables(&self, asked: &Pod) -> Variables {
        let value = |member: &MemberRef| {
            map([
                ("name", text(&member.name)),
                ("pod", text(&member.pod)),
                ("ordinal", Value::Int(i64::from(member.ordinal))),
            ])
        };
        let mut variables = vec![("member", value(&self.member_ref(asked)))];
        variables.extend(self.leaving.as_ref().map(|leaving| ("leaving", value(leaving))));
        variables
    }

    /// Returns the names of a pod's member. A leaving or joining member keeps the name stored in its operation.
    pub(crate) fn member_ref(&self, pod: &Pod) -> MemberRef {
        let leaving = self.leaving.as_ref().filter(|leaving| leaving.ordinal == pod.ordinal);
        leaving
            .cloned()
            .unwrap_or_else(|| member_ref(self.profile, self.cluster, pod.ordinal))
    }

    fn text(&self, asked: Option<&MemberRef>, item: Option<&Value>, variable: &str) -> Option<String> {
        let of = |member: Option<&MemberRef>, part: &str| {
            member.map(|member| match part {
                "name" => member.name.clone(),
                "pod" => member.pod.clone(),
                _ => member.ordinal.to_string(),
            })
        };
        match variable.split_once('.') {
            Some(("member", part)) => of(asked, part),
            Some(("leaving", part)) => of(self.leaving.as_ref(), part),
            Some((_, part)) => item.and_then(|item| field(item, part)).and_then(as_field),
            None if variable == "item" => item.and_then(as_field),
            None => target_variable(self.cluster, variable),
        }
    }
}

/// Returns the names of the member with this ordinal, whether or not its pod exists.
pub(crate) fn member_ref(profile: &Parts, cluster: &Cluster, ordinal: u32) -> MemberRef {
    MemberRef {
        name: render_for_pod(&profile.name, cluster, ordinal),
        pod: cluster.pod_name(ordinal),
        ordinal,
    }
}

/// Renders a template with the variables of the pod with this ordinal.
pub(crate) fn render_for_pod(template: &Template, cluster: &Cluster, ordinal: u32) -> String {
    let text = template.render(Escaping::Plain, |variable| match variable {
        "pod" => Some(cluster.pod_name(ordinal)),
        "ordinal" => Some(ordinal.to_string()),
        other => target_variable(cluster, other),
    });
    // Kubernetes names are short, so the result cannot exceed the length limit.
    text.unwrap_or_default()
}

fn target_variable(cluster: &Cluster, variable: &str) -> Option<String> {
    let value = match variable {
        "namespace" => &cluster.namespace,
        "target" => &cluster.target,
        "service" => &cluster.service,
        "domain" => &cluster.domain,
        _ => return None,
    };
    Some(value.clone())
}

/// Renders a question's request for each pod to query, by ordinal.
pub(crate) fn requests(context: &RequestContext<'_>, ask: &CompiledQuestion) -> BTreeMap<u32, Rendered> {
    let Source::Http(request) = &ask.source else {
        return BTreeMap::new();
    };
    let pods = context.asked(ask.of).unwrap_or_default();
    let rendered = pods
        .into_iter()
        .map(|pod| Some((pod.ordinal, context.request(request, pod, None)?)));
    rendered.flatten().collect()
}
