//! Tracks a scale write whose outcome is unknown. If the write later turns out to be applied, it counts as the
//! operator's own change, not as another writer's change or reversal (R14, R22).

use autoscaler_core::{Change, ChangeCause, Replicas};
use jiff::{SignedDuration, Timestamp};

use crate::api_server::snapshot::Snapshot;

/// How long the API server may still apply a write: its default `--request-timeout` of 60 s, plus a margin for clock
/// skew.
const MAX_IN_FLIGHT: SignedDuration = SignedDuration::from_secs(90);

/// A scale write that got no response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ScaleAttempt {
    /// The UID of the target.
    pub target_uid: String,
    /// The tool whose ownership of `spec.replicas` the write ends (R22).
    pub taken_from: Option<String>,
    /// The replica count that the decision was based on.
    pub from: Replicas,
    /// The replica count that the write requested.
    pub to: Replicas,
    /// The time of the write.
    pub at: Timestamp,
    /// The explanation for the Kubernetes event.
    pub why: String,
    /// The entry for the list of decisions in the status.
    pub line: String,
    /// The cause for the change log in the status.
    pub cause: String,
}

impl ScaleAttempt {
    /// Returns the change if the target's replica count went from `from` to `to`. The change is dated `now`, because
    /// its real time is unknown.
    ///
    /// The write's age is not checked here. The caller forgets an expired write once it has seen the replica count
    /// unchanged.
    pub(crate) fn applied_change(
        &self,
        uid: &str,
        known: Option<Replicas>,
        now: Timestamp,
        found: Replicas,
    ) -> Option<Change> {
        let Self { from, to, .. } = *self;
        let is_ours = self.target_uid == uid && known == Some(from) && found == to;
        is_ours.then_some(Change {
            from,
            to,
            at: now,
            cause: ChangeCause::Ours,
        })
    }

    /// Returns whether the attempt is too old for the API server to still apply it.
    pub(crate) fn is_over(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) > MAX_IN_FLIGHT
    }
}

/// Logs a successful scale write.
pub(crate) fn log_scaled(Snapshot { namespace, name, .. }: &Snapshot, from: Replicas, to: Replicas, why: &str) {
    tracing::info!(%namespace, %name, from = from.get(), to = to.get(), %why, "scaled");
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_800 + seconds).unwrap()
    }

    #[rstest]
    #[case::applied("t-1", 2, 5, 1, true)]
    #[case::at_the_next_evaluation_of_a_long_interval("t-1", 2, 5, 300, true)]
    #[case::another_count("t-1", 2, 6, 1, false)]
    #[case::not_carried_out("t-1", 2, 2, 1, false)]
    #[case::from_another_count("t-1", 3, 5, 1, false)]
    #[case::recreated_target("t-2", 2, 5, 1, false)]
    fn scale_write_is_confirmed_only_if_the_same_target_shows_exactly_its_change(
        #[case] uid: &str,
        #[case] known: u32,
        #[case] found: u32,
        #[case] seconds: i64,
        #[case] ours: bool,
    ) {
        let [from, to, known, found] = [2, 5, known, found].map(Replicas::new);
        let attempt = ScaleAttempt {
            target_uid: "t-1".to_owned(),
            taken_from: None,
            from,
            to,
            at: at(0),
            why: String::new(),
            line: String::new(),
            cause: String::new(),
        };
        let change = Change {
            from,
            to,
            at: at(seconds),
            cause: ChangeCause::Ours,
        };
        let applied_change = attempt.applied_change(uid, Some(known), at(seconds), found);
        assert_eq!(applied_change, ours.then_some(change));
    }
}
