//! Pins the wording of the membership conditions. The other tests assert reasons.

use super::cluster::TestCluster;

/// Scales from 3 members to `desired`, and returns each distinct membership condition on the way.
async fn conditions(desired: u32, prepare: impl FnOnce(&TestCluster)) -> String {
    let (mut cluster, mut lines) = (TestCluster::new(3), Vec::new());
    cluster.turn(3).await;
    prepare(&cluster);
    for _ in 0..60 {
        cluster.turn(desired).await;
        let object = cluster.object();
        for condition in object["status"]["conditions"].as_array().into_iter().flatten() {
            let [kind, reason, message] = ["type", "reason", "message"].map(|field| condition[field].as_str().unwrap());
            let line = format!("{kind} {reason}: {message}");
            if kind.starts_with("Membership") && !lines.contains(&line) {
                lines.push(line);
            }
        }
    }
    lines.join("\n")
}

#[tokio::test(start_paused = true)]
async fn conditions_describe_each_phase_of_a_leave_a_join_and_a_removal_without_a_drain() {
    let runs = [
        conditions(2, |_| ()).await,
        conditions(4, |cluster| cluster.prevent_join(3)).await,
        conditions(2, |cluster| cluster.scale_by_hand(2)).await,
    ];
    insta::assert_snapshot!(runs.join("\n\n"));
}
