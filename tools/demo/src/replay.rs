//! Replays the demo's first part with `kubectl mas replay`, from the data that Prometheus recorded.

use anyhow::{Result, ensure};
use autoscaler_testkit::environment::clean_command;
use k8s_openapi::jiff::Timestamp;

use crate::cluster::Cluster;
use crate::screen::{Tone, print_line};

/// The plugin flags that match the demo's timing: a pod becomes Ready within a second.
const PACE: [&str; 2] = ["--ready-after", "1s"];

/// Replays both autoscalers with a changed setting.
pub(crate) async fn show(cluster: &Cluster, since: Timestamp) -> Result<()> {
    // Wait until the last change has been evaluated and scraped.
    let settled = format!(
        "min(timestamp(metric_autoscaler_current_replicas)) - {}",
        Timestamp::now().as_second()
    );
    cluster.prometheus.wait_for(&settled, |seconds| seconds >= 3.0).await;
    let (url, since) = (cluster.prometheus.url(), since.strftime("%FT%TZ").to_string());
    print_line(
        Tone::Title,
        "\nReplaying the last minute from Prometheus, to compare the current settings with an alternative",
    );
    for (name, setting) in [
        ("metrics-app", "spec.maxReplicas=4"),
        ("vernemq", "spec.metrics[0].target.averageValue=7"),
    ] {
        let mut words = vec![
            "replay",
            name,
            "--prometheus",
            &url,
            "--since",
            &since,
            "--set",
            setting,
        ];
        words.extend(PACE);
        print_line(
            Tone::Load,
            &format!(
                "$ kubectl mas {}",
                words.join(" ").replace(setting, &format!("'{setting}'"))
            ),
        );
        let program = std::env::current_exe()?.with_file_name("kubectl-mas");
        let mut plugin = clean_command(program, cluster.plane.directory());
        plugin.args(words).env("KUBECONFIG", cluster.plane.kubeconfig_path());
        let output = plugin.kill_on_drop(true).output().await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let stdout_text = String::from_utf8_lossy(&output.stdout);
        let first: Vec<_> = stdout_text.split("\n\n").take(2).collect();
        print_line(Tone::Plain, &format!("{}\n", first.join("\n")));
    }
    Ok(())
}
