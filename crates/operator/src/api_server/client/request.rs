//! Derives the Kubernetes verb and resource of a request from its HTTP method and path.

use http::{Method, Uri};

/// The verb and resource of a request, as RBAC and the audit log name them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RequestName {
    pub(super) verb: &'static str,
    /// The resource, such as `deployments` or `deployments/scale`, or `discovery` for a non-resource path. It never
    /// contains an object's name.
    pub(super) resource: String,
}

impl RequestName {
    pub(super) fn new(method: &Method, uri: &Uri) -> Self {
        let parts: Vec<&str> = uri.path().split('/').filter(|part| !part.is_empty()).collect();
        // Paths of the metrics APIs contain metric and object names, which must not appear in labels. Use the API group
        // as the resource name instead. Only these three groups count, because a `scaleTargetRef` can name any other.
        if let ["apis", group, _version, ..] = parts.as_slice()
            && ["metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io"].contains(group)
        {
            return Self {
                verb: verb(method, uri, *group == "custom.metrics.k8s.io"),
                resource: (*group).to_owned(),
            };
        }
        let rest = match parts.as_slice() {
            ["api", _version, rest @ ..] | ["apis", _, _version, rest @ ..] => rest,
            _ => &[],
        };
        let (resource, has_name) = match rest {
            [] => ("discovery".to_owned(), true),
            ["namespaces", _, resource] | [resource] => ((*resource).to_owned(), false),
            ["namespaces", _, resource, _] | [resource, _] => ((*resource).to_owned(), true),
            ["namespaces", _, resource, _, subresource, ..] | [resource, _, subresource, ..] => {
                (format!("{resource}/{subresource}"), true)
            }
        };
        Self {
            verb: verb(method, uri, has_name),
            resource,
        }
    }
}

fn verb(method: &Method, uri: &Uri, has_name: bool) -> &'static str {
    let watches = uri
        .query()
        .is_some_and(|query| query.split('&').any(|part| part == "watch=true" || part == "watch=1"));
    match (method.as_str(), has_name) {
        ("GET", _) if watches => "watch",
        ("GET", true) => "get",
        ("GET", false) => "list",
        ("POST", _) => "create",
        ("PUT", _) => "update",
        ("PATCH", _) => "patch",
        ("DELETE", true) => "delete",
        ("DELETE", false) => "deletecollection",
        _ => "other",
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("GET", "/apis/coordination.k8s.io/v1/namespaces/a/leases/b", "get", "leases")]
    #[case("PUT", "/apis/coordination.k8s.io/v1/namespaces/a/leases/b", "update", "leases")]
    #[case("GET", "/apis/apps/v1/deployments?limit=500", "list", "deployments")]
    #[case(
        "GET",
        "/apis/apps/v1/namespaces/a/deployments?&watch=true&resourceVersion=1",
        "watch",
        "deployments"
    )]
    #[case(
        "PATCH",
        "/apis/apps/v1/namespaces/a/deployments/b/scale?fieldManager=x",
        "patch",
        "deployments/scale"
    )]
    #[case("POST", "/api/v1/namespaces/a/events", "create", "events")]
    #[case("GET", "/api/v1/pods", "list", "pods")]
    #[case("GET", "/api/v1/namespaces", "list", "namespaces")]
    #[case("GET", "/api/v1/namespaces/a", "get", "namespaces")]
    #[case("GET", "/apis/metrics.k8s.io/v1beta1/namespaces/a/pods", "list", "metrics.k8s.io")]
    #[case(
        "GET",
        "/apis/custom.metrics.k8s.io/v1beta2/namespaces/a/pods/*/hits",
        "get",
        "custom.metrics.k8s.io"
    )]
    #[case(
        "GET",
        "/apis/external.metrics.k8s.io/v1beta1/namespaces/a/queue",
        "list",
        "external.metrics.k8s.io"
    )]
    #[case("GET", "/apis/apps/v1", "get", "discovery")]
    #[case("GET", "/apis/invented.metrics.k8s.io/v1", "get", "discovery")]
    #[case("GET", "/apis", "get", "discovery")]
    #[case("GET", "/version", "get", "discovery")]
    fn verb_and_resource_of_a_request_match_the_audit_log(
        #[case] method: &str,
        #[case] uri: &str,
        #[case] verb: &'static str,
        #[case] resource: &str,
    ) {
        let name = RequestName::new(&method.parse().unwrap(), &uri.parse().unwrap());
        let expected = RequestName {
            verb,
            resource: resource.to_owned(),
        };
        assert_eq!(name, expected);
    }
}
