//! Builds the report of a membership check from what its steps have returned.

use autoscaler_api::conditions::{ConditionStatus, ConditionType, Verdict, reason};
use autoscaler_api::gates::BuiltInGate;
use autoscaler_core::membership::{Ended, Join, Wait, Work};

use super::live_target::ApiError;
use super::member_check::{CheckError, MemberCheck};
use super::progress::{Activity, NotReady, Outcome, Progress, Stage};
use super::{conditions, move_clients};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Requests;
use crate::membership::profiles::ProfileError;
use crate::membership::state::{MembershipReport, MembershipState};

/// Returns the condition `MembershipHealthy` after a check.
pub(super) fn health(check: &MemberCheck, progress: &Progress) -> Verdict {
    let serving_alone = || {
        Some(Verdict::new(
            reason::MEMBERS_DISAGREE,
            conditions::serving_alone(check)?,
        ))
    };
    let verdict = match (&progress.stage, &progress.outcome) {
        (_, Some(Outcome::NotStarted(NotReady::Finalizer(ApiError::Forbidden(permission))))) => {
            Verdict::new(reason::FORBIDDEN, permission.to_string())
        }
        (Stage::Idle { is_pod_added: true }, _) if let Some(verdict) = serving_alone() => verdict,
        (Stage::Idle { .. }, _) => conditions::healthy(check, None),
        (Stage::Stepped(..), _) if let Some(permission) = &check.missing_permission => {
            Verdict::new(reason::FORBIDDEN, permission.to_string())
        }
        (Stage::Stepped(operation, wait), _) if operation.work == Work::Join(Join::Patched) => match serving_alone() {
            Some(verdict) => verdict,
            None if *wait == Some(Wait::JoinStalled) => conditions::healthy(check, Some(operation)),
            None => conditions::while_joining(conditions::healthy(check, Some(operation)), operation),
        },
        (Stage::Stepped(operation, _) | Stage::Postponed(operation), _) => conditions::healthy(check, Some(operation)),
    };
    let Some(rejection) = &check.rejection else {
        return verdict;
    };
    if reason::status_of(ConditionType::MembershipHealthy, verdict.reason) != Some(ConditionStatus::False) {
        Verdict::new(reason::MEMBER_SILENT, rejection)
    } else if verdict.reason == reason::MEMBER_SILENT && check.trouble.contains(rejection) {
        // The message about silent members already lists the check's trouble.
        verdict
    } else {
        Verdict::new(verdict.reason, format!("{}; {rejection}", verdict.message))
    }
}

/// Returns the report of a completed check.
pub(super) fn of_check(
    membership: &MembershipState,
    requests: &Requests,
    check: &MemberCheck,
    mut progress: Progress,
    healthy: Verdict,
) -> MembershipReport {
    if let Some(Outcome::NotStarted(_)) = progress.outcome {
        // Report the operation's unchanged state, not the step that was discarded. The user may still be able to abort.
        progress.event = None;
        if let Some(current) = membership.current.get() {
            progress.activity = conditions::activity(current, None, requests);
        }
    }
    let mut report = build(healthy, progress.activity, progress.event, progress.outcome);
    report.events.extend(progress.after_move);

    let holds = [BuiltInGate::ReadinessProbe, BuiltInGate::VolumeClaims].map(|gate| check.hold(gate));
    let holds = holds.into_iter().flatten().map(|hold| hold.message.clone());
    let advice = [check.advice_to_restore.clone(), advice_to_retain(check)];
    for note in advice.into_iter().flatten().chain(holds) {
        report.healthy.message = format!("{}; {note}", report.healthy.message);
    }
    let probe = check.hold(BuiltInGate::LivenessProbe).map(|hold| hold.message.clone());
    let last = membership.report.as_ref();
    for warning in probe.into_iter().chain(check.leaving_hook()) {
        report.healthy.message = format!("{}; {warning}", report.healthy.message);
        if !last.is_some_and(|last| last.pod_warnings.contains(&warning)) {
            let event = EventNote::operation(reason::UNSAFE_LIVENESS_PROBE, true, warning.clone());
            report.events.insert(0, event);
        }
        report.pod_warnings.push(warning);
    }
    report
}

/// Returns advice if Kubernetes deletes the PVCs of every removed pod, whether or not its member has left.
fn advice_to_retain(check: &MemberCheck) -> Option<String> {
    let live = &check.live;
    (!live.claim_templates.is_empty() && !live.workload.keeps_claims).then(|| {
        format!(
            "a scale-down without a drain would delete the members' data: set \
             persistentVolumeClaimRetentionPolicy.whenScaled: Retain on StatefulSet {}",
            live.cluster.target
        )
    })
}

/// Returns the report of a check that could not run. An operation in progress stays unchanged.
pub(super) fn of_failure(membership: &MembershipState, requests: &Requests, error: &CheckError) -> MembershipReport {
    let reason = match error {
        CheckError::Profile(ProfileError::NotFound { .. }) => reason::PROFILE_NOT_FOUND,
        CheckError::Profile(ProfileError::NotAccepted { .. }) => reason::PROFILE_NOT_ACCEPTED,
        CheckError::Credential(_) => reason::CREDENTIAL_MISSING,
        CheckError::LiveTarget(ApiError::Forbidden(_)) => reason::FORBIDDEN,
        CheckError::Profile(ProfileError::Unknown(_))
        | CheckError::LiveTarget(ApiError::Call(_))
        | CheckError::NoTarget(_)
        | CheckError::NoReference
        | CheckError::Stopped => reason::NOT_PROBED,
    };
    let mut activity = Activity::idle(Verdict::new(reason::NOT_PROBED, error.to_string()));
    if let Some(operation) = membership.current.get() {
        let profile = membership.execution.profile.as_ref();
        let shown = profile.map(|profile| move_clients::as_shown(operation, &profile.compiled));
        activity = conditions::activity(shown.as_ref().unwrap_or(operation), None, requests).and(error);
        if membership.execution.is_stalled
            && let Some(last) = &membership.report
        {
            // The check shows no progress, so the stall and its alert go on.
            activity.stable.reason = last.stable.reason;
        }
    }
    build(Verdict::new(reason, error.to_string()), activity, None, None)
}

/// Returns the report if the members were not queried. The operation may have ended all the same.
pub(super) fn without_check(why: &str, outcome: Option<Outcome>) -> MembershipReport {
    let verdict = Verdict::new(reason::NOT_PROBED, why);
    build(verdict.clone(), Activity::idle(verdict), None, outcome)
}

/// Returns the report for a stored operation that this version cannot parse.
pub(super) fn of_unreadable(why: &str) -> MembershipReport {
    let message =
        format!("{why}: another version of the operator wrote the operation, so this version leaves it unchanged");
    let activity = Activity::idle(Verdict::new(reason::OPERATION_UNREADABLE, &message));
    build(Verdict::new(reason::NOT_PROBED, message), activity, None, None)
}

fn build(healthy: Verdict, activity: Activity, event: Option<EventNote>, outcome: Option<Outcome>) -> MembershipReport {
    let mut events = Vec::from_iter(event);
    let (mut scaled, mut refused) = (None, None);
    let Activity { stable, doing } = match outcome {
        None | Some(Outcome::Sent | Outcome::DeletionRefused) => activity,
        Some(Outcome::NotStarted(why)) => activity.and(why),
        Some(Outcome::Scaled(write)) => {
            events.push(EventNote::rescaled(write.from, write.to, &write.why));
            scaled = Some(Box::new(write));
            activity
        }
        Some(Outcome::Deleted(claims)) => {
            let note = format!(
                "deleted the PersistentVolumeClaims of the member that has left: {}",
                claims.join(", ")
            );
            events.push(EventNote::operation(reason::OPERATION_ADVANCED, false, note));
            activity
        }
        Some(Outcome::Refused { why, is_repeated }) => {
            refused = is_repeated.then(|| why.clone());
            activity.and(why)
        }
        Some(Outcome::TooLate) => activity.and(
            "replicas were not changed: the last membership check is too old, because a member or the API server \
             responds slowly",
        ),
        Some(Outcome::Ended(ended, sentence)) => {
            let (reason, is_warning) = match ended {
                Ended::Done => (reason::OPERATION_DONE, false),
                Ended::Aborted(_) => (reason::OPERATION_ABORTED, true),
                Ended::Withdrawn | Ended::Overtaken => (reason::OPERATION_DONE, true),
            };
            events.push(EventNote::operation(reason, is_warning, sentence.clone()));
            Activity::idle(Verdict::new(reason::STABLE, sentence))
        }
        Some(Outcome::EndNotStored) => {
            activity.and("the end of the operation could not be saved in the status; retrying")
        }
    };
    MembershipReport {
        healthy,
        stable,
        doing,
        events,
        scaled,
        pod_warnings: Vec::new(),
        refused,
    }
}
