//! Mistakes that only the data shows, which `lint --prometheus` finds (R2a, R25).

use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use crate::plugin::{autoscaler, mas, patched};
use crate::test_env::{TestEnv, assert_contains};

const SPAN: Duration = Duration::from_mins(30);
const SCRAPE: Duration = Duration::from_secs(15);

/// Adds a scrape target of the pod `web-a`, and a counter of it that grows by `rate` a second.
fn with_counter(options: PrometheusOptions, name: &str, target: &str, rate: f64) -> PrometheusOptions {
    let labels = format!(r#"{{pod="web-a",{target}}}"#);
    options
        .with_history(format!("{name}{labels}"), SPAN, SCRAPE, move |age| {
            rate * age.as_secs_f64()
        })
        .with_history(format!("up{labels}"), SPAN, SCRAPE, |_| 1.0)
}

fn on_query(query: &str) -> Value {
    json!({"metrics": [{"name": "load", "prometheus": {"query": query}, "target": {"averageValue": 50}}]})
}

/// Returns the findings for an autoscaler with these fields in its spec.
async fn lint(server: &Prometheus, fields: Value) -> Vec<Value> {
    let manifest = patched(autoscaler(&json!([])), &json!({"spec": fields}));
    let command = ["lint", "-o", "json", "-f", "-", "--prometheus", &server.url()];
    let (_, output, errors) = mas(&command, manifest.to_string().as_bytes()).await;
    assert!(!errors.contains("cannot check"), "{errors}");
    serde_json::from_str(&output).expect(&errors)
}

/// Runs an autoscaler on `query` until it reaches `wrong` replicas, and then on `corrected` until it reaches `right`.
async fn follow(env: &TestEnv, (query, wrong): (&str, u32), (corrected, right): (&str, u32)) {
    env.workload("Deployment", "app", 4).await;
    let fields = patched(on_query(query), &json!({"maxReplicas": 20}));
    env.create(&env.beta("Deployment", "app", fields)).await;
    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "app", wrong).await;
    env.edit("app", json!({"spec": on_query(corrected)})).await;
    env.wait_wanted("Deployment", "app", right).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2a_lint_finds_pods_that_are_scraped_twice_and_its_query_gives_the_needed_replicas() {
    let mut options = PrometheusOptions::default();
    for (name, target) in [
        ("jobs_total", r#"instance="a:80",job="web",service="web""#),
        ("jobs_total", r#"instance="a:80",job="headless",service="headless""#),
        ("services_total", r#"instance="b:80",job="web",service="web""#),
        ("services_total", r#"instance="b:80",job="web",service="headless""#),
        ("ports_total", r#"instance="c:80",job="http""#),
        ("ports_total", r#"instance="c:81",job="grpc""#),
    ] {
        options = with_counter(options, name, target, 290.0);
    }
    // An ingress controller has its own label `service`.
    options = options.with_history(r#"up{instance="d:80",job="proxy"}"#, SPAN, SCRAPE, |_| 1.0);
    for service in ["shop", "blog"] {
        let series = format!(r#"proxied_total{{instance="d:80",job="proxy",service="{service}"}}"#);
        options = options.with_history(series, SPAN, SCRAPE, |age| age.as_secs_f64());
    }
    let env = TestEnv::with_prometheus("twice", options).await;
    let query = "sum(rate(services_total[2m]))";
    let [finding] = lint(&env.prometheus, on_query(query)).await.try_into().unwrap();
    assert_contains(finding["message"].as_str().unwrap(), "services headless and web");
    for right in [
        "sum(rate(ports_total[2m])) / 2",
        "sum(rate(proxied_total[2m]))",
        "sum(rate(jobs_total{job='web'}[2m]))",
        "sum(max by (pod) (rate(jobs_total[2m])))",
    ] {
        assert!(lint(&env.prometheus, on_query(right)).await.is_empty(), "{right}");
    }

    let query = "sum(rate(jobs_total[2m]))";
    let [finding] = lint(&env.prometheus, on_query(query)).await.try_into().unwrap();
    assert_eq!(finding["rule"], "ScrapedTwice");
    let corrected = finding["better"].as_str().unwrap();
    assert!(lint(&env.prometheus, on_query(corrected)).await.is_empty());
    follow(&env, (query, 12), (corrected, 6)).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2a_lint_finds_a_counter_that_processes_keep_apart_but_not_one_that_restarts() {
    // Four processes serve 80 requests a second, and take turns in answering the scrapes.
    const SHARES: [f64; 4] = [23.0, 17.0, 21.0, 19.0];
    let mut options = with_counter(
        PrometheusOptions::default(),
        "joined_total",
        r#"instance="a:80",job="web""#,
        80.0,
    );
    let labels = r#"{pod="web-a",instance="a:80",job="web"}"#;
    options = options
        .with_history(format!("apart_total{labels}"), SPAN, SCRAPE, |age| {
            SHARES[usize::try_from(age.as_secs() / 15 % 4).unwrap()] * age.as_secs_f64()
        })
        .with_history(format!("crashing_total{labels}"), SPAN, SCRAPE, |age| {
            age.as_secs_f64() % 300.0
        });
    let env = TestEnv::with_prometheus("resets", options).await;
    let (query, corrected) = ("sum(rate(apart_total[2m]))", "sum(rate(joined_total[2m]))");
    let [finding] = lint(&env.prometheus, on_query(query)).await.try_into().unwrap();
    assert_eq!(finding["rule"], "CounterResets");
    for right in [corrected, "sum(rate(crashing_total[2m]))"] {
        assert!(lint(&env.prometheus, on_query(right)).await.is_empty(), "{right}");
    }
    follow(&env, (query, 20), (corrected, 2)).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_lint_finds_a_query_that_could_not_wake_the_target_and_its_remedy_scales_to_zero() {
    let exporter = r#"{instance="a:80",job="exporter"}"#;
    let options = PrometheusOptions::default()
        .with_history("shop:celery:download_queue", SPAN, SCRAPE, |_| 0.0)
        .with_history(format!("jobs_open{exporter}"), SPAN, SCRAPE, |_| 0.0)
        .with_history(format!("up{exporter}"), SPAN, SCRAPE, |_| 1.0)
        .with_history(r#"in_progress{pod="web-5d78c9869d-x7k2p"}"#, SPAN, SCRAPE, |_| 0.0);
    let env = TestEnv::with_prometheus("lint-wake", options).await;
    let sleeping = |query| {
        patched(
            on_query(query),
            &json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}}),
        )
    };
    let recorded = "shop:celery:download_queue";
    for (query, cause) in [(recorded, "a recording rule"), ("sum(in_progress)", "own pods")] {
        let [finding] = lint(&env.prometheus, sleeping(query)).await.try_into().unwrap();
        assert_eq!(finding["rule"], "CannotWake");
        assert_contains(finding["message"].as_str().unwrap(), cause);
        assert_contains(finding["message"].as_str().unwrap(), "set dataChecks: Disabled");
    }
    let trusted = patched(sleeping(recorded), &json!({"dataChecks": "Disabled"}));
    let mut both = sleeping(recorded);
    let other = json!({"prometheus": {"query": "sum(jobs_open)"}, "target": {"averageValue": 50}});
    both["metrics"].as_array_mut().unwrap().push(other);
    for right in [on_query(recorded), sleeping("sum(jobs_open)"), both, trusted.clone()] {
        assert!(lint(&env.prometheus, right.clone()).await.is_empty(), "{right}");
    }

    env.workload("Deployment", "web", 1).await;
    env.create(&env.beta("Deployment", "web", sleeping(recorded))).await;
    let _operator = env.operator().await;
    env.wait_cannot_wake("web").await;
    env.edit("web", json!({"spec": trusted})).await;
    env.wait_wanted("Deployment", "web", 0).await;
}
