//! Manifests whose optional objects are empty, as charts render them, with the server-side apply of real Helm and
//! Argo CD. The API server stores `null` for a bare key, and also for a filled object that a tool changes to `{}`.

use std::fs;

use rstest::rstest;

use super::application::{Application, sync_options, with_each_source};
use super::on_own_plane;
use crate::test_env::TestEnv;

const BARE: &str = "  behavior:\n  cooldown:\n";
const FILLED: &str = "  behavior: {scaleDown: {stabilizationWindowSeconds: 60}}\n  cooldown: {scaleDownSeconds: 60}\n";
const EMPTY: &str = "  behavior: {}\n  cooldown: {}\n";

/// The optional fields of each release, and the replicas that the load then needs.
const RELEASES: [(&str, u32); 5] = [(BARE, 2), (FILLED, 3), (EMPTY, 4), (FILLED, 5), (BARE, 6)];

fn autoscaler(env: &TestEnv, version: &str, fields: &str) -> String {
    let spec = format!(
        "  maxReplicas: 10\n  intervalSeconds: 1\n  metrics:\n  - name: load\n    prometheus: {{query: '{}'}}\n    \
         target: {{averageValue: 100}}\n{fields}",
        env.load()
    );
    env.autoscaler_manifest("web", "Deployment", "web", &spec)
        .replace("v1beta1", version)
}

fn workload(env: &TestEnv) -> String {
    env.workload_manifest("Deployment", "web", 1)
        .replace("  replicas: 1\n", "")
}

/// Asserts that the release has replaced the fields of the last one, and that the autoscaler is Ready and scales.
async fn assert_scales(env: &TestEnv, fields: &str, replicas: u32) {
    let stored = env
        .shell("kubectl get mas web -o jsonpath='{.spec..stabilizationWindowSeconds} {.spec..scaleDownSeconds}'")
        .await;
    assert_eq!(stored.trim(), if fields == FILLED { "60 60" } else { "" });
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(f64::from(replicas) * 100.0).await;
    env.wait_replicas("Deployment", "web", replicas).await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn helm_installs_and_upgrades_an_autoscaler_with_empty_values(#[values("v1alpha1", "v1beta1")] version: &str) {
    let env = on_own_plane(&format!("empty-{version}")).await;
    env.set_load(100.0).await;
    let _operator = env.operator().await;
    env.shell("mkdir -p chart/templates; printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0' >chart/Chart.yaml")
        .await;
    let write = |name: &str, text: &str| fs::write(env.directory.join("chart/templates").join(name), text).unwrap();
    write("web.yaml", &workload(&env));
    for (fields, replicas) in RELEASES {
        write("autoscaler.yaml", &autoscaler(&env, version, fields));
        env.shell("helm upgrade --install web ./chart --server-side=true --wait")
            .await;
        assert_scales(&env, fields, replicas).await;
    }
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn argo_cd_syncs_an_autoscaler_with_empty_values() {
    with_each_source("empty", true, async |env, source| {
        env.set_load(100.0).await;
        let web = workload(&env);
        let application = Application::from_manifest(env, source, &web, &sync_options(true)).await;
        let env = &application.env;
        env.wait_replicas("Deployment", "web", 1).await;
        let _operator = env.operator().await;
        let versions = ["v1alpha1", "v1alpha1", "v1alpha1", "v1beta1", "v1beta1"];
        for ((fields, replicas), version) in RELEASES.into_iter().zip(versions) {
            application.write("autoscaler.yaml", &autoscaler(env, version, fields));
            application.wait_healthy(&application.push("true").await).await;
            assert_scales(env, fields, replicas).await;
        }
    })
    .await;
}
