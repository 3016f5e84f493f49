//! The typed resource of `autoscaler-api` reads and writes every field that the API server stores.

use autoscaler_api::Autoscaler;
use kube::api::{Api, PostParams};
use serde_json::{Value, json};

use crate::shared::definition_file;
use crate::test_env::TestEnv;

#[tokio::test]
async fn get_and_replace_with_the_typed_resource_keeps_every_field() {
    let env = TestEnv::new("typed").await;
    env.set_load(100.0).await;
    env.workload("StatefulSet", "web", 1).await;
    let fields = json!({
        "minReplicas": 1, "mode": "DryRun", "dataChecks": "Disabled", "ownerCheck": "Disabled", "timeZone": "UTC",
        "metrics": [{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}, "dataChecks": "Enabled"}],
        "readyPolicy": "IgnoreMetrics",
        "cooldown": {"scaleUpSeconds": 5},
        "fallback": {"minReplicas": 2, "afterSeconds": 60},
        "schedules": [{"name": "office", "minReplicas": 1, "from": "08:00", "until": "18:00"}],
        "forecast": {"readyAfterSeconds": 300},
        "busyPods": {"query": "busy", "maxWaitSeconds": 60},
        "maxReplicasFrom": {"query": "partitions"},
        "queue": {"waiting": env.load(), "arrivals": env.load(), "jobSeconds": 0.5, "drainSeconds": 30},
    });
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "DryRun").await;
    drop(operator);
    let untyped = env.api(autoscaler_api::KIND);
    let mut stored = untyped.get("web").await.unwrap().data;

    // The test must know every field. `membership`, which `rebalance` requires, cannot be combined with `busyPods`.
    // The HPA's oldest field is only listed to be rejected.
    let definition: Value = serde_saphyr::from_str(&std::fs::read_to_string(definition_file()).unwrap()).unwrap();
    let schema = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let known = schema["properties"].as_object().unwrap().keys();
    let untested: Vec<_> = known.filter(|field| stored["spec"][field].is_null()).collect();
    assert_eq!(untested, ["membership", "rebalance", "targetCPUUtilizationPercentage"]);

    let typed: Api<Autoscaler> = Api::namespaced(env.client.clone(), &env.namespace);
    let mut autoscaler = typed.get("web").await.unwrap();
    assert_eq!(json!(autoscaler.status), stored["status"]);
    autoscaler.spec.max_replicas = 7;
    typed.replace("web", &PostParams::default(), &autoscaler).await.unwrap();
    stored["spec"]["maxReplicas"] = json!(7);
    assert_eq!(untyped.get("web").await.unwrap().data["spec"], stored["spec"]);
}
