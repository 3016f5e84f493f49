//! The operator beside real tools that also write a workload: KEDA, Flagger, Argo Rollouts, Argo CD and Helm. The
//! pods are simulated. `make test-integrations` runs these tests in their own network namespace.

mod application;
mod argo_cd;
mod delivery;
mod empty_values;
mod helm;
mod helm_create;
mod keda;
mod pruning;
mod self_heal_numbers;

use autoscaler_core::ChangeCause;
use autoscaler_testkit::plane::PlaneOptions;

use crate::shared::own_plane_with;
use crate::test_env::TestEnv;

/// Creates an environment on a control plane that no other test uses. Its HPA controller decides every two seconds.
async fn on_own_plane(name: &str) -> TestEnv {
    let options = PlaneOptions::default().with_controller_manager_arg("--horizontal-pod-autoscaler-sync-period=2s");
    TestEnv::on(&own_plane_with(options).await, name).await
}

/// Waits until the status has `replicas`. Then prints and returns every replica count since the autoscaler became
/// active. A count that another writer has set is in brackets.
async fn counts_until(env: &TestEnv, name: &str, replicas: i32) -> String {
    env.wait_status(name, "the history is complete", |status| {
        (status.last_replicas == Some(replicas)).then_some(())
    })
    .await;
    let history = env.history(name).await;
    let counts = history.changes.as_slice().iter().map(|change| match change.cause {
        ChangeCause::Ours | ChangeCause::Activation => change.to.to_string(),
        ChangeCause::Foreign => format!("[{}]", change.to),
    });
    let mut counts: Vec<_> = counts.collect();
    counts.dedup();
    let counts = counts.join(" ");
    println!("{}/{name}: {counts}", env.namespace);
    counts
}
