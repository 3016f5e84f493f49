//! A bad query affects only its own autoscaler, and autoscalers with the same query share one request.

use std::collections::BTreeSet;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::wait::eventually;
use kube::api::ListParams;
use serde_json::json;

use super::workload::{HIGH_LOAD, LOW_LOAD, REPLICAS, STEADY_LOAD, SteadyWorkload, shared};
use crate::test_env::{DEADLINE, TestEnv};

#[tokio::test]
async fn hanging_query_does_not_delay_other_autoscalers() {
    let (slow, prompt) = tokio::join!(SteadyWorkload::shared("slow"), SteadyWorkload::shared("prompt"));
    let _injected = slow.inject(Fault::Hang);
    let mut spec = slow.spec();
    spec["intervalSeconds"] = json!(3600);
    tokio::join!(slow.create(spec), prompt.begin(prompt.spec()));
    eventually("the query that hangs", DEADLINE, async || slow.queries_sent() == 1).await;
    for (load, replicas) in [(HIGH_LOAD, 5), (LOW_LOAD, 1), (STEADY_LOAD, 3)] {
        prompt.set_load(load).await;
        prompt.wait_replicas(replicas).await;
    }
    // The first query was still hanging, and was not sent again.
    assert_eq!(slow.queries_sent(), 1);
    assert_eq!(slow.status().await.conditions, []);
}

#[tokio::test]
async fn r5a_overly_complex_query_is_never_sent_to_the_source() {
    let (hostile, neighbour) = tokio::join!(SteadyWorkload::shared("hostile"), SteadyWorkload::shared("neighbour"));
    let hostile = hostile.with_query(|load| format!("{}sum({load})", "-".repeat(4000)));
    tokio::join!(hostile.create(hostile.spec()), neighbour.begin(neighbour.spec()));
    hostile.wait_unusable("QueryRefused", "Failed", &["4000", "500"]).await;
    hostile
        .assert_held_during(
            async {
                neighbour.set_load(HIGH_LOAD).await;
                neighbour.wait_replicas(5).await;
                neighbour.set_load(LOW_LOAD).await;
                neighbour.wait_replicas(1).await;
            },
            REPLICAS,
        )
        .await;
    hostile.wait_unusable("QueryRefused", "Failed", &["4000", "500"]).await;
    assert_eq!(hostile.queries_sent(), 0);
    assert!(shared().await.1.process.is_running());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn identical_queries_of_several_autoscalers_are_sent_once() {
    const MANY: f64 = 6.0;
    const ROUNDS: f64 = 5.0;
    let env = TestEnv::new("alike").await;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "alike");
    workload.begin(workload.spec()).await;
    let mut dry_run = workload.spec();
    dry_run["mode"] = json!("DryRun");
    for number in 1..6 {
        workload.autoscale(&format!("alike-{number}"), &dry_run).await;
    }
    let statuses = async || {
        workload
            .env
            .autoscalers()
            .list(&ListParams::default())
            .await
            .unwrap()
            .items
    };
    let desired = async || {
        statuses()
            .await
            .iter()
            .map(|found| found.status.as_ref()?.desired_replicas)
            .collect::<BTreeSet<_>>()
    };
    eventually("all have decided", DEADLINE, async || {
        desired().await == [Some(3)].into()
    })
    .await;

    let evaluations = || operator.metric("metric_autoscaler_evaluations_total", "");
    let (queries_sent, before) = (workload.queries_sent(), evaluations().await);
    let several = eventually("several rounds of evaluations", DEADLINE, async || {
        let evaluated = evaluations().await - before;
        (evaluated >= ROUNDS * MANY).then_some(evaluated)
    });
    let evaluated = several.await;
    let sent = f64::from(u32::try_from(workload.queries_sent() - queries_sent).unwrap());
    // Six evaluations share one request, or two if a busy machine runs them half a second apart.
    assert!(sent <= evaluated / 3.0, "sent {sent} times for {evaluated} evaluations");
    workload.set_load(HIGH_LOAD).await;
    eventually("all recommend five replicas", DEADLINE, async || {
        desired().await == [Some(5)].into()
    })
    .await;
}
