//! User-defined `MembershipProfile` objects. The operator validates each at once, and prefers it to a built-in profile.

use acceptance::docs::marked;
use autoscaler_api::conditions::reason;
use autoscaler_api::profile::MembershipProfile;
use autoscaler_testkit::wait::eventually;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;

use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// Returns the manifest of the built-in VerneMQ profile.
pub(crate) fn shipped() -> String {
    std::fs::read_to_string(repository().join("config/profiles/vernemq.yaml")).unwrap()
}

/// Returns the VerneMQ profile under this environment's name, with `name` in place of `$(pod)` in the member name.
fn manifest(env: &TestEnv, name: &str) -> String {
    let own = shipped().replacen("name: vernemq\n", &format!("name: {}\n", env.cluster_name()), 1);
    let named = own.replacen("$(pod)", name, 1);
    assert!(named != own || name == "$(pod)");
    named
}

async fn wait_accepted(env: &TestEnv, status: &str) -> String {
    let profiles: Api<MembershipProfile> = Api::all(env.client.clone());
    eventually(&format!("Accepted={status}"), DEADLINE, || async {
        let profile = profiles.get(&env.cluster_name()).await.unwrap();
        let generation = profile.metadata.generation;
        let reported = profile.status.unwrap_or_default();
        let verdict = reported.conditions.into_iter().find(|found| found.type_ == "Accepted");
        verdict
            .filter(|verdict| verdict.status == status && reported.observed_generation == generation)
            .map(|verdict| verdict.message)
    })
    .await
}

/// Creates a valid profile, waits until the operator accepts it, and deletes it.
pub(crate) async fn answered(env: &TestEnv) {
    env.plane.apply(&manifest(env, "$(pod)")).await.unwrap();
    wait_accepted(env, "True").await;
    let profiles: Api<MembershipProfile> = Api::all(env.client.clone());
    let (name, parameters) = (env.cluster_name(), DeleteParams::default());
    profiles.delete(&name, &parameters).await.unwrap();
}

/// The paused operator receives every version of the profile late, so its writes for the old ones must fail.
#[tokio::test]
async fn status_write_for_a_changed_or_deleted_profile_logs_no_warning() {
    let env = TestEnv::with_profiles("profile-conflict").await;
    let operator = env.operator().await;
    let (name, mark) = (env.cluster_name(), env.mark());
    let wait_rejected = async |code| {
        eventually(&format!("a status write gets {code}"), DEADLINE, || async {
            let requests = env.all_requests_since(mark).await;
            requests.iter().any(|it| it.name == name && it.code == code)
        })
        .await;
    };
    let profiles: Api<MembershipProfile> = Api::all(env.client.clone());
    // An autoscaler reports a missing profile only once the operator has listed the profiles.
    env.create_workload("StatefulSet", "web", 1).await;
    env.set_load(100.0).await;
    let more = format!("  membership: {{profileName: {name}}}\n");
    env.autoscale("web", "StatefulSet", "web", &more).await;
    env.wait_condition("web", "MembershipHealthy", "False", reason::PROFILE_NOT_FOUND)
        .await;
    env.typed("delete mas web", "").await.unwrap();
    let edit = async |seconds: u32| {
        let patch = Patch::Merge(json!({"spec": {"moveClients": {"waitSeconds": seconds}}}));
        profiles.patch(&name, &PatchParams::default(), &patch).await.unwrap();
    };

    operator.process.pause().unwrap();
    env.create(&manifest(&env, "$(pod)")).await;
    edit(12).await;
    operator.process.resume().unwrap();
    wait_rejected(409).await;
    wait_accepted(&env, "True").await;

    operator.process.pause().unwrap();
    edit(13).await;
    profiles.delete(&name, &DeleteParams::default()).await.unwrap();
    operator.process.resume().unwrap();
    wait_rejected(404).await;

    operator.process.terminate(DEADLINE).await.unwrap();
    let log = std::fs::read_to_string(env.directory.join("operator.log")).unwrap();
    assert!(
        !log.lines()
            .any(|it| it.contains("WARN") && it.contains("status of a MembershipProfile")),
        "{log}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn invalid_profile_field_is_reported_in_the_status_of_both_profile_and_autoscaler() {
    let env = TestEnv::with_profiles("profiles").await;
    let _operator = env.operator().await;
    let name = env.cluster_name();
    env.create_workload("StatefulSet", "web", 1).await;
    let more = format!("  membership: {{profileName: {name}}}\n");
    env.set_load(100.0).await;
    env.autoscale("web", "StatefulSet", "web", &more).await;
    env.wait_condition("web", "MembershipHealthy", "False", reason::PROFILE_NOT_FOUND)
        .await;

    env.plane.apply(&manifest(&env, "$(pot)")).await.unwrap();
    let message = wait_accepted(&env, "False").await;
    assert_contains(&message, "spec.member.name: ");
    let shown = env.plane.kubectl(&["get", "mpf", &name]).await.unwrap().stdout;
    assert_contains(&shown, "False");
    let message = env
        .wait_condition("web", "MembershipHealthy", "False", reason::PROFILE_NOT_ACCEPTED)
        .await;
    assert_contains(&message, &format!("MembershipProfile {name}"));
    assert_contains(&message, "spec.member.name: ");

    env.plane.apply(&manifest(&env, "$(pod)")).await.unwrap();
    wait_accepted(&env, "True").await;
    // The autoscaler now uses the profile. The members are silent because these pods run no process.
    env.wait_condition("web", "MembershipHealthy", "False", reason::MEMBER_SILENT)
        .await;
    answered(&env).await;
}

/// The profile is the concatenation of the guide's YAML blocks.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn profile_from_the_guide_is_accepted() {
    let env = TestEnv::with_profiles("written").await;
    let _operator = env.operator().await;
    let profile = marked("hive-profile").concat();
    let named = profile.replacen("{name: hive}", &format!("{{name: {}}}", env.cluster_name()), 1);
    env.plane.apply(&named).await.unwrap();
    wait_accepted(&env, "True").await;
}

/// VerneMQ's metrics had no prefix before version 2.0.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn netsplit_gate_matches_old_and_new_vernemq_metric_names() {
    let env = TestEnv::new("netsplits").await;
    let profile: MembershipProfile = serde_saphyr::from_str(&shipped()).unwrap();
    let gate = profile
        .spec
        .gates
        .iter()
        .flatten()
        .find(|gate| gate.name == "netsplit")
        .unwrap();
    let query = gate.ask.promql.as_deref().unwrap();
    for (target, metric) in [("old", "netsplit_detected"), ("new", "vernemq_netsplit_detected")] {
        let query = query
            .replace("$(namespace)", &env.namespace)
            .replace("$(target)", target);
        let series = format!("{metric}{{pod=\"{target}-0\"}}");
        env.exporter.set(&series, 0.0);
        env.prometheus.wait_for(&query, |seen| seen == 0.0).await;
        env.exporter.set(&series, 1.0);
        env.prometheus.wait_for(&query, |seen| seen > 0.0).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn every_file_of_the_elasticsearch_example_is_accepted_without_a_warning() {
    let env = TestEnv::new("elasticsearch-files").await;
    for file in ["workload.yaml", "autoscaler.yaml"] {
        let path = repository().join("examples/elasticsearch").join(file);
        let (path, namespace) = (path.display().to_string(), env.namespace.as_str());
        let arguments = ["apply", "--dry-run=server", "-n", namespace, "-f", &path];
        let output = env.plane.kubectl(&arguments).await.unwrap();
        assert!(output.success && output.stderr.is_empty(), "{file}: {}", output.stderr);
    }
}
