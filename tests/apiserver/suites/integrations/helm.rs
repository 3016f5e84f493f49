//! Real Helm, as the deployment tool of a workload and as the installer of the operator.

use std::fs;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{counts_until, on_own_plane};
use crate::install::manifests::install_monitoring_crds;
use crate::install::manifests::values::Exporting;
use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_every_forced_upgrade_is_corrected() {
    let env = on_own_plane("helm-force").await;
    env.set_load(780.0).await;
    let manifest = env
        .workload_manifest("Deployment", "web", 1)
        .replace("  replicas: 1\n", "");
    env.shell("mkdir -p chart/templates; printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0' >chart/Chart.yaml")
        .await;
    fs::write(env.directory.join("chart/templates/web.yaml"), manifest).unwrap();
    env.shell("helm install web ./chart --server-side=false").await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    for _ in 0..3 {
        env.wait_wanted("Deployment", "web", 8).await;
        // A reset within 30 s and one interval would be a fight.
        operator.wait_evaluations(33).await;
        env.shell("helm upgrade web ./chart --server-side=false --force-replace")
            .await;
    }
    operator.wait_evaluations(2).await;
    assert_eq!(counts_until(&env, "web", 8).await, "1 8 [1] 8 [1] 8 [1] 8");
    let events = env.events("web", "ReplicasReset").await;
    assert_eq!(events.len(), 3);
    assert_mentions(
        events[0].message.as_ref().unwrap(),
        &["helm", "8 to 1", "replacing the workload"],
    );
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn runbooks_work_with_helm_and_a_deleted_namespace_fails_no_upgrade() {
    let env = on_own_plane("runbook").await;
    let chart = repository().join("config/chart").display().to_string();
    let helm = format!("metric-autoscaler {chart} -n metric-autoscaler");
    env.shell(&format!(
        "kubectl create namespace store
        helm install {helm} --create-namespace --skip-crds --take-ownership --force-conflicts \
            --set 'members.namespaces={{store}},busyPods.namespaces={{store}}'
        kubectl -n store get rolebinding metric-autoscaler-membership metric-autoscaler-busy-pods"
    ))
    .await;
    let raise = marked("raise-limits")[0].replace("config/chart", &chart);
    let raise = raise.trim_end();
    let show = "kubectl -n metric-autoscaler get deployment metric-autoscaler -o jsonpath='{..limits.memory} {.spec.replicas} {..env[*].name}'";
    let shown = env
        .shell(&format!(
            "{raise}; helm upgrade {helm} --reset-then-reuse-values; {show}"
        ))
        .await;
    assert_mentions(&shown, &["512Mi 2"]);

    // The runbook's statements about changes that kubectl has made.
    let by_hand = "kubectl -n metric-autoscaler set env deployment/metric-autoscaler MAX_MODE=paused
        kubectl -n metric-autoscaler scale deployment/metric-autoscaler --replicas=0";
    assert_mentions(
        &env.shell(&format!("{by_hand}; {raise}; {show}")).await,
        &["512Mi 2", "MAX_MODE"],
    );
    env.shell("kubectl -n metric-autoscaler set resources deployment/metric-autoscaler --limits=memory=1Gi")
        .await;
    assert_mentions(&env.shell(&format!("! {raise} 2>&1")).await, &["conflict"]);
    assert_mentions(
        &env.shell(&format!("{raise} --force-conflicts; {show}")).await,
        &["512Mi 2"],
    );

    let notes = env.shell(&format!("kubectl delete namespace store; {raise}")).await;
    assert_mentions(&notes, &["WARNING", "namespace store"]);
    env.shell(&format!(
        "kubectl create namespace store
        kubectl -n store create rolebinding metric-autoscaler-membership --clusterrole=metric-autoscaler-membership
        {raise} --take-ownership; kubectl -n store get rolebinding metric-autoscaler-busy-pods"
    ))
    .await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn install_that_waits_succeeds_for_a_service_without_series() {
    let env = on_own_plane("helm-new").await;
    let _operator = env.operator().await;
    env.shell("mkdir -p chart/templates; printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0' >chart/Chart.yaml")
        .await;
    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let manifests = [
        env.workload_manifest("Deployment", "web", 1)
            .replace("  replicas: 1\n", ""),
        env.beta("Deployment", "web", json!({"metrics": metrics})),
    ];
    fs::write(env.directory.join("chart/templates/web.yaml"), manifests.join("---\n")).unwrap();
    env.shell("helm install web ./chart --wait").await;
    env.wait_condition("web", "ScalingActive", "False", "MetricMissing")
        .await;
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn releases_pass_without_metrics_and_through_the_switch_over_from_an_hpa() {
    let env = on_own_plane("helm-wait").await;
    let _operator = env.operator().await;
    env.shell("mkdir -p chart/templates; printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0' >chart/Chart.yaml")
        .await;
    let write = |name: &str, text: &str| fs::write(env.directory.join("chart/templates").join(name), text).unwrap();
    write(
        "web.yaml",
        &env.workload_manifest("Deployment", "web", 1)
            .replace("  replicas: 1\n", ""),
    );
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "minReplicas": 3, "maxReplicas": 10});
    let hpa = json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec});
    write("hpa.yaml", &hpa.to_string());
    env.shell("helm install web ./chart --wait").await;
    env.wait_replicas("Deployment", "web", 3).await;

    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let mut spec = json!({"metrics": metrics, "mode": "DryRun"});
    let mut requiring = spec_of(&marked("ready-policy"), &env.namespace);
    json_patch::merge(&mut requiring, &spec);
    write("autoscaler.yaml", &env.beta("Deployment", "web", requiring));
    let failure = env.shell("! helm upgrade web ./chart --wait --timeout 8s 2>&1").await;
    assert_mentions(&failure, &["MetricAutoscaler"]);
    env.shell("helm upgrade web ./chart --wait=legacy").await;

    let upgrade = marked("helm-switch-over").remove(0);
    write("autoscaler.yaml", &env.beta("Deployment", "web", spec.clone()));
    env.shell(&upgrade).await;

    env.set_load(500.0).await;
    spec["mode"] = json!("Active");
    write("autoscaler.yaml", &env.beta("Deployment", "web", spec));
    env.shell(&format!("rm chart/templates/hpa.yaml; {upgrade}")).await;
    assert_eq!(counts_until(&env, "web", 5).await, "3 5");

    env.proxy.inject(Fault::HangUp);
    env.wait_condition("web", "Ready", "True", "NoUsableMetric").await;
    env.shell(&format!(
        "sed -i 's/image: none/image: newer/' chart/templates/web.yaml; {upgrade}"
    ))
    .await;
    assert_eq!(
        env.shell("kubectl get deployment web -o jsonpath='{..image} {.spec.replicas}'")
            .await,
        "newer 5"
    );
}

/// Returns an environment without the operator's CRDs and roles, in whose directory the manual's commands work.
pub(super) async fn before_installation(name: &str) -> TestEnv {
    let env = on_own_plane(name).await;
    env.shell(&format!("cp -R '{}'/{{config,crds}} .", repository().display()))
        .await;
    env.shell(
        "kubectl delete clusterrole metric-autoscaler
        kubectl delete -f crds
        kubectl delete clusterrole -l metricautoscaler.dev/aggregate-to-operator",
    )
    .await;
    env
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn chart_installs_over_applied_crds_and_again_after_each_of_ten_uninstalls() {
    let env = before_installation("reinstall").await;
    let install = marked("install-helm")[0].replace(" --wait", "");
    let uninstall = marked("uninstall-helm").remove(0);
    let wait_permitted = async |expected: &str| {
        let ask = "kubectl auth can-i list mas --as=system:serviceaccount:metric-autoscaler:metric-autoscaler || true";
        eventually(ask, DEADLINE, || async { env.shell(ask).await.trim() == expected }).await;
    };
    env.shell(&format!("kubectl apply --server-side -f crds; {install}"))
        .await;
    for _ in 0..10 {
        env.shell(&format!("{uninstall}\n{install}")).await;
        wait_permitted("yes").await;
    }
    env.shell(&uninstall).await;
    wait_permitted("no").await;

    let renamed = "helm install other config/chart -n metric-autoscaler";
    assert_mentions(&env.shell(&format!("! {renamed} 2>&1")).await, &["cannot be imported"]);
    env.shell(&format!(
        "{renamed} --take-ownership; helm uninstall other -n metric-autoscaler"
    ))
    .await;
    env.shell(&marked("uninstall-crds")[0]).await;
    assert_eq!(
        env.shell("kubectl get clusterrole metric-autoscaler --ignore-not-found")
            .await,
        ""
    );
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn upgrade_after_the_switch_from_kubectl_succeeds_with_force_conflicts() {
    let env = before_installation("from-kubectl").await;
    env.shell(&marked("readme-install")[0]).await;
    env.shell(&marked("kubectl-to-helm")[0]).await;
    let upgrade = marked("upgrade-helm").remove(0);
    let upgrade = format!(
        "{} --set image.tag=newer,prometheus.url=http://other",
        upgrade.trim_end()
    );
    assert_mentions(&env.shell(&format!("! ({upgrade}) 2>&1")).await, &["conflict"]);
    env.shell(&format!("{upgrade} --force-conflicts")).await;
    let deployment = env
        .shell("kubectl -n metric-autoscaler get deployment metric-autoscaler -o json")
        .await;
    assert!(
        deployment.contains(":newer") && deployment.contains("http://other"),
        "{deployment}"
    );
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn chart_exports_the_results_of_queries_only_with_monitoring_enabled() {
    let env = before_installation("chart-export").await;
    install_monitoring_crds(&env.plane).await;
    let installed = async |flags: &str| -> Vec<Value> {
        let script = format!(
            "helm upgrade --install metric-autoscaler config/chart -n operator --create-namespace {flags} \
                --take-ownership --force-conflicts >&2
            kubectl -n operator get deployments,configmaps -o json"
        );
        let mut list: Value = serde_json::from_str(&env.shell(&script).await).unwrap();
        serde_json::from_value(list["items"].take()).unwrap()
    };
    let default = installed("").await;
    env.wait_for_own_rights().await;
    let exporting = Exporting::start(&env, &default).await;
    assert!(!exporting.shows_values_with(&default).await);
    for is_enabled in [true, false] {
        let objects = installed(&format!("--set monitoring.enabled={is_enabled}")).await;
        assert_eq!(exporting.shows_values_with(&objects).await, is_enabled);
    }
}

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn upgrade_installs_the_policies_whatever_the_old_values_and_takes_over_an_applied_guard() {
    let env = before_installation("takeover").await;
    // This chart stands for that of 0.9.0: it has no policies, and `--reuse-values` carries its defaults over.
    env.shell(
        "cp -RL config/chart older; rm older/templates/policies.yaml
        sed -i '/^allowQueries:/,/^$/d; s/^members:/&\\n  guard: false/' older/values.yaml
        helm install metric-autoscaler ./older -n metric-autoscaler --create-namespace
        kubectl kustomize config/guard | sed 's/failurePolicy: Ignore/failurePolicy: Fail/' | kubectl apply -f -",
    )
    .await;
    let upgrade = "helm upgrade metric-autoscaler config/chart -n metric-autoscaler --reuse-values";
    assert_mentions(&env.shell(&format!("! {upgrade} 2>&1")).await, &["cannot be imported"]);
    let show = "kubectl get validatingadmissionpolicies -o jsonpath='{.items[*].spec.failurePolicy}'";
    for flags in ["--take-ownership --force-conflicts", "--set members.guard=true"] {
        let policies = env.shell(&format!("{upgrade} {flags} >/dev/null; {show}")).await;
        assert_eq!(policies, "Fail Fail Fail Fail Ignore Fail", "{flags}");
    }
}
