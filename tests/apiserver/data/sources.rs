//! Named sources (R27): tenants behind the real prom-label-proxy, changes of the sources file, and a source that hangs.

use std::fs;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::label_proxy::LabelProxy;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::shared::own_plane;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions, mentions};

impl TestEnv {
    fn list_sources(&self, sources: &Value) {
        fs::write(
            self.directory.join("sources.yaml"),
            json!({"sources": sources}).to_string(),
        )
        .unwrap();
    }

    async fn operator_with_sources(&self, name: &str, sources: &Value) -> Operator {
        self.list_sources(sources);
        let file = self.directory.join("sources.yaml");
        self.operator_with(name, &["--sources", file.to_str().unwrap()]).await
    }

    /// Creates a Deployment of one replica, and an autoscaler that sends `query` to `source`.
    async fn autoscale_from(&self, name: &str, source: Option<&str>, query: &str) {
        self.create_workload("Deployment", name, 1).await;
        self.create(&self.beta("Deployment", name, metrics(source, query)))
            .await;
    }

    async fn wait_without_source(&self, name: &str) -> String {
        self.wait_summary(name, "ScalingActive", "False", "SourceNotConfigured")
            .await
    }
}

fn metrics(source: Option<&str>, query: &str) -> Value {
    let prometheus = json!({"source": source, "query": query});
    json!({"metrics": [{"prometheus": prometheus, "target": {"averageValue": 100}, "whenMissing": "Zero"}]})
}

fn source(name: &str, url: &str) -> Value {
    json!({"name": name, "url": url, "namespaces": ["*"]})
}

#[tokio::test]
#[ignore = "needs prom-label-proxy: make test-extended"]
async fn r27_tenants_with_the_same_query_see_only_their_own_series() {
    let plane = &own_plane().await;
    let (mut shop, blog) = (
        TestEnv::on(plane, "tenant-shop").await,
        TestEnv::on(plane, "tenant-blog").await,
    );
    shop.watch_the_cluster().await;
    let proxy = LabelProxy::start(shop.prometheus.address(), &shop.directory)
        .await
        .unwrap();
    let sources = json!([
        {"name": "default", "namespaces": ["platform"]},
        {"name": "own", "url": proxy.url, "namespaces": ["*"], "parameters": {"namespace": "{namespace}"}},
    ]);
    let _operator = shop.operator_with_sources("operator", &sources).await;
    for (tenant, load) in [(&shop, 500.0), (&blog, 300.0)] {
        tenant.set_load(load).await;
        tenant.autoscale_from("web", Some("own"), "sum(load)").await;
    }
    blog.autoscale_from("curious", Some("own"), &shop.load()).await;
    blog.autoscale_from("unconfined", None, &shop.load()).await;
    shop.wait_wanted("Deployment", "web", 5).await;
    blog.wait_wanted("Deployment", "web", 3).await;
    // The proxy replaces the other tenant's namespace in the query with this tenant's.
    blog.wait_wanted("Deployment", "curious", 3).await;
    assert_mentions(
        &blog.wait_without_source("unconfined").await,
        &["default", "prometheus.source", "own"],
    );
    assert_eq!(shop.proxy.queries(), [""; 0], "the unrestricted source was queried");

    shop.set_load(200.0).await;
    shop.wait_wanted("Deployment", "web", 2).await;
    assert_eq!(blog.status("web").await.decisions.len(), 1);
}

#[tokio::test]
async fn r27_sources_file_is_reloaded_only_if_it_is_valid() {
    let env = TestEnv::new("sources-file").await;
    env.set_load(300.0).await;
    let operator = env.operator_with_sources("operator", &json!([])).await;
    env.autoscale_from("web", Some("team-a"), &env.load()).await;
    assert_mentions(&env.wait_without_source("web").await, &["team-a"]);

    fs::write(env.directory.join("login"), "Basic YTpi\r\n").unwrap();
    let mut team = source("team-a", &env.proxy.url());
    team["headers"] = json!({"X-Scope-OrgID": "k8s-{namespace}"});
    team["headerFiles"] = json!({"Authorization": "login"});
    env.list_sources(&json!([team]));
    env.wait_wanted("Deployment", "web", 3).await;
    for request in env.proxy.requests() {
        assert_eq!(
            request.header("x-scope-orgid").unwrap(),
            format!("k8s-{}", env.namespace)
        );
        assert_eq!(request.header("authorization"), Some("Basic YTpi"));
    }

    env.list_sources(&json!([source("team-a", "prometheus:9090")]));
    let outdated = || operator.metric("metric_autoscaler_sources_outdated", "");
    eventually("the invalid file is reported", DEADLINE, || async {
        (outdated().await > 0.0).then_some(()).ok_or("not yet")
    })
    .await;
    let log = fs::read_to_string(operator.process.log_path()).unwrap();
    assert!(log.lines().any(|line| mentions(line, &["team-a", "URL"])), "{log}");
    env.set_load(400.0).await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.wait_summary_mentions("web", &["last good"]).await;

    env.list_sources(&json!([]));
    env.wait_without_source("web").await;
    operator.wait_evaluations(3).await;
    assert_eq!(
        env.replicas("Deployment", "web").await,
        4,
        "a removed source must not count as zero load"
    );
    assert!(outdated().await < 1.0);
}

#[tokio::test]
async fn r27_hanging_source_does_not_block_other_sources() {
    let env = TestEnv::new("sources-apart").await;
    let hanging = FaultProxy::start(env.prometheus.address());
    hanging.inject(Fault::Hang);
    let sources = json!([source("away", &hanging.url()), source("here", &env.proxy.url())]);
    let operator = env.operator_with_sources("operator", &sources).await;
    env.set_load(300.0).await;
    for name in ["away", "here"] {
        env.autoscale_from(name, Some(name), &env.load()).await;
    }
    env.wait_condition("away", "ScalingActive", "False", "SourceTimeout")
        .await;
    env.wait_wanted("Deployment", "here", 3).await;
    assert_eq!(env.replicas("Deployment", "away").await, 1);
    for (name, has_answered) in [("here", true), ("away", false)] {
        let labels = format!(r#"source="{name}",kind="query",outcome="answered""#);
        assert_eq!(
            operator.metric("metric_autoscaler_queries_total", &labels).await > 0.0,
            has_answered
        );
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r27_changing_the_source_makes_the_history_uncertain() {
    let env = TestEnv::new("sources-change").await;
    let url = env.proxy.url();
    let listed = |second: &str| json!([source("edited", &url), source("moved", second), source("kept", &url)]);
    let operator = env.operator_with_sources("operator", &listed(&url)).await;
    env.set_load(100.0).await;
    for name in ["edited", "moved", "kept"] {
        env.create_workload("Deployment", name, 3).await;
        let mut fields = metrics(Some(name), &env.load());
        fields["behavior"] = json!({"scaleDown": {"stabilizationWindowSeconds": 3600}});
        env.create(&env.beta("Deployment", name, fields)).await;
        env.wait_condition(name, "AbleToScale", "True", "ScaleDownStabilized")
            .await;
    }
    env.edit("edited", json!({"spec": metrics(Some("kept"), &env.load())}))
        .await;
    env.list_sources(&listed(&env.prometheus.url()));
    let uncertain = "HistoryUncertain";
    for name in ["edited", "moved"] {
        env.wait_condition(name, "ScalingLimited", "True", uncertain).await;
    }
    operator.wait_evaluations(6).await;
    let kept = env.status("kept").await;
    assert!(
        kept.conditions.iter().all(|condition| condition.reason != uncertain),
        "{kept:#?}"
    );
    assert_eq!(kept.sources, env.status("edited").await.sources);
}

#[tokio::test]
async fn url_as_source_name_is_rejected() {
    let env = TestEnv::new("sources-url").await;
    let manifest = env.beta("Deployment", "web", metrics(Some(&env.proxy.url()), "up"));
    assert_mentions(
        &env.typed("apply -f -", &manifest).await.unwrap_err(),
        &["prometheus.source", "URL"],
    );
}
