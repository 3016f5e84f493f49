//! Several sources (R27): tenants behind the real prom-label-proxy, a file that changes, and a source that hangs.

use std::fs;

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::label_proxy::LabelProxy;
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::shared::install;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_contains};

impl TestEnv {
    fn list_sources(&self, sources: &Value) {
        fs::write(
            self.directory.join("sources.yaml"),
            json!({"sources": sources}).to_string(),
        )
        .unwrap();
    }

    async fn operator_of_sources(&self, name: &str, sources: &Value) -> Operator {
        self.list_sources(sources);
        let file = self.directory.join("sources.yaml");
        self.operator_with(name, &["--sources", file.to_str().unwrap()]).await
    }

    /// A Deployment of one replica, and its autoscaler.
    async fn asking(&self, name: &str, source: Option<&str>, query: &str) {
        self.create_workload("Deployment", name, 1).await;
        self.create(&self.beta("Deployment", name, metrics(source, query)))
            .await;
    }

    async fn wait_without_source(&self, name: &str) -> String {
        self.wait_condition(name, "Ready", "False", "SourceNotConfigured").await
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
async fn r27_tenants_with_the_same_query_get_their_own_numbers_and_no_others() {
    // Leaked, as the shared one is: it ends with the process.
    let plane = Box::leak(Box::new(
        ControlPlane::start(PlaneOptions::default().with_ready_pods())
            .await
            .unwrap(),
    ));
    install(plane).await;
    let (mut shop, blog) = (
        TestEnv::on(plane, "tenant-shop").await,
        TestEnv::on(plane, "tenant-blog").await,
    );
    shop.has_the_cluster = true;
    let proxy = LabelProxy::start(shop.prometheus.address(), &shop.directory)
        .await
        .unwrap();
    let sources = json!([
        {"name": "default", "namespaces": ["platform"]},
        {"name": "own", "url": proxy.url, "namespaces": ["*"], "parameters": {"namespace": "{namespace}"}},
    ]);
    let _operator = shop.operator_of_sources("operator", &sources).await;
    for (tenant, load) in [(&shop, 500.0), (&blog, 300.0)] {
        tenant.set_load(load).await;
        tenant.asking("web", Some("own"), "sum(load)").await;
    }
    blog.asking("curious", Some("own"), &shop.load()).await;
    blog.asking("unconfined", None, &shop.load()).await;
    shop.wait_wanted("Deployment", "web", 5).await;
    blog.wait_wanted("Deployment", "web", 3).await;
    // The proxy puts the tenant's namespace in the place of another.
    blog.wait_wanted("Deployment", "curious", 3).await;
    assert_contains(
        &blog.wait_without_source("unconfined").await,
        "has no source default: set prometheus.source to own",
    );
    assert_eq!(shop.proxy.queries(), [""; 0], "the source that sees everything");

    shop.set_load(200.0).await;
    shop.wait_wanted("Deployment", "web", 2).await;
    assert_eq!(blog.status("web").await.decisions.len(), 1);
}

#[tokio::test]
async fn r27_the_file_is_followed_and_a_broken_one_leaves_the_last_good_one() {
    let env = TestEnv::new("sources-file").await;
    env.set_load(300.0).await;
    let operator = env.operator_of_sources("operator", &json!([])).await;
    env.asking("web", Some("team-a"), &env.load()).await;
    assert_contains(&env.wait_without_source("web").await, "has no source team-a");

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
    eventually("it is told", DEADLINE, || async {
        (outdated().await > 0.0).then_some(()).ok_or("not yet")
    })
    .await;
    assert_contains(
        &fs::read_to_string(operator.process.log_path()).unwrap(),
        "source team-a: failed to use the URL",
    );
    env.set_load(400.0).await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.wait_status("web", "it says so", |status| {
        status.summary.as_ref()?.find("keeps the last good one")
    })
    .await;

    env.list_sources(&json!([]));
    env.wait_without_source("web").await;
    operator.wait_evaluations(3).await;
    assert_eq!(
        env.replicas("Deployment", "web").await,
        4,
        "a source that is gone is not no load"
    );
    assert!(outdated().await < 1.0);
}

#[tokio::test]
async fn r27_a_source_that_hangs_keeps_no_other_from_being_asked() {
    let env = TestEnv::new("sources-apart").await;
    let hanging = FaultProxy::start(env.prometheus.address());
    hanging.inject(Fault::Hang);
    let sources = json!([source("away", &hanging.url()), source("here", &env.proxy.url())]);
    let operator = env.operator_of_sources("operator", &sources).await;
    env.set_load(300.0).await;
    for name in ["away", "here"] {
        env.asking(name, Some(name), &env.load()).await;
    }
    env.wait_condition("away", "Ready", "False", "SourceTimeout").await;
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
async fn r27_another_source_is_an_interruption_by_an_edit_and_by_the_file() {
    let env = TestEnv::new("sources-change").await;
    let url = env.proxy.url();
    let listed = |second: &str| json!([source("edited", &url), source("moved", second), source("kept", &url)]);
    let operator = env.operator_of_sources("operator", &listed(&url)).await;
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
    let is_uncertain = "history is uncertain after an interruption";
    for name in ["edited", "moved"] {
        env.wait_status(name, is_uncertain, |status| status.summary.as_ref()?.find(is_uncertain))
            .await;
    }
    operator.wait_evaluations(6).await;
    let kept = env.status("kept").await;
    assert!(!kept.summary.unwrap().contains(is_uncertain));
    assert_eq!(kept.sources, env.status("edited").await.sources);
}

#[tokio::test]
async fn an_autoscaler_cannot_name_a_url() {
    let env = TestEnv::new("sources-url").await;
    let manifest = env.beta("Deployment", "web", metrics(Some(&env.proxy.url()), "up"));
    assert_contains(
        &env.typed("apply -f -", &manifest).await.unwrap_err(),
        "such as team-a, and not a URL",
    );
}
