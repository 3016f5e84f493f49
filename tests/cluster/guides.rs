//! Runs every marked block of the README and of the installation, autoscaler and multi-tenancy guides, and checks that
//! workloads scale. The test provides the reader's own systems (a Prometheus that requires a token, Mimir, the
//! Prometheus Operator's CRDs) under the names that the pages use.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Instant;

use acceptance::docs::marked;
use autoscaler_testkit::auth_proxy::{AuthProxy, Demand};
use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::{OPERATOR_IMAGE, PROGRAM_ADDRESS};
use autoscaler_testkit::wait::{eventually, eventually_slowly};

use serde_json::{Value, json};

use crate::installation::{CHART, DEADLINE};
use crate::test_namespace::{OPERATOR, TestNamespace, with_unchecked_namespace};

const TOKEN: &str = "of-the-reader";

/// The Prometheus Operator's CRDs, and the Services of other systems.
const OTHERS: &str = include_str!("manifests/others.yaml");

#[test]
fn readme_and_guide_have_the_same_install_command() {
    assert!(marked("install-kubectl")[0].starts_with(&marked("readme-install")[0]));
}

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn commands_in_the_guides_set_up_workloads_that_scale() {
    with_unchecked_namespace("guide", async |ns| {
        ns.installation.cluster.start_first_workload().await.unwrap();
        ns.installation.uninstall().await;
        with_kubectl(ns).await;
        install(ns, &marked("install-helm"), 3).await;
        // Requests were denied while the roles were being reinstalled.
        let ns = &ns.since_now();
        write_first_autoscalers(&ns.in_namespace("default")).await;
        a_second_installation_fails(ns).await;
        apply_documented_values(ns).await;
        configure_tls_and_token(ns).await;
        name_a_source(ns).await;
        ns.nothing_was_forbidden();
        uninstall(ns).await;
        in_one_namespace(ns).await;
    })
    .await;
}

/// A TCP proxy on 127.0.0.1, in place of a cloud's proxy.
const PROXY: &str = "
import socket, threading
def pump(source, sink):
    while data := source.recv(65536):
        sink.sendall(data)
    sink.shutdown(socket.SHUT_WR)
server = socket.create_server(('127.0.0.1', 9090))
while True:
    client, upstream = server.accept()[0], socket.create_connection(('prometheus.monitoring', 9090))
    for ends in (client, upstream), (upstream, client):
        threading.Thread(target=pump, args=ends, daemon=True).start()
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn operator_queries_through_a_sidecar_with_the_values_for_a_cloud() {
    with_unchecked_namespace("sidecar", async |ns| {
        ns.installation.uninstall().await;
        let mut values: Value = serde_saphyr::from_str(include_str!("../../config/values/google.yaml")).unwrap();
        values["extraContainers"][0]["image"] = json!("localhost/python:1");
        values["extraContainers"][0]["args"] = json!(["-c", PROXY]);
        ns.installation.reader.write("sidecar.json", &values.to_string()).await;
        let command = format!(
            "helm install metric-autoscaler {CHART} -n metric-autoscaler --create-namespace --wait -f sidecar.json"
        );
        run(ns, &command).await;
        ns.start_autoscaled_web(3).await;
        ns.installation.uninstall_chart().await;
        run(ns, "kubectl delete -f dist/crds.yaml").await;
    })
    .await;
}

async fn follow(ns: &TestNamespace, blocks: &[String]) -> String {
    ns.installation.reader.follow(blocks).await
}

async fn run(ns: &TestNamespace, commands: &str) -> String {
    ns.installation.reader.run(commands).await
}

/// Installs the operator on a cluster that has no part of it, and prints the time until the first scale-up.
async fn install(ns: &TestNamespace, blocks: &[String], replicas: u32) {
    let began = Instant::now();
    follow(ns, blocks).await;
    ns.start_autoscaled_web(replicas).await;
    eprintln!("from the installation to Ready pods: {:.0?}", began.elapsed());
    assert_eq!(ns.installation.leader().await.image, OPERATOR_IMAGE);
}

async fn with_kubectl(ns: &TestNamespace) {
    install(ns, &marked("install-kubectl"), 2).await;
    // The release's manifest has the same objects.
    run(ns, "kubectl kustomize config/default | diff - dist/install.yaml").await;
    follow(ns, &marked("uninstall-kubectl")).await;
    assert!(ns.get("metricautoscaler", "web").await["status"]["history"].is_string());
    follow(ns, &marked("uninstall-all")).await;
    assert_eq!(left(ns).await, [""; 0]);
}

async fn write_first_autoscalers(first: &TestNamespace) {
    let cluster = &first.installation.cluster;
    let metrics = RealMetrics::start(cluster).await.unwrap();
    let apply = async |blocks: &[String]| {
        follow(first, blocks).await;
        run(first, "kubectl apply -f web.yaml").await;
    };
    apply(&marked("cpu-autoscaler")).await;
    // The CPU usage depends on the machine, so any reading will do.
    first.wait_status_contains("web", "ValidMetricFound").await;
    apply(&marked("readme-autoscaler")).await;
    first.wait_status_contains("web", r#""name":"requests""#).await;
    metrics.end(&cluster.plane).await.unwrap();
    eventually_slowly(
        "the query recommends more replicas, and they are running",
        DEADLINE,
        || async {
            let status = first.get("metricautoscaler", "web").await["status"].take();
            let counts = [&status["currentMetrics"][0]["proposal"], &status["currentReplicas"]];
            counts
                .iter()
                .all(|count| count.as_u64() > Some(1))
                .then_some(())
                .ok_or(status.to_string())
        },
    )
    .await;
    run(
        first,
        "kubectl delete mas/web deployment/web service/web pod/requests --wait=false",
    )
    .await;
}

async fn a_second_installation_fails(ns: &TestNamespace) {
    let output = run(ns, &format!("! helm install another {CHART} 2>&1")).await;
    assert!(
        output.contains("ClusterRole") && output.contains("exists and cannot be imported"),
        "{output}"
    );
}

/// Applies several documented values at once, because each change of the pod takes a rollout.
async fn apply_documented_values(ns: &TestNamespace) {
    ns.installation.apply(OTHERS).await;
    let prepare = "kubectl wait --for=condition=Established --timeout=300s crd --all
        kubectl create namespace messaging
        kubectl -n metric-autoscaler create secret generic vernemq-api --from-literal=key=secret
        kubectl -n metric-autoscaler create secret generic etcd-client --from-literal=ca.crt=authority";
    run(ns, prepare).await;
    assert!(
        follow(ns, &marked("api-server-addresses"))
            .await
            .contains(PROGRAM_ADDRESS)
    );
    let https = "prometheus: {url: 'https://prometheus.example.com'}".to_owned();
    let files = marked("values-applied")
        .into_iter()
        .chain(crate::chart::FEATURE_VALUES.map(str::to_owned))
        .chain([marked("values-members").concat(), https]);
    ns.installation.set_values(files).await;

    let count = async |what: &str| {
        run(ns, &format!("kubectl -n metric-autoscaler get {what} -o name"))
            .await
            .lines()
            .count()
    };
    assert_eq!(count("servicemonitors,prometheusrules -l release=RELEASE").await, 2);
    assert_eq!(count("networkpolicies").await, 3);
    assert_eq!(count("validatingadmissionpolicies").await, 7);
    // The control plane aggregates roles asynchronously.
    eventually("the operator has the permissions", DEADLINE, || async {
        let rights = run(ns, &format!("kubectl auth can-i --list -n messaging --as={OPERATOR}")).await;
        let has_them = rights.contains("brokers.example.com/scale") && rights.contains("poddisruptionbudgets");
        has_them.then_some(()).ok_or(rights)
    })
    .await;
    let mounted = run(
        ns,
        "ls /proc/$(pgrep --newest --full ^/metric-autoscaler)/root/etc/members",
    )
    .await;
    assert_eq!(mounted, "messaging.etcd-client.ca.crt\nmessaging.vernemq-api-key\n");
}

/// Configures TLS and a bearer token.
async fn configure_tls_and_token(ns: &TestNamespace) {
    let plane = &ns.installation.cluster.plane;
    let demand = Demand {
        header: ("authorization", format!("Bearer {TOKEN}")),
        prefix: "",
    };
    let upstream = ns.installation.prometheus_address().await;
    let auth_proxy = AuthProxy::start_tls(beside_the_nodes(443), plane.certificates(), upstream, demand).unwrap();
    // Without `caFile`, the operator trusts only public CAs.
    ns.wait_status_contains("web", "not trusted").await;
    let reader = &ns.installation.reader;
    reader.write("token", &format!("{TOKEN}\n")).await;
    reader.write("ca.crt", plane.certificates().authority_pem()).await;
    follow(ns, &marked("configure-token")).await;
    ns.scale_up_to(4).await;
    assert!(auth_proxy.passed() > 0);
}

async fn name_a_source(ns: &TestNamespace) {
    let demand = Demand {
        header: ("x-scope-orgid", ns.namespace.clone()),
        prefix: "/prometheus",
    };
    let upstream = ns.installation.prometheus_address().await;
    // The port is that of the EndpointSlice in `others.yaml`.
    let auth_proxy = AuthProxy::start(beside_the_nodes(18_080), upstream, demand).unwrap();
    follow(ns, &marked("tenant-sources")).await;
    ns.wait_status_contains("web", "prometheus.source to mimir").await;
    ns.autoscale_by("StatefulSet", "web", &format!("source: mimir, query: '{}'", ns.query()))
        .await;
    ns.scale_up_to(5).await;
    assert!(auth_proxy.passed() > 0);
}

fn beside_the_nodes(port: u16) -> SocketAddr {
    (PROGRAM_ADDRESS.parse::<Ipv4Addr>().unwrap(), port).into()
}

/// Checks that an uninstall keeps the CRDs, autoscalers, Secrets and the aggregated role, and nothing else.
async fn uninstall(ns: &TestNamespace) {
    follow(ns, &marked("uninstall-helm")).await;
    let mut stays = left(ns).await;
    assert_eq!(
        stays.remove(0),
        "clusterrole.rbac.authorization.k8s.io/metric-autoscaler"
    );
    assert!(
        stays.len() == 2 && stays.iter().all(|name| name.starts_with("customresourcedefinition")),
        "{stays:?}"
    );
    assert!(ns.get("metricautoscaler", "web").await["status"]["history"].is_string());
    run(ns, "kubectl -n metric-autoscaler get secret prometheus-login").await;
    follow(ns, &marked("uninstall-crds")).await;
    assert_eq!(left(ns).await, [""; 0]);
    ns.wait_ready("StatefulSet", "web", 5).await;
    assert_eq!(ns.written_replicas("web"), [4, 5]);
}

/// Lists the objects of the installation that remain in the cluster.
pub(crate) async fn left(ns: &TestNamespace) -> Vec<String> {
    let kinds = "clusterroles,clusterrolebindings,roles,rolebindings,deployments,networkpolicies,customresourcedefinitions,\
                 flowschemas,validatingadmissionpolicies,validatingadmissionpolicybindings";
    let all = run(ns, &format!("kubectl get {kinds} --all-namespaces -o name")).await;
    let is_ours = |name: &&str| name.contains("metric-autoscaler") || name.contains("metricautoscaler.dev");
    all.lines().filter(is_ours).map(str::to_owned).collect()
}

async fn in_one_namespace(ns: &TestNamespace) {
    const AS_THE_TEAM: &str = "export HELM_KUBEASUSER=team HELM_KUBEASGROUPS=shop-admins";
    run(ns, "kubectl create namespace shop; kubectl -n shop create rolebinding admin --clusterrole=admin --group=shop-admins").await;
    follow(ns, &marked("namespaced-admin")).await;
    eventually("the role admin has the aggregated permissions", DEADLINE, || async {
        let role = run(ns, "kubectl get clusterrole admin -o yaml").await;
        role.contains("membershipprofiles").then_some(()).ok_or(role)
    })
    .await;
    run(ns, &format!("{AS_THE_TEAM}; {}", marked("namespaced-team").concat())).await;
    let shop = ns.with_own_operator("shop");
    shop.start_autoscaled_web(2).await;
    shop.nothing_was_forbidden();
    run(
        ns,
        &format!("{AS_THE_TEAM}; helm uninstall metric-autoscaler -n shop; kubectl delete namespace shop --wait=false"),
    )
    .await;
}
