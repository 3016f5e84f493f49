//! Tests each directory of `examples/`. The API server must accept every file without a warning, Prometheus must find
//! the metrics with the example's scrape configuration, the query must return the exported load, and the operator must
//! scale on it.

mod discovery;
mod example;
mod exported;
mod pod_network;
mod scraped;
mod service_monitor;

use std::collections::BTreeSet;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

use autoscaler_promql::PodNames;
use serde_json::{Value, json};

use discovery::Discovery;
use example::{Example, Pod, pods, stand_in};
use exported::Exported;
use scraped::{assert_result, by_configuration, by_service_monitors, wait_short_range_result};

/// The expected behavior of an example.
struct Expectation<'a> {
    /// The namespaces that contain scrape targets.
    namespaces: &'a [&'a str],
    /// The names of the scaled pods, and their initial number.
    own: (PodNames, u32),
    /// The queries, each with its expected result.
    results: &'a [(String, f64)],
    /// The kind, name and expected replica range of each workload after the operator has scaled it.
    replicas: &'a [(&'a str, &'a str, RangeInclusive<u32>)],
    /// The name of the exported metric that the first query reads.
    load: &'a str,
}

/// Checks an example with the plain scrape configuration, with its `ServiceMonitor`, and with the operator.
async fn check_example(mut example: Example, mut exported: Exported, expectation: Expectation<'_>) {
    let discovery = Discovery::new(&example.env.plane, expectation.namespaces).await;
    let prometheus = by_configuration(&example, &exported, &discovery).await;
    for (query, expected) in expectation.results {
        assert_result(&example, &prometheus, query, *expected, &expectation.own).await;
    }
    example.reaches(&prometheus, expectation.replicas).await;

    let monitored = by_service_monitors(&example, &exported, &discovery).await;
    for (query, expected) in expectation.results {
        wait_short_range_result(&monitored, query, *expected).await;
    }

    let (query, expected) = &expectation.results[0];
    exported.raise(expectation.load);
    prometheus.wait_for(query, |value| value > 1.2 * expected).await;
}

#[test]
fn every_example_has_all_its_files_and_a_test() {
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    let names = |directory: &Path| -> BTreeSet<String> {
        let entries = fs::read_dir(directory).unwrap();
        entries.map(|entry| name(&entry.unwrap().path())).collect()
    };
    let required_files = ["README.md", "autoscaler.yaml", "extras", "workload.yaml"];
    let extras = ["load.yaml", "scrape-config.yaml", "scrape.yaml"];
    let tested = [
        "etcd",
        "fake-load",
        "ingress-requests",
        "llm-server",
        "load-balancer-bytes",
        "long-jobs",
        "queue",
        "rabbitmq",
        "vernemq-publish-rate",
    ];
    for case in tested {
        assert_eq!(
            names(&example::directory().join(case).join("extras")),
            extras.map(str::to_owned).into(),
            "{case}"
        );
        assert_eq!(
            names(&example::directory().join(case)),
            required_files.map(str::to_owned).into(),
            "{case}"
        );
    }
    // This example uses a kubelet metric, and `suites/elasticsearch.rs` tests it.
    let with_members = "elasticsearch";
    let own = ["README.md", "autoscaler.yaml", "workload.yaml"];
    assert_eq!(
        names(&example::directory().join(with_members)),
        own.map(str::to_owned).into()
    );
    // This example needs real kubelets instead of Prometheus, so `tests/cluster/metrics.rs` tests it.
    let with_nodes = "cpu-and-memory";
    // `tests/cluster/quickstart.rs` runs the quick start.
    // `suites/queues` runs the autoscalers of `queue-systems.md`.
    let others = [with_members, with_nodes, "quickstart", "queue-systems.md", "README.md"];
    let all = tested.into_iter().chain(others).map(str::to_owned).collect();
    assert_eq!(names(&example::directory()), all);
}

#[test]
fn examples_have_their_documented_bounds_and_target_values() {
    let numbers = |case: &str| -> Vec<Value> {
        let autoscalers = example::documents(case, "autoscaler.yaml");
        let specs = autoscalers.iter().map(|autoscaler| &autoscaler["spec"]);
        let numbers = specs.map(|spec| {
            let metrics = spec["metrics"].as_array().unwrap();
            let targets: Vec<&Value> = metrics.iter().map(|metric| &metric["target"]).collect();
            json!([
                spec["scaleTargetRef"]["name"],
                spec["minReplicas"],
                spec["maxReplicas"],
                targets
            ])
        });
        numbers.collect()
    };
    let vernemq = json!(["vernemq", 1, 10, [{"averageValue": 4}]]);
    assert_eq!(numbers("vernemq-publish-rate"), [vernemq]);
    let metrics_app = json!(["metrics-app", 2, 5, [{"averageValue": 20}]]);
    let nginx = json!(["nginx", 2, 5, [{"value": 20}]]);
    assert_eq!(numbers("fake-load"), [metrics_app, nginx]);
    let nginx = json!(["nginx", 1, 10, [{"value": 1000}]]);
    assert_eq!(numbers("load-balancer-bytes"), [nginx]);
}

#[test]
fn guide_shows_the_queue_of_the_example() {
    let shown = acceptance::docs::spec_of(&acceptance::docs::marked("queue-example"), "default");
    assert_eq!(
        shown["queue"],
        example::documents("queue", "autoscaler.yaml")[0]["spec"]["queue"]
    );
}

/// Covers both the current metric names and those from before VerneMQ 2.0, which have no prefix.
#[tokio::test]
async fn vernemq_example_reads_the_publish_rate() {
    let example = Example::apply("vernemq-publish-rate").await;
    example.scale("StatefulSet", "vernemq", 2).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    let brokers = pods(&namespace, "app.kubernetes.io/name=vernemq", 2).await;
    for (Pod { name, ip }, per_second) in brokers.iter().zip([6.0, 2.0]) {
        let instance = format!("{ip}:8888");
        let labels = [
            ("job", "vernemq"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", name),
        ];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        let host = format!("VerneMQ@{name}.vernemq-headless.{namespace}.svc.cluster.local");
        let of = |version| [("node", &*host), ("mqtt_version", version)];
        target.counter("vernemq_mqtt_publish_received", &of("4"), per_second);
        target.counter("vernemq_mqtt_publish_received", &of("5"), 1.0);
        target.counter("mqtt_publish_received", &of("4"), 3.0 * per_second);
        target.counter("mqtt_publish_received", &of("5"), 1.0);
    }
    let query = example.query("vernemq", "publish-rate");
    let before_two = query.replace("vernemq_mqtt", "mqtt");
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_stateful_set("vernemq"), 2),
        results: &[(query, 10.0), (before_two, 26.0)],
        // These pods run no brokers. `membership/` tests the scaling against the VerneMQ simulator.
        replicas: &[],
        load: "vernemq_mqtt_publish_received",
    };
    check_example(example, exported, expectation).await;
}

/// Two pods each report a load of 32.954, which scales the Deployment to 4 replicas.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn fake_load_example_scales_with_both_types_of_target_value() {
    let example = Example::apply("fake-load").await;
    example.scale("Deployment", "metrics-app", 2).await;
    example.scale("Deployment", "nginx", 2).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for Pod { name, ip } in pods(&namespace, "run=metrics-app", 2).await {
        let instance = format!("{ip}:8080");
        let labels = [
            ("job", "metrics-app"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", &name),
        ];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        target.gauge("fake_load", &[], 32.954);
    }
    let total = example.query("metrics-app", "fake-load");
    let one_value = example.query("nginx", "fake-load");
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_deployment("metrics-app"), 2),
        results: &[(total, 65.908), (one_value, 32.954)],
        replicas: &[("Deployment", "metrics-app", 4..=4), ("Deployment", "nginx", 4..=5)],
        load: "fake_load",
    };
    check_example(example, exported, expectation).await;
}

/// The metric also has series for the whole load balancer and for another listener. The query must exclude both.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn load_balancer_example_scales_on_the_bytes_of_one_listener() {
    const METRIC: &str = "huaweicloud_sys_elb_m7_in_Bps";
    let example = Example::apply("load-balancer-bytes").await;
    example.env.wait_replicas("Deployment", "nginx", 1).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for Pod { name: _, ip } in pods(&namespace, "app=cloudeye-exporter", 1).await {
        let instance = format!("{ip}:8087");
        let labels = [
            ("job", "elb_metric"),
            ("instance", &*instance),
            ("app", "cloudeye-exporter"),
            ("version", "v1"),
            ("kubernetes_namespace", &*namespace),
            ("kubernetes_service", "cloudeye-exporter"),
        ];
        let target = exported.target(&format!("http://{instance}/metrics?services=SYS.ELB"), &labels);
        let balancer = ("lbaas_instance_id", "1c4fd1f4-0a52-4f7b-9d0c-1f6f4b1d2a3e");
        let listener = |id| [balancer, ("lbaas_listener_id", id)];
        target.gauge(METRIC, &listener("8d5b4f1e-6f0c-4b61-a8f2-5b1a3c9d7e20"), 3500.0);
        target.gauge(METRIC, &listener("00000000-0000-4000-8000-000000000000"), 900.0);
        target.gauge(METRIC, &[balancer], 4400.0);
    }
    let query = example.query("nginx", "elb-in-bytes");
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_deployment("nginx"), 1),
        results: &[(query, 3500.0)],
        replicas: &[("Deployment", "nginx", 4..=10)],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

/// The pods in this test do not run etcd, so only the query is checked. `membership/etcd.rs` tests the scaling.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn etcd_example_reads_the_sent_bytes() {
    const METRIC: &str = "etcd_network_client_grpc_sent_bytes_total";
    let example = Example::apply("etcd").await;
    example.scale("StatefulSet", "etcd", 3).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for Pod { name, ip } in pods(&namespace, "app.kubernetes.io/name=etcd", 3).await {
        let instance = format!("{ip}:2379");
        let labels = [
            ("job", "etcd"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", &name),
        ];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        target.counter(METRIC, &[], 1.5e7);
    }
    let query = example.query("etcd", "sent-bytes");
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_stateful_set("etcd"), 3),
        results: &[(query, 4.5e7)],
        replicas: &[],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

/// The pods in this test do not run RabbitMQ, so only the query is checked. `suites/rabbitmq.rs` tests the scaling.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn rabbitmq_example_reads_the_received_messages() {
    const METRIC: &str = "rabbitmq_global_messages_received_total";
    let example = Example::apply("rabbitmq").await;
    example.scale("StatefulSet", "rabbitmq", 3).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for Pod { name, ip } in pods(&namespace, "app.kubernetes.io/name=rabbitmq", 3).await {
        let instance = format!("{ip}:15692");
        let labels = [
            ("job", "rabbitmq"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", &name),
        ];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        target.counter(METRIC, &[("protocol", "amqp091")], 2500.0);
    }
    let query = example.query("rabbitmq", "messages");
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_stateful_set("rabbitmq"), 3),
        results: &[(query, 7500.0)],
        replicas: &[],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

/// The ingress controllers also serve other Ingresses, which the query must exclude. One of those has the same name in
/// another namespace.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn ingress_example_scales_on_the_requests_of_one_ingress() {
    const METRIC: &str = "nginx_ingress_controller_requests";
    const CONTROLLER: &str = "ingress-nginx";
    stand_in("ingress-nginx.yaml").await;
    let example = Example::apply("ingress-requests").await;
    example.scale("Deployment", "web", 2).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    let controllers = pods(CONTROLLER, "app.kubernetes.io/component=controller", 2).await;
    for (Pod { name, ip }, per_second) in controllers.iter().zip([25.0, 10.0]) {
        let instance = format!("{ip}:10254");
        let job = ("job", "ingress-nginx-controller");
        let labels = [job, ("instance", &instance), ("namespace", CONTROLLER), ("pod", name)];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        let of = |namespace, ingress, status| {
            let ingress = [("namespace", namespace), ("ingress", ingress), ("service", "web")];
            [&ingress[..], &[("controller_pod", name), ("status", status)]].concat()
        };
        target.counter(METRIC, &of(&namespace, "web", "200"), per_second - 1.0);
        target.counter(METRIC, &of(&namespace, "web", "502"), 1.0);
        target.counter(METRIC, &of(&namespace, "other", "200"), 50.0);
        target.counter(METRIC, &of("elsewhere", "web", "200"), 70.0);
    }
    let query = example.query("web", "requests-per-second");
    let expectation = Expectation {
        namespaces: &[&namespace, CONTROLLER],
        own: (PodNames::for_deployment("web"), 2),
        results: &[(query, 35.0)],
        replicas: &[("Deployment", "web", 4..=4)],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

/// `tests/cluster/metrics.rs` tests scaling to and from zero with real pods.
#[tokio::test]
async fn queue_example_scales_on_arrivals_and_backlog() {
    const METRIC: &str = "queue_unfinished_jobs";
    let example = Example::apply("queue").await;
    example.env.wait_replicas("Deployment", "worker", 1).await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for Pod { name, ip } in pods(&namespace, "run=queue", 1).await {
        let instance = format!("{ip}:8080");
        let labels = [
            ("job", "queue"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", &name),
        ];
        let target = exported.target(&format!("http://{instance}/metrics"), &labels);
        target.gauge(METRIC, &[], 30.0);
        target.counter("queue_received_jobs_total", &[], 0.8);
    }
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_deployment("worker"), 1),
        results: &[
            (example.query("worker", "waiting"), 30.0),
            (example.query("worker", "arrivals"), 0.8),
        ],
        replicas: &[("Deployment", "worker", 3..=3)],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

/// `tests/cluster/busy_pods.rs` runs this example and the next with real pods.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn long_jobs_example_scales_on_unfinished_jobs() {
    const METRIC: &str = "queue_unfinished_jobs";
    let example = Example::apply("long-jobs").await;
    example.env.give_rights_to_pods().await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    for (selector, metric, value) in [
        ("run=job-queue", METRIC, 3.0),
        ("run=job-worker", "worker_jobs_running", 1.0),
    ] {
        let Pod { name, ip } = pods(&namespace, selector, 1).await.remove(0);
        let instance = format!("{ip}:8080");
        let labels = [
            ("job", "long-jobs"),
            ("instance", &instance),
            ("namespace", &namespace),
            ("pod", &name),
        ];
        exported
            .target(&format!("http://{instance}/metrics"), &labels)
            .gauge(metric, &[], value);
    }
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_deployment("job-worker"), 1),
        results: &[(example.query("job-worker", "jobs"), 3.0)],
        replicas: &[("Deployment", "job-worker", 3..=3)],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn llm_example_scales_on_running_requests_and_a_limited_backlog() {
    const METRIC: &str = "vllm:num_requests_running";
    let example = Example::apply("llm-server").await;
    example.env.give_rights_to_pods().await;
    let namespace = example.env.namespace.clone();
    let mut exported = Exported::new().await;
    let Pod { name, ip } = pods(&namespace, "run=llm", 1).await.remove(0);
    let instance = format!("{ip}:8000");
    let labels = [
        ("job", "llm"),
        ("instance", &instance),
        ("namespace", &namespace),
        ("pod", &name),
    ];
    let target = exported.target(&format!("http://{instance}/metrics"), &labels);
    target.gauge(METRIC, &[("model_name", "example")], 8.0);
    target.gauge("vllm:num_requests_waiting", &[("model_name", "example")], 60.0);
    let expectation = Expectation {
        namespaces: &[&namespace],
        own: (PodNames::for_deployment("llm"), 1),
        results: &[(example.query("llm", "requests"), 16.0)],
        replicas: &[("Deployment", "llm", 3..=3)],
        load: METRIC,
    };
    check_example(example, exported, expectation).await;
}
