//! Describes a missing RBAC permission, with the manifest of the role or binding that grants it.

use std::fmt;

use kube::core::ApiResource;
use serde_json::{Value, json};

use super::guard::CallError;

/// A missing RBAC permission on a resource. Its message uses the wording of the API server's authorizer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingPermission {
    verb: &'static str,
    group: String,
    plural: String,
    subresource: &'static str,
    /// Whether the operator needs only to list and watch the resource, and not to scale it.
    only_to_read: bool,
    /// The watched namespace, if the operator watches only one. Such an installation has a Role, so it cannot gain
    /// permissions through `ClusterRole` aggregation.
    scope: Option<Box<NamespaceScope>>,
}

/// The scope of an operator that watches a single namespace.
#[derive(Debug, Clone, PartialEq, Eq)]
struct NamespaceScope {
    namespace: String,
    /// Namespace and name of the operator's `ServiceAccount`.
    operator: (String, String),
}

impl MissingPermission {
    pub(crate) fn verb(&self) -> &'static str {
        self.verb
    }

    /// Describes the missing permission for `verb` on a resource or its `/scale` subresource. `namespace` is set if the
    /// operator watches a single namespace.
    pub(crate) fn new(
        verb: &'static str,
        resource: &ApiResource,
        subresource: &'static str,
        namespace: Option<&str>,
    ) -> Self {
        let scope = |namespace: &str| NamespaceScope {
            namespace: namespace.to_owned(),
            operator: (namespace.to_owned(), "metric-autoscaler".to_owned()),
        };
        Self {
            verb,
            group: resource.group.clone(),
            plural: resource.plural.clone(),
            subresource,
            only_to_read: false,
            scope: namespace.map(scope).map(Box::new),
        }
    }

    /// Sets the namespace and name of the operator's `ServiceAccount`, if the API server's HTTP 403 response contained
    /// them.
    pub(crate) fn with_service_account(mut self, service_account: Option<(String, String)>) -> Self {
        if let (Some(scope), Some(operator)) = (&mut self.scope, service_account) {
            scope.operator = operator;
        }
        self
    }

    /// Describes the missing permission to list and watch a resource that is not a scale target.
    pub(crate) fn to_read(resource: &ApiResource) -> Self {
        Self {
            only_to_read: true,
            ..Self::new("list and watch", resource, "", None)
        }
    }

    /// Returns a manifest for `kubectl apply` that grants all permissions that the operator needs on this resource.
    fn role(&self) -> Value {
        let Self {
            group,
            plural,
            only_to_read,
            scope,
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
        let Some(scope) = scope else {
            let labels = json!({"metricautoscaler.dev/aggregate-to-operator": "true"});
            let metadata = json!({"name": name, "labels": labels});
            return json!({"apiVersion": version, "kind": "ClusterRole", "metadata": metadata, "rules": rules});
        };
        let NamespaceScope {
            namespace,
            operator: (home, account),
        } = &**scope;
        let metadata = json!({"name": name, "namespace": namespace});
        let operator = json!({"kind": "ServiceAccount", "name": account, "namespace": home});
        let role_ref = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name});
        json!({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": version, "kind": "Role", "metadata": metadata, "rules": rules},
            {"apiVersion": version, "kind": "RoleBinding", "metadata": metadata, "roleRef": role_ref, "subjects": [operator]},
        ]})
    }
}

/// Formats the message for the status condition.
impl fmt::Display for MissingPermission {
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
            "the operator cannot {verb} resource \"{plural}{subresource}\" in API group \"{group}\"; to grant the \
             permission, apply this role with kubectl apply -f -: {role}"
        )
    }
}

/// The name of the role in `config/rbac/membership_role.yaml`.
const ROLE: &str = "metric-autoscaler-membership";
/// The name of the `ClusterRole` for cluster-scoped resources, such as nodes.
const CLUSTER_ROLE: &str = "metric-autoscaler-membership-cluster";

/// A missing RBAC permission for membership operations. The user grants it with a role binding in the autoscaler's
/// namespace, so that the operator has the permission only where it is needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingBinding {
    what: &'static str,
    namespace: Option<String>,
    /// Whether the operator is installed for a single namespace. The binding then refers to a Role, not a
    /// `ClusterRole`.
    is_namespaced: bool,
    service_account: Option<(String, String)>,
}

impl MissingBinding {
    /// Returns the role binding that the operator lacks, if `error` says that RBAC denied `verb`. `what` describes the
    /// denied action for the user.
    pub(crate) fn from_error(
        error: &CallError,
        (verb, what): (&str, &'static str),
        namespace: &str,
        is_namespaced: bool,
    ) -> Option<Self> {
        error.lacks_permission(verb).then(|| Self {
            what,
            namespace: Some(namespace.to_owned()),
            is_namespaced,
            service_account: error.service_account(),
        })
    }

    /// Returns the role binding that the operator lacks, if `error` says that RBAC denied listing nodes.
    pub(crate) fn to_nodes(error: &CallError) -> Option<Self> {
        error.lacks_permission("list").then(|| Self {
            what: "list nodes",
            namespace: None,
            is_namespaced: false,
            service_account: error.service_account(),
        })
    }

    /// Returns the binding as a manifest for `kubectl apply`.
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

/// Formats the message for the status condition.
impl fmt::Display for MissingBinding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scope = match &self.namespace {
            Some(namespace) => format!(" in namespace {namespace}"),
            None => String::new(),
        };
        write!(
            formatter,
            "the operator cannot {}{scope}; to grant the permission, apply this binding with kubectl apply -f -: {}",
            self.what,
            self.binding()
        )
    }
}

#[cfg(test)]
mod tests {
    use kube::core::GroupVersionKind;

    use super::*;

    /// An operator installed from `config/namespaced` has only a Role, and its user might not be allowed to create a
    /// `ClusterRole`.
    #[test]
    fn operator_that_watches_one_namespace_suggests_a_role_instead_of_a_cluster_role() {
        let rollouts = ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout"));
        let given = |namespace: Option<&str>| MissingPermission::new("patch", &rollouts, "/scale", namespace).role();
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
