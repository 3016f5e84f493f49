//! One answer for many autoscalers, each of which picks its series (R30).

use serde_json::json;

use crate::test_env::{LOAD, TestEnv, assert_contains};

fn picking(query: &str, series: &serde_json::Value) -> serde_json::Value {
    let metric =
        json!({"name": LOAD, "prometheus": {"query": query, "series": series}, "target": {"averageValue": 100}});
    json!({"metrics": [metric]})
}

#[tokio::test]
async fn r30_each_service_follows_its_series_of_picking() {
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
    assert_contains(&reason.await, r#"only series with service="web2" count"#);
    // No text names one of them, so all can share each.
    let queries = env.proxy.queries();
    assert!(
        queries.contains(&query) && queries.iter().all(|text| !text.contains("web")),
        "{queries:#?}"
    );
}

#[tokio::test]
async fn r30_a_pick_that_cannot_work_says_why() {
    let env = TestEnv::new("bad-series").await;
    env.set_load(300.0).await;
    env.create_workload("StatefulSet", "web", 1).await;
    let mut both = picking(&env.load(), &json!({"service": "web"}));
    both["metrics"][0]["prometheus"]["perPod"] = json!({});
    let refusal = env.typed("apply -f -", &env.beta("StatefulSet", "web", both)).await;
    assert_contains(&refusal.unwrap_err(), "set series or perPod, not both");

    let _operator = env.operator().await;
    for (label, said) in [
        (
            "service",
            "no series of the answer has the label service, and series picks by labels: aggregate with sum by (service)",
        ),
        ("service name", "\"service name\" is not the name of a Prometheus label"),
    ] {
        let fields = picking(&env.load(), &json!({label: "web"}));
        env.typed("apply -f -", &env.beta("StatefulSet", "web", fields))
            .await
            .unwrap();
        env.wait_status("web", said, |status| {
            status.summary.as_ref()?.contains(said).then_some(())
        })
        .await;
    }
    assert_eq!(env.replicas("StatefulSet", "web").await, 1);
}
