//! What is remembered between operations: aborts in a row, and the size that operations are on the way to. Pure.

use autoscaler_api::MembershipStatus;
use autoscaler_api::conditions::clip;
use autoscaler_api::limits::MAX_FORGOTTEN;
use autoscaler_api::status::MAX_DOING;
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{Aborts, Ended, Operation, Retry, Work};
use autoscaler_core::{Replicas, Seconds};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

/// See the module.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct PastOperations {
    /// Shrinks in a row that were taken back.
    pub aborts: Aborts,
    /// The generation of the spec at the last of them.
    pub aborted_generation: Option<i64>,
    /// The size that operations are on the way to.
    pub goal: Option<Replicas>,
    /// The id of the last operation.
    pub last_id: Option<String>,
    /// How it ended.
    pub last_result: Option<String>,
    /// Names in the annotation that have had their effect: each counts once (M10).
    pub forgotten: Vec<String>,
    /// Ordinals of members that have to be forgotten once more: others were down.
    pub unrepaired: Vec<u32>,
    /// How many members last agreed, without one that is being removed: whoever is missing of these was not drained.
    pub agreed: Option<Replicas>,
}

impl PastOperations {
    /// As it is stored.
    pub(crate) fn of(status: Option<&MembershipStatus>) -> Self {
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
        }
    }

    /// For the status; none if there is nothing to remember.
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
        })
    }

    /// A name that is taken off the annotation counts again when it is put there anew.
    pub(crate) fn let_forget(&mut self, requested: &[String]) {
        self.forgotten.retain(|name| requested.contains(name));
    }

    /// The names in the annotation that still count.
    pub(crate) fn to_forget(&self, requested: &[String]) -> Vec<String> {
        let counts = |name: &&String| !self.forgotten.contains(name);
        requested.iter().filter(counts).cloned().collect()
    }

    /// An edit of the spec, or the annotation with the id of the last operation, lets the next shrink begin (M6, M14a).
    pub(crate) fn let_retry(&mut self, generation: i64, retry: Option<&str>) {
        let is_edited = self.aborted_generation.is_some_and(|aborted| aborted != generation);
        let is_asked = retry.is_some() && retry == self.last_id.as_deref();
        if self.aborts != Aborts::default() && (is_edited || is_asked) {
            self.aborts = Aborts::default();
            self.aborted_generation = None;
        }
    }

    /// When the next shrink may begin: after the pause, and after the cooldown that each abort starts (M6).
    pub(crate) fn retry(&self, cooldown: Seconds, now: Timestamp) -> Retry {
        let rests = self
            .aborts
            .last
            .and_then(|last| last.saturating_add(cooldown.duration()).ok());
        match (self.aborts.retry(now), rests) {
            (Retry::Held, _) => Retry::Held,
            (Retry::After(at), rests) => Retry::After(rests.map_or(at, |rests| rests.max(at))),
            (Retry::Now, Some(rests)) if now < rests => Retry::After(rests),
            (Retry::Now, _) => Retry::Now,
        }
    }

    /// An operation begins.
    pub(crate) fn begins(&mut self, operation: &Operation) {
        self.goal = Some(operation.goal);
        if !matches!(operation.work, Work::Join(_)) {
            self.agreed = self.agreed.map(|agreed| agreed.min(operation.to));
        }
    }

    /// An operation has ended.
    pub(crate) fn ends(&mut self, operation: &Operation, ended: Ended, generation: i64, now: Timestamp) {
        self.last_id = Some(operation.id.clone());
        let result = format!("{}: {}", whole_seconds(now), explain::ended(operation, ended));
        self.last_result = Some(clip(result, MAX_DOING));
        if operation.work == Work::Forget {
            self.has_forgotten(operation, ended);
        }
        let aborts = self.aborts.after(operation, ended, now);
        if aborts != self.aborts {
            self.aborted_generation = (aborts.count > 0).then_some(generation);
        }
        self.aborts = aborts;
        let goes_on = ended == Ended::Done && operation.to != operation.goal && operation.work != Work::Forget;
        if !goes_on {
            self.goal = None;
        }
    }

    fn has_forgotten(&mut self, operation: &Operation, ended: Ended) {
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

/// Numbers of the API are signed.
fn converted<From: Copy, To: TryFrom<From>>(numbers: &[From]) -> Vec<To> {
    let converted = numbers.iter().map(|number| To::try_from(*number));
    converted.filter_map(Result::ok).collect()
}
