//! A right that the operator lacks, with the role or the binding that gives it.

use std::fmt;

use kube::core::ApiResource;
use serde_json::{Value, json};

use super::guard::CallError;

/// A right to a resource, told in the API server's own words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingRight {
    verb: &'static str,
    group: String,
    plural: String,
    subresource: &'static str,
    /// Whether all that is wanted of the resource is to see it.
    only_to_read: bool,
    /// Where the operator looks after one namespace only: nothing is aggregated to its role there.
    place: Option<Box<Place>>,
}

/// The one namespace that the operator looks after.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Place {
    namespace: String,
    /// Namespace and name of the operator's `ServiceAccount`.
    operator: (String, String),
}

impl MissingRight {
    /// To do this with a resource, or with `/scale` of it.
    pub(crate) fn new(
        verb: &'static str,
        resource: &ApiResource,
        subresource: &'static str,
        namespace: Option<&str>,
    ) -> Self {
        let place = |namespace: &str| Place {
            namespace: namespace.to_owned(),
            operator: (namespace.to_owned(), "metric-autoscaler".to_owned()),
        };
        Self {
            verb,
            group: resource.group.clone(),
            plural: resource.plural.clone(),
            subresource,
            only_to_read: false,
            place: namespace.map(place).map(Box::new),
        }
    }

    /// Of this `ServiceAccount`, by namespace and name, if a refusal has told it.
    pub(crate) fn of(mut self, service_account: Option<(String, String)>) -> Self {
        if let (Some(place), Some(operator)) = (&mut self.place, service_account) {
            place.operator = operator;
        }
        self
    }

    /// To list and watch a resource that is no target.
    pub(crate) fn to_read(resource: &ApiResource) -> Self {
        Self {
            only_to_read: true,
            ..Self::new("list and watch", resource, "", None)
        }
    }

    /// All that the operator needs for targets of this kind, on one line that `kubectl apply` takes.
    fn role(&self) -> Value {
        let Self {
            group,
            plural,
            only_to_read,
            place,
            ..
        } = self;
        let name = format!("metric-autoscaler-{plural}.{group}");
        let name = name.trim_end_matches('.');
        let rule =
            |resource: &str, verbs: &[&str]| json!({"apiGroups": [group], "resources": [resource], "verbs": verbs});
        let rules = if *only_to_read {
            json!([rule(plural, &["list", "watch"])])
        } else {
            json!([
                rule(plural, &["get", "list", "watch"]),
                rule(&format!("{plural}/scale"), &["get", "patch"])
            ])
        };
        let version = "rbac.authorization.k8s.io/v1";
        let Some(place) = place else {
            let labels = json!({"metricautoscaler.dev/aggregate-to-operator": "true"});
            let metadata = json!({"name": name, "labels": labels});
            return json!({"apiVersion": version, "kind": "ClusterRole", "metadata": metadata, "rules": rules});
        };
        let Place {
            namespace,
            operator: (home, account),
        } = &**place;
        let metadata = json!({"name": name, "namespace": namespace});
        let operator = json!({"kind": "ServiceAccount", "name": account, "namespace": home});
        let of = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name});
        json!({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": version, "kind": "Role", "metadata": metadata, "rules": rules},
            {"apiVersion": version, "kind": "RoleBinding", "metadata": metadata, "roleRef": of, "subjects": [operator]},
        ]})
    }
}

/// As a sentence for the condition.
impl fmt::Display for MissingRight {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            verb,
            group,
            plural,
            subresource,
            ..
        } = self;
        let role = self.role();
        write!(
            formatter,
            "the operator cannot {verb} resource \"{plural}{subresource}\" in API group \"{group}\"; this role gives it \
             the right, by kubectl apply -f -: {role}"
        )
    }
}

/// The role of `config/rbac/membership_role.yaml`.
const ROLE: &str = "metric-autoscaler-membership";
/// The role for what is in no namespace.
const CLUSTER_ROLE: &str = "metric-autoscaler-membership-cluster";

/// A right that operations on members need. A binding in the namespace gives it, so that it reaches no further than they do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingBinding {
    what: &'static str,
    namespace: Option<String>,
    /// The roles are Roles where the operator is installed for one namespace.
    is_namespaced: bool,
    service_account: Option<(String, String)>,
}

impl MissingBinding {
    /// To do this in a namespace, if that is what an error says.
    pub(crate) fn of(
        error: &CallError,
        (verb, what): (&str, &'static str),
        namespace: &str,
        is_namespaced: bool,
    ) -> Option<Self> {
        error.lacks_right(verb).then(|| Self {
            what,
            namespace: Some(namespace.to_owned()),
            is_namespaced,
            service_account: error.service_account(),
        })
    }

    /// To list nodes.
    pub(crate) fn to_nodes(error: &CallError) -> Option<Self> {
        error.lacks_right("list").then(|| Self {
            what: "list nodes",
            namespace: None,
            is_namespaced: false,
            service_account: error.service_account(),
        })
    }

    /// The binding, on one line that `kubectl apply` takes.
    fn binding(&self) -> Value {
        let (kind, role) = match &self.namespace {
            Some(_) => ("RoleBinding", ROLE),
            None => ("ClusterRoleBinding", CLUSTER_ROLE),
        };
        let (namespace, name) = self.service_account.clone().unwrap_or_else(|| {
            let default = "metric-autoscaler".to_owned();
            (default.clone(), default)
        });
        let role_kind = if self.is_namespaced { "Role" } else { "ClusterRole" };
        let mut metadata = json!({"name": role});
        if let Some(namespace) = &self.namespace {
            metadata["namespace"] = json!(namespace);
        }
        json!({
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": kind,
            "metadata": metadata,
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": role_kind, "name": role},
            "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": namespace}],
        })
    }
}

/// As a sentence for the condition.
impl fmt::Display for MissingBinding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = match &self.namespace {
            Some(namespace) => format!(" in namespace {namespace}"),
            None => String::new(),
        };
        write!(
            formatter,
            "the operator cannot {}{place}; this binding gives it the right, by kubectl apply -f -: {}",
            self.what,
            self.binding()
        )
    }
}

#[cfg(test)]
mod tests {
    use kube::core::GroupVersionKind;

    use super::*;

    /// What `config/namespaced` installs has a Role, and a person who may write one there, and nothing for the whole cluster.
    #[test]
    fn in_one_namespace_the_right_is_given_by_a_role_and_its_binding() {
        let rollouts = ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout"));
        let given = |namespace: Option<&str>| MissingRight::new("patch", &rollouts, "/scale", namespace).role();
        let everywhere = given(None);
        assert_eq!(everywhere["kind"], "ClusterRole");
        let here = given(Some("shop"));
        let (role, binding) = (&here["items"][0], &here["items"][1]);
        assert_eq!(
            (&role["kind"], &binding["kind"]),
            (&json!("Role"), &json!("RoleBinding"))
        );
        assert_eq!(role["rules"], everywhere["rules"]);
        assert_eq!(binding["roleRef"]["name"], role["metadata"]["name"]);
        for object in [role, binding] {
            assert_eq!(object["metadata"]["namespace"], "shop");
        }
    }
}
