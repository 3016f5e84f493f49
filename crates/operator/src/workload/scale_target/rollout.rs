//! Answers: does a StatefulSet roll?

use serde_json::Value;

/// See [`Revisions::roll`].
pub(crate) fn rolls(set: &Value) -> bool {
    let (strategy, status) = (&set["spec"]["updateStrategy"], &set["status"]);
    let revisions = Revisions {
        differ: status["currentRevision"] != status["updateRevision"],
        on_delete: strategy["type"] == "OnDelete",
        partition: strategy["rollingUpdate"]["partition"].as_i64().unwrap_or(0),
        wanted: set["spec"]["replicas"].as_i64().unwrap_or(1),
        present: status["replicas"].as_i64().unwrap_or(0),
        updated: status["updatedReplicas"].as_i64().unwrap_or(0),
    };
    revisions.roll()
}

/// What of a `StatefulSet` decides it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Revisions {
    /// Its two revisions differ. They go on to differ when a `partition` has been reached, and with `OnDelete`
    /// (kubernetes/kubernetes issue 73492).
    differ: bool,
    /// Pods are replaced when somebody deletes them, and not by the controller.
    on_delete: bool,
    /// Pods below this ordinal keep the old revision.
    partition: i64,
    /// `spec.replicas`.
    wanted: i64,
    /// `status.replicas`.
    present: i64,
    /// `status.updatedReplicas`.
    updated: i64,
}

impl Revisions {
    /// Whether the controller still replaces pods: more are outdated than are meant to be. Missing pods are not outdated.
    fn roll(self) -> bool {
        let meant = self.partition.min(self.wanted);
        self.differ && !self.on_delete && self.present - self.updated > meant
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
        wanted: 5,
        present: 5,
        updated: 1,
    };

    #[rstest]
    #[case::a_partition_that_has_been_reached(CANARY, false)]
    #[case::one_that_has_not(Revisions { updated: 0, ..CANARY }, true)]
    #[case::none(Revisions { partition: 0, ..CANARY }, true)]
    #[case::all_are_updated(Revisions { partition: 0, updated: 5, ..CANARY }, false)]
    #[case::one_beyond_the_last_pod(Revisions { partition: 9, updated: 0, ..CANARY }, false)]
    #[case::pods_that_are_missing(Revisions { present: 4, updated: 0, ..CANARY }, false)]
    #[case::whoever_deletes_them_decides(Revisions { on_delete: true, partition: 0, ..CANARY }, false)]
    #[case::one_revision(Revisions { differ: false, updated: 0, partition: 0, ..CANARY }, false)]
    fn r18_a_stateful_set_rolls_while_more_pods_are_outdated_than_are_meant_to_be(
        #[case] revisions: Revisions,
        #[case] rolls: bool,
    ) {
        assert_eq!(revisions.roll(), rolls);
    }
}
