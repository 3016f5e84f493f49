//! `kubectl mas convert --keep-keda`, with real KEDA and a list in a real Valkey.

use acceptance::docs::marked;
use autoscaler_testkit::metrics_api::Keda;
use autoscaler_testkit::ports::free_address;
use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::queues::servers;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{counts_until, on_own_plane};
use crate::plugin::as_admin;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

struct Redis {
    port: String,
    _process: Process,
}

impl Redis {
    async fn start(env: &TestEnv) -> Self {
        let port = free_address().port().to_string();
        let program = servers().unwrap().join("bin/valkey-server");
        let spec = ProcessSpec::new("valkey", program, env.directory.join("valkey.log"));
        let process = Process::spawn(&spec.args(["--bind", "127.0.0.1", "--save", "", "--port", &port])).unwrap();
        let address = format!("127.0.0.1:{port}");
        eventually("Valkey listens", DEADLINE, || tokio::net::TcpStream::connect(&address)).await;
        Self {
            port,
            _process: process,
        }
    }

    /// Sets the length of a list in one transaction, so that KEDA never reads another length.
    async fn fill(&self, env: &TestEnv, database: u32, list: &str, length: usize) {
        let client = servers().unwrap().join("bin/valkey-cli");
        let commands = format!("multi\ndel {list}\nrpush {list}{}\nexec", " job".repeat(length));
        env.shell(&format!(
            "{} -p {} -n {database} <<<'{commands}'",
            client.display(),
            self.port
        ))
        .await;
    }

    fn trigger(&self) -> Value {
        let address = format!("127.0.0.1:{}", self.port);
        let metadata = json!({"address": address, "listName": "jobs", "listLength": "10", "activationListLength": "2"});
        json!({"type": "redis", "name": "jobs", "metadata": metadata})
    }
}

/// Creates a Deployment and its `ScaledObject`, the latter with this kubectl command.
async fn scaled_by_keda(env: &TestEnv, command: &str, name: &str, fields: &Value) {
    env.workload("Deployment", name, 1).await;
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0}, "scaleUp": {"policies": [{"type": "Pods", "value": 10, "periodSeconds": 1}]}});
    let mut spec = json!({
        "scaleTargetRef": {"name": name}, "maxReplicaCount": 10, "pollingInterval": 1, "cooldownPeriod": 3,
        "advanced": {"horizontalPodAutoscalerConfig": {"behavior": behavior}},
    });
    json_patch::merge(&mut spec, fields);
    let metadata = json!({"name": name, "namespace": env.namespace});
    let object = json!({"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": metadata, "spec": spec});
    env.typed(&format!("{command} -f -"), &object.to_string())
        .await
        .unwrap();
}

async fn start() -> (TestEnv, Keda, Redis) {
    let env = on_own_plane("keda").await;
    let keda = Keda::start(&env.plane, &env.plane.kubeconfig_path()).await.unwrap();
    let redis = Redis::start(&env).await;
    (env, keda, redis)
}

async fn edit_trigger(env: &TestEnv, field: &str, value: &str) {
    let patch = json!([{"op": "add", "path": format!("/spec/triggers/0/metadata/{field}"), "value": value}]);
    env.shell(&format!("kubectl patch scaledobject worker --type=json -p '{patch}'"))
        .await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_keda_serves_a_redis_list_while_the_operator_scales() {
    let (env, keda, redis) = start().await;
    let wait = async |replicas| env.wait_wanted("Deployment", "worker", replicas).await;
    redis.fill(&env, 0, "jobs", 30).await;
    let fallback = json!({"failureThreshold": 39, "replicas": 9});
    let fields =
        json!({"minReplicaCount": 1, "idleReplicaCount": 0, "fallback": fallback, "triggers": [redis.trigger()]});
    scaled_by_keda(&env, "create", "worker", &fields).await;
    wait(3).await;
    let operator = env.operator().await;
    println!(
        "{}",
        env.shell(&format!("{} cat new.yaml", marked("keep-keda")[0])).await
    );
    env.wait_condition("worker", "Ready", "True", "ValidMetricFound").await;
    let kept = env.shell("kubectl get scaledobject worker -o jsonpath={.spec}").await;
    assert!(
        !kept.contains("fallback") && !kept.contains("idleReplicaCount"),
        "{kept}"
    );
    assert_eq!(as_admin(&env, "lint --strict").await.0, 0);

    // Two jobs are not above the activation threshold.
    for (jobs, replicas) in [(60, 6), (20, 2), (2, 0), (45, 5)] {
        redis.fill(&env, 0, "jobs", jobs).await;
        wait(replicas).await;
        operator.wait_evaluations(5).await;
    }

    // An edit that keeps the metric's name applies at once.
    redis.fill(&env, 1, "jobs", 70).await;
    edit_trigger(&env, "databaseIndex", "1").await;
    wait(7).await;
    // One that changes the name makes the metric fail until the name is copied.
    redis.fill(&env, 1, "orders", 40).await;
    edit_trigger(&env, "listName", "orders").await;
    env.wait_summary_mentions("worker", &["holding at 7", "unusable"]).await;
    println!("{}", as_admin(&env, "why worker").await.1);
    let patch = json!([{"op": "replace", "path": "/spec/metrics/0/external/metric/name", "value": "s0-redis-orders"}]);
    env.shell(&format!("kubectl patch mas worker --type=json -p '{patch}'"))
        .await;
    wait(4).await;

    keda.operator.kill();
    env.wait_summary_mentions("worker", &["holding at 4", "unusable"]).await;
    keda.adapter.kill();
    env.wait_condition("worker", "ScalingLimited", "True", "FallbackActive")
        .await;
    wait(9).await;
    keda.operator.start().await.unwrap();
    keda.adapter.start().await.unwrap();
    assert_eq!(counts_until(&env, "worker", 4).await, "3 6 2 1 0 5 7 4 9 4");

    env.shell(&marked("leave-keda")[0]).await;
    let restored = env.shell("kubectl get scaledobject worker -o jsonpath={.spec}").await;
    assert_mentions(&restored, &["fallback", "idleReplicaCount"]);
    redis.fill(&env, 0, "jobs", 80).await;
    wait(8).await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_keda_serves_a_cron_trigger_and_a_formula_and_a_sleeping_target_wakes() {
    let (env, _keda, redis) = start().await;
    let times = crate::scaling::schedules::schedule("now", "minReplicas", 3, 0);
    let [start, end] = ["from", "until"].map(|field| {
        let (hour, minute) = times[field].as_str().unwrap().split_once(':').unwrap();
        format!("{minute} {hour} * * *")
    });
    let cron = json!({"type": "cron", "metadata": {"timezone": "Asia/Kathmandu", "start": start, "end": end, "desiredReplicas": "3"}});
    scaled_by_keda(&env, "create", "office", &json!({"triggers": [redis.trigger(), cron]})).await;
    let modifiers = json!({"formula": "jobs * 2", "target": "10", "activationTarget": "8"});
    let fields = json!({"triggers": [redis.trigger()], "advanced": {"scalingModifiers": modifiers}});
    scaled_by_keda(&env, "create", "doubled", &fields).await;
    env.wait_wanted("Deployment", "office", 3).await;
    env.wait_wanted("Deployment", "doubled", 0).await;

    let operator = env.operator().await;
    env.shell("kubectl mas convert --keep-keda | kubectl apply -f -").await;
    env.wait_condition("office", "Ready", "True", "ValidMetricFound").await;
    env.wait_condition("doubled", "Ready", "True", "Asleep").await;
    let (code, _, errors) = as_admin(&env, "convert --keep-keda so/office").await;
    assert!(code == 1 && errors.contains("already"), "{errors}");
    redis.fill(&env, 0, "jobs", 40).await;
    env.wait_wanted("Deployment", "office", 4).await;
    env.wait_wanted("Deployment", "doubled", 8).await;
    operator.wait_evaluations(6).await;
    redis.fill(&env, 0, "jobs", 4).await;
    assert_eq!(counts_until(&env, "office", 3).await, "3 4 3");
    assert_eq!(counts_until(&env, "doubled", 0).await, "8 1 0");

    // KEDA reports an error while Redis is down, and no invented value.
    drop(redis);
    env.wait_summary_mentions("office", &["holding at 3", "cannot be read"])
        .await;
    env.wait_summary_mentions("doubled", &["work would go unnoticed"]).await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_converted_objects_pass_client_side_and_server_side_apply() {
    let (env, _keda, redis) = start().await;
    redis.fill(&env, 0, "jobs", 30).await;
    let fallback = json!({"failureThreshold": 39, "replicas": 9});
    let fields =
        json!({"minReplicaCount": 1, "idleReplicaCount": 0, "fallback": fallback, "triggers": [redis.trigger()]});
    let _operator = env.operator().await;
    for (name, before, after) in [
        ("client", "apply", "apply"),
        ("both", "apply", "apply --server-side"),
        (
            "server",
            "apply --server-side --field-manager=flux",
            "apply --server-side --field-manager=flux",
        ),
    ] {
        scaled_by_keda(&env, before, name, &fields).await;
        env.wait_wanted("Deployment", name, 3).await;
        let (_, output, warnings) = as_admin(&env, &format!("convert --keep-keda so/{name}")).await;
        assert!(!warnings.contains("2.18.2"), "{warnings}");
        env.typed(&format!("{after} -f -"), &output).await.unwrap();
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
        let kept = env
            .shell(&format!("kubectl get scaledobject {name} -o jsonpath={{.spec}}"))
            .await;
        assert!(
            !kept.contains("fallback") && !kept.contains("idleReplicaCount"),
            "{name}: {kept}"
        );
    }
    // The guide's health check for Argo CD relies on this condition.
    env.shell("kubectl wait --for=condition=Ready scaledobject --all").await;
}
