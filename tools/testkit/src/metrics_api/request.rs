//! Parses requests to the metrics APIs.
//!
//! The paths are those of `k8s.io/metrics/pkg/client`: `.../namespaces/<n>/<metric>` for an external metric, and
//! `.../namespaces/<n>/<resource>/<object>/<metric>` for a custom one. The object `*` means all pods of a selector.

use serde_json::{Value, json};

pub(super) const RESOURCES: (&str, &str) = ("metrics.k8s.io", "v1beta1");
pub(super) const EXTERNAL: (&str, &str) = ("external.metrics.k8s.io", "v1beta1");
pub(super) const CUSTOM: (&str, &str) = ("custom.metrics.k8s.io", "v1beta2");

pub(super) const ALL: [(&str, &str); 3] = [RESOURCES, EXTERNAL, CUSTOM];

/// One parsed request to a metrics API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricRequest {
    /// The namespace of the autoscaler.
    pub namespace: String,
    /// The name of the metric.
    pub metric: String,
    /// The object or pods that the metric describes.
    pub subject: Subject,
}

/// The object or pods that a metric describes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// An External metric, which describes nothing in the cluster.
    External,
    /// An Object metric, which describes one object.
    Object {
        /// The object's resource and group, such as `deployments.apps`.
        resource: String,
        /// The object's name.
        name: String,
    },
    /// A Pods metric, which describes the pods that match a selector.
    Pods {
        /// The label selector.
        selector: String,
    },
    /// A Resource metric: the usage of the pods that match a selector.
    Usage {
        /// The label selector.
        selector: String,
    },
}

impl MetricRequest {
    pub(super) fn parse(path: &str, query: Option<&str>) -> Option<Self> {
        // `*` is the only character in these paths that clients may or may not escape.
        let path = path.replace("%2A", "*");
        let segments: Vec<&str> = path.trim_matches('/').split('/').collect();
        let (namespace, metric, subject) = match *segments.as_slice() {
            ["apis", group, version, "namespaces", namespace, metric] if (group, version) == EXTERNAL => {
                (namespace, metric, Subject::External)
            }
            ["apis", group, version, "namespaces", namespace, "pods", "*", metric] if (group, version) == CUSTOM => {
                let selector = parameter(query.unwrap_or_default(), "labelSelector");
                (namespace, metric, Subject::Pods { selector })
            }
            ["apis", group, version, "namespaces", namespace, resource, name, metric] if (group, version) == CUSTOM => {
                let (resource, name) = (resource.to_owned(), name.to_owned());
                (namespace, metric, Subject::Object { resource, name })
            }
            ["apis", group, version, "namespaces", namespace, "pods"] if (group, version) == RESOURCES => {
                let selector = parameter(query.unwrap_or_default(), "labelSelector");
                (namespace, "", Subject::Usage { selector })
            }
            _ => return None,
        };
        Some(Self {
            namespace: namespace.to_owned(),
            metric: metric.to_owned(),
            subject,
        })
    }
}

/// Returns the discovery document if `path` is an API version's root, which the API server probes for availability.
pub(super) fn discovery(path: &str) -> Option<Value> {
    ALL.into_iter().find_map(|(group, version)| {
        let version = format!("{group}/{version}");
        (path.trim_matches('/') == format!("apis/{version}"))
            .then(|| json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": []}))
    })
}

fn parameter(query: &str, name: &str) -> String {
    form_urlencoded::parse(query.as_bytes())
        .find(|(key, _)| key == name)
        .map_or_default(|(_, value)| value.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subject(path: &str, query: Option<&str>) -> Option<Subject> {
        MetricRequest::parse(path, query).map(|asked| asked.subject)
    }

    #[test]
    fn metric_type_is_derived_from_the_path() {
        let external = "/apis/external.metrics.k8s.io/v1beta1/namespaces/shop/queue";
        assert_eq!(subject(external, None), Some(Subject::External));
        let object = "/apis/custom.metrics.k8s.io/v1beta2/namespaces/shop/deployments.apps/web/hits";
        let (resource, name) = ("deployments.apps".to_owned(), "web".to_owned());
        assert_eq!(subject(object, None), Some(Subject::Object { resource, name }));
        let pods = "/apis/custom.metrics.k8s.io/v1beta2/namespaces/shop/pods/*/hits";
        let selector = "app=web".to_owned();
        let found = subject(pods, Some("metricLabelSelector=&labelSelector=app%3Dweb"));
        assert_eq!(found, Some(Subject::Pods { selector }));
    }

    #[test]
    fn unserved_api_versions_are_not_recognized() {
        assert_eq!(
            subject("/apis/custom.metrics.k8s.io/v1beta1/namespaces/shop/pods/*/hits", None),
            None
        );
        assert!(discovery("/apis/external.metrics.k8s.io/v1beta1").is_some());
        assert!(discovery("/openapi/v2").is_none());
    }
}
