//! Detects whether a StatefulSet is in a rolling update.

use serde_json::Value;

/// Returns whether the StatefulSet controller is still replacing outdated pods.
pub(crate) fn rolls(set: &Value) -> bool {
    let (strategy, status) = (&set["spec"]["updateStrategy"], &set["status"]);
    let revisions = Revisions {
        differ: status["currentRevision"] != status["updateRevision"],
        on_delete: strategy["type"] == "OnDelete",
        partition: strategy["rollingUpdate"]["partition"].as_i64().unwrap_or(0),
        desired: set["spec"]["replicas"].as_i64().unwrap_or(1),
        present: status["replicas"].as_i64().unwrap_or(0),
        updated: status["updatedReplicas"].as_i64().unwrap_or(0),
    };
    revisions.is_rolling()
}

/// The fields of a `StatefulSet` that determine whether it is in a rolling update.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Revisions {
    /// Whether `currentRevision` and `updateRevision` differ. This alone does not mean that a rollout is running: they
    /// still differ after a rollout has reached its `partition`, and with the `OnDelete` strategy
    /// (kubernetes/kubernetes issue 73492).
    differ: bool,
    /// Whether the update strategy is `OnDelete`, with which the controller does not replace pods itself.
    on_delete: bool,
    /// The ordinal below which pods keep the old revision.
    partition: i64,
    /// `spec.replicas`.
    desired: i64,
    /// `status.replicas`.
    present: i64,
    /// `status.updatedReplicas`.
    updated: i64,
}

impl Revisions {
    /// Returns whether the controller still has outdated pods to replace, beyond those that the `partition` field keeps
    /// on the old revision. Missing pods do not count as outdated.
    fn is_rolling(self) -> bool {
        let kept_outdated = self.partition.min(self.desired);
        self.differ && !self.on_delete && self.present - self.updated > kept_outdated
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    const CANARY: Revisions = Revisions {
        differ: true,
        on_delete: false,
        partition: 4,
        desired: 5,
        present: 5,
        updated: 1,
    };

    #[rstest]
    #[case::partition_reached(CANARY, false)]
    #[case::partition_not_reached(Revisions { updated: 0, ..CANARY }, true)]
    #[case::no_partition(Revisions { partition: 0, ..CANARY }, true)]
    #[case::all_are_updated(Revisions { partition: 0, updated: 5, ..CANARY }, false)]
    #[case::partition_beyond_the_last_pod(Revisions { partition: 9, updated: 0, ..CANARY }, false)]
    #[case::missing_pods(Revisions { present: 4, updated: 0, ..CANARY }, false)]
    #[case::on_delete_strategy(Revisions { on_delete: true, partition: 0, ..CANARY }, false)]
    #[case::one_revision(Revisions { differ: false, updated: 0, partition: 0, ..CANARY }, false)]
    fn r18_stateful_set_is_in_a_rollout_while_pods_above_its_partition_are_outdated(
        #[case] revisions: Revisions,
        #[case] rolls: bool,
    ) {
        assert_eq!(revisions.is_rolling(), rolls);
    }
}
