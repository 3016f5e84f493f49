//! Autoscalers are evaluated just after the scrape of their series (R37).

use std::time::Duration;

use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv};

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r37_evaluations_follow_the_scrape_and_unchecked_queries_cause_no_lookup() {
    let options = PrometheusOptions::default().with_scrape_interval(Duration::from_secs(5));
    let env = TestEnv::with_prometheus("phase", options).await;
    let (checked, unchecked) = (["orders", "mails", "reports"], "unchecked");
    for name in checked.into_iter().chain([unchecked]) {
        env.exporter.set(name, 100.0);
    }
    env.prometheus
        .wait_for("count_over_time(unchecked[1m])", |count| count >= 2.0)
        .await;
    let _operator = env.operator().await;
    for name in checked.into_iter().chain([unchecked]) {
        env.create_workload("StatefulSet", name, 1).await;
        let mut metric = json!({"name": name, "prometheus": {"query": name}, "target": {"averageValue": 100}});
        if name == unchecked {
            metric["dataChecks"] = json!("Disabled");
        }
        env.create(&env.beta("StatefulSet", name, json!({"intervalSeconds": 5, "metrics": [metric]})))
            .await;
    }
    let sent = |is_counted: &dyn Fn(&str) -> bool| env.proxy.queries().iter().filter(|query| is_counted(query)).count();
    for name in checked {
        // Without the phase, a query has a fixed, random offset. All three would then pass in 1 of 200 runs.
        eventually("a query is sent one second after a scrape", DEADLINE, || async {
            let before = sent(&|query| query == name);
            eventually("the next query", DEADLINE, || async {
                sent(&|query| query == name) > before
            })
            .await;
            let age = env.prometheus.value(&format!("time() - timestamp({name})")).await;
            age.filter(|age| (0.85..1.7).contains(age)).ok_or(format!("{age:?}"))
        })
        .await;
    }
    assert_eq!(sent(&|query| query.contains(unchecked) && query != unchecked), 0);
    // Each query has one lookup, and one check that the next sample arrives in time.
    let lookups = sent(&|query| query.contains("vector(time())"));
    assert!((1..=6).contains(&lookups), "{lookups}");
}
