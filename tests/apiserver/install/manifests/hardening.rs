//! Checks the hardening of the rendered manifests: the `restricted` Pod Security Standard, and the further points of a
//! typical security review.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::rendered::Rendered;

/// The kustomizations that include the operator's Deployment.
const RUNNING: [&str; 3] = ["default", "namespaced", "strict"];

fn pod(rendered: &Rendered) -> &Value {
    &rendered.only("Deployment")["spec"]["template"]["spec"]
}

fn container(rendered: &Rendered) -> &Value {
    let containers = pod(rendered)["containers"].as_array().unwrap();
    assert_eq!(containers.len(), 1);
    &containers[0]
}

fn texts(list: &Value) -> Vec<&str> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

#[tokio::test]
async fn pod_is_unprivileged_and_has_no_host_access() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let (pod, container) = (pod(&rendered), container(&rendered));
        // There is no `runAsUser`, because the image sets a user and OpenShift rejects pods that choose their own.
        let expected = json!({"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}});
        assert_eq!(pod["securityContext"], expected, "{target}");
        let expected = json!({
            "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]},
        });
        assert_eq!(container["securityContext"], expected, "{target}");
        assert_eq!(pod["nodeSelector"], json!({"kubernetes.io/os": "linux"}), "{target}");
        for field in ["hostNetwork", "hostPID", "hostIPC", "initContainers", "hostAliases"] {
            assert_eq!(pod.get(field), None, "{target}");
        }
        let volumes = pod["volumes"].as_array().unwrap();
        assert!(
            volumes.iter().all(|volume| volume.get("projected").is_some()),
            "{volumes:?}"
        );
    }
}

#[tokio::test]
async fn container_has_requests_and_limits() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        for bound in ["requests", "limits"] {
            let bounds = container(&rendered)["resources"][bound].as_object().unwrap();
            let bounded: Vec<_> = bounds.keys().collect();
            assert_eq!(bounded, ["cpu", "ephemeral-storage", "memory"], "{target}");
        }
    }
}

/// Automounting is off, because the API server would extend the lifetime of an automounted token from 3607 seconds to a
/// year (`WarnOnlyBoundTokenExpirationPeriod`). Instead, the pod has one projected token, which expires after an hour.
#[tokio::test]
async fn only_one_short_lived_service_account_token_is_mounted() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        assert_eq!(rendered.only("ServiceAccount")["automountServiceAccountToken"], false);
        assert_eq!(pod(&rendered)["automountServiceAccountToken"], false);
        let tokens: Vec<&Value> = pod(&rendered)["volumes"]
            .as_array()
            .unwrap()
            .iter()
            .flat_map(|volume| volume["projected"]["sources"].as_array().unwrap())
            .filter_map(|source| source.get("serviceAccountToken"))
            .collect();
        assert_eq!(tokens, [&json!({"path": "token", "expirationSeconds": 3600})]);
    }
}

#[test]
fn dockerfile_has_the_versions_of_the_workspace_and_its_toolchain() {
    let dockerfile = include_str!("../../../../Dockerfile");
    let channel = include_str!("../../../../rust-toolchain.toml")
        .split('"')
        .nth(1)
        .unwrap();
    assert!(dockerfile.contains(&format!("/rust:{channel}-")));
    assert!(dockerfile.contains(concat!("ARG VERSION=", env!("CARGO_PKG_VERSION"), "\n")));
}

/// Two releases must never share a tag.
#[tokio::test]
async fn image_tag_is_the_workspace_version() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let image = concat!("localhost/metric-autoscaler:", env!("CARGO_PKG_VERSION"));
        assert_eq!(container(&rendered)["image"], image);
    }
}

#[tokio::test]
async fn operator_replicas_are_spread_across_nodes_and_have_a_disruption_budget() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let deployment = &rendered.only("Deployment")["spec"];
        assert_eq!(deployment["replicas"], 2);
        assert_eq!(
            deployment["strategy"]["rollingUpdate"],
            json!({"maxSurge": 1, "maxUnavailable": 0})
        );
        let labels = &deployment["template"]["metadata"]["labels"];
        let budget = &rendered.only("PodDisruptionBudget")["spec"];
        assert_eq!(
            (&budget["selector"]["matchLabels"], &budget["maxUnavailable"]),
            (labels, &json!(1))
        );
        let spread = pod(&rendered)["topologySpreadConstraints"].as_array().unwrap();
        let over: Vec<_> = spread.iter().map(|constraint| &constraint["topologyKey"]).collect();
        assert_eq!(over, ["kubernetes.io/hostname"]);
        let apart = &pod(&rendered)["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"];
        let term = &apart[0]["podAffinityTerm"];
        assert_eq!(term["topologyKey"], "topology.kubernetes.io/zone");
        assert_eq!(term["labelSelector"]["matchLabels"], *labels);
        assert!(
            spread
                .iter()
                .all(|constraint| constraint["labelSelector"]["matchLabels"] == *labels)
        );
    }
}

#[tokio::test]
async fn health_probes_and_service_use_the_default_listen_port() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let container = container(&rendered);
        assert_eq!(container["ports"], json!([{"name": "metrics", "containerPort": 8080}]));
        assert_eq!(
            container["livenessProbe"]["httpGet"],
            json!({"path": "/healthz", "port": "metrics"})
        );
        assert_eq!(
            container["readinessProbe"]["httpGet"],
            json!({"path": "/readyz", "port": "metrics"})
        );
        let service = &rendered.only("Service")["spec"];
        assert_eq!(
            service["ports"],
            json!([{"name": "metrics", "port": 8080, "targetPort": "metrics"}])
        );
        let labels = &rendered.only("Deployment")["spec"]["template"]["metadata"]["labels"];
        assert_eq!(service["selector"], *labels);
    }
}

#[tokio::test]
async fn ingress_is_allowed_only_from_the_monitoring_namespace() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let mut policies = rendered.of_kind("NetworkPolicy").map(|policy| &policy["spec"]);
        let policy = policies
            .find(|policy| policy["policyTypes"] == json!(["Ingress"]))
            .unwrap();
        let labels = &rendered.only("Deployment")["spec"]["template"]["metadata"]["labels"];
        assert_eq!(policy["podSelector"]["matchLabels"], *labels);
        let monitoring = json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "monitoring"}}});
        let expected = json!([{"from": [monitoring], "ports": [{"protocol": "TCP", "port": "metrics"}]}]);
        assert_eq!(policy["ingress"], expected);
    }
}

/// A network policy cannot select the API server. So egress to the API server's ports is allowed to any address, until
/// the user sets the address as the guide shows.
#[tokio::test]
async fn strict_install_allows_egress_only_to_dns_prometheus_members_and_api_server() {
    let rendered = Rendered::new("strict").await;
    let policies: Vec<&Value> = rendered
        .of_kind("NetworkPolicy")
        .map(|policy| &policy["spec"])
        .filter(|policy| policy["policyTypes"] == json!(["Egress"]))
        .collect();
    let labels = &rendered.only("Deployment")["spec"]["template"]["metadata"]["labels"];
    let rules = policies.iter().flat_map(|policy| {
        assert_eq!(policy["podSelector"]["matchLabels"], *labels);
        policy["egress"].as_array().unwrap()
    });
    let reached = rules.map(|rule| {
        assert!(
            rule["to"].is_null() || rule["to"].as_array().unwrap().len() == 1,
            "{rule}"
        );
        let namespaces = rule["to"][0]["namespaceSelector"]["matchLabels"].clone();
        let ports = rule["ports"].as_array().unwrap().iter();
        json!([namespaces, ports.map(|port| port["port"].clone()).collect::<Vec<_>>()])
    });
    let expected = json!([
        [{"kubernetes.io/metadata.name": "kube-system"}, [53, 53]],
        [null, [443, 6443]],
        [{"kubernetes.io/metadata.name": "monitoring"}, [9090]],
        [{"metricautoscaler.dev/members": "true"}, [8888, 2379, 15680, 9200]],
    ]);
    assert_eq!(json!(reached.collect::<Vec<_>>()), expected);
}

#[tokio::test]
async fn strict_install_allows_egress_to_the_port_of_every_shipped_profile() {
    let strict = Rendered::new("strict").await;
    let mut policies = strict.of_kind("NetworkPolicy");
    let named = |policy: &&Value| policy["metadata"]["name"] == "metric-autoscaler-egress-members";
    let ports = &policies.find(named).unwrap()["spec"]["egress"][0]["ports"];
    let ports: BTreeSet<u64> = ports
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|port| port["port"].as_u64())
        .collect();
    let profiles = Rendered::new("profiles").await;
    let needed = profiles
        .of_kind("MembershipProfile")
        .filter_map(|profile| profile["spec"]["member"]["port"].as_u64());
    assert_eq!(needed.collect::<BTreeSet<_>>(), ports);
}

/// Lists every write permission of the operator. Also checks that only the metrics APIs have a wildcard, and that there
/// is no access to Secrets.
#[tokio::test]
async fn operator_has_only_the_expected_write_permissions() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let is_for_users = |role: &&Value| {
            let name = role["metadata"]["name"].as_str().unwrap();
            ["view", "edit", "queries", "installer"]
                .iter()
                .any(|who| name == format!("metric-autoscaler-{who}"))
        };
        let roles = rendered
            .of_kind("ClusterRole")
            .filter(|role| !is_for_users(role))
            .chain(rendered.of_kind("Role"));
        let given: Vec<&Value> = roles.filter_map(|role| role["rules"].as_array()).flatten().collect();
        let mut writes = BTreeSet::new();
        for rule in given {
            // Adapters need a wildcard, because each of their metrics is a separate resource.
            let is_of_adapters = texts(&rule["apiGroups"])
                .iter()
                .all(|group| group.ends_with(".metrics.k8s.io"));
            assert!(is_of_adapters || !rule.to_string().contains('*'), "{rule}");
            let (resources, verbs) = (texts(&rule["resources"]), texts(&rule["verbs"]));
            assert!(
                !resources.contains(&"secrets") && !resources.contains(&"pods/exec"),
                "{rule}"
            );
            for verb in verbs.iter().filter(|verb| !["get", "list", "watch"].contains(verb)) {
                writes.extend(resources.iter().map(|resource| format!("{verb} {resource}")));
            }
        }
        let of_profiles = (target != "namespaced").then_some("patch membershipprofiles/status");
        let expected = [
            "create events",
            "create leases",
            // Its role is bound only in namespaces that use membership, and an admission policy confines it (M26).
            "delete persistentvolumeclaims",
            "patch deployments/scale",
            // This is for the finalizer and the label, to which an admission policy confines it (M12, M13).
            "patch metricautoscalers",
            "patch metricautoscalers/status",
            "patch replicasets/scale",
            "patch statefulsets/scale",
            "update leases",
        ];
        let expected: BTreeSet<_> = expected.into_iter().chain(of_profiles).map(str::to_owned).collect();
        assert_eq!(writes, expected, "{target}");
    }
}

/// The operator uses no readiness gate. It would have to write the status of pods, and no pod could become Ready while
/// the operator is down.
#[tokio::test]
async fn m17_operator_cannot_write_pods_or_their_status() {
    for target in RUNNING {
        let rendered = Rendered::new(target).await;
        let roles = rendered.of_kind("ClusterRole").chain(rendered.of_kind("Role"));
        for rule in roles.filter_map(|role| role["rules"].as_array()).flatten() {
            let (resources, verbs) = (texts(&rule["resources"]), texts(&rule["verbs"]));
            let is_of_pods = resources
                .iter()
                .any(|resource| resource.split('/').next() == Some("pods"));
            let reads = verbs.iter().all(|verb| ["get", "list", "watch"].contains(verb));
            assert!(!is_of_pods || reads, "{target}: {rule}");
        }
    }
}

/// Applying this kustomization needs no cluster-wide permission, and leaves nothing outside the namespace.
#[tokio::test]
async fn namespaced_install_has_no_object_outside_its_namespace() {
    let rendered = Rendered::new("namespaced").await;
    for object in rendered.all() {
        assert_eq!(object["metadata"]["namespace"], "default", "{}", object["kind"]);
        assert!(!object["kind"].as_str().unwrap().starts_with("Cluster"));
    }
    for binding in rendered.of_kind("RoleBinding") {
        assert_eq!(binding["subjects"][0]["namespace"], "default");
    }
    let environment = container(&rendered)["env"].as_array().unwrap();
    let watched = environment
        .iter()
        .find(|variable| variable["name"] == "WATCH_NAMESPACE")
        .unwrap();
    assert_eq!(watched["valueFrom"]["fieldRef"]["fieldPath"], "metadata.namespace");
}

/// `kubectl apply` does not wait for a CRD to be served, so it would reject a custom resource in the same
/// kustomization.
#[tokio::test]
async fn no_custom_resource_is_bundled_with_its_crd() {
    for target in ["crd", "default", "strict"] {
        let rendered = Rendered::new(target).await;
        let mut defined: Vec<&str> = rendered
            .of_kind("CustomResourceDefinition")
            .filter_map(|definition| definition["spec"]["names"]["kind"].as_str())
            .collect();
        defined.sort_unstable();
        assert_eq!(defined, ["MembershipProfile", "MetricAutoscaler"], "{target}");
        for kind in defined {
            assert_eq!(rendered.of_kind(kind).count(), 0, "{target}");
        }
    }
}

#[tokio::test]
async fn profiles_kustomization_has_all_shipped_profiles() {
    let rendered = Rendered::new("profiles").await;
    let mut names: Vec<&str> = rendered
        .of_kind("MembershipProfile")
        .filter_map(|profile| profile["metadata"]["name"].as_str())
        .collect();
    names.sort_unstable();
    assert_eq!(names, ["elasticsearch", "etcd", "rabbitmq", "vernemq"]);
}

#[tokio::test]
async fn the_namespace_admits_restricted_pods_only() {
    let rendered = Rendered::new("default").await;
    let labels = &rendered.only("Namespace")["metadata"]["labels"];
    for mode in ["enforce", "warn", "audit"] {
        assert_eq!(labels[format!("pod-security.kubernetes.io/{mode}")], "restricted");
    }
}

/// The user sets the URL in one file, from which the whole `ConfigMap` is generated.
#[tokio::test]
async fn prometheus_url_comes_from_one_config_map() {
    let rendered = Rendered::new("default").await;
    let source = rendered.only("ConfigMap");
    assert_eq!(
        source["data"],
        json!({"PROMETHEUS_URL": "http://prometheus.monitoring.svc:9090"})
    );
    let from = &container(&rendered)["envFrom"];
    assert_eq!(*from, json!([{"configMapRef": {"name": source["metadata"]["name"]}}]));
}
