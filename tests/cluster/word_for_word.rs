//! The README, `docs/guide/install.md` and `docs/guide/tenants.md`, word for word: every block, typed by whoever reads it, and at the
//! end workloads that scale. What the reader has of their own (a Prometheus that wants a token, Mimir, the Prometheus Operator's
//! kinds) is made here under the names that the pages have for it.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Instant;

use autoscaler_testkit::auth_proxy::{AuthProxy, Demand};
use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::{OPERATOR_IMAGE, PROGRAM_ADDRESS};
use autoscaler_testkit::wait::{eventually, patiently};

use crate::chart::values_of_members;
use crate::installation::{CHART, DEADLINE, GUIDE};
use crate::page::{blocks, section, text, values};
use crate::test_namespace::{OPERATOR, TestNamespace, with_unchecked_namespace};

const README: &str = "README.md";
const TENANTS: &str = "docs/guide/tenants.md";
const TOKEN: &str = "of-the-reader";

/// Kinds of the Prometheus Operator and services of others.
const OTHERS: &str = include_str!("manifests/others.yaml");

/// The scrape job is followed by whoever starts Prometheus ([`crate::installation`]).
#[test]
fn no_section_has_blocks_that_nobody_follows() {
    let mut headings: Vec<String> = [GUIDE, TENANTS]
        .into_iter()
        .flat_map(blocks)
        .map(|block| block.heading)
        .collect();
    headings.dedup();
    let followed = [
        "With Helm",
        "With kubectl",
        "What else you may need",
        "Scrape the operator",
        "Uninstall",
        "Several sources",
        "Strict",
        "One namespace only",
    ];
    assert_eq!(headings, followed);
    assert_eq!(section(README, "Install"), section(GUIDE, "With Helm"));
}

#[tokio::test]
async fn whoever_follows_the_guide_word_for_word_ends_with_workloads_that_scale() {
    with_unchecked_namespace("guide", async |ns| {
        ns.installation.cluster.start_first_workload().await.unwrap();
        ns.installation.uninstall().await;
        with_kubectl(ns).await;
        install(ns, "With Helm", 3).await;
        // Before, roles came and went.
        let ns = &ns.since_now();
        write_first_autoscalers(&ns.of("default")).await;
        a_second_installation_fails(ns).await;
        set_what_else_is_needed(ns).await;
        say_who_asks(ns).await;
        name_a_source(ns).await;
        ns.nothing_was_forbidden();
        uninstall(ns).await;
        in_one_namespace(ns).await;
    })
    .await;
}

async fn follow(ns: &TestNamespace, page: &str, heading: &str) -> String {
    ns.installation.reader.follow(&section(page, heading)).await
}

async fn run(ns: &TestNamespace, commands: &str) -> String {
    ns.installation.reader.run(commands).await
}

/// On a cluster without anything of ours. The time is shown, and not judged.
async fn install(ns: &TestNamespace, heading: &str, replicas: u32) {
    let began = Instant::now();
    follow(ns, GUIDE, heading).await;
    ns.followed(replicas).await;
    eprintln!(
        "{heading}: a first decision, and its pods Ready, after {:.0?}",
        began.elapsed()
    );
    assert_eq!(ns.installation.leader().await.image, OPERATOR_IMAGE);
}

async fn with_kubectl(ns: &TestNamespace) {
    install(ns, "With kubectl", 2).await;
    let blocks = section(GUIDE, "Uninstall");
    run(ns, blocks[2].text()).await;
    assert!(ns.get("metricautoscaler", "web").await["status"]["history"].is_string());
    run(ns, blocks[3].text()).await;
    assert_eq!(left(ns).await, [""; 0]);
}

async fn write_first_autoscalers(first: &TestNamespace) {
    let cluster = &first.installation.cluster;
    let metrics = RealMetrics::start(cluster).await.unwrap();
    let [on_cpu] = section(README, "Your first autoscaler").try_into().unwrap();
    let apply = async |manifest: &str| {
        first.installation.reader.write("web.yaml", false, manifest).await;
        run(first, "kubectl apply -f web.yaml").await;
    };
    apply(on_cpu.text()).await;
    // How much CPU a request takes depends on the machine.
    first.wait_told("web", "% of what the pods request").await;

    let page = text(README);
    let (_, lines) = page.split_once("apply it again:\n\n```text\n").unwrap();
    let (head, _) = on_cpu.text().split_once("  - resource:").unwrap();
    apply(&format!("{head}{}", lines.split_once("```").unwrap().0)).await;
    first.wait_told("web", "metric requests").await;
    metrics.end(&cluster.plane).await.unwrap();
    patiently(
        "the query asks for more replicas, and they are there",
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
    let said = run(ns, &format!("! helm install another {CHART} 2>&1")).await;
    assert!(
        said.contains("ClusterRole") && said.contains("exists and cannot be imported"),
        "{said}"
    );
}

/// Rows of the table, and the values of `stateful.md`: all at once, for each change of the pod takes a rollout.
async fn set_what_else_is_needed(ns: &TestNamespace) {
    ns.installation.apply(OTHERS).await;
    let prepare = "kubectl wait --for=condition=Established --timeout=300s crd --all
        kubectl create namespace messaging
        kubectl -n metric-autoscaler create secret generic vernemq-api --from-literal=key=secret
        kubectl -n metric-autoscaler create secret generic etcd-client --from-literal=ca.crt=authority";
    run(ns, prepare).await;
    assert!(follow(ns, TENANTS, "Strict").await.contains(PROGRAM_ADDRESS));
    let rows = [
        "kube-prometheus",
        "alerts and a dashboard",
        "clusters such as VerneMQ",
        "a guard for such clusters",
        "other kinds of target",
        "limits on the operator's network, and on who may autoscale",
    ];
    let https = "prometheus: {url: 'https://prometheus.example.com'}".to_owned();
    let files = rows
        .map(|row| values()[row].clone())
        .into_iter()
        .chain([values_of_members(), https]);
    ns.installation.set_values(files).await;

    let count = async |what: &str| {
        run(ns, &format!("kubectl -n metric-autoscaler get {what} -o name"))
            .await
            .lines()
            .count()
    };
    assert_eq!(count("servicemonitors,prometheusrules -l release=RELEASE").await, 2);
    assert_eq!(count("networkpolicies").await, 3);
    assert_eq!(count("validatingadmissionpolicies").await, 3);
    // What is aggregated comes a moment later.
    eventually("the operator has the rights", DEADLINE, || async {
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

/// TLS, and a token.
async fn say_who_asks(ns: &TestNamespace) {
    let plane = &ns.installation.cluster.plane;
    let demand = Demand {
        header: ("authorization", format!("Bearer {TOKEN}")),
        prefix: "",
    };
    let upstream = ns.installation.prometheus_address().await;
    let auth_proxy = AuthProxy::start_tls(beside_the_nodes(443), plane.certificates(), upstream, demand).unwrap();
    // Without a file the image has the public authorities, of which ours is none.
    ns.wait_told("web", "the certificate of the source is not trusted")
        .await;
    let reader = &ns.installation.reader;
    reader.write("token", false, &format!("{TOKEN}\n")).await;
    reader
        .write("ca.crt", false, plane.certificates().authority_pem())
        .await;
    follow(ns, GUIDE, "What else you may need").await;
    ns.grow_to(4).await;
    assert!(auth_proxy.passed() > 0);
}

async fn name_a_source(ns: &TestNamespace) {
    let demand = Demand {
        header: ("x-scope-orgid", ns.namespace.clone()),
        prefix: "/prometheus",
    };
    let upstream = ns.installation.prometheus_address().await;
    // As in the EndpointSlice of the manifest.
    let auth_proxy = AuthProxy::start(beside_the_nodes(18_080), upstream, demand).unwrap();
    follow(ns, TENANTS, "Several sources").await;
    ns.wait_told("web", "has no source default: set prometheus.source to mimir")
        .await;
    ns.autoscale_by("StatefulSet", "web", &format!("source: mimir, query: '{}'", ns.query()))
        .await;
    ns.grow_to(5).await;
    assert!(auth_proxy.passed() > 0);
}

fn beside_the_nodes(port: u16) -> SocketAddr {
    (PROGRAM_ADDRESS.parse::<Ipv4Addr>().unwrap(), port).into()
}

/// What is to stay stays, and nothing else.
async fn uninstall(ns: &TestNamespace) {
    let blocks = section(GUIDE, "Uninstall");
    run(ns, blocks[0].text()).await;
    let stays = left(ns).await;
    assert!(
        stays.len() == 2 && stays.iter().all(|name| name.starts_with("customresourcedefinition")),
        "{stays:?}"
    );
    assert!(ns.get("metricautoscaler", "web").await["status"]["history"].is_string());
    run(ns, "kubectl -n metric-autoscaler get secret prometheus-login").await;
    run(ns, blocks[1].text()).await;
    assert_eq!(left(ns).await, [""; 0]);
    ns.wait_ready("StatefulSet", "web", 5).await;
    assert_eq!(ns.sizes("web"), [4, 5]);
}

/// What the cluster has of ours.
async fn left(ns: &TestNamespace) -> Vec<String> {
    let kinds = "clusterroles,clusterrolebindings,roles,rolebindings,deployments,networkpolicies,customresourcedefinitions,\
                 flowschemas,validatingadmissionpolicies,validatingadmissionpolicybindings";
    let all = run(ns, &format!("kubectl get {kinds} --all-namespaces -o name")).await;
    let is_ours = |name: &&str| name.contains("metric-autoscaler") || name.contains("metricautoscaler.dev");
    all.lines().filter(is_ours).map(str::to_owned).collect()
}

async fn in_one_namespace(ns: &TestNamespace) {
    const AS_THE_TEAM: &str = "export HELM_KUBEASUSER=team HELM_KUBEASGROUPS=shop-admins";
    run(ns, "kubectl create namespace shop; kubectl -n shop create rolebinding admin --clusterrole=admin --group=shop-admins").await;
    let [administrator, team] = section(TENANTS, "One namespace only").try_into().unwrap();
    run(ns, administrator.text()).await;
    eventually("the role admin has the rights to autoscalers", DEADLINE, || async {
        let role = run(ns, "kubectl get clusterrole admin -o yaml").await;
        role.contains("membershipprofiles").then_some(()).ok_or(role)
    })
    .await;
    run(ns, &format!("{AS_THE_TEAM}; {}", team.text())).await;
    let shop = ns.of_its_own("shop");
    shop.followed(2).await;
    shop.nothing_was_forbidden();
    run(
        ns,
        &format!("{AS_THE_TEAM}; helm uninstall metric-autoscaler -n shop; kubectl delete namespace shop --wait=false"),
    )
    .await;
}
