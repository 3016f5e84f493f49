//! Tests the replay of many autoscalers. `tests/cluster/replay.rs` covers the service proxy, which needs real pods.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{autoscaler, hpa, mas, patched, plugin, without_cluster};
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

fn named(name: &str, query: &str, spec: &Value) -> Value {
    let object = autoscaler(&json!([{"prometheus": {"query": query}, "target": {"averageValue": 10}}]));
    let object = patched(
        object,
        &json!({"metadata": {"name": name}, "spec": {"scaleTargetRef": {"name": name}}}),
    );
    patched(object, &json!({"spec": spec}))
}

#[tokio::test]
async fn each_autoscaler_gets_a_row_sorted_by_saving_and_a_failure_stops_no_other() {
    let options =
        PrometheusOptions::default().with_history("load", Duration::from_hours(4), Duration::from_secs(15), |_| 25.0);
    let prometheus = Prometheus::start(options).await.unwrap();
    let keda = |name: &str, address: &str| {
        let trigger =
            json!({"type": "prometheus", "metadata": {"serverAddress": address, "query": "load", "threshold": "10"}});
        json!({"kind": "ScaledObject", "metadata": {"name": name}, "spec": {"scaleTargetRef": {"name": name}, "triggers": [trigger]}})
    };
    let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let tenant = json!([{"prometheus": {"query": "load", "source": "team-a"}, "target": {"averageValue": 1}}]);
    let items = [
        hpa("no-data"),
        named("wasteful", "load", &json!({"minReplicas": 6})),
        named("very-wasteful", "load", &json!({"minReplicas": 12})),
        named(
            "dry",
            "load",
            &json!({"mode": "DryRun", "scaleTargetRef": {"name": "same-server"}}),
        ),
        named("tenant", "load", &json!({"metrics": tenant})),
        named("<script>", "load{a='<img>'", &json!({})),
        keda("other-path", &format!("{}/select/42", prometheus.url())),
        keda("same-server", &prometheus.url()),
        keda("other-server", &format!("http://{}", other.local_addr().unwrap())),
    ];
    let directory = tempfile::tempdir().unwrap();
    let page = directory.path().join("report.html");
    let command = format!(
        "replay -f - --since=3h --suggest -o json --html={} --prometheus={}",
        page.display(),
        prometheus.url()
    );
    let input = json!({"kind": "List", "items": items}).to_string();
    let (code, output, errors) = mas(&command.split(' ').collect::<Vec<_>>(), input.as_bytes()).await;
    assert_eq!(code, 0, "{errors}");
    assert_contains(&errors, "[9/9]");
    let fleet: Value = serde_json::from_str(&output).unwrap();
    let rows = fleet["autoscalers"].as_array().unwrap();
    assert_eq!(
        [&rows[0]["name"], &rows[1]["name"]],
        ["very-wasteful", "wasteful"],
        "{fleet}"
    );
    let reason = |name: &str| rows.iter().find(|row| row["name"] == name).unwrap()["reason"].to_string();
    for (name, expected) in [
        ("no-data", "no pod"),
        ("tenant", "team-a"),
        ("other-server", "serverAddress"),
        ("other-path", "select/42"),
        ("same-server", "null"),
        ("dry", "null"),
    ] {
        assert_contains(&reason(name), expected);
    }
    // 12, 6 and 3 replicas for three hours. The dry run shares its workload with a ScaledObject.
    assert!(
        (fleet["totals"]["podHours"].as_f64().unwrap() - 63.0).abs() < 0.5,
        "{}",
        fleet["totals"]
    );
    other.set_nonblocking(true).unwrap();
    assert!(other.accept().is_err(), "the plugin contacted a serverAddress");
    let page = fs::read_to_string(page).unwrap();
    assert!(page.contains("&lt;script&gt;") && !page.contains("<script") && !page.contains("<img"));
    assert_eq!(page.matches("<figure>").count(), 4);
    assert_contains(&page, "kubectl patch mas very-wasteful");
}

#[tokio::test]
async fn interrupted_run_prints_the_finished_rows() {
    let options =
        PrometheusOptions::default().with_history("load", Duration::from_hours(1), Duration::from_secs(15), |_| 25.0);
    let env = TestEnv::with_prometheus("interrupted", options).await;
    env.proxy.inject_for("stuck", Fault::Hang);
    for (name, query) in [("first", "load"), ("second", "stuck")] {
        env.typed("create -f -", &named(name, query, &json!({})).to_string())
            .await
            .unwrap();
    }
    let flags = [
        "replay",
        "--since=30m",
        "-n",
        &env.namespace,
        "--prometheus",
        &env.proxy.url(),
    ];
    let mut command = without_cluster(plugin());
    let command = command.args(flags).env("KUBECONFIG", env.plane.kubeconfig_path());
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    eventually("the second autoscaler is being read", DEADLINE, || async {
        let queries = env.proxy.queries();
        queries
            .iter()
            .any(|it| it.contains("stuck"))
            .then_some(())
            .ok_or("not yet")
    })
    .await;
    env.shell(&format!("kill -INT {}", child.id().unwrap())).await;
    let output = child.wait_with_output().await.unwrap();
    let [table, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(output.status.code(), Some(1));
    assert!(
        table.contains("mas/first") && table.contains("in the cluster "),
        "{table}"
    );
    assert_contains(&errors, "only 1 of 2");
}
