//! Scrape targets of another workload fail and are replaced more often than the stabilization window passes (R14).

use autoscaler_testkit::exporter::Exporter;
use serde_json::json;

use crate::test_env::TestEnv;

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r14_target_scales_down_between_the_outages_of_one_proxy_in_ten() {
    let env = TestEnv::new("proxies").await;
    let start = || {
        let proxy = Exporter::start();
        proxy.set_rate("proxied_total", 9.0);
        env.prometheus
            .add_target("proxy", proxy.address(), &[("namespace", &env.namespace)])
            .unwrap();
        proxy
    };
    let mut proxies: Vec<_> = (0..10).map(|_| start()).collect();
    env.workload("Deployment", "web", 6).await;
    let query = format!(r#"sum(rate(proxied_total{{namespace="{}"}}[20s]))"#, env.namespace);
    env.prometheus.wait_for(&query, |rate| rate > 89.0).await;
    let metrics = json!([{"prometheus": {"query": query}, "target": {"averageValue": 50}}]);
    let fields = json!({"metrics": metrics, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 20}}});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    for _ in 0..4 {
        operator.wait_evaluations(12).await;
        if env.replicas("Deployment", "web").await == 2 {
            return;
        }
        let lost = proxies.remove(0);
        lost.fail(true);
        operator.wait_evaluations(5).await;
        env.prometheus.remove_target("proxy", lost.address()).unwrap();
        proxies.push(start());
    }
    panic!("{:?}", env.status("web").await.summary);
}
