//! The table of all condition reasons, each with its conditions, its meaning and the action to take.
//!
//! The constants, the status of each condition, and `docs/reference/reasons.md` are all derived from this table.

use super::ConditionStatus::{self, False, True, Unknown};
use super::ConditionType::{
    self, AbleToRebalance, AbleToScale, AbleToSelectPods, ForecastAvailable, MembershipHealthy, MembershipStable,
    Ready, ReplicaCapAvailable, ReplicasKept, ScalingActive, ScalingLimited, SchedulesValid,
};

/// One row of the table of reasons.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    /// The value of the condition's `reason` field.
    pub reason: &'static str,
    /// The condition types and statuses that can have this reason.
    pub stands_in: &'static [(ConditionType, ConditionStatus)],
    /// The description of the reason, line by line.
    pub meaning: &'static [&'static str],
    /// The action that the user should take. Empty if none is needed.
    pub action: &'static str,
}

/// The event reason for a change of the replica count. The HPA uses the same reason.
pub const SUCCESSFUL_RESCALE: &str = "SuccessfulRescale";
/// The event reason for the start of a membership operation.
pub const OPERATION_BEGUN: &str = "OperationBegun";
/// The event reason for an operation that has reached its next phase.
pub const OPERATION_ADVANCED: &str = "OperationAdvanced";
/// The event reason for an operation that is being aborted.
pub const OPERATION_ABORTING: &str = "OperationAborting";
/// The event reason for an operation that has completed.
pub const OPERATION_DONE: &str = "OperationDone";
/// The event reason for an operation that was aborted.
pub const OPERATION_ABORTED: &str = "OperationAborted";
/// The event reason for an operation that did not finish in time after its autoscaler was deleted.
pub const OPERATION_ABANDONED: &str = "OperationAbandoned";
/// The event reason for a liveness probe that fails while a member leaves, or a preStop hook that makes it leave.
pub const UNSAFE_LIVENESS_PROBE: &str = "UnsafeLivenessProbe";
/// The event reason for a scale to zero that is based on a query that has never had series.
pub const METRIC_NEVER_SEEN: &str = "MetricNeverSeen";
/// The event reason for a query that probably gives a wrong replica count.
pub const SUSPICIOUS_QUERY: &str = "SuspiciousQuery";
/// The event reason for a scale-down that may remove busy pods, because the longest wait is over.
pub const BUSY_PODS_REMOVED: &str = "BusyPodsRemoved";

/// The event reason for a replica count that a deployment tool has overwritten.
pub const REPLICAS_RESET: &str = "ReplicasReset";
/// The event reason for a change that has ended a deployment tool's ownership of the replica count.
pub const REPLICAS_TAKEN_OVER: &str = "ReplicasTakenOver";
/// The event reason for an annotation that the operator cannot parse.
pub const INVALID_ANNOTATION: &str = "InvalidAnnotation";

/// The reason of each event, and a description of when the operator emits the event.
pub const EVENTS: &[(&str, &str)] = &[
    (
        SUCCESSFUL_RESCALE,
        "The operator has scaled the target. The message gives the old and the new replica count, and the cause.",
    ),
    (
        "the reason of Ready",
        "The status or the reason of Ready has changed, except to NoUsableMetric. The event is Normal if the status is True, otherwise Warning.",
    ),
    (
        "the reason of ScalingActive",
        "No metric is usable. Always a Warning. With readyPolicy: RequireMetrics, it is the event of Ready.",
    ),
    (FAILED_UPDATE_SCALE, "The operator could not write the replicas."),
    (
        OPERATION_BEGUN,
        "An operation has begun: a member is leaving, joining or being forgotten.",
    ),
    (
        OPERATION_ADVANCED,
        "The operation has reached its next phase. The message names the phase and the next step.",
    ),
    (
        OPERATION_ABORTING,
        "The operation is being aborted. The message says why.",
    ),
    (
        OPERATION_DONE,
        "The operation has ended. Normal: as planned. Warning: a new member was withdrawn, or something else changed the cluster meanwhile.",
    ),
    (
        OPERATION_ABORTED,
        "The operation was aborted. The message says why, and whether the member has restarted meanwhile.",
    ),
    (
        OPERATION_ABANDONED,
        "The autoscaler was deleted, and the operation did not end in time. The event is on the target, and says what may need cleaning up.",
    ),
    (
        UNSAFE_LIVENESS_PROBE,
        "The members' liveness probe would restart a leaving member, or their preStop hook removes a member from the cluster at each restart. Change the pod template as the message says.",
    ),
    (
        "the reason of MembershipHealthy",
        "The status or the reason of MembershipHealthy has changed. The event is Normal if the status is True, otherwise Warning.",
    ),
    (
        "the reason of MembershipStable",
        "An operation is blocked by a problem that you may have to fix. Always a Warning.",
    ),
    (
        "the reason of SchedulesValid, ForecastAvailable, AbleToSelectPods, ReplicaCapAvailable or AbleToRebalance",
        "The status or the reason of that condition has changed. The event is Normal if the status is True, and Warning if it is False.",
    ),
    (
        SCALE_DOWN_BLOCKED_BY_METRIC,
        "A metric blocks scaling down, and other metrics can be read. If none can be read, the event for Ready or ScalingActive reports that instead.",
    ),
    (
        SCALE_DOWN_LIMITED_BY_METRIC,
        "A scale-down waits or stops early, because pods stay unready or without data, or a rollout is stuck.",
    ),
    (
        SHRINK_HELD,
        "A scale-down does not begin, because it would lose data. Always a Warning.",
    ),
    (
        SUSPICIOUS_QUERY,
        "A query seems to read a counter without a rate, or a metric seems not to suit the type of its target. The message has the remedy. If the series show that the result is too low, the metric also blocks scaling down. A Warning, once for each generation of the spec. The annotation metricautoscaler.dev/lint-ignore silences it.",
    ),
    (
        METRIC_NEVER_SEEN,
        "The operator has scaled the target to zero with `whenMissing: Zero`, although the query has never had series. If the query is wrong, the target never scales up again. Always a Warning.",
    ),
    (
        BUSY_PODS_REMOVED,
        "A scale-down may remove the busy pods that the message names. Warning: the longest wait is over. Normal: maxWaitSeconds is 0.",
    ),
    (
        REPLICAS_TAKEN_OVER,
        "A change of the replica count has ended a tool's ownership of spec.replicas. The tool's next apply may fail or reset the count. Always a Warning.",
    ),
    (
        REPLICAS_RESET,
        "A tool has changed the replica count while it wrote the whole workload, or has reverted two changes within ten minutes. The operator goes on scaling. Always a Warning. It is not sent while Ready has the reason Contended.",
    ),
    (
        ZERO_REPLICAS_APPLIED,
        "A writer has paused the autoscaler by setting spec.replicas to 0 in the workload itself. Always a Warning.",
    ),
    (
        INVALID_ANNOTATION,
        "The annotation metricautoscaler.dev/paused-until is not an RFC 3339 time. It blocks scaling down, but pauses nothing else. Always a Warning.",
    ),
];

/// Returns the status that a condition has with this reason, or `None` if it cannot have the reason.
pub fn status_of(condition: ConditionType, reason: &str) -> Option<ConditionStatus> {
    let entry = TABLE.iter().find(|entry| entry.reason == reason)?;
    let (_, status) = entry.stands_in.iter().find(|(it, _)| *it == condition)?;
    Some(*status)
}

/// The conditions of an autoscaler that cannot compute a replica count.
const CANNOT_DECIDE: &[(ConditionType, ConditionStatus)] = &[(Ready, False), (ScalingActive, False)];
/// The conditions of an autoscaler that can neither compute nor write a replica count.
const CANNOT_ACT: &[(ConditionType, ConditionStatus)] = &[(Ready, False), (ScalingActive, False), (AbleToScale, False)];
/// The condition of an autoscaler whose replica count differs from what the metrics recommend.
const LIMITED: &[(ConditionType, ConditionStatus)] = &[(ScalingLimited, True)];
/// The condition of an autoscaler while a member is joining or leaving.
const IN_PROGRESS: &[(ConditionType, ConditionStatus)] = &[(MembershipStable, False)];
/// The condition of an autoscaler whose members are unhealthy or cannot be checked.
const UNHEALTHY: &[(ConditionType, ConditionStatus)] = &[(MembershipHealthy, False)];

macro_rules! reasons {
    ($($(#[doc = $meaning:literal])+ $name:ident = $reason:literal, $stands_in:expr, $action:literal;)+) => {
        $($(#[doc = $meaning])+ pub const $name: &str = $reason;)+

        /// All reasons, in the order of the documentation.
        pub const TABLE: &[Entry] = &[$(Entry {
            reason: $reason,
            stands_in: $stands_in,
            meaning: &[$($meaning),+],
            action: $action,
        }),+];
    };
}

reasons! {
    // Normal operation.

    /// At least one metric can be read, and the operator uses it to scale the target.
    VALID_METRIC_FOUND = "ValidMetricFound", &[(Ready, True), (ScalingActive, True)], "";
    /// The target is scaled to zero because there is no work, and scales up when a metric is above its activationValue.
    /// Or a schedule sets maxReplicas to 0, and the target scales up when that period ends.
    ASLEEP = "Asleep", &[(Ready, True), (ScalingActive, True)],
        "To keep a replica, set minReplicas to 1, and remove any scheduled maximum of 0, which overrides it. To keep the target at zero, set mode: Paused.";
    /// No stabilization window delays a change of the replica count. The `ScalingLimited` condition shows whether
    /// something else limits the count.
    READY_FOR_NEW_SCALE = "ReadyForNewScale", &[(AbleToScale, True)], "";
    /// The operator has scaled the target, and there is nothing newer to report.
    SUCCEEDED_RESCALE = "SucceededRescale", &[(AbleToScale, True)], "";
    /// The metrics recommend fewer replicas, but a higher recommendation within the stabilization window delays the
    /// scale-down.
    SCALE_DOWN_STABILIZED = "ScaleDownStabilized", &[(AbleToScale, True)],
        "Wait until status.nextChangeTime. To scale down sooner, lower behavior.scaleDown.stabilizationWindowSeconds.";
    /// The metrics recommend more replicas, but a lower recommendation within the stabilization window delays the
    /// scale-up.
    SCALE_UP_STABILIZED = "ScaleUpStabilized", &[(AbleToScale, True)],
        "Wait until status.nextChangeTime. To scale up sooner, lower behavior.scaleUp.stabilizationWindowSeconds.";
    /// The replica count is what the metrics recommend, or only a stabilization window delays the change. The
    /// `AbleToScale` condition shows which of the two applies.
    DESIRED_WITHIN_RANGE = "DesiredWithinRange", &[(ScalingLimited, False)], "";
    /// The operator has not evaluated the autoscaler yet, or there is nothing to evaluate.
    NOT_EVALUATED = "NotEvaluated",
        &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown), (ScalingLimited, Unknown)],
        "Wait for one interval. If another condition is False, look at that one first. If nothing changes, check that the operator runs, and read its log.";

    /// The operator has just started, and has not yet loaded the target or the other autoscalers that may scale it.
    WAITING_FOR_CACHE = "WaitingForCache", &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown)],
        "Wait. If this reason persists, the message names the watch that fails, and why.";

    // The user has turned scaling off.

    /// spec.mode is DryRun, or the operator runs with --max-mode=dryrun. The operator computes and reports the replica
    /// count, but does not write it.
    DRY_RUN = "DryRun", &[(Ready, True), (ScalingActive, False)],
        "Compare desiredReplicas with currentReplicas. When you trust the decisions, set mode: Active in the manifest, and apply it. If the message \
         names --max-mode, the operator's administrator must raise that flag.";
    /// spec.mode is Paused, the annotation metricautoscaler.dev/paused-until names a later time, or the operator runs
    /// with --max-mode=paused. The operator reads no metrics and makes no decisions.
    PAUSED = "Paused", &[(Ready, True), (ScalingActive, False)],
        "To continue, set mode: Active, or remove the annotation that the message names. If it names --max-mode, the \
         operator's administrator must raise that flag.";
    /// A user has scaled the target to 0. This pauses the autoscaler.
    SCALING_DISABLED = "ScalingDisabled", &[(Ready, True), (ScalingActive, False)],
        "To continue, scale the target to 1 or more.";

    // The replica count differs from what the metrics recommend.

    /// The target is at 0, which pauses the autoscaler, and that 0 was written to the workload instead of its scale
    /// subresource. Usually its manifest has replicas: 0. The message names the writer.
    ZERO_REPLICAS_APPLIED = "ZeroReplicasApplied", LIMITED,
        "While the target is at 0, remove replicas from the manifest and apply it, which starts one replica. If the target runs again by then, do not just remove the field, but follow docs/guide/gitops.md. A pause with kubectl scale --replicas=0 causes no Warning.";
    /// The metrics recommend fewer replicas than minReplicas. Or the target had fewer than minReplicas, and the
    /// operator scaled it up. The message says which.
    TOO_FEW_REPLICAS = "TooFewReplicas", LIMITED, "To allow fewer replicas, lower minReplicas.";
    /// There is no work and minReplicas is 0, but the operator keeps the last replica. The message says until when, or
    /// why.
    LAST_REPLICA_STAYS = "LastReplicaStays", LIMITED,
        "If no metric could scale the target up from zero, add one that has a value without pods, such as a queue length. \
         If the query does have a value without pods, set dataChecks: Disabled.";
    /// The metrics recommend more replicas than maxReplicas. Or the target had more than maxReplicas, and the operator
    /// scaled it down. The message says which.
    TOO_MANY_REPLICAS = "TooManyReplicas", LIMITED,
        "If the metrics recommend more, the workload may have too few replicas. If status.summary names a mistake \
         in a query, correct that first. Otherwise raise maxReplicas if the cluster has room.";
    /// A schedule sets a minimum above what the metrics recommend, or a maximum below it. The message names the
    /// schedule and its end. As the reason of Ready and ScalingActive: only the schedules set the replica count.
    SCHEDULED = "Scheduled", &[(ScalingLimited, True), (Ready, True), (ScalingActive, True)],
        "Wait until the period ends, or edit spec.schedules. To override a schedule for some time, set the annotation \
         metricautoscaler.dev/paused-until, and scale by hand.";
    /// The result of spec.maxReplicasFrom is below what the metrics recommend. The message gives both numbers.
    CAPPED_BY_QUERY = "CappedByQuery", LIMITED, "If more replicas are needed, raise the limit that the query reads.";
    /// A scale-down would remove a busy pod. The message names the busy pods, and the end of the wait.
    WAITING_FOR_BUSY_PODS = "WaitingForBusyPods", LIMITED,
        "Wait. If the pods are not really busy, see the condition AbleToSelectPods.";
    /// A scale-down waits until the target's controller has seen the deletion costs, or has removed the pods of the
    /// previous scale-down.
    SELECTING_PODS = "SelectingPods", LIMITED, "Wait. This usually takes a few seconds.";
    /// The policies of behavior.scaleUp do not allow a further scale-up now, or another writer reverts each one (see
    /// Contended).
    SCALE_UP_LIMIT = "ScaleUpLimit", LIMITED,
        "Wait until the period has passed, or allow larger steps in behavior.scaleUp. With selectPolicy: Disabled the \
         target never scales up. If Ready has the reason Contended, follow its message.";
    /// The policies of behavior.scaleDown do not allow a further scale-down now, another writer reverts the
    /// operator's changes (see Contended), or the annotation metricautoscaler.dev/paused-until is not a time.
    SCALE_DOWN_LIMIT = "ScaleDownLimit", LIMITED,
        "Wait until the period has passed, or allow larger steps in behavior.scaleDown. With selectPolicy: Disabled \
         the target never scales down. For the other causes, follow the message.";
    /// A metric cannot be trusted, so the target does not scale down. The message names the metric, what is wrong with
    /// it, and since when.
    SCALE_DOWN_BLOCKED_BY_METRIC = "ScaleDownBlockedByMetric", LIMITED,
        "Fix the metric that the message names. The message also says when scaling down resumes.";
    /// Most of the target's pods have been unready for two minutes, or some for the progress deadline. Or some have lacked
    /// data for two minutes, or a rollout is stuck. So a scale-down waits, or stops earlier.
    SCALE_DOWN_LIMITED_BY_METRIC = "ScaleDownLimitedByMetric", LIMITED,
        "Check the readiness and the up series of the target's pods. If some pods are unready on purpose, set dataChecks: Disabled on the metric.";
    /// No metric can be used, so the operator does not know how many replicas are needed. The target does not scale up
    /// or down. `Ready` has this reason unless readyPolicy is RequireMetrics, and `ScalingActive` has the cause.
    NO_USABLE_METRIC = "NoUsableMetric", &[(ScalingLimited, True), (Ready, True)],
        "Fix the metrics. status.summary says what is wrong with them. To guarantee a minimum replica count \
         meanwhile, set spec.fallback.";
    /// A metric's data had a gap. The value is too low while the range of the query, such as `[5m]`, still includes the
    /// gap. During that time the target does not scale down.
    DATA_GAP = "DataGap", LIMITED, "Wait until status.nextChangeTime.";
    /// The operator waits for samples, which is normal. After a deploy, an eviction or a scale-up, pods were unready or
    /// have not been scraped yet. Or the samples do not fill the query's range yet, or a scrape target has only just
    /// gone down. Or the range of a perPod query still includes time before the last scale-down, or before another
    /// writer's change. Or the range of a latency query still includes time before the last scale-up, and the samples
    /// since then do not call for another. Or a leaving member has stopped, so its samples are missing.
    AWAITING_SAMPLES = "AwaitingSamples", LIMITED, "Wait. The message or status.nextChangeTime says until when.";
    /// The cooldown after the last change has not passed.
    COOLING_DOWN = "CoolingDown", LIMITED, "Wait until status.nextChangeTime, or shorten spec.cooldown.";
    /// A rollout of the target is in progress. The target can scale up, but not down. With spec.membership it can do
    /// neither.
    ROLLOUT_IN_PROGRESS = "RolloutInProgress", &[(ScalingLimited, True), (MembershipStable, False)],
        "Wait until the rollout ends. If it is stuck, fix it: see kubectl rollout status.";
    /// Some replicas are new or not Ready. They may be enough for the load, so the next scale-up waits for them.
    AWAITING_REPLICAS = "AwaitingReplicas", LIMITED,
        "Wait until the replicas are Ready. If they do not become Ready, kubectl describe pod shows why.";
    /// The clocks of the operator and of the API server differ by more than one interval, and by more than 5
    /// seconds. So the target does not scale down.
    CLOCK_SKEW = "ClockSkew", LIMITED,
        "Correct the clocks of the nodes (NTP). If the clock of the operator's node was wrong, the operator then restarts by itself.";
    /// The operator did not evaluate for a while, or it cannot trust the stored history. So the stabilization windows
    /// start again. If the operator cannot check a query's series for gaps, it assumes that there was one (see the
    /// reason `DataGap`).
    HISTORY_UNCERTAIN = "HistoryUncertain", LIMITED,
        "Wait for one stabilization window. If the message names a gap, wait as long as the range of the query: 5 \
         minutes for `[5m]`. If this recurs after each restart, the operator is not shutting down cleanly: see its log.";
    /// No metric could be read for fallback.afterSeconds, so the operator keeps at least fallback.minReplicas replicas.
    FALLBACK_ACTIVE = "FallbackActive", LIMITED, "Fix the metrics. status.summary says what is wrong with them.";

    // The autoscaler or its target has a problem.

    /// The spec cannot be used. The message names the invalid field.
    INVALID_SPEC = "InvalidSpec", CANNOT_DECIDE,
        "Correct the field. If the API server accepted the value, the installed CustomResourceDefinition is older than \
         the operator: apply the newer one.";
    /// The installed CustomResourceDefinition lacks a status field without which scaling is not safe.
    OUTDATED_DEFINITION = "OutdatedDefinition", CANNOT_DECIDE,
        "Apply the CustomResourceDefinition of this version of the operator. The operator tries again within five \
         minutes, or at the next evaluation if that is later.";
    /// The target does not exist.
    TARGET_NOT_FOUND = "TargetNotFound", CANNOT_ACT,
        "Create the target. If its name is wrong, delete the autoscaler, and apply it again with the right scaleTargetRef, which cannot be edited.";
    /// The target is being deleted.
    TARGET_TERMINATING = "TargetTerminating", CANNOT_ACT, "Wait. If the deletion does not finish, check its finalizers.";
    /// The target's kind is unknown or in the wrong case, has no scale subresource, or is not namespaced.
    TARGET_HAS_NO_SCALE = "TargetHasNoScale", CANNOT_ACT,
        "Delete the autoscaler, and apply it again with the right kind, or with the object that owns the replicas, in scaleTargetRef. Or give the custom resource a scale subresource.";
    /// Another autoscaler scales the same target. The message names it.
    TARGET_CONFLICT = "TargetConflict", CANNOT_ACT,
        "Delete one of the two autoscalers, or set this one to mode: DryRun.";
    /// The target belongs to another controller, which sets its replicas. The message names this owner.
    TARGET_MANAGED = "TargetManaged", CANNOT_ACT,
        "Delete the autoscaler, and apply it again with the owner in scaleTargetRef. If the owner sets only the initial replica count, set spec.ownerCheck: Disabled.";
    /// Another writer sets the replica count, and the message names it. While that writer keeps reverting changes, the
    /// operator only scales up, or with spec.membership not at all. It also does not scale if a tool applies
    /// spec.replicas, and there is spec.membership or a controller owns the target.
    CONTENDED = "Contended", CANNOT_ACT,
        "Do not just remove the field from the manifest, because the target can then fall to 1 replica. docs/guide/gitops.md has the steps for each tool.";
    /// The operator lacks an RBAC permission that it needs. The message names the permission.
    FORBIDDEN = "Forbidden",
        &[(Ready, False), (ScalingActive, False), (AbleToScale, False), (MembershipHealthy, False)],
        "Apply the role that the message shows.";
    /// The watch of HorizontalPodAutoscalers or ScaledObjects has failed for at least a minute. The operator cannot
    /// detect a conflicting autoscaler, so it does not scale until the watch works again.
    RIVALS_UNKNOWN = "RivalsUnknown", CANNOT_ACT,
        "The message names the watch that fails, and why. Fix the cause. For ScaledObjects, check the \
         CustomResourceDefinitions of KEDA.";
    /// The operator could not read the replicas of the target.
    FAILED_GET_SCALE = "FailedGetScale", CANNOT_ACT,
        "See the message. The operator tries again at the next evaluation.";
    /// The operator could not write the replicas of the target.
    FAILED_UPDATE_SCALE = "FailedUpdateScale", &[(AbleToScale, False)],
        "See the message. Common causes are admission policies and quotas. The operator decides again at the next \
         evaluation.";
    /// The operator had an internal error while evaluating this autoscaler. Other autoscalers are not affected.
    INTERNAL_ERROR = "InternalError", CANNOT_ACT,
        "See the operator's log from that time. The operator retries automatically, with increasing delays. If \
         the error recurs, report it with the log to the maintainers of the operator.";

    // Membership: no operation is in progress.

    /// No member is leaving or joining.
    STABLE = "Stable", &[(MembershipStable, True)], "";
    /// The last scale-down was aborted, so the next one waits 5 minutes. The wait doubles with each abort in a row, up to
    /// a day. If cooldown.scaleDownSeconds is longer, the cooldown applies instead.
    BACKING_OFF = "BackingOff", &[(MembershipStable, True)],
        "Wait, or set the annotation metricautoscaler.dev/retry as the message says.";
    /// A scale-down does not begin, because it would lose data, keep clients offline, or block the next scale-up.
    SHRINK_HELD = "ShrinkHeld", &[(MembershipStable, True), (ScalingLimited, True)],
        "Change what the message names. A growing backlog needs no change: the scale-down begins once it stops growing. To \
         accept the risk instead, add the gate's name to the annotation metricautoscaler.dev/ignore-gates.";
    /// Every member responds, reports a healthy cluster, and lists exactly the members that have pods.
    MEMBERS_AGREE = "MembersAgree", &[(MembershipHealthy, True)], "";
    /// The operator has not checked the members yet, or could not read the objects that the check needs. Or a member is
    /// joining, and the others do not agree yet. Or its leave was aborted, and its pod is not Ready yet.
    NOT_PROBED = "NotProbed", &[(MembershipHealthy, Unknown), (MembershipStable, Unknown)],
        "See the message. The operator tries again at the next evaluation.";

    // Membership: an operation is in progress or blocked. It continues automatically when the cause is gone.

    /// A member is leaving. The operator removes its pod once it has proof that the member has left.
    MEMBER_LEAVING = "MemberLeaving", IN_PROGRESS, "";
    /// A pod was added, and must join the cluster.
    MEMBER_JOINING = "MemberJoining", IN_PROGRESS, "";
    /// A member was removed before it had left the cluster, and the operator is making the other members forget it. The
    /// operator does this only if a user has allowed it, or if the member's data is gone.
    MEMBER_FORGOTTEN = "MemberBeingForgotten", IN_PROGRESS, "";
    /// The operator is aborting an operation. The message says why.
    TAKING_BACK = "TakingBack", IN_PROGRESS,
        "Wait. The member serves clients again once all steps are undone.";
    /// A gate of the profile or a PodDisruptionBudget blocks the operation, or the operator could not check one of
    /// them.
    GATE_CLOSED = "GateClosed", IN_PROGRESS,
        "The message names the gate, and the value of its query. VerneMQ's gate netsplit opens by itself, five minutes after \
         a broker's restart. If a gate stays closed, fix what it checks. If the drain has not started, waiting does no harm.";
    /// With one member fewer, the cluster would have no quorum.
    QUORUM_AT_RISK = "QuorumAtRisk", IN_PROGRESS,
        "Raise minReplicas, so that the autoscaler does not scale down to so few members.";
    /// A pod is not Ready, a member reports an unhealthy cluster, or a member does not list exactly the members that
    /// have pods.
    MEMBERS_DISAGREE = "MembersDisagree", &[(MembershipHealthy, False), (MembershipStable, False)],
        "The message says which member reports what. Check that member's log.";
    /// The next pod would reuse the PersistentVolumeClaim of an earlier member. A member that starts with old data
    /// might fail to join.
    STALE_CLAIM = "StaleClaim", IN_PROGRESS,
        "If you do not need the data, delete the PersistentVolumeClaim with the ordinal in the message. To prevent this, set \
         persistentVolumeClaimRetentionPolicy.whenScaled: Delete on the StatefulSet.";
    /// A drain step has made no progress for longer than the profile allows, and the operation can no longer be undone.
    STEP_STALLED = "StepStalled", IN_PROGRESS,
        "Check the log of the member that the message names: its data is not moving. Restart its container only if the \
         message suggests that, and the log shows that the member's own leave command failed.";
    /// The operator has sent an irreversible step, and does not know whether it took effect. The next checks of the
    /// members will show that.
    IN_DOUBT = "InDoubt", IN_PROGRESS, "Wait. The operator does not repeat the step until it knows the outcome.";
    /// The operator cannot yet prove that the member has left. Another member does not respond or does not confirm the
    /// departure, or the leaving member is not known to be idle.
    NOT_PROVEN = "NotProven", IN_PROGRESS, "Wait. If this reason persists, check the member that the message names.";
    /// No other member can confirm that the member has left, because all pods that knew it were replaced.
    NOBODY_AFFIRMS = "NobodyAffirms", IN_PROGRESS,
        "Inspect the cluster manually. The operator keeps the pod, because it may be the only one with data.";
    /// The member has left the cluster but still serves clients on its own, so the operator keeps its pod.
    LEAVER_SERVES_ALONE = "LeaverServesAlone", IN_PROGRESS,
        "Move those clients to other members, and then stop the member's process. The operator then removes the pod.";
    /// The replica count was lowered, but the pod still exists. The StatefulSet controller is waiting for an
    /// unavailable pod with a lower ordinal, or the pod is stuck terminating.
    LEAVER_LINGERS = "LeaverLingers", IN_PROGRESS,
        "See the message. Fix the pods with lower ordinals, or check the pod's finalizers, grace period and node.";
    /// The member has left, but its pod still exists. Another writer raised the replica count, or the pod was replaced
    /// before the operator lowered the count.
    LEFT_AND_STAYS = "LeftAndStays", IN_PROGRESS,
        "Wait as long as the other members list this member. If they no longer do, and the pod does not join by itself, delete the pod. Delete \
         its PersistentVolumeClaim too if you do not need the data.";
    /// A node is unreachable, and the member may still be running on it. The other members forget the member only when
    /// the node is known to be down.
    NODE_NOT_LOST = "NodeNotLost", IN_PROGRESS,
        "Repair the node that the message names. Only if it is powered off, taint it with node.kubernetes.io/out-of-service.";
    /// The new pod has not joined the cluster within the time that the profile allows.
    JOIN_STALLED = "JoinStalled", IN_PROGRESS,
        "The message says which condition is not met. Look at the log of the new pod.";
    /// The target was deleted and recreated during an operation that cannot be aborted.
    TARGET_REPLACED = "TargetReplaced", IN_PROGRESS,
        "Inspect the cluster manually. To abandon the operation, delete the MetricAutoscaler.";
    /// This version of the operator cannot read the stored operation, so it neither continues nor aborts it.
    OPERATION_UNREADABLE = "OperationUnreadable", &[(MembershipStable, Unknown)],
        "Run the version of the operator that wrote the operation. To abandon the operation, delete the \
         MetricAutoscaler.";

    // Membership: the members are unhealthy or cannot be checked.

    /// A member does not respond, rejects the credential, or sends a response that the profile does not expect.
    MEMBER_SILENT = "MemberSilent", UNHEALTHY,
        "The message names the member. Check that the operator can reach its API (network policy, listener), that the operator \
         has the credential, and that the member's version matches the profile.";
    /// The profile needs a credential, and this autoscaler has none.
    CREDENTIAL_MISSING = "CredentialMissing", UNHEALTHY,
        "Mount the credential into the operator, at the path that the message names.";
    /// There is no MembershipProfile with this name, and no built-in profile either.
    PROFILE_NOT_FOUND = "ProfileNotFound", UNHEALTHY, "Correct spec.membership.profileName, or create the profile.";
    /// The profile cannot be used. The profile's status names the invalid field.
    PROFILE_NOT_ACCEPTED = "ProfileNotAccepted", UNHEALTHY,
        "Correct the profile. kubectl describe mpf shows what is wrong.";
    /// A user or another controller removed a member before it had left the cluster.
    UNDRAINED_REMOVAL = "UndrainedRemoval", UNHEALTHY,
        "If its volumes still exist, scale up again to restore it. To discard its data permanently, set the annotation \
         metricautoscaler.dev/forget as the message says.";

    // No metric can be read. The condition shows the reason of the first metric. `status.currentMetrics` shows the
    // reasons of the others.

    /// A metric has one value per pod, and the operator does not know which pods belong to the target.
    PODS_UNKNOWN = "PodsUnknown", CANNOT_DECIDE,
        "See the message. Possible causes: an RBAC permission is missing; the pods cannot be listed or watched; the selector of \
         a custom resource cannot be read; every selected pod belongs to another workload, or has no owner.";
    /// The operator has no Prometheus to query, or the cluster lacks the metrics API that the message names.
    SOURCE_NOT_CONFIGURED = "SourceNotConfigured", CANNOT_DECIDE, "Set or install what the message names. Only the administrator of the operator can add a source, or allow a namespace to use one.";
    /// The operator cannot connect to Prometheus.
    SOURCE_UNREACHABLE = "SourceUnreachable", CANNOT_DECIDE,
        "Check the URL in the setting that the message names, and that Prometheus runs. Then check network policies and DNS.";
    /// The source did not respond in time, or is so saturated that the query was not sent.
    SOURCE_TIMEOUT = "SourceTimeout", CANNOT_DECIDE,
        "Make the query cheaper with a recording rule, give the source more capacity, or make the interval longer.";
    /// Prometheus rejects the operator's credentials, or the operator lacks the RBAC permission to read a metrics API.
    SOURCE_UNAUTHORIZED = "SourceUnauthorized", CANNOT_DECIDE, "Renew the operator's token or certificate, or bind the role that the message names.";
    /// Prometheus is overloaded or shutting down, or metrics-server or an adapter is installed but does not respond. If
    /// Prometheus sends Retry-After, the operator waits for that time, but at most five minutes.
    SOURCE_UNAVAILABLE = "SourceUnavailable", CANNOT_DECIDE, "Check the pods of that source, and any proxy in front of it.";
    /// The source, or a proxy in front of it, returned an HTTP error.
    SOURCE_HTTP_ERROR = "SourceHTTPError", CANNOT_DECIDE,
        "Check the HTTP status in the message. The source's URL may be wrong.";
    /// The query is not valid PromQL, or exceeds a limit of the operator. Or a metrics adapter has no such metric, or a
    /// pod lacks a container or a resource request. The message says which.
    QUERY_REFUSED = "QueryRefused", CANNOT_DECIDE, "Correct the metric. If it is a query, test it in Prometheus first.";
    /// Prometheus failed to run the query, for example because a join has several matches.
    QUERY_FAILED = "QueryFailed", CANNOT_DECIDE, "Try the query in Prometheus. Its error message gives the cause.";
    /// The response is not a Prometheus API response. It may be the login page of a proxy.
    ANSWER_MALFORMED = "AnswerMalformed", CANNOT_DECIDE, "Check the source's URL, and the proxy in front of Prometheus.";
    /// The response is larger than the operator accepts, alone or with the others of its namespace.
    ANSWER_TOO_LARGE = "AnswerTooLarge", CANNOT_DECIDE,
        "Aggregate in the query. The result must be one series, or with perPod one series for each pod.";
    /// The query returns a histogram, a string or a range vector instead of a number. Or, with perPod, the series have
    /// no labels that identify their pods.
    WRONG_RESULT_TYPE = "WrongResultType", CANNOT_DECIDE,
        "For a histogram, use histogram_count, histogram_sum or histogram_quantile. For a range, use a function such \
         as rate. With perPod, aggregate by namespace and pod.";
    /// The query returns no series, or a metrics API returns no sample.
    METRIC_MISSING = "MetricMissing", CANNOT_DECIDE,
        "Check the labels in the query, and whether Prometheus scrapes the workload. For a quantile, add le to its \
         sum by. If an empty result means no load, set whenMissing: Zero.";
    /// The query returns NaN or an infinite value.
    METRIC_NOT_A_NUMBER = "MetricNotANumber", CANNOT_DECIDE,
        "The usual cause is a division by zero. Change the query to avoid it, or set whenNaN: Zero.";
    /// The query returns several series where one is expected.
    METRIC_TOO_MANY_SERIES = "MetricTooManySeries", CANNOT_DECIDE,
        "Aggregate in the query with sum, or with max for a latency or for copies of one total. With perPod, aggregate by namespace and pod.";
    /// The newest sample of the metric is older than maxSampleAgeSeconds.
    METRIC_STALE = "MetricStale", CANNOT_DECIDE, "Find out why the source collects no new samples.";
    /// The result covers only part of the load. The target can scale up, but not down.
    METRIC_PARTIAL = "MetricPartial", CANNOT_DECIDE, "Check the Targets page of Prometheus for endpoints that are not scraped.";
    /// This version of the operator does not know this kind of metric.
    UNKNOWN_METRIC_KIND = "UnknownMetricKind", CANNOT_DECIDE, "Upgrade the operator, or remove the metric.";

    // The optional features. The autoscaler goes on scaling while one of their conditions is False.

    /// The time zone and all schedules are valid.
    VALID_SCHEDULES = "ValidSchedules", &[(SchedulesValid, True)], "";
    /// The time zone is unknown, a schedule has a malformed time, day or date, or a scheduled bound can have no effect.
    /// The metrics and the valid schedules go on scaling.
    INVALID_SCHEDULE = "InvalidSchedule", &[(SchedulesValid, False)],
        "Correct the field that the message names.";
    /// The forecast is in use. The summary explains it.
    FORECAST_COMPUTED = "ForecastComputed", &[(ForecastAvailable, True)], "";
    /// The operator is fetching the last seven days of a query, after its start or an edit.
    LOADING_HISTORY = "LoadingHistory", &[(ForecastAvailable, Unknown)],
        "Wait. The operator fetches one day at a time, and sends at most one range query at a time for each namespace and source.";
    /// A range query for the history failed. The operator retries it with a delay that grows to 15 minutes, or to 12
    /// hours if the query is too large or too slow for the source.
    HISTORY_QUERY_FAILED = "HistoryQueryFailed", &[(ForecastAvailable, False)],
        "Run the query over one day in steps of one minute. If it takes more than 60 seconds or loads too many samples, use a recording rule.";
    /// Fewer than two of the last seven days have data for this time of day, or the metric has no current value.
    NOT_ENOUGH_HISTORY = "NotEnoughHistory", &[(ForecastAvailable, False)],
        "Wait for two days of data. Check the retention of the source.";
    /// No metric can have a forecast. The message says why for each.
    NO_FORECASTABLE_METRIC = "NoForecastableMetric", &[(ForecastAvailable, False)],
        "Add a query of the total load with `averageValue`, as docs/guide/forecast.md shows.";
    /// The last query for busy pods worked, and so did the last attempt to mark a pod.
    IDLE_PODS_FIRST = "IdlePodsFirst", &[(AbleToSelectPods, True)], "";
    /// The query for busy pods has no usable result, or the pods cannot be listed. All pods count as busy.
    BUSY_PODS_UNKNOWN = "BusyPodsUnknown", &[(AbleToSelectPods, False)],
        "Run the query. It must return one series for each pod, with the labels `namespace` and `pod`.";
    /// The operator cannot set the deletion cost of a pod. A scale-down then waits until all pods are idle, or until
    /// the longest wait is over.
    CANNOT_MARK_PODS = "CannotMarkPods", &[(AbleToSelectPods, False)],
        "Grant the RBAC permission that the message names, or read the API server's message.";
    /// Another writer has replaced the deletion cost that the operator had set.
    DELETION_COST_OVERWRITTEN = "DeletionCostOverwritten", &[(AbleToSelectPods, False)],
        "Exclude the workload from the other tool that sets deletion costs.";
    /// The query returns a cap.
    CAP_COMPUTED = "CapComputed", &[(ReplicaCapAvailable, True)], "";
    /// The query's result is empty or +Inf, so no cap applies.
    NO_CAP = "NoCap", &[(ReplicaCapAvailable, True)],
        "If you expect a cap, check the query's names and labels.";
    /// The query failed, or its data is stale or incomplete. The cap causes no scale-down. Without a new result, it
    /// ends after five minutes.
    CAP_QUERY_FAILED = "CapQueryFailed", &[(ReplicaCapAvailable, False)],
        "Run the query. It must return one number.";
    /// The operator moves clients once a scale-up has ended, if the load still needs a new member.
    WAITING_FOR_SCALE_UP = "WaitingForScaleUp", &[(AbleToRebalance, True)], "";
    /// The clients may be spread unevenly. A rebalance starts once the cluster has been steady for three minutes.
    /// Restarts of members cause at most one an hour.
    REBALANCE_PENDING = "RebalancePending", &[(AbleToRebalance, True)], "";
    /// The operator is disconnecting clients of the fullest member, or waiting for them to reconnect.
    REBALANCING = "Rebalancing", &[(AbleToRebalance, True)], "";
    /// At the end of the last rebalance, every member had 0.5 to 1.2 times the mean number of connections.
    CLIENTS_BALANCED = "ClientsBalanced", &[(AbleToRebalance, True)], "";
    /// The last rebalance ended before the connections were balanced. It is not repeated, and this reason stays until a
    /// member leaves, joins or restarts.
    REBALANCE_STOPPED = "RebalanceStopped", &[(AbleToRebalance, False)],
        "Fix the cause that the message names. To start another rebalance, remove `spec.rebalance` and add it again.";
    /// The profile has no requests that move clients. Members still leave and join.
    REBALANCE_NOT_SUPPORTED = "RebalanceNotSupported", &[(AbleToRebalance, False)],
        "Add `spec.rebalance` to the MembershipProfile, or remove it from the autoscaler.";
    /// A deployment tool has reset the replicas to the same count twice within a day, or another writer has undone two
    /// changes within ten minutes. The operator corrects each reset. The condition ends once the next reset is 15
    /// minutes overdue.
    REPEATED_RESETS = "RepeatedResets", &[(ReplicasKept, False)],
        "Remove `replicas` from the tool that the message names, as docs/guide/gitops.md shows. To end the condition at once, then pause the autoscaler briefly.";
}
