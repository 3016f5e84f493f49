//! Ranges that do not suit the scrape interval (R41, R42), and samples that arrive late (R2).

use std::sync::Arc;
use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::otlp::OtlpSender;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, TestEnv};

const SPAN: Duration = Duration::from_mins(30);

/// Starts a Prometheus with a counter `requests` of 290 a second and a constant one `idle`, both from one scrape target.
async fn scraped_every(seconds: u64) -> TestEnv {
    let step = Duration::from_secs(seconds);
    let options = PrometheusOptions::default()
        .with_history(r#"requests{job="web"}"#, SPAN, step, |age| 290.0 * age.as_secs_f64())
        .with_history(r#"idle{job="web"}"#, SPAN, step, |_| 0.0)
        .with_history(r#"up{job="web"}"#, SPAN, step, |_| 1.0);
    TestEnv::with_prometheus("ranges", options).await
}

fn metric(query: &str) -> Value {
    json!({"name": "load", "prometheus": {"query": query}, "target": {"averageValue": 50}})
}

fn metric_with(query: &str, field: &str, value: &str) -> Value {
    let mut metric = metric(query);
    metric[field] = json!(value);
    metric
}

fn constant(load: u32) -> Value {
    metric_with(&format!("vector({load})"), "name", "other")
}

async fn create(env: &TestEnv, name: &str, replicas: u32, fields: Value) {
    env.create_workload("Deployment", name, replicas).await;
    env.create(&env.beta("Deployment", name, fields)).await;
}

async fn wait_message(env: &TestEnv, name: &str, part: &str) {
    // A new message for the same reason is written only when the status is a minute old (R24).
    eventually(&format!("{name}: {part}"), DEADLINE, || async {
        let status = env.status(name).await;
        let messages = status.conditions.into_iter().map(|condition| condition.message);
        let text = messages.chain(status.summary).collect::<Vec<_>>().join("\n");
        text.contains(part).then_some(()).ok_or(text)
    })
    .await;
}

/// Returns every form in which an empty `rate` could count as no load. Each needs 6 replicas if the rate is 290.
fn forms(rate: &str) -> Vec<(&'static str, Value)> {
    let or_zero = format!("({rate} or vector(0))");
    let nan = format!("{or_zero} * {or_zero} / {or_zero}");
    let queue = json!({"waiting": "sum(idle)", "arrivals": or_zero, "jobSeconds": 1, "jobsPerReplica": 50});
    let duration = json!({
        "waiting": "sum(idle)", "arrivals": "sum(idle) + 1", "jobSecondsFrom": rate, "jobSeconds": 1, "jobsPerReplica": 50,
    });
    let cap = json!({"query": format!("ceil({or_zero} / 50)")});
    vec![
        ("plain", json!({"metrics": [metric(rate)]})),
        ("constant", json!({"metrics": [metric(&or_zero)]})),
        ("zero", json!({"metrics": [metric_with(rate, "whenMissing", "Zero")]})),
        (
            "ignore",
            json!({"metrics": [constant(1), metric_with(rate, "whenMissing", "Ignore")]}),
        ),
        ("nan", json!({"metrics": [metric_with(&nan, "whenNaN", "Zero")]})),
        (
            "term",
            json!({"metrics": [metric(&format!("sum(idle) + 1 + {or_zero}"))]}),
        ),
        ("queue", json!({"queue": queue})),
        ("duration", json!({"queue": duration})),
        ("cap", json!({"metrics": [constant(290)], "maxReplicasFrom": cap})),
        (
            "sleep",
            json!({"metrics": [metric(&or_zero)], "minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 5}}),
        ),
    ]
}

/// Makes Prometheus reload its configuration with another scrape interval.
fn set_scrape_interval(env: &TestEnv, interval: &str) {
    let server = &env.prometheus.server;
    let file = server.log_path().with_file_name("prometheus.yml");
    let mut configuration: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    configuration["global"]["scrape_interval"] = json!(interval);
    std::fs::write(file, configuration.to_string()).unwrap();
    server.signal(Signal::HUP).unwrap();
}

/// All times are a fifteenth of the usual ones.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r41_no_form_scales_down_when_the_scrape_interval_grows_to_the_range() {
    let env = TestEnv::with_prometheus("slower", PrometheusOptions::default()).await;
    let exporters = [(); 6].map(|()| Exporter::start());
    for exporter in &exporters {
        exporter.set_rate("requests", 290.0 / 6.0);
        exporter.set("idle", 0.0);
        env.prometheus.add_target("web", exporter.address(), &[]).unwrap();
    }
    let rate = "sum(rate(requests[4s]))";
    env.prometheus.wait_for(rate, |load| load > 280.0).await;
    let operator = env.operator().await;
    let forms = forms(rate);
    for (name, mut fields) in forms.clone() {
        // Without a maximum, one delayed scrape in so short a range could add a replica.
        fields["maxReplicas"] = json!(6);
        fields["intervalSeconds"] = json!(2);
        fields["behavior"] = json!({"scaleDown": {"stabilizationWindowSeconds": 20}});
        create(&env, name, 6, fields).await;
    }
    operator.wait_evaluations(60).await;

    set_scrape_interval(&env, "4s");
    for (name, _) in &forms {
        wait_message(&env, name, "write [1m]").await;
    }
    operator.wait_evaluations(120).await;
    for (name, _) in &forms {
        assert_eq!(env.status(name).await.decisions, [""; 0], "{name}");
    }

    set_scrape_interval(&env, "1s");
    for exporter in &exporters {
        exporter.set_rate("requests", 0.0);
    }
    for (name, _) in forms {
        env.wait_wanted("Deployment", name, u32::from(name != "sleep")).await;
    }
}

#[tokio::test]
async fn r41_short_range_is_named_and_blocks_no_scale_up() {
    let env = scraped_every(60).await;
    let _operator = env.operator().await;
    let rate = "sum(rate(requests[1m]))";
    let or_zero = format!("({rate} or vector(0))");
    let always = json!([{"name": "always", "from": "00:00", "until": "24:00", "minReplicas": 3}]);
    let cases = [
        ("plain", 6, 6, json!({"metrics": [metric(rate)]})),
        ("constant", 6, 6, json!({"metrics": [metric(&or_zero)]})),
        ("minimum", 1, 1, json!({"metrics": [metric(&or_zero)]})),
        ("asleep", 0, 0, json!({"metrics": [metric(&or_zero)], "minReplicas": 0})),
        (
            "term",
            1,
            4,
            json!({"metrics": [metric(&format!("sum(idle) + 200 + {or_zero}"))]}),
        ),
        ("other", 1, 4, json!({"metrics": [metric(&or_zero), constant(200)]})),
        (
            "cap",
            1,
            4,
            json!({"metrics": [constant(200)], "maxReplicasFrom": {"query": or_zero}}),
        ),
        (
            "schedule",
            1,
            3,
            json!({"metrics": [metric(&or_zero)], "timeZone": "UTC", "schedules": always}),
        ),
    ];
    for (name, from, _, fields) in &cases {
        create(&env, name, *from, fields.clone()).await;
    }
    for (name, _, to, _) in cases {
        wait_message(&env, name, "every 60 s, so write [4m]").await;
        env.wait_wanted("Deployment", name, to).await;
    }
    let advised = json!({"spec": {"metrics": [metric("sum(rate(requests[4m]))")]}});
    env.edit("asleep", advised).await;
    env.wait_wanted("Deployment", "asleep", 6).await;
}

#[tokio::test]
async fn r41_healthy_and_steady_autoscalers_send_only_their_queries() {
    let env = scraped_every(60).await;
    let operator = env.operator().await;
    let absent = "sum(rate(absent[2m]))";
    let cases = [
        ("busy", 6, json!({"metrics": [metric("sum(rate(requests[2m]))")]})),
        (
            "idle",
            1,
            json!({"metrics": [metric("sum(rate(idle[2m])) or vector(0)")]}),
        ),
        (
            "ignored",
            1,
            json!({"metrics": [constant(1), metric_with(absent, "whenMissing", "Ignore")]}),
        ),
        (
            "queue",
            1,
            json!({"queue": {"waiting": "sum(idle)", "running": "sum(idle)", "completed": absent}}),
        ),
        (
            "capped",
            2,
            json!({"metrics": [constant(290)], "maxReplicasFrom": {"query": "sum(rate(idle[2m])) + 2"}}),
        ),
    ];
    for (name, replicas, fields) in cases {
        create(&env, name, replicas, fields).await;
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
    }
    let probes = || {
        env.proxy
            .queries()
            .iter()
            .filter(|query| query.contains("probe"))
            .count()
    };
    // The first checks are repeated if they time out.
    eventually("three evaluations of each without a probe", DEADLINE, || async {
        let before = probes();
        operator.wait_evaluations(15).await;
        probes() == before
    })
    .await;
}

#[tokio::test]
async fn r42_only_a_scale_up_by_a_rate_has_advice_on_its_range() {
    let env = scraped_every(15).await;
    let _operator = env.operator().await;
    let rate = "sum(rate(requests[5m]))";
    let queue = json!({"waiting": "sum(idle)", "arrivals": rate, "jobSeconds": 1, "jobsPerReplica": 50});
    let cases = [
        ("long", 3, json!({"metrics": [metric(rate)]}), Some("[1m]")),
        (
            "seldom",
            3,
            json!({"metrics": [metric(rate)], "intervalSeconds": 90}),
            Some("[2m]"),
        ),
        (
            "twice",
            3,
            json!({"metrics": [metric("sum(rate(requests[2m]))")]}),
            None,
        ),
        ("down", 9, json!({"metrics": [metric(rate)]}), None),
        ("other", 4, json!({"metrics": [metric(rate), constant(400)]}), None),
        ("queue", 3, json!({"queue": queue}), None),
    ];
    for (name, replicas, mut fields, advised) in cases {
        // The interval limits the timeout of a probe, and a scale-up does not wait for a second attempt.
        fields
            .as_object_mut()
            .unwrap()
            .entry("intervalSeconds")
            .or_insert(json!(15));
        create(&env, name, replicas, fields).await;
        let event = eventually("a change", DEADLINE, || async {
            env.events(name, "SuccessfulRescale")
                .await
                .pop()
                .ok_or("no event".to_owned())
        })
        .await;
        let message = event.message.unwrap();
        let range = message
            .split_once(" is enough, unless")
            .and_then(|(it, _)| it.rsplit(' ').next());
        assert_eq!(
            (range, event.type_.as_deref()),
            (advised, Some("Normal")),
            "{name}: {message}"
        );
        assert!(!env.status(name).await.summary.unwrap_or_default().contains("[5m]"));
    }
}

/// The samples are late by three quarters of the range, so a load for two replicas reads like half of one. The
/// autoscalers are created before the first sample arrives.
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r37_late_samples_do_not_hide_a_doubled_load_at_the_minimum() {
    let options = PrometheusOptions::default().with_arg("--web.enable-otlp-receiver");
    let env = TestEnv::with_prometheus("late", options).await;
    let sender = OtlpSender::start(&env.prometheus.url(), Duration::from_secs(12));
    let exporter = Arc::new(Exporter::start());
    exporter.set_rate("requests_total", 45.0);
    sender.add(
        Arc::clone(&exporter),
        [("service.name".to_owned(), "web".to_owned())].into(),
    );
    let _operator = env.operator().await;
    for (name, range) in [("low", "16s"), ("empty", "12s")] {
        let metric = metric(&format!("sum(rate(requests_total[{range}]))"));
        create(&env, name, 1, json!({"metrics": [metric], "intervalSeconds": 5})).await;
    }
    exporter.set_rate("requests_total", 90.0);
    env.wait_wanted("Deployment", "low", 2).await;
    wait_message(&env, "empty", "newest sample").await;
}
