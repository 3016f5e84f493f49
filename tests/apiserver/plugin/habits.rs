//! Tests that the plugin takes kubectl's flags, files and kubeconfigs.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::{Value, json};

use super::{as_admin, autoscalers, hpa, mas, output_of, patched, plugin, without_cluster};
use crate::test_env::{TestEnv, assert_contains};

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn names_labels_impersonation_and_output_formats_work_as_in_kubectl() {
    let env = TestEnv::new("habits").await;
    for (name, team) in [("web", "shop"), ("mail", "office")] {
        let object = patched(hpa(name), &json!({"metadata": {"labels": {"team": team}}}));
        env.typed("create -f -", &object.to_string()).await.unwrap();
    }
    env.autoscale("worker", "Deployment", "worker", "").await;
    for name in ["web", "mail", "worker"] {
        env.create_workload("Deployment", name, 1).await;
    }
    for (command, expected_code, has, lacks) in [
        ("convert hpa/web", 0, "name: web", "mail"),
        ("convert -l team!=shop", 0, "name: mail", "web"),
        ("lint hpa/web mas/worker", 0, "checked: 2,", "error"),
        ("lint hpa web mail", 0, "checked: 2,", "error"),
        ("lint hpa", 0, "checked: 2,", "error"),
        ("lint hpa -l team=shop", 0, "checked: 1,", "error"),
        ("lint metricautoscalers", 0, "checked: 1,", "error"),
        ("convert hpa -o yaml", 0, "name: mail", "error"),
        ("replay so", 1, "no ScaledObject", "Prometheus"),
        ("why mas worker", 0, "NotEvaluated", "error"),
        ("replay --html absent/report.html", 1, "does not exist", "Prometheus"),
        ("lint -l team=shop -o yaml --ignore UnreachableTarget", 0, "[]", "error"),
        ("lint hpa/worker", 1, "hpa/mail, hpa/web", "checked"),
        ("list -o wide", 0, "Deployment/worker", "error"),
        ("list -o yaml", 0, "name: worker", "error"),
        ("list -l team=shop", 0, "with these labels", "worker"),
        ("why hpa/worker", 1, "only MetricAutoscalers", "NotEvaluated"),
        ("lint -A --as nobody", 1, "no RBAC permission", "findings"),
        (
            "lint --as nobody --as-group system:masters --request-timeout 60",
            0,
            "checked: 3,",
            "forbidden",
        ),
        (
            "replay hpa/web --prometheus-header X-Key=secret",
            1,
            "never sent to a discovered Service",
            "secret",
        ),
        (
            "replay hpa/web --prometheus monitoring/absent:9090",
            1,
            "not found",
            "panicked",
        ),
        ("version", 0, "kubectl-mas 0.", "error"),
    ] {
        let (code, output, errors) = as_admin(&env, command).await;
        let printed = output + &errors;
        assert!(
            code == expected_code && printed.contains(has) && !printed.contains(lacks),
            "{command}: {printed}"
        );
    }

    let completer = env.directory.join("kubectl_complete-mas");
    symlink(plugin(), &completer).unwrap();
    let context = env.shell("kubectl config current-context").await;
    let context = context.trim();
    for (words, expected) in [
        (&["re"][..], "replay\n:4\n"),
        (&["lint", "--str"], "--strict\n:4\n"),
        (&["lint", "-o", "y"], "yaml\n:4\n"),
        (&["lint", "-f", ""], ":0\n"),
        (&["lint", "-n", "kube-sy"], "kube-system\n:4\n"),
        (&["--context", ""], &format!("{context}\n:4\n")),
        (&["replay", "-n", &env.namespace, "hpa/"], "hpa/mail\nhpa/web\n:4\n"),
    ] {
        let mut command = without_cluster(&completer);
        let (_, output, _) = output_of(command.env("KUBECONFIG", env.plane.kubeconfig_path()), words, &[]).await;
        assert_eq!(output, expected, "{words:?}");
    }
}

#[tokio::test]
async fn kubeconfig_list_skips_missing_files_and_runs_a_credential_plugin_once() {
    let env = TestEnv::new("kubeconfigs").await;
    let (admin, runs) = (env.plane.kubeconfig_path(), env.directory.join("runs"));
    let config: Value = serde_saphyr::from_str(&fs::read_to_string(admin).unwrap()).unwrap();
    let version = "client.authentication.k8s.io/v1";
    let credential = json!({"apiVersion": version, "kind": "ExecCredential", "status": {"token": config["users"][0]["user"]["token"]}});
    let script = format!("echo run >>{}; echo '{credential}'", runs.display());
    let user = |program: &str| {
        let exec =
            json!({"apiVersion": version, "command": program, "args": ["-c", script], "interactiveMode": "Never"});
        json!({"users": [{"name": config["users"][0]["name"], "user": {"exec": exec}}]})
    };
    let closed = autoscaler_testkit::ports::free_address();
    let cluster =
        |fields: Value| json!({"clusters": [patched(config["clusters"][0].clone(), &json!({"cluster": fields}))]});
    for (first, expected) in [
        (user("sh"), "there is no MetricAutoscaler".to_owned()),
        (user("absent-login"), "the credential plugin absent-login".to_owned()),
        (
            cluster(json!({"server": format!("https://{closed}")})),
            format!("https://{closed} failed: Connection refused"),
        ),
        (
            cluster(json!({"proxy-url": format!("socks5://{closed}")})),
            "SOCKS error".to_owned(),
        ),
    ] {
        let file = env.directory.join("first.json");
        fs::write(&file, first.to_string()).unwrap();
        let mut command = without_cluster(plugin());
        command.env(
            "KUBECONFIG",
            format!(
                "{}:{}.absent:{}",
                file.display(),
                file.display(),
                env.plane.kubeconfig_path().display()
            ),
        );
        assert_contains(
            &output_of(&mut command, &["list", "-n", &env.namespace], &[]).await.2,
            &expected,
        );
    }
    assert_eq!(fs::read_to_string(runs).unwrap(), "run\n");
}

#[tokio::test]
async fn proxy_variable_applies_to_a_remote_prometheus_but_not_to_loopback() {
    let env = TestEnv::new("proxies").await;
    let input = super::autoscaler(&json!([{"prometheus": {"query": "vector(1)"}, "target": {"averageValue": 1}}]));
    // Prometheus can act as the proxy, because it ignores the host in a request.
    let closed = format!("http://{}", autoscaler_testkit::ports::free_address());
    for (proxy, url) in [
        (env.prometheus.url(), "http://prometheus.invalid".to_owned()),
        (closed, env.prometheus.url()),
    ] {
        let mut command = without_cluster(plugin());
        command.env_remove("no_proxy").env("HTTP_PROXY", proxy);
        let arguments = ["lint", "-n", "shop", "-f", "-", "--prometheus", &url];
        let (code, _, errors) = output_of(&mut command, &arguments, input.to_string().as_bytes()).await;
        assert_eq!(code, 0, "{errors}");
    }
}

#[tokio::test]
async fn several_files_and_subdirectories_are_read() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().to_str().unwrap();
    fs::create_dir(directory.path().join("inner")).unwrap();
    for (file, name) in [("a.json", "a"), ("b.YML", "b"), ("inner/c.yaml", "c")] {
        fs::write(directory.path().join(file), hpa(name).to_string()).unwrap();
    }
    for (flags, count, warns) in [
        ("-f ROOT", 2, true),
        ("-R -f ROOT", 3, false),
        ("-f ROOT/a.json ROOT/b.YML ROOT/inner", 3, false),
        ("-R -f ROOT hpa/c", 1, false),
    ] {
        let flags = flags.replace("ROOT", root);
        let run = async |command: &str| {
            mas(
                &[command, "-n", "shop"]
                    .into_iter()
                    .chain(flags.split(' '))
                    .collect::<Vec<_>>(),
                &[],
            )
            .await
        };
        let (_, output, errors) = run("lint").await;
        assert_contains(&output, &format!("checked: {count},"));
        assert_eq!(errors.contains("without -R"), warns, "{errors}");
        let (_, output, _) = run("convert").await;
        assert_eq!(
            [autoscalers(&output).len(), output.matches("namespace: shop").count()],
            [count; 2],
            "{output}"
        );
    }
}

#[tokio::test]
#[ignore = "slow in a debug build: make test-extended"]
async fn export_of_10_000_hpas_is_linted_and_converted() {
    let conditions =
        vec![json!({"type": "AbleToScale", "status": "True", "reason": "ReadyForNewScale", "message": "a message"}); 3];
    let items = (0..10_000).map(|number| {
        patched(
            hpa(&format!("app{number}")),
            &json!({"status": {"conditions": conditions}}),
        )
    });
    let export = serde_saphyr::to_string(&json!({"kind": "List", "items": items.collect::<Vec<_>>()})).unwrap();
    let (_, output, errors) = mas(&["lint", "-f", "-"], export.as_bytes()).await;
    assert_eq!(output, "autoscalers checked: 10000, findings: 0\n", "{errors}");
    let (_, output, errors) = mas(&["convert", "-f", "-"], export.as_bytes()).await;
    assert_eq!(
        (output.matches("kind: MetricAutoscaler").count(), errors.lines().count()),
        (10_000, 1)
    );
}

#[tokio::test]
async fn single_word_selects_a_kind_unless_an_autoscaler_has_that_name() {
    for (name, count) in [("mail", 2), ("hpa", 1)] {
        let input = json!({"kind": "List", "items": [hpa("web"), hpa(name)]}).to_string();
        let (_, output, _) = mas(&["lint", "hpa", "-n", "shop", "-f", "-"], input.as_bytes()).await;
        assert_contains(&output, &format!("checked: {count},"));
        let (_, output, errors) = mas(&["convert", "hpa", "-o", "yaml", "-f", "-"], input.as_bytes()).await;
        assert_eq!(autoscalers(&output).len(), count, "{errors}");
    }
}
