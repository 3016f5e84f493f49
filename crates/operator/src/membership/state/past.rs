//! The state that is kept between operations, in `status.membership`.

use autoscaler_api::MembershipStatus;
use autoscaler_api::conditions::clip;
use autoscaler_api::limits::MAX_FORGOTTEN;
use autoscaler_api::status::MAX_DOING;
use autoscaler_core::Replicas;
use autoscaler_core::explain::whole_seconds;
use autoscaler_core::membership::{Aborts, Ended, Operation, Work};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

/// The results of past operations, and the replica count that the next operation continues toward.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct PastOperations {
    /// The consecutive aborted scale-downs.
    pub aborts: Aborts,
    /// The generation of the spec at the last abort.
    pub aborted_generation: Option<i64>,
    /// The replica count that a series of operations is moving toward.
    pub goal: Option<Replicas>,
    /// The ID of the last operation.
    pub last_id: Option<String>,
    /// The message that describes how the last operation ended.
    pub last_result: Option<String>,
    /// The names in the `forget` annotation that were already acted on. Each name triggers only one operation (M10).
    pub forgotten: Vec<String>,
    /// The ordinals of members for which the forget request must be repeated, because other members were down when it
    /// was sent.
    pub unrepaired: Vec<u32>,
    /// The member count when all member lists last agreed, not counting a member that the operator is removing. If one
    /// of these members has no pod, it was removed without a drain.
    pub agreed: Option<Replicas>,
    /// The ordinal of the operator's last withdrawn join, whose PVCs hold no earlier member's data (M16).
    pub withdrawn: Option<u32>,
}

impl PastOperations {
    /// Restores the state from `status.membership`.
    pub(crate) fn from_status(status: Option<&MembershipStatus>) -> Self {
        let Some(status) = status else {
            return Self::default();
        };
        Self {
            aborts: Aborts {
                count: status.aborts.and_then(|count| u32::try_from(count).ok()).unwrap_or(0),
                last: status.aborted_at.as_ref().map(|at| at.0),
            },
            aborted_generation: status.aborted_generation,
            goal: status.goal.map(Replicas::from),
            last_id: status.last_id.clone(),
            last_result: status.last_result.clone(),
            forgotten: status.forgotten.clone(),
            unrepaired: converted(&status.unrepaired),
            agreed: status.agreed.map(Replicas::from),
            withdrawn: status.withdrawn.and_then(|ordinal| ordinal.try_into().ok()),
        }
    }

    /// Returns the value of `status.membership`, or `None` if there is nothing to store.
    pub(crate) fn status(&self) -> Option<MembershipStatus> {
        if *self == Self::default() {
            return None;
        }
        let count = i32::try_from(self.aborts.count).unwrap_or(i32::MAX);
        Some(MembershipStatus {
            aborted_at: self.aborts.last.map(|at| Time(whole_seconds(at))),
            aborted_generation: self.aborted_generation,
            aborts: (count > 0).then_some(count),
            goal: self.goal.map(Replicas::as_i32),
            last_id: self.last_id.clone(),
            last_result: self.last_result.clone(),
            forgotten: self.forgotten.clone(),
            unrepaired: converted(&self.unrepaired),
            agreed: self.agreed.map(Replicas::as_i32),
            withdrawn: self.withdrawn.and_then(|ordinal| ordinal.try_into().ok()),
        })
    }

    /// Drops the names that the user has removed from the `forget` annotation, so that adding a name back triggers a
    /// new operation.
    pub(crate) fn prune_forgotten(&mut self, requested: &[String]) {
        self.forgotten.retain(|name| requested.contains(name));
    }

    /// Returns the names in the `forget` annotation that have not been acted on yet.
    pub(crate) fn to_forget(&self, requested: &[String]) -> Vec<String> {
        let counts = |name: &&String| !self.forgotten.contains(name);
        requested.iter().filter(counts).cloned().collect()
    }

    /// Resets the abort count if the spec was edited, or the `retry` annotation names the last operation (M6, M14a).
    pub(crate) fn apply_retry(&mut self, generation: i64, retry: Option<&str>) {
        let is_edited = self.aborted_generation.is_some_and(|aborted| aborted != generation);
        let is_requested = retry.is_some() && retry == self.last_id.as_deref();
        if self.aborts != Aborts::default() && (is_edited || is_requested) {
            self.aborts = Aborts::default();
            self.aborted_generation = None;
        }
    }

    /// Records the goal of a new operation. If the operation removes a member, lowers the member count `agreed`
    /// accordingly.
    pub(crate) fn record_begin(&mut self, operation: &Operation) {
        self.goal = Some(operation.goal);
        if !matches!(operation.work, Work::Join(_)) {
            self.agreed = self.agreed.map(|agreed| agreed.min(operation.to));
        }
    }

    /// Records the result of an operation, which `message` describes. Keeps the goal (the final replica count) only if
    /// another operation must follow.
    pub(crate) fn record_end(
        &mut self,
        operation: &Operation,
        ended: Ended,
        message: &str,
        generation: i64,
        now: Timestamp,
    ) {
        self.last_id = Some(operation.id.clone());
        if operation.work == Work::Forget {
            self.record_forget(operation, ended);
        }
        // A pod that another writer has added may have started on an old PVC. Its withdrawal began as a leave.
        if ended == Ended::Withdrawn && operation.goal >= operation.to {
            self.withdrawn = Some(operation.member.ordinal);
        }
        let aborts = self.aborts.after(operation, ended, now);
        let mut result = format!("{}: {message}", whole_seconds(now));
        if aborts != self.aborts {
            self.aborted_generation = (aborts.count > 0).then_some(generation);
        } else if let Some(abort) = self.status().as_ref().and_then(MembershipStatus::last_abort) {
            // Returning load often starts a join just after an abort, whose cause must stay readable.
            result = format!("{result}; before that, {abort}");
        }
        self.last_result = Some(clip(result, MAX_DOING));
        self.aborts = aborts;
        let goes_on = ended == Ended::Done && operation.to != operation.goal && operation.work != Work::Forget;
        if !goes_on {
            self.goal = None;
        }
    }

    fn record_forget(&mut self, operation: &Operation, ended: Ended) {
        let member = &operation.member;
        self.unrepaired.retain(|ordinal| *ordinal != member.ordinal);
        if ended != Ended::Done {
            return;
        }
        if !operation.is_taken_over() && self.unrepaired.len() < MAX_FORGOTTEN {
            self.unrepaired.push(member.ordinal);
        }
        if !self.forgotten.contains(&member.name) {
            self.forgotten.truncate(MAX_FORGOTTEN - 1);
            self.forgotten.insert(0, member.name.clone());
        }
    }
}

/// Converts between the API's signed integers and unsigned ones, and drops numbers that are out of range.
fn converted<From: Copy, To: TryFrom<From>>(numbers: &[From]) -> Vec<To> {
    let converted = numbers.iter().map(|number| To::try_from(*number));
    converted.filter_map(Result::ok).collect()
}
