//! Several autoscalers share one query, and each picks its own series from the result (R30).

use serde_json::json;

use crate::test_env::{LOAD, TestEnv, assert_mentions};

fn picking(query: &str, series: &serde_json::Value) -> serde_json::Value {
    let metric =
        json!({"name": LOAD, "prometheus": {"query": query, "series": series}, "target": {"averageValue": 100}});
    json!({"metrics": [metric]})
}

#[tokio::test]
async fn r30_each_autoscaler_selects_its_own_series_from_the_result_of_a_shared_query() {
    let (env, names) = (TestEnv::new("series").await, ["web0", "web1", "web2"]);
    let query = format!("sum by (service) ({LOAD}{{namespace=\"{}\"}})", env.namespace);
    for (name, load) in names.iter().zip([200.0, 300.0]) {
        env.exporter.set(&format!("{LOAD}{{service=\"{name}\"}}"), load);
    }
    let _operator = env.operator().await;
    for name in names {
        env.create_workload("StatefulSet", name, 1).await;
        let fields = picking(&query, &json!({"service": name}));
        env.create(&env.beta("StatefulSet", name, fields)).await;
    }
    env.wait_wanted("StatefulSet", "web0", 2).await;
    env.wait_wanted("StatefulSet", "web1", 3).await;
    let reason = env.wait_status("web2", "its series is missing", |status| {
        let metric = status
            .current_metrics
            .first()
            .filter(|metric| metric.reading == "Missing")?;
        metric.reason.clone()
    });
    assert_mentions(&reason.await, &[r#"service="web2""#]);
    // No query names a service, so all autoscalers can share every request.
    let queries = env.proxy.queries();
    assert!(
        queries.contains(&query) && queries.iter().all(|text| !text.contains("web")),
        "{queries:#?}"
    );
}

#[tokio::test]
async fn r30_error_for_an_invalid_series_field_explains_the_cause() {
    let env = TestEnv::new("bad-series").await;
    env.set_load(300.0).await;
    env.create_workload("StatefulSet", "web", 1).await;
    let mut both = picking(&env.load(), &json!({"service": "web"}));
    both["metrics"][0]["prometheus"]["perPod"] = json!({});
    let rejected = env.typed("apply -f -", &env.beta("StatefulSet", "web", both)).await;
    assert_mentions(&rejected.unwrap_err(), &["series", "perPod"]);

    let _operator = env.operator().await;
    for (label, term) in [("service", "sum by (service)"), ("service name", r#""service name""#)] {
        let fields = picking(&env.load(), &json!({label: "web"}));
        env.typed("apply -f -", &env.beta("StatefulSet", "web", fields))
            .await
            .unwrap();
        env.wait_summary_mentions("web", &[term]).await;
    }
    assert_eq!(env.replicas("StatefulSet", "web").await, 1);
}
