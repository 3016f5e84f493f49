//! The names of one look or act: who is there, who leaves, and what each variable stands for. Asks nobody.

use std::collections::BTreeMap;

use autoscaler_api::profile::{Asked, HttpMethod};
use cel::Value;

use crate::cluster::{Cluster, Pod};
use crate::expression::Variables;
use crate::expression::values::{as_field, field, map, text};
use crate::profile::{Ask, Parts, Request, Source};
use crate::template::{Place, Template, encoded};

/// A member, as the cluster and as Kubernetes name it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberRef {
    /// What the cluster calls it.
    pub(crate) name: String,
    /// The name of its pod.
    pub(crate) pod: String,
    pub(crate) ordinal: u32,
}

/// A request as it is sent, without host and secret.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rendered {
    pub(crate) method: HttpMethod,
    pub(crate) path_and_query: String,
    pub(crate) body: Option<String>,
}

/// What the templates and expressions of one look or act are filled from.
#[derive(Debug, Clone)]
pub(crate) struct RequestContext<'a> {
    pub(crate) profile: &'a Parts,
    pub(crate) cluster: &'a Cluster,
    /// The member that leaves, or has come.
    pub(crate) leaving: Option<MemberRef>,
}

impl<'a> RequestContext<'a> {
    /// `name` is what an operation calls the member: it keeps that when the profile is edited (M9).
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

    /// The pods that a question is asked of; none if it is about a member that leaves, and there is none.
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

    /// A request to a member, if every variable in it has a value.
    pub(crate) fn request(&self, request: &Request, pod: &Pod, item: Option<&Value>) -> Option<Rendered> {
        let asked = self.member_ref(pod);
        let value = |name: &str| self.text(Some(&asked), item, name);
        let mut path_and_query = request.path.render(Place::Url, value)?;
        for (at, (name, given)) in request.query.iter().enumerate() {
            path_and_query.push(if at == 0 { '?' } else { '&' });
            path_and_query.push_str(&encoded(&name.render(Place::Plain, value)?));
            if let Some(given) = given {
                path_and_query.push('=');
                path_and_query.push_str(&encoded(&given.render(Place::Plain, value)?));
            }
        }
        let body = request.body.as_ref().map(|body| body.render(Place::Json, value));
        Some(Rendered {
            method: request.method,
            path_and_query,
            body: body.map_or(Some(None), |body| body.map(Some))?,
        })
    }

    /// A query, if every variable in it has a value.
    pub(crate) fn promql(&self, query: &Template) -> Option<String> {
        query.render(Place::PromQl, |name| self.text(None, None, name))
    }

    /// What every expression about a member may read.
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

    /// A pod as a member: the one that leaves keeps the name that its operation gave it.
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
            None => of_the_target(self.cluster, variable),
        }
    }
}

/// What the cluster calls the member of an ordinal, there or not.
pub(crate) fn member_ref(profile: &Parts, cluster: &Cluster, ordinal: u32) -> MemberRef {
    MemberRef {
        name: of_a_pod(&profile.name, cluster, ordinal),
        pod: cluster.pod_name(ordinal),
        ordinal,
    }
}

/// A text about the pod of an ordinal.
pub(crate) fn of_a_pod(template: &Template, cluster: &Cluster, ordinal: u32) -> String {
    let text = template.render(Place::Plain, |variable| match variable {
        "pod" => Some(cluster.pod_name(ordinal)),
        "ordinal" => Some(ordinal.to_string()),
        other => of_the_target(cluster, other),
    });
    // Names of Kubernetes are short, so it never is too long.
    text.unwrap_or_default()
}

fn of_the_target(cluster: &Cluster, variable: &str) -> Option<String> {
    let value = match variable {
        "namespace" => &cluster.namespace,
        "target" => &cluster.target,
        "service" => &cluster.service,
        "domain" => &cluster.domain,
        _ => return None,
    };
    Some(value.clone())
}

/// The requests of a question, by the pod that is asked.
pub(crate) fn requests(context: &RequestContext<'_>, ask: &Ask) -> BTreeMap<u32, Rendered> {
    let Source::Http(request) = &ask.source else {
        return BTreeMap::new();
    };
    let pods = context.asked(ask.of).unwrap_or_default();
    let rendered = pods
        .into_iter()
        .map(|pod| Some((pod.ordinal, context.request(request, pod, None)?)));
    rendered.flatten().collect()
}
