//! Checks `kubectl mas replay` against the real HPA controller, with metrics-server, cAdvisor and kube-state-metrics.

use std::time::Duration;

use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::Monitoring;
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::{Value, json};

use crate::replay::run;
use crate::test_namespace::with_namespace;

const MANIFESTS: &str = include_str!("manifests/noisy-load.yaml");

/// The name of each HPA, its settings, its load in millicores, and its diagnosis. One replica serves 30 millicores.
const CASES: [(&str, &str, &str, &str); 7] = [
    ("auth", "minReplicas: 3\n  maxReplicas: 10", "10", "Healthy"),
    ("billing", "maxReplicas: 10", "45", "NotScaling"),
    (
        "checkout",
        "maxReplicas: 2",
        "t < 600 ? 45 : 90 + t / 60",
        "LimitedByMaximum",
    ),
    ("images", "maxReplicas: 3", "30", "AlwaysAboveTarget"),
    (
        "mailer",
        "maxReplicas: 8\n  behavior: {scaleDown: {stabilizationWindowSeconds: 30}}",
        "t % 240 < 150 ? 78 : 45",
        "Flapping",
    ),
    ("search", "minReplicas: 6\n  maxReplicas: 10", "35", "MinimumTooHigh"),
    // The peak needs 5 replicas. With a higher maximum, one noisy sample can add a sixth for a whole window, which is
    // enough for a mismatch in so short a period.
    (
        "web",
        "minReplicas: 2\n  maxReplicas: 5",
        "t < 1000 ? 65 + t / 12 : 230 - t / 12",
        "Healthy",
    ),
];

/// A container without a CPU request. An HPA cannot compute the utilization of its pod.
const SIDECAR: &str = "- {name: proxy, image: 'localhost/busybox:1', command: [sleep, 1d]}\n      - name: app";

/// With `PAGE=file.html`, also writes the page.
#[tokio::test]
#[ignore = "records for 35 minutes: make test-report"]
async fn real_hpas_under_a_noisy_load_get_their_diagnoses_and_match_the_replay() {
    with_namespace("shop", async |ns| {
        let (cluster, namespace) = (&ns.installation.cluster, &ns.namespace);
        let (real, monitoring) = tokio::join!(RealMetrics::start(cluster), Monitoring::start(cluster));
        let (real, monitoring) = (real.unwrap(), monitoring.unwrap());
        for (name, settings, load, _) in CASES {
            let manifests = MANIFESTS.replace("NAMESPACE", namespace).replace("NAME", name);
            let manifests = manifests.replace("SETTINGS", settings).replace("MILLICORES", load);
            let manifests = match name {
                "billing" => manifests.replace("- name: app", SIDECAR),
                "images" => manifests.replace("cpu: 50m", "cpu: 2m"),
                _ => manifests,
            };
            ns.installation.apply(&manifests).await;
        }
        run(
            ns,
            &format!("kubectl -n {namespace} create poddisruptionbudget auth --selector=app=auth --min-available=2"),
        )
        .await;
        let replay = format!(
            "kubectl mas replay -n {namespace} --since 32m --prometheus {}",
            monitoring.prometheus.url()
        );
        eprintln!("{replay}");
        let age = format!("time() - max(kube_deployment_created{{namespace='{namespace}'}})");
        eventually_slowly("35 minutes are recorded", Duration::from_mins(40), || async {
            let seconds = monitoring.prometheus.value(&age).await;
            (seconds >= Some(35.0 * 60.0))
                .then_some(())
                .ok_or(format!("{seconds:?}"))
        })
        .await;

        let page = std::env::var("PAGE").unwrap_or_else(|_| "report.html".to_owned());
        eprintln!("{}", run(ns, &format!("{replay} --html {page}")).await);
        for (name, ..) in CASES {
            eprintln!("{}", run(ns, &format!("{replay} hpa {name}")).await);
        }
        let fleet: Value = serde_json::from_str(&run(ns, &format!("{replay} -o json 2>/dev/null")).await).unwrap();
        let rows = fleet["autoscalers"].as_array().unwrap().iter();
        let mut found: Vec<_> = rows
            .map(|it| json!([it["name"], it["problem"], it["matchesRecord"], it["yaml"].is_string()]))
            .collect();
        found.sort_by_key(Value::to_string);
        let has_patch = |name| ["checkout", "mailer", "search"].contains(&name);
        assert_eq!(
            found,
            CASES.map(|(name, .., problem)| json!([name, problem, name != "billing", has_patch(name)]))
        );
        real.end(&cluster.plane).await.unwrap();
    })
    .await;
}
