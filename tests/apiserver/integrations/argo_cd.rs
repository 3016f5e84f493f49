//! Real Argo CD with `replicas` in git, and the steps of `docs/guide/gitops.md` (R22).

use acceptance::docs::{marked, spec_of};
use autoscaler_core::{Change, ChangeCause};
use futures::future::join_all;
use jiff::Timestamp;
use rstest::rstest;
use serde_json::{Value, json};

use super::application::{Application, Source, start_argo_cd};
use super::{counts_until, on_own_plane};
use crate::targets::writers::handover::EDITOR;
use crate::test_env::{TestEnv, assert_mentions};

const RELEASE: &str = "sed -i 's/image: none/image: newer/' web.yaml";

/// Runs a test with plain manifests and with a chart, beside one Argo CD.
async fn with_each_source(name: &str, is_server_side: bool, test: impl AsyncFn(TestEnv, Source)) {
    // All control planes share one Prometheus, so their namespaces need different names.
    let name = format!("{name}-{}", if is_server_side { "server" } else { "client" });
    let manifests = on_own_plane(&name).await;
    let _argo_cd = start_argo_cd(manifests.plane).await;
    let chart = TestEnv::on(manifests.plane, &format!("{name}-chart")).await;
    join_all([test(manifests, Source::Manifests), test(chart, Source::Chart)]).await;
}

/// Adds an autoscaler to git, with the guide's `readyPolicy`. Returns the commit's ID.
async fn add_autoscaler(application: &Application, edit: &str) -> String {
    let env = &application.env;
    let mut spec = spec_of(&marked("ready-policy"), &env.namespace);
    spec["metrics"] = json!([{"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    spec["behavior"] = json!({
        "scaleUp": {"policies": [{"type": "Pods", "value": 10, "periodSeconds": 1}]},
        "scaleDown": {"stabilizationWindowSeconds": 0},
    });
    application.write("autoscaler.yaml", &env.beta("Deployment", "web", spec));
    application.push(edit).await
}

fn sync_options(is_server_side: bool) -> Value {
    json!({"syncPolicy": {"syncOptions": [format!("ServerSideApply={is_server_side}")]}})
}

/// Runs the guide's step that ends Argo CD's ownership of `spec.replicas`.
async fn end_ownership(env: &TestEnv, is_server_side: bool) {
    let command = if is_server_side {
        marked("end-server-side-ownership").remove(0)
    } else {
        format!("{EDITOR}\n{}", marked("end-client-side-ownership")[0])
    };
    env.shell(&command).await;
}

/// Runs the command of the guide's "Check the result", which waits for at most two minutes.
async fn check_the_result(env: &TestEnv) {
    let example = marked("check-ready").remove(0);
    env.shell(example.lines().next().unwrap().trim_start_matches("$ "))
        .await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_application_that_ignores_replicas_scales_down_and_is_healthy(#[values(false, true)] is_server_side: bool) {
    with_each_source("ignore", is_server_side, async |env, source| {
        let mut spec = spec_of(&marked("argo-cd-ignore"), &env.namespace);
        let options = spec["syncPolicy"]["syncOptions"].as_array_mut().unwrap();
        options.push(json!(format!("ServerSideApply={is_server_side}")));
        env.set_load(200.0).await;
        let application = Application::create(env, source, 5, &spec).await;
        let env = &application.env;
        let operator = env.operator().await;
        let revision = add_autoscaler(&application, "true").await;
        env.wait_replicas("Deployment", "web", 2).await;
        application.wait_healthy(&revision).await;
        check_the_result(env).await;

        application.wait_healthy(&application.push(RELEASE).await).await;
        env.set_load(400.0).await;
        assert_eq!(counts_until(env, "web", 4).await, "5 2 4");
        operator.wait_evaluations(2).await;
        let taken_over = env.events("web", "ReplicasTakenOver").await;
        assert_eq!(taken_over.len(), usize::from(is_server_side));
    })
    .await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_guides_steps_keep_every_pod(#[values(false, true)] is_server_side: bool) {
    with_each_source("steps", is_server_side, async |env, source| {
        env.set_load(500.0).await;
        let application = Application::create(env, source, 5, &sync_options(is_server_side)).await;
        let env = &application.env;
        let _operator = env.operator().await;
        application.set_auto_sync(false).await;
        let revision = add_autoscaler(&application, "sed -i '/ replicas:/d' web.yaml").await;
        end_ownership(env, is_server_side).await;
        application.set_auto_sync(true).await;
        application.wait_healthy(&revision).await;
        check_the_result(env).await;
        let expected = if is_server_side { "6 5" } else { "5" };
        assert_eq!(counts_until(env, "web", 5).await, expected);
    })
    .await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_workload_scales_up_against_self_heal_and_keeps_its_pods_through_the_remedy(
    #[values(false, true)] is_server_side: bool,
) {
    with_each_source("self-heal", is_server_side, async |env, source| {
        env.set_load(800.0).await;
        let application = Application::create(env, source, 2, &sync_options(is_server_side)).await;
        let env = &application.env;
        let operator = env.operator().await;
        add_autoscaler(&application, "true").await;
        let message = env.wait_condition("web", "Ready", "False", "Contended").await;
        assert_mentions(&message, &["argocd-controller", "do not just remove", "gitops.md"]);
        env.wait_wanted("Deployment", "web", 8).await;
        application
            .wait("it is Degraded", |object| {
                object["status"]["health"]["status"] == "Degraded"
            })
            .await;

        application.set_auto_sync(false).await;
        operator.wait_evaluations(2).await;
        env.wait_replicas("Deployment", "web", 8).await;
        let suspended = Timestamp::now();
        application.push("sed -i '/ replicas:/d' web.yaml").await;
        end_ownership(env, is_server_side).await;
        application.set_auto_sync(true).await;
        check_the_result(env).await;
        // A release shows that the count also survives an apply, which Argo CD omits if it sees no difference.
        application.wait_healthy(&application.push(RELEASE).await).await;

        operator.wait_evaluations(2).await;
        counts_until(env, "web", 8).await;
        let history = env.history("web").await;
        let is_reset = |it: &&Change| it.at > suspended && it.cause == ChangeCause::Foreign && it.to < it.from;
        assert_eq!(history.changes.as_slice().iter().find(is_reset), None);
    })
    .await;
}
