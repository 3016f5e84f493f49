//! Real Argo CD with `replicas` or an HPA in git, and the guides' steps (R22). Argo CD gets no webhook, so it learns of
//! a commit only by polling, or by the refresh that the guide names.

use std::pin::pin;
use std::time::Instant;

use acceptance::docs::{marked, spec_of};
use autoscaler_core::{Change, ChangeCause};
use autoscaler_testkit::kubelet::Kubelet;
use autoscaler_testkit::kubelet::sets::{SetOptions, vernemq};
use futures::TryStreamExt;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{WatchEvent, WatchParams};
use rstest::rstest;
use serde_json::json;

use super::application::{Application, Source, start_argo_cd, sync_options, with_each_source};
use super::{counts_until, on_own_plane};
use crate::plugin::as_admin;
use crate::shared::operator_binary;
use crate::targets::writers::handover::EDITOR;
use crate::test_env::{TestEnv, assert_mentions};

const RELEASE: &str = "sed -i 's/image: none/image: newer/' web.yaml";

/// Adds an autoscaler to git. Returns the commit's ID.
async fn add_autoscaler(application: &Application, edit: &str) -> String {
    let env = &application.env;
    let mut spec = json!({});
    spec["metrics"] = json!([{"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    spec["behavior"] = json!({
        "scaleUp": {"policies": [{"type": "Pods", "value": 10, "periodSeconds": 1}]},
        "scaleDown": {"stabilizationWindowSeconds": 0},
    });
    application.write("autoscaler.yaml", &env.beta("Deployment", "web", spec));
    application.push(edit).await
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

/// Runs `steps`, and returns every value that `spec.replicas` of the Deployment has had meanwhile. Unlike the
/// autoscaler's history, this includes the time before the autoscaler exists, and between two evaluations.
async fn counts_during(env: &TestEnv, steps: impl AsyncFnOnce()) -> Vec<u64> {
    let api = env.api("Deployment");
    let mut web = api.get("web").await.unwrap();
    steps().await;
    let last = api.get("web").await.unwrap().resource_version();
    let first = web.resource_version().unwrap();
    let all = WatchParams::default();
    let mut events = pin!(api.watch(&all, &first).await.unwrap());
    let mut counts = vec![web.data["spec"]["replicas"].as_u64().unwrap()];
    while web.resource_version() != last {
        match events.try_next().await.unwrap() {
            Some(WatchEvent::Modified(changed)) => web = changed,
            Some(WatchEvent::Bookmark(_)) => continue,
            other => panic!("{other:?}"),
        }
        counts.push(web.data["spec"]["replicas"].as_u64().unwrap());
    }
    counts.dedup();
    println!("{}/web: {counts:?}", env.namespace);
    counts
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
        let steps = async || {
            application.set_auto_sync(false).await;
            let revision = add_autoscaler(&application, "sed -i '/ replicas:/d' web.yaml").await;
            end_ownership(env, is_server_side).await;
            application.set_auto_sync(true).await;
            application.wait_healthy(&revision).await;
            check_the_result(env).await;
            let expected = if is_server_side { "6 5" } else { "5" };
            assert_eq!(counts_until(env, "web", 5).await, expected);
        };
        let expected: &[u64] = if is_server_side { &[5, 6, 5] } else { &[5] };
        assert_eq!(counts_during(env, steps).await, expected);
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
        application.push("sed -i '/ replicas:/d' web.yaml").await;
        application
            .wait("no sync runs", |object| object["operation"].is_null())
            .await;
        operator.wait_evaluations(2).await;
        env.wait_replicas("Deployment", "web", 8).await;
        let suspended = Timestamp::now();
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

#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_members_with_ignored_replicas_scale_once_a_user_has_added_a_replica() {
    let env = on_own_plane("ignore-members").await;
    let _argo_cd = start_argo_cd(&env.plane).await;
    env.give_rights_to_members().await;
    // The profile's gate needs this series.
    env.exporter.set(r#"vernemq_netsplit_detected{pod="web-0"}"#, 0.0);
    env.set_load(100.0).await;
    let kubelet = Kubelet::start(&env.plane, &env.namespace).await.unwrap();
    let mut options = SetOptions::new("web", &env.namespace, kubelet.node(), 2);
    // With server-side apply, Argo CD takes the defaults of a claim template for a difference.
    options.has_claims = false;
    // A broker that has left and was restarted must not become Ready before the proof (M2).
    options.ready_after = 300;
    let mut set = vernemq(&options, &operator_binary().with_file_name("vernemq-double"));

    let recipe = marked("argo-cd-ignore")[0].replace("Deployment", "StatefulSet");
    let mut spec = spec_of(&[recipe], &env.namespace);
    let options = spec["syncPolicy"]["syncOptions"].as_array_mut().unwrap();
    options.push(json!("ServerSideApply=true"));
    let application = Application::from_manifest(env, Source::Manifests, &set.to_string(), &spec).await;
    let env = &application.env;
    env.wait_replicas("StatefulSet", "web", 2).await;
    let operator = env.operator().await;
    let mut spec = json!({});
    spec["metrics"] = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    spec["membership"] = json!({"profileName": "vernemq"});
    application.write("autoscaler.yaml", &env.beta("StatefulSet", "web", spec));
    application.push("true").await;
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_mentions(&message, &["argocd-controller", "gitops.md"]);
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 2);

    env.shell(&marked("argo-cd-ignore-members")[0]).await;
    check_the_result(env).await;
    env.wait_replicas("StatefulSet", "web", 1).await;

    // A release applies the StatefulSet again, which must not make Argo CD the field's only owner.
    set["metadata"]["labels"] = json!({"release": "next"});
    application.write("web.yaml", &set.to_string());
    application.wait_healthy(&application.push("true").await).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 1);
    env.set_load(200.0).await;
    env.wait_replicas("StatefulSet", "web", 2).await;
    env.wait_condition("web", "MembershipStable", "True", "Stable").await;
    assert_eq!(env.events("web", "UndrainedRemoval").await.len(), 0);
}

/// Waits until Argo CD has synced a commit, and asserts that its first attempt did that.
async fn wait_first_attempt(application: &Application, revision: &str) {
    application.wait_healthy(revision).await;
    application
        .wait("no attempt has failed", |object| {
            assert_eq!(
                object["status"]["operationState"]["retryCount"],
                json!(null),
                "{object}"
            );
            true
        })
        .await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn r22_one_commit_replaces_an_hpa_or_renames_an_autoscaler_with_prune_last(
    #[values(false, true)] is_server_side: bool,
) {
    let env = on_own_plane(if is_server_side { "prune-server" } else { "prune-client" }).await;
    let _argo_cd = start_argo_cd(&env.plane).await;
    env.set_load(500.0).await;
    let web = env
        .workload_manifest("Deployment", "web", 1)
        .replace("  replicas: 1\n", "");
    let options = ["PruneLast=true", &format!("ServerSideApply={is_server_side}")];
    // Self-heal would undo the last patch, and can follow a commit's sync with one of its own.
    let spec = json!({"syncPolicy": {"automated": {"prune": true, "selfHeal": false}, "syncOptions": options}});
    let application = Application::from_manifest(env, Source::Manifests, &web, &spec).await;
    let env = &application.env;
    env.wait_replicas("Deployment", "web", 1).await;
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "minReplicas": 3, "maxReplicas": 10});
    let hpa = json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec});
    application.write("hpa.yaml", &hpa.to_string());
    application.push("true").await;
    env.wait_replicas("Deployment", "web", 3).await;
    let _operator = env.operator().await;

    let steps = async || {
        let began = Instant::now();
        wait_first_attempt(&application, &add_autoscaler(&application, "rm hpa.yaml").await).await;
        println!("{}: the HPA was replaced in {:.0?}", env.namespace, began.elapsed());
        env.wait_replicas("Deployment", "web", 5).await;
        assert_eq!(env.shell("kubectl get hpa -o name").await, "");

        let manifest = std::fs::read_to_string(env.directory.join("git/templates/autoscaler.yaml")).unwrap();
        let mut renamed: serde_json::Value = serde_saphyr::from_str(&manifest).unwrap();
        renamed["metadata"]["name"] = json!("renamed");
        application.write("autoscaler.yaml", &renamed.to_string());
        let began = Instant::now();
        wait_first_attempt(&application, &application.push("true").await).await;
        println!(
            "{}: the autoscaler was renamed in {:.0?}",
            env.namespace,
            began.elapsed()
        );
        assert_eq!(
            env.shell("kubectl get mas -o jsonpath='{.items[*].metadata.name}'")
                .await,
            "renamed"
        );
        env.set_load(600.0).await;
        env.wait_replicas("Deployment", "web", 6).await;
    };
    assert_eq!(counts_during(env, steps).await, [3, 5, 6]);

    // A conflict that lasts is listed, and `Ready` is False for the alert.
    application.write("hpa.yaml", &hpa.to_string());
    application.push("true").await;
    env.wait_condition("renamed", "Ready", "False", "TargetConflict").await;
    assert_mentions(
        &as_admin(env, "list --problems").await.1,
        &["renamed", "TargetConflict"],
    );

    // An autoscaler that cannot read its metrics must not let Argo CD prune the other one.
    let patch = json!([{"op": "replace", "path": "/spec/metrics/0/prometheus/query", "value": "sum(no_such_metric)"}]);
    env.shell(&format!("kubectl patch mas renamed --type=json -p '{patch}'"))
        .await;
    let is_degraded = |object: &serde_json::Value| object["status"]["health"]["status"] == "Degraded";
    application.wait("it is Degraded", is_degraded).await;
}
