//! The table of all condition reasons, each with its conditions, its meaning and the action to take.
//!
//! The constants, the status of each condition, and the rows in `docs/guide/operate.md` are derived from it.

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
    /// The condition types and statuses that can have this reason. The manual lists it under the first.
    pub stands_in: &'static [(ConditionType, ConditionStatus)],
    /// The description of the reason, line by line.
    pub meaning: &'static [&'static str],
    /// The action that the user should take. Empty if none is needed.
    pub action: &'static str,
}

macro_rules! events {
    ($($(#[doc = $meaning:literal])+ $name:ident = $reason:literal;)+) => {
        $($(#[doc = $meaning])+ pub const $name: &str = $reason;)+

        /// The events whose reason belongs to no condition, each with its description, line by line.
        pub const EVENTS: &[(&str, &[&str])] = &[$(($reason, &[$($meaning),+])),+];
    };
}

events! {
    /// The operator has scaled the target. The message gives both counts and the cause.
    SUCCESSFUL_RESCALE = "SuccessfulRescale";
    /// A member begins to leave, to join, or to be forgotten.
    OPERATION_BEGUN = "OperationBegun";
    /// The operation has reached its next phase.
    OPERATION_ADVANCED = "OperationAdvanced";
    /// The operation is being aborted.
    OPERATION_ABORTING = "OperationAborting";
    /// The operation was aborted. The message says why.
    OPERATION_ABORTED = "OperationAborted";
    /// The operation has ended. It is a Warning if a new member was withdrawn, or something else changed the cluster.
    OPERATION_DONE = "OperationDone";
    /// The autoscaler was deleted, and its operation did not end in time. The event is on the target, and says what to
    /// clean up.
    OPERATION_ABANDONED = "OperationAbandoned";
    /// The liveness probe would restart a leaving member, or a preStop hook makes a member leave at each restart.
    /// Change the pod template.
    UNSAFE_LIVENESS_PROBE = "UnsafeLivenessProbe";
    /// A counter seems to lack a rate, or a metric does not suit its target type. A result that proves too low also
    /// blocks scaling down. Follow the message, or silence it with the annotation metricautoscaler.dev/lint-ignore.
    SUSPICIOUS_QUERY = "SuspiciousQuery";
    /// `whenMissing: Zero` scaled the target to zero, but the query has never had series. Check it, or the target may
    /// never scale up.
    METRIC_NEVER_SEEN = "MetricNeverSeen";
    /// maxWaitSeconds is over, so a scale-down may remove busy pods.
    BUSY_PODS_REMOVED = "BusyPodsRemoved";
    /// Scaling has ended a tool's ownership of spec.replicas. Its next apply may fail or reset the count.
    REPLICAS_TAKEN_OVER = "ReplicasTakenOver";
    /// A tool has overwritten the replica count. The operator goes on scaling.
    REPLICAS_RESET = "ReplicasReset";
    /// metricautoscaler.dev/paused-until is not an RFC 3339 time. It blocks scaling down, and pauses nothing else.
    INVALID_ANNOTATION = "InvalidAnnotation";
}

/// Returns the status that a condition has with this reason, or `None` if it cannot have the reason.
pub fn status_of(condition: ConditionType, reason: &str) -> Option<ConditionStatus> {
    let entry = TABLE.iter().find(|entry| entry.reason == reason)?;
    let (_, status) = entry.stands_in.iter().find(|(it, _)| *it == condition)?;
    Some(*status)
}

/// The conditions of an autoscaler that cannot compute a replica count.
const CANNOT_DECIDE: &[(ConditionType, ConditionStatus)] = &[(Ready, False), (ScalingActive, False)];
/// The conditions of an autoscaler without a usable metric. `Ready` has the reason only with `RequireMetrics`.
const UNUSABLE: &[(ConditionType, ConditionStatus)] = &[(ScalingActive, False), (Ready, False)];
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

    /// At least one metric can be read.
    VALID_METRIC_FOUND = "ValidMetricFound", &[(Ready, True), (ScalingActive, True)], "";
    /// The target is at zero because there is no work, or a schedule's maximum is 0.
    ASLEEP = "Asleep", &[(Ready, True), (ScalingActive, True)],
        "To keep a replica, set minReplicas to 1 and remove that maximum. To stay at zero, set mode: Paused.";
    /// No stabilization window delays a change.
    READY_FOR_NEW_SCALE = "ReadyForNewScale", &[(AbleToScale, True)], "";
    /// The operator has just scaled the target.
    SUCCEEDED_RESCALE = "SucceededRescale", &[(AbleToScale, True)], "";
    /// A higher recommendation within the stabilization window delays the scale-down.
    SCALE_DOWN_STABILIZED = "ScaleDownStabilized", &[(AbleToScale, True)],
        "Wait, or lower behavior.scaleDown.stabilizationWindowSeconds.";
    /// A lower recommendation within the stabilization window delays the scale-up.
    SCALE_UP_STABILIZED = "ScaleUpStabilized", &[(AbleToScale, True)],
        "Wait, or lower behavior.scaleUp.stabilizationWindowSeconds.";
    /// Nothing limits the count, except perhaps a stabilization window (see `AbleToScale`).
    DESIRED_WITHIN_RANGE = "DesiredWithinRange", &[(ScalingLimited, False)], "";
    /// There was no evaluation yet, or nothing to evaluate.
    NOT_EVALUATED = "NotEvaluated",
        &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown), (ScalingLimited, Unknown)],
        "Look for another condition that is False, and check that the operator runs.";

    /// The operator has just started, and is loading objects.
    WAITING_FOR_CACHE = "WaitingForCache", &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown)],
        "Wait. If it persists, the message names the failing watch.";

    // The user has turned scaling off.

    /// spec.mode or the operator's --max-mode allows only reports.
    DRY_RUN = "DryRun", &[(Ready, True), (ScalingActive, False)], "When you trust desiredReplicas, set mode: Active.";
    /// spec.mode, the annotation metricautoscaler.dev/paused-until or --max-mode stops all decisions.
    PAUSED = "Paused", &[(Ready, True), (ScalingActive, False)], "Undo the one that the message names.";
    /// A user has scaled the target to 0, which pauses the autoscaler.
    SCALING_DISABLED = "ScalingDisabled", &[(Ready, True), (ScalingActive, False)], "Scale it to 1 or more.";

    // The replica count differs from what the metrics recommend.

    /// A manifest has set the workload's replicas to 0, which pauses the autoscaler.
    ZERO_REPLICAS_APPLIED = "ZeroReplicasApplied", LIMITED,
        "While it is at 0, remove replicas from the manifest and apply it. If it runs again, follow [these \
         steps](gitops.md) instead.";
    /// The recommendation, or the previous count, is below minReplicas.
    TOO_FEW_REPLICAS = "TooFewReplicas", LIMITED, "To allow fewer replicas, lower minReplicas.";
    /// There is no work and minReplicas is 0, but the last replica stays. The message says why.
    LAST_REPLICA_STAYS = "LastReplicaStays", LIMITED,
        "Add a metric that has a value without pods. If your query has one, set dataChecks: Disabled.";
    /// The recommendation, or the previous count, is above maxReplicas.
    TOO_MANY_REPLICAS = "TooManyReplicas", LIMITED,
        "Correct any mistake that the summary names in a query. Otherwise raise maxReplicas.";
    /// A schedule sets the count. Its maximum overrides minReplicas and kubectl scale.
    SCHEDULED = "Scheduled", &[(ScalingLimited, True), (Ready, True), (ScalingActive, True)],
        "Wait, edit spec.schedules, or [pause](#scale-or-pause-manually).";
    /// The result of spec.maxReplicasFrom is below the recommendation.
    CAPPED_BY_QUERY = "CappedByQuery", LIMITED, "Raise the limit that the query reads.";
    /// A scale-down would remove a busy pod.
    WAITING_FOR_BUSY_PODS = "WaitingForBusyPods", LIMITED, "Wait. If the pods are not busy, see `AbleToSelectPods`.";
    /// The target's controller has yet to see the deletion costs, or to finish the previous scale-down.
    SELECTING_PODS = "SelectingPods", LIMITED, "Wait a few seconds.";
    /// A policy of behavior.scaleUp limits the step, or another writer reverts it (`Contended`).
    SCALE_UP_LIMIT = "ScaleUpLimit", LIMITED, "Wait, or allow larger steps.";
    /// A policy of behavior.scaleDown limits the step, another writer reverts it (`Contended`), or paused-until is not
    /// a time.
    SCALE_DOWN_LIMIT = "ScaleDownLimit", LIMITED, "Wait, allow larger steps, or follow the message.";
    /// A metric cannot be trusted, which blocks scaling down.
    SCALE_DOWN_BLOCKED_BY_METRIC = "ScaleDownBlockedByMetric", LIMITED,
        "Fix the query or the scrape target that the message names.";
    /// A scale-down waits or stops early. Most pods have been unready for two minutes, or some for the progress
    /// deadline; pods have lacked data for two minutes; or a rollout is stuck.
    SCALE_DOWN_LIMITED_BY_METRIC = "ScaleDownLimitedByMetric", LIMITED,
        "Check the pods' readiness and scrapes. If pods are unready on purpose, set dataChecks: Disabled, and lost \
         samples then count as less load.";
    /// No metric can be read, so the metrics scale neither up nor down.
    NO_USABLE_METRIC = "NoUsableMetric", &[(ScalingLimited, True), (Ready, True)],
        "`ScalingActive` has the cause. For a minimum count meanwhile, set spec.fallback.";
    /// The query's range still includes a gap in the data, which blocks scaling down.
    DATA_GAP = "DataGap", LIMITED, "Wait.";
    /// The query's range does not yet describe the current pods. This is normal after a deploy, an eviction, a change
    /// of the count, or a failed scrape.
    AWAITING_SAMPLES = "AwaitingSamples", LIMITED, "Wait. The message says for what.";
    /// The cooldown after the last change has not passed.
    COOLING_DOWN = "CoolingDown", LIMITED, "Wait, or shorten spec.cooldown.";
    /// A rollout blocks scaling down, and with spec.membership also scaling up.
    ROLLOUT_IN_PROGRESS = "RolloutInProgress", &[(ScalingLimited, True), (MembershipStable, False)],
        "Wait, or see kubectl rollout status.";
    /// The next scale-up waits for new or unready replicas, which may be enough.
    AWAITING_REPLICAS = "AwaitingReplicas", LIMITED, "If they do not become Ready, see kubectl describe pod.";
    /// The clocks of the operator and the API server differ by more than an interval and 5 seconds, which blocks
    /// scaling down.
    CLOCK_SKEW = "ClockSkew", LIMITED,
        "Correct the nodes' clocks (NTP). If its own was wrong, the operator then restarts.";
    /// Evaluations were missed, or the stored history or a query's series cannot be checked. The stabilization windows
    /// start again.
    HISTORY_UNCERTAIN = "HistoryUncertain", LIMITED,
        "Wait for one window, or after a gap for the query's range. If it follows each restart, look in the log for \
         an unclean shutdown.";
    /// No metric is readable, so fallback.minReplicas applies.
    FALLBACK_ACTIVE = "FallbackActive", LIMITED, "Fix the metrics.";

    // The autoscaler or its target has a problem.

    /// The message names an invalid field.
    INVALID_SPEC = "InvalidSpec", CANNOT_DECIDE,
        "Correct it. If the API server accepted it, also apply this version's CRD.";
    /// The installed CRD lacks a status field that safe scaling needs.
    OUTDATED_DEFINITION = "OutdatedDefinition", CANNOT_DECIDE,
        "Apply this version's CRD. The operator retries within five minutes or one interval.";
    /// The target does not exist.
    TARGET_NOT_FOUND = "TargetNotFound", CANNOT_ACT,
        "Create it, or recreate the autoscaler, because scaleTargetRef cannot be edited.";
    /// The target is being deleted.
    TARGET_TERMINATING = "TargetTerminating", CANNOT_ACT, "If that does not finish, check its finalizers.";
    /// The kind is unknown, is in the wrong case, is not namespaced, or has no scale subresource.
    TARGET_HAS_NO_SCALE = "TargetHasNoScale", CANNOT_ACT,
        "Recreate the autoscaler with the kind that owns the replicas.";
    /// Another autoscaler scales the same target.
    TARGET_CONFLICT = "TargetConflict", CANNOT_ACT, "Delete one, or set this one to mode: DryRun.";
    /// A controller owns the target, and sets its replicas.
    TARGET_MANAGED = "TargetManaged", CANNOT_ACT,
        "Recreate the autoscaler for that owner. If it sets only the initial count, set ownerCheck: Disabled.";
    /// Another writer keeps reverting changes, so the operator only scales up. It does not scale at all with
    /// spec.membership, or if a controller owns the target and a tool applies spec.replicas.
    CONTENDED = "Contended", CANNOT_ACT,
        "Follow [the steps for your tool](gitops.md). If you just remove the field, the target can fall to 1 replica.";
    /// The operator lacks an RBAC permission.
    FORBIDDEN = "Forbidden",
        &[(Ready, False), (ScalingActive, False), (AbleToScale, False), (MembershipHealthy, False)],
        "Apply the role that the message shows.";
    /// The watch of HPAs or ScaledObjects has failed for a minute, so a conflict could go unnoticed.
    RIVALS_UNKNOWN = "RivalsUnknown", CANNOT_ACT, "Fix the cause in the message. For ScaledObjects, check KEDA's CRDs.";
    /// The operator could not read the replicas.
    FAILED_GET_SCALE = "FailedGetScale", CANNOT_ACT, "See the message.";
    /// The operator could not write the replicas.
    FAILED_UPDATE_SCALE = "FailedUpdateScale", &[(AbleToScale, False)],
        "Look for an admission policy, a webhook or a quota in the message.";
    /// The operator hit a bug, and retries. Other autoscalers are not affected.
    INTERNAL_ERROR = "InternalError", CANNOT_ACT, "Report it with the operator's log.";

    // Membership: no operation is in progress.

    /// No member is leaving or joining.
    STABLE = "Stable", &[(MembershipStable, True)], "";
    /// After an aborted scale-down, the next waits 5 minutes or the cooldown. The wait doubles with each abort, up to a
    /// day.
    BACKING_OFF = "BackingOff", &[(MembershipStable, True)],
        "Wait, or set the annotation metricautoscaler.dev/retry as the message says.";
    /// A scale-down would lose data, keep clients offline, or block the next scale-up.
    SHRINK_HELD = "ShrinkHeld", &[(MembershipStable, True), (ScalingLimited, True)],
        "Change what the message names, or wait until offline sessions get fewer messages. To accept the risk, name the \
         gate in the annotation metricautoscaler.dev/ignore-gates.";
    /// All members respond, agree and are healthy.
    MEMBERS_AGREE = "MembersAgree", &[(MembershipHealthy, True)], "";
    /// The members could not be checked yet, or are settling after a join or an aborted leave.
    NOT_PROBED = "NotProbed", &[(MembershipHealthy, Unknown), (MembershipStable, Unknown)], "Wait.";

    // Membership: an operation is in progress or blocked. It continues automatically when the cause is gone.

    /// A member is leaving. Its pod stays until there is proof.
    MEMBER_LEAVING = "MemberLeaving", IN_PROGRESS, "";
    /// A new pod is joining.
    MEMBER_JOINING = "MemberJoining", IN_PROGRESS, "";
    /// The others are forgetting a removed member, because a user allowed it or its data is gone.
    MEMBER_FORGOTTEN = "MemberBeingForgotten", IN_PROGRESS, "";
    /// An operation is being aborted and undone.
    TAKING_BACK = "TakingBack", IN_PROGRESS, "Wait.";
    /// A gate of the profile or a PodDisruptionBudget blocks the operation, or cannot be checked.
    GATE_CLOSED = "GateClosed", IN_PROGRESS,
        "Fix what the gate checks. VerneMQ's gate netsplit opens five minutes after a broker's restart.";
    /// One member fewer would leave no quorum.
    QUORUM_AT_RISK = "QuorumAtRisk", IN_PROGRESS, "Raise minReplicas.";
    /// A pod is not Ready, or a member reports an unhealthy cluster or the wrong members.
    MEMBERS_DISAGREE = "MembersDisagree", &[(MembershipHealthy, False), (MembershipStable, False)],
        "Read the log of the member in the message.";
    /// The next pod would reuse an earlier member's PersistentVolumeClaim, and might fail to join.
    STALE_CLAIM = "StaleClaim", IN_PROGRESS,
        "Follow the message. If the member may have been removed without a drain, scale up by hand. Only if it has left \
         or was forgotten, delete the claim.";
    /// A drain makes no progress, and can no longer be undone.
    STEP_STALLED = "StepStalled", IN_PROGRESS,
        "Read the member's log. Restart its container only if the message suggests it and its leave command has \
         failed.";
    /// It is not yet known whether an irreversible step took effect.
    IN_DOUBT = "InDoubt", IN_PROGRESS, "Wait. The step is not repeated meanwhile.";
    /// A member has not confirmed the leave, or the leaving one may not be idle.
    NOT_PROVEN = "NotProven", IN_PROGRESS, "If it persists, check the member in the message.";
    /// No member can confirm the leave, because all pods that knew the member were replaced.
    NOBODY_AFFIRMS = "NobodyAffirms", IN_PROGRESS,
        "Inspect the cluster. The pod stays, because it may have the only data.";
    /// The member has left, but still serves clients.
    LEAVER_SERVES_ALONE = "LeaverServesAlone", IN_PROGRESS, "Move those clients, and then stop the member's process.";
    /// The count was lowered, but the pod still exists.
    LEAVER_LINGERS = "LeaverLingers", IN_PROGRESS,
        "Fix unavailable pods with lower ordinals, or check the pod's finalizers and node.";
    /// The member has left, but another writer raised the count, or its pod was replaced.
    LEFT_AND_STAYS = "LeftAndStays", IN_PROGRESS,
        "If no member lists it and it does not rejoin, delete the pod, and its claim unless you need the data.";
    /// The member may still run on an unreachable node, so it is not forgotten.
    NODE_NOT_LOST = "NodeNotLost", IN_PROGRESS,
        "Repair the node. Only if it is powered off, taint it with node.kubernetes.io/out-of-service.";
    /// The new pod has not joined in time.
    JOIN_STALLED = "JoinStalled", IN_PROGRESS, "Read the message and the pod's log.";
    /// The target was recreated during an operation that cannot be aborted.
    TARGET_REPLACED = "TargetReplaced", IN_PROGRESS,
        "Inspect the cluster. Deleting the autoscaler abandons the operation.";
    /// This version cannot read the stored operation.
    OPERATION_UNREADABLE = "OperationUnreadable", &[(MembershipStable, Unknown)],
        "Run the version that wrote it. Deleting the autoscaler abandons it.";

    // Membership: the members are unhealthy or cannot be checked.

    /// A member does not respond as the profile expects.
    MEMBER_SILENT = "MemberSilent", UNHEALTHY, "Check network policies, its listener, the credential and its version.";
    /// The profile needs a credential.
    CREDENTIAL_MISSING = "CredentialMissing", UNHEALTHY, "Mount it into the operator at the path in the message.";
    /// No profile has this name.
    PROFILE_NOT_FOUND = "ProfileNotFound", UNHEALTHY, "Correct profileName, or create the profile.";
    /// The profile has a mistake.
    PROFILE_NOT_ACCEPTED = "ProfileNotAccepted", UNHEALTHY, "See kubectl describe mpf.";
    /// Something else removed a member before it had left.
    UNDRAINED_REMOVAL = "UndrainedRemoval", UNHEALTHY,
        "If its volumes exist, scale up again. To discard its data, set the annotation metricautoscaler.dev/forget as \
         the message says.";

    // No metric can be read. The condition shows the reason of the first metric. `status.currentMetrics` shows the
    // reasons of the others.

    /// A per-pod metric cannot find the target's pods.
    PODS_UNKNOWN = "PodsUnknown", UNUSABLE, "Check RBAC, the target's selector, and the pods' owners.";
    /// No Prometheus address is set, the namespace may not use the source, or a metrics API is missing.
    SOURCE_NOT_CONFIGURED = "SourceNotConfigured", UNUSABLE,
        "Ask the operator's administrator for what the message names.";
    /// The operator cannot connect to Prometheus.
    SOURCE_UNREACHABLE = "SourceUnreachable", UNUSABLE,
        "Check [the address](#the-prometheus-address-is-wrong), the certificate, DNS and network policies.";
    /// The source responded too late, or is too busy to be asked.
    SOURCE_TIMEOUT = "SourceTimeout", UNUSABLE, "Use a recording rule, a longer interval, or a larger source.";
    /// The source rejects the operator's credentials.
    SOURCE_UNAUTHORIZED = "SourceUnauthorized", UNUSABLE,
        "Renew the token or certificate, or bind the role in the message.";
    /// The source is overloaded or down. The operator obeys Retry-After for up to five minutes.
    SOURCE_UNAVAILABLE = "SourceUnavailable", UNUSABLE, "Check its pods, and any proxy.";
    /// The source returned an HTTP error, or a redirect, which is not followed.
    SOURCE_HTTP_ERROR = "SourceHTTPError", UNUSABLE, "Check the scheme, port and path of its address.";
    /// The query is invalid or too large, an adapter has no such metric, or a pod lacks a container or a resource
    /// request.
    QUERY_REFUSED = "QueryRefused", UNUSABLE, "Correct what the message names.";
    /// Prometheus could not run the query.
    QUERY_FAILED = "QueryFailed", UNUSABLE, "Try it in Prometheus.";
    /// Another server responds, such as a login page.
    ANSWER_MALFORMED = "AnswerMalformed", UNUSABLE, "Check the address, and any proxy.";
    /// The response is too large, alone or with the others of its namespace.
    ANSWER_TOO_LARGE = "AnswerTooLarge", UNUSABLE, "Aggregate in the query.";
    /// The result is a histogram, a string or a range vector, or lacks the labels of perPod.
    WRONG_RESULT_TYPE = "WrongResultType", UNUSABLE,
        "Use a function such as histogram_quantile or rate, or aggregate by namespace and pod.";
    /// There is no series or sample.
    METRIC_MISSING = "MetricMissing", UNUSABLE,
        "Check the labels and the scrapes. A quantile needs sum by (le). If empty means no load, set whenMissing: \
         Zero.";
    /// The result is NaN or infinite.
    METRIC_NOT_A_NUMBER = "MetricNotANumber", UNUSABLE, "Avoid the division by zero, or set whenNaN: Zero.";
    /// The query returns several series.
    METRIC_TOO_MANY_SERIES = "MetricTooManySeries", UNUSABLE,
        "Aggregate with sum, or with max for a latency or copies of one total.";
    /// The newest sample is older than maxSampleAgeSeconds.
    METRIC_STALE = "MetricStale", UNUSABLE, "Find out why no samples arrive.";
    /// The result covers part of the load, so it only scales up.
    METRIC_PARTIAL = "MetricPartial", UNUSABLE, "Look for failing targets in Prometheus.";
    /// This version does not know the metric's type.
    UNKNOWN_METRIC_KIND = "UnknownMetricKind", UNUSABLE, "Upgrade the operator.";

    // The optional features. The autoscaler goes on scaling while one of their conditions is False.

    /// All schedules are valid.
    VALID_SCHEDULES = "ValidSchedules", &[(SchedulesValid, True)], "";
    /// The time zone or a schedule is malformed, or a bound has no effect. A malformed schedule's minReplicas limits
    /// scaling down all day.
    INVALID_SCHEDULE = "InvalidSchedule", &[(SchedulesValid, False)], "Correct the field in the message.";
    /// The forecast is in use.
    FORECAST_COMPUTED = "ForecastComputed", &[(ForecastAvailable, True)], "";
    /// The operator is fetching seven days of history, one day at a time.
    LOADING_HISTORY = "LoadingHistory", &[(ForecastAvailable, Unknown)], "Wait.";
    /// A range query failed. Retries slow to every 15 minutes, or 12 hours if it is too expensive.
    HISTORY_QUERY_FAILED = "HistoryQueryFailed", &[(ForecastAvailable, False)],
        "If one day in steps of a minute takes over 60 seconds or too many samples, use a recording rule.";
    /// Fewer than two of the last seven days have data for this time, or there is no current value.
    NOT_ENOUGH_HISTORY = "NotEnoughHistory", &[(ForecastAvailable, False)], "Wait, and check the source's retention.";
    /// No metric can have a forecast.
    NO_FORECASTABLE_METRIC = "NoForecastableMetric", &[(ForecastAvailable, False)],
        "Add a query of the total load with averageValue.";
    /// The operator knows the busy pods, and can mark pods.
    IDLE_PODS_FIRST = "IdlePodsFirst", &[(AbleToSelectPods, True)], "";
    /// The query or the list of pods failed, so all pods count as busy.
    BUSY_PODS_UNKNOWN = "BusyPodsUnknown", &[(AbleToSelectPods, False)],
        "Make the query return one series for each pod, with the labels namespace and pod.";
    /// Deletion costs cannot be set, so a scale-down waits for all pods to be idle.
    CANNOT_MARK_PODS = "CannotMarkPods", &[(AbleToSelectPods, False)], "Grant the permission in the message.";
    /// Another tool replaced a deletion cost.
    DELETION_COST_OVERWRITTEN = "DeletionCostOverwritten", &[(AbleToSelectPods, False)],
        "Exclude the workload from that tool.";
    /// The query returns a cap.
    CAP_COMPUTED = "CapComputed", &[(ReplicaCapAvailable, True)], "";
    /// The result is empty or +Inf.
    NO_CAP = "NoCap", &[(ReplicaCapAvailable, True)], "If you expect a cap, check the query.";
    /// The query has no usable result. The last cap causes no scale-down, and ends after five minutes.
    CAP_QUERY_FAILED = "CapQueryFailed", &[(ReplicaCapAvailable, False)], "Check the query and its scrapes.";
    /// Clients move after the scale-up, if the load still needs it.
    WAITING_FOR_SCALE_UP = "WaitingForScaleUp", &[(AbleToRebalance, True)], "";
    /// A rebalance starts after three steady minutes. Restarts cause at most one an hour.
    REBALANCE_PENDING = "RebalancePending", &[(AbleToRebalance, True)], "";
    /// The operator is moving clients.
    REBALANCING = "Rebalancing", &[(AbleToRebalance, True)], "";
    /// The last rebalance has balanced the connections.
    CLIENTS_BALANCED = "ClientsBalanced", &[(AbleToRebalance, True)], "";
    /// The last rebalance ended early. The next needs a member to leave, join or restart.
    REBALANCE_STOPPED = "RebalanceStopped", &[(AbleToRebalance, False)],
        "Fix the cause. To retry, remove spec.rebalance and add it again.";
    /// The profile cannot move clients.
    REBALANCE_NOT_SUPPORTED = "RebalanceNotSupported", &[(AbleToRebalance, False)],
        "Add rebalance to the profile, or remove it here.";
    /// A tool reset the replicas to one count twice in a day, or undid two changes in ten minutes. This ends when the
    /// next reset is 15 minutes overdue.
    REPEATED_RESETS = "RepeatedResets", &[(ReplicasKept, False)],
        "[Remove replicas from that tool](gitops.md). A brief pause then ends the condition at once.";
}
