//! A leader that stops during an operation releases the Lease, also if it took that operation over (R16).

use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;

#[rstest]
#[case::after_a_clean_handover(false)]
#[case::after_a_crash(true)]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn r16_leader_that_took_over_a_join_releases_the_lease_when_it_stops(#[case] crashes: bool) {
    let case = CrashCase::new("handover", 2, 15).await;
    let env = &case.cluster.env;
    // The quota keeps the join waiting for its pod.
    let quota = format!(
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {{name: few, namespace: {}}}\nspec: {{hard: {{pods: 2}}}}\n",
        env.namespace
    );
    env.create(&quota).await;
    let first = case.operator_that_leads("first").await;
    case.autoscale().await;
    case.recommend(3).await;
    env.wait_wanted("StatefulSet", "broker", 3).await;
    if crashes {
        env.crash(first).await;
    } else {
        first.process.terminate(TIMEOUT).await.unwrap();
    }

    let second = case.operator_that_leads("second").await;
    second.wait_evaluations(2).await;
    eventually_slowly("the join waits for its pod", TIMEOUT, || async {
        let operation = env.status("broker").await.operation;
        operation.is_some_and(|operation| operation.phase == "Patched")
    })
    .await;
    second.process.terminate(TIMEOUT).await.unwrap();
    let leases = env.leases();
    let lease = leases.get("metric-autoscaler").await.unwrap().spec.unwrap();
    assert_eq!(lease.holder_identity.unwrap_or_default(), "");
}
