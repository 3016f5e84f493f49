//! Every reason a condition can have: the constant, where it stands, what it means, what to do.
//!
//! This is the only place. The constants, `docs/reference/reasons.md` and the check in
//! [`set_condition`](super::set_condition) all come from the one table below.

#![expect(clippy::doc_markdown, reason = "the text is shown to users as it stands")]

use super::ConditionType::{
    self, AbleToScale, MembershipHealthy, MembershipStable, Ready, ScalingActive, ScalingLimited,
};
use super::Status::{self, False, True, Unknown};

/// One reason.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    /// The word in the condition.
    pub reason: &'static str,
    /// The conditions and statuses it goes with.
    pub stands_in: &'static [(ConditionType, Status)],
    /// What it means.
    pub meaning: &'static [&'static str],
    /// What to do about it; empty if nothing need be done.
    pub action: &'static str,
}

/// The reason of the event about a change of size, as the HPA has it.
pub const SUCCESSFUL_RESCALE: &str = "SuccessfulRescale";
/// The reason of the event about an operation that began.
pub const OPERATION_BEGUN: &str = "OperationBegun";
/// The reason of the event about an operation that is further on.
pub const OPERATION_ADVANCED: &str = "OperationAdvanced";
/// The reason of the event about an operation that is being taken back.
pub const OPERATION_ABORTING: &str = "OperationAborting";
/// The reason of the event about an operation that ended as it was meant to.
pub const OPERATION_DONE: &str = "OperationDone";
/// The reason of the event about an operation that was taken back.
pub const OPERATION_ABORTED: &str = "OperationAborted";
/// The reason of the event about an operation that was given up because its autoscaler was deleted and it did not end.
pub const OPERATION_ABANDONED: &str = "OperationAbandoned";
/// The reason of the event about a scale to zero on a query that has had no series for six hours.
pub const METRIC_NEVER_SEEN: &str = "MetricNeverSeen";

/// What is told by an event: its reason, and when it is sent.
pub const EVENTS: &[(&str, &str)] = &[
    (
        SUCCESSFUL_RESCALE,
        "The operator has scaled the target. The note has both numbers of replicas, and why.",
    ),
    (
        "the reason of Ready",
        "The status or the reason of Ready has changed. The event is Normal if the status is True, otherwise Warning.",
    ),
    (FAILED_UPDATE_SCALE, "The operator could not write the replicas."),
    (
        OPERATION_BEGUN,
        "An operation has begun: a member leaves, joins or is forgotten.",
    ),
    (
        OPERATION_ADVANCED,
        "The operation has reached its next phase. The note names it, and what comes next.",
    ),
    (
        OPERATION_ABORTING,
        "The operation is being taken back. The note says why.",
    ),
    (
        OPERATION_DONE,
        "The operation has ended. Normal: as planned. Warning: a new member was withdrawn, or something else changed the cluster meanwhile.",
    ),
    (
        OPERATION_ABORTED,
        "The operation was taken back, and nothing of it is left. The note says why.",
    ),
    (
        OPERATION_ABANDONED,
        "The autoscaler was deleted, and the operation did not end in time. The event is on the target, and says what may be left.",
    ),
    (
        "the reason of MembershipHealthy",
        "The status or the reason of MembershipHealthy has changed. The event is Normal if the status is True, otherwise Warning.",
    ),
    (
        "the reason of MembershipStable",
        "An operation waits for something that a person may have to repair. Always a Warning.",
    ),
    (
        SCALE_DOWN_BLOCKED_BY_METRIC,
        "A metric blocks scaling down, and other metrics can be read. If none can be read, the event of Ready says so.",
    ),
    (SCALE_DOWN_LIMITED_BY_METRIC, "Pods without data limit a scale-down."),
    (
        METRIC_NEVER_SEEN,
        "The operator has scaled the target to zero on a query that has had no series for 6 hours. If the query is wrong, nothing wakes the target. A Warning.",
    ),
];

/// Whether the table has this reason for this status of this condition.
pub fn is_documented(condition: ConditionType, status: Status, reason: &str) -> bool {
    TABLE
        .iter()
        .any(|entry| entry.reason == reason && entry.stands_in.contains(&(condition, status)))
}

/// Nothing can be decided: neither ready, nor active.
const CANNOT_DECIDE: &[(ConditionType, Status)] = &[(Ready, False), (ScalingActive, False)];
/// Nothing can be decided, nor written.
const CANNOT_ACT: &[(ConditionType, Status)] = &[(Ready, False), (ScalingActive, False), (AbleToScale, False)];
/// The replicas are not what the metrics ask for.
const LIMITED: &[(ConditionType, Status)] = &[(ScalingLimited, True)];
/// A member is on its way.
const UNDER_WAY: &[(ConditionType, Status)] = &[(MembershipStable, False)];
/// Something is wrong with the members, or with what is needed to ask them.
const UNHEALTHY: &[(ConditionType, Status)] = &[(MembershipHealthy, False)];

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
    // The work goes on.

    /// At least one metric can be read, and the replicas follow it.
    VALID_METRIC_FOUND = "ValidMetricFound", &[(Ready, True), (ScalingActive, True)], "";
    /// The target has no replicas, because there is no work. It wakes when a metric is above its activationValue.
    ASLEEP = "Asleep", &[(Ready, True), (ScalingActive, True)],
        "To keep a replica, set minReplicas to 1. To stop it from waking, set mode: Paused.";
    /// No stabilization window holds the target's replicas. `ScalingLimited` shows whether something else limits them.
    READY_FOR_NEW_SCALE = "ReadyForNewScale", &[(AbleToScale, True)], "";
    /// The operator has scaled the target, and there is nothing newer to report.
    SUCCEEDED_RESCALE = "SucceededRescale", &[(AbleToScale, True)], "";
    /// The metrics ask for fewer replicas. A higher recommendation within the stabilization window holds the replicas.
    SCALE_DOWN_STABILIZED = "ScaleDownStabilized", &[(AbleToScale, True)],
        "Wait until the window has passed. To scale down sooner, lower behavior.scaleDown.stabilizationWindowSeconds.";
    /// The metrics ask for more replicas. A lower recommendation within the stabilization window holds the replicas.
    SCALE_UP_STABILIZED = "ScaleUpStabilized", &[(AbleToScale, True)],
        "Wait until the window has passed. To scale up sooner, lower behavior.scaleUp.stabilizationWindowSeconds.";
    /// The replicas are what the metrics ask for, or only a stabilization window holds them. `AbleToScale` shows which.
    DESIRED_WITHIN_RANGE = "DesiredWithinRange", &[(ScalingLimited, False)], "";
    /// The operator has not evaluated the autoscaler yet, or there is nothing to evaluate.
    NOT_EVALUATED = "NotEvaluated",
        &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown), (ScalingLimited, Unknown)],
        "Wait for one interval. If another condition is False, look at that one first.";

    /// The operator has just started. It does not know the target yet, or what else scales it.
    WAITING_FOR_CACHE = "WaitingForCache", &[(Ready, Unknown), (ScalingActive, Unknown), (AbleToScale, Unknown)],
        "Wait. If this reason stays, the message names the watch that fails, and why.";

    // A person wants it so.

    /// mode is DryRun, or the operator runs with --max-mode=dryrun. The operator decides and reports, but does not
    /// write the replicas.
    DRY_RUN = "DryRun", &[(Ready, True), (ScalingActive, False)],
        "Compare desiredReplicas with currentReplicas. When you trust the decisions, set mode: Active. If the message \
         names --max-mode, the operator's administrator must raise that flag.";
    /// mode is Paused, or the operator runs with --max-mode=paused. The operator measures nothing and decides nothing.
    PAUSED = "Paused", &[(Ready, True), (ScalingActive, False)],
        "To continue, set mode: Active. If the message names --max-mode, the operator's administrator must raise that \
         flag.";
    /// A person has scaled the target to 0. This pauses the autoscaler.
    SCALING_DISABLED = "ScalingDisabled", &[(Ready, True), (ScalingActive, False)],
        "To continue, scale the target to 1 or more.";

    // The replicas are not what the metrics ask for.

    /// The metrics ask for fewer replicas than minReplicas, or the target had fewer and was corrected. The message says
    /// which.
    TOO_FEW_REPLICAS = "TooFewReplicas", LIMITED, "To allow fewer replicas, lower minReplicas.";
    /// There is no work and minReplicas is 0, but the last replica stays. The message says until when, or why.
    LAST_REPLICA_STAYS = "LastReplicaStays", LIMITED,
        "If nothing could wake the target, add a metric that has a value without its pods, such as the length of a queue. \
         If the query does have one, set dataChecks: Disabled.";
    /// The metrics ask for more replicas than maxReplicas, or the target had more and was corrected. The message says
    /// which.
    TOO_MANY_REPLICAS = "TooManyReplicas", LIMITED,
        "If the metrics ask for more, the workload may have too few replicas. Raise maxReplicas if the cluster has \
         room for them.";
    /// The policies of behavior.scaleUp allow no more replicas now.
    SCALE_UP_LIMIT = "ScaleUpLimit", LIMITED,
        "Wait until the period has passed, or allow larger steps in behavior.scaleUp. With selectPolicy: Disabled the \
         target never scales up.";
    /// The policies of behavior.scaleDown allow no fewer replicas now.
    SCALE_DOWN_LIMIT = "ScaleDownLimit", LIMITED,
        "Wait until the period has passed, or allow larger steps in behavior.scaleDown. With selectPolicy: Disabled \
         the target never scales down.";
    /// A metric cannot be trusted, so the target does not scale down. The message names the metric, what is wrong with
    /// it, and since when.
    SCALE_DOWN_BLOCKED_BY_METRIC = "ScaleDownBlockedByMetric", LIMITED,
        "Repair the metric that the message names. The message also says what ends the hold. If the data is complete, set \
         dataChecks: Disabled on the metric.";
    /// Some of the target's pods are not scraped, or have stopped pushing their series. Each counts as one fully loaded
    /// replica, so a scale-down stops earlier.
    SCALE_DOWN_LIMITED_BY_METRIC = "ScaleDownLimitedByMetric", LIMITED,
        "Check the up series of the target's pods. If some pods have no data on purpose, set dataChecks: Disabled on the metric.";
    /// No metric can be used, so the operator does not know how many replicas are needed. The target does not scale up
    /// or down.
    NO_USABLE_METRIC = "NoUsableMetric", LIMITED,
        "Repair the metrics. `ScalingActive` says what is wrong with them. If the workload must not stay small \
         meanwhile, set fallback.";
    /// A metric had a gap. Its value is too low until the range of the query, such as `[5m]`, is full again. Until then
    /// the target does not scale down.
    DATA_GAP = "DataGap", LIMITED, "Wait until status.nextChangeTime.";
    /// A metric with perPod still looks back to the time before the last scale down. So the samples of the remaining
    /// pods do not show the load of the removed pods yet. Until they do, the target does not scale down. Any
    /// change of the replicas by others counts as a scale down here.
    AWAITING_SAMPLES = "AwaitingSamples", LIMITED, "Wait until status.nextChangeTime.";
    /// The cooldown after the last change has not passed.
    COOLING_DOWN = "CoolingDown", LIMITED, "Wait until status.nextChangeTime, or lower cooldown.";
    /// A rollout of the target is under way. The target can scale up, but not down. With spec.membership it can do
    /// neither.
    ROLLOUT_IN_PROGRESS = "RolloutInProgress", &[(ScalingLimited, True), (MembershipStable, False)],
        "Wait until the rollout ends. If it is stuck, repair it: see kubectl rollout status.";
    /// Some replicas are still starting. They may be enough for the load, so the next scale up waits for them.
    AWAITING_REPLICAS = "AwaitingReplicas", LIMITED,
        "Wait until the replicas are Ready. If they do not become Ready, kubectl describe pod shows why.";
    /// The clocks of the operator and of the API server differ by more than one interval, and by more than 5
    /// seconds. So the target does not scale down.
    CLOCK_SKEW = "ClockSkew", LIMITED,
        "Correct the clocks of the nodes (NTP). If the clock of the operator's node was wrong, restart the operator.";
    /// The operator did not evaluate for a while, or it cannot trust the stored history. So the stabilization windows
    /// start again. If the operator cannot check a query's series for gaps, it assumes a gap (see `DataGap`).
    HISTORY_UNCERTAIN = "HistoryUncertain", LIMITED,
        "Wait for one stabilization window. If the message names a gap, wait as long as the range of the query: 5 \
         minutes for `[5m]`. If this comes back after each restart, the operator does not stop properly: see its log.";
    /// No metric could be read for fallback.afterSeconds. So the target has at least fallback.minReplicas.
    FALLBACK_ACTIVE = "FallbackActive", LIMITED, "Repair the metrics. `ScalingActive` says what is wrong with them.";

    // Something about the object or its target is wrong.

    /// The spec cannot be used. The message names the field.
    INVALID_SPEC = "InvalidSpec", CANNOT_DECIDE,
        "Correct the field. If the API server has accepted it, the installed CustomResourceDefinition is older than \
         the operator: apply the newer one.";
    /// The installed CustomResourceDefinition lacks a field that the operator writes.
    OUTDATED_DEFINITION = "OutdatedDefinition", CANNOT_DECIDE,
        "Apply the CustomResourceDefinition of this version of the operator. The operator tries again within five \
         minutes, or at the next evaluation if that is later.";
    /// The target does not exist.
    TARGET_NOT_FOUND = "TargetNotFound", CANNOT_ACT,
        "Create the target, or create a MetricAutoscaler with the right scaleTargetRef.";
    /// The target is being deleted.
    TARGET_TERMINATING = "TargetTerminating", CANNOT_ACT, "Wait. If the target stays, look at its finalizers.";
    /// The kind of the target has no scale subresource, or its objects are not in a namespace.
    TARGET_HAS_NO_SCALE = "TargetHasNoScale", CANNOT_ACT,
        "Name the object that owns the replicas, or give the custom resource a scale subresource.";
    /// Another autoscaler scales the same target. The message names it.
    TARGET_CONFLICT = "TargetConflict", CANNOT_ACT,
        "Delete one of the two autoscalers, or set this one to mode: DryRun.";
    /// The target belongs to another controller, which sets its replicas. The message names this owner.
    TARGET_MANAGED = "TargetManaged", CANNOT_ACT,
        "Name the owner in scaleTargetRef instead. If the owner only set the initial replicas, add one with kubectl scale: the autoscaler then takes over.";
    /// Another writer sets the replicas of the target. The message names it. The operator writes nothing while a tool
    /// applies the replicas. If others keep undoing its changes, it stops scaling for ten minutes, except to restore minReplicas.
    CONTENDED = "Contended", CANNOT_ACT,
        "Hand the replicas over as docs/guide/gitops.md says. If you only remove the field from a manifest, the target can fall to 1 replica.";
    /// The operator lacks a right to read or write what it needs. The message names the right.
    FORBIDDEN = "Forbidden",
        &[(Ready, False), (ScalingActive, False), (AbleToScale, False), (MembershipHealthy, False)],
        "Apply the role that the message shows.";
    /// The watch of HorizontalPodAutoscalers or ScaledObjects has failed for at least a minute. Another autoscaler may
    /// scale the target now, so the operator writes nothing until the watch works.
    RIVALS_UNKNOWN = "RivalsUnknown", CANNOT_ACT,
        "The message names the watch that fails, and why. Repair it. For ScaledObjects, look at the \
         CustomResourceDefinitions of KEDA.";
    /// The operator could not read the replicas of the target.
    FAILED_GET_SCALE = "FailedGetScale", CANNOT_ACT,
        "See the message. The operator tries again at the next evaluation.";
    /// The operator could not write the replicas of the target.
    FAILED_UPDATE_SCALE = "FailedUpdateScale", &[(AbleToScale, False)],
        "See the message. Common causes are admission policies and quotas. The operator decides again at the next \
         evaluation.";
    /// The operator failed on this object. Other objects are not affected.
    INTERNAL_ERROR = "InternalError", CANNOT_ACT,
        "See the operator's log of that time. The operator tries again by itself, each time after a longer pause. If \
         the error comes back, report it with the log to the maintainers of the operator.";

    // Members of a cluster: nothing is under way.

    /// No member is leaving or joining.
    STABLE = "Stable", &[(MembershipStable, True)], "";
    /// The last scale down was taken back, so the next one waits 5 minutes. If two in a row were taken back, it waits
    /// 10 minutes. If cooldown.scaleDownSeconds is longer, it waits for that.
    BACKING_OFF = "BackingOff", &[(MembershipStable, True)],
        "Wait, or set the annotation metricautoscaler.dev/retry as the message says.";
    /// Three scale downs in a row were taken back. No other begins by itself.
    SHRINK_HELD = "ShrinkHeld", &[(MembershipStable, True)],
        "Find the cause in the events and in status.membership.lastResult. Then edit the spec, or set the annotation \
         metricautoscaler.dev/retry.";
    /// Every member answers, finds the cluster healthy, and lists exactly the members that have pods.
    MEMBERS_AGREE = "MembersAgree", &[(MembershipHealthy, True)], "";
    /// The operator has not asked the members yet, or could not read what it needs to ask them.
    NOT_PROBED = "NotProbed", &[(MembershipHealthy, Unknown), (MembershipStable, Unknown)],
        "See the message. The operator tries again at the next evaluation.";

    // Members of a cluster: what is under way, and what it waits for. It goes on by itself as soon as that is over.

    /// A member is leaving. Its pod is removed after the proof that the member has left.
    MEMBER_LEAVING = "MemberLeaving", UNDER_WAY, "";
    /// A pod was added, and must join the cluster.
    MEMBER_JOINING = "MemberJoining", UNDER_WAY, "";
    /// A member was removed before it had left the cluster, and the operator makes the other members forget it. A person has allowed
    /// this, or the data of the member is gone.
    MEMBER_FORGOTTEN = "MemberBeingForgotten", UNDER_WAY, "";
    /// The operator is taking an operation back. The message says why.
    TAKING_BACK = "TakingBack", UNDER_WAY,
        "Wait. The member serves clients again when nothing of the operation is left.";
    /// A gate of the profile or a PodDisruptionBudget is closed, or the operator does not know whether it is open.
    GATE_CLOSED = "GateClosed", UNDER_WAY,
        "The message names the gate. Repair what the gate checks. Before the first step, waiting does no harm.";
    /// With one member fewer, the cluster would have no quorum.
    QUORUM_AT_RISK = "QuorumAtRisk", UNDER_WAY,
        "Raise minReplicas, so that the autoscaler does not ask for so few members.";
    /// A pod is not Ready, a member does not find the cluster healthy, or a member does not list exactly the members
    /// that have pods.
    MEMBERS_DISAGREE = "MembersDisagree", &[(MembershipHealthy, False), (MembershipStable, False)],
        "The message says which member reports what. Look at its log.";
    /// The next pod would get the volume claim of an earlier member. A member that starts with old data may not join.
    STALE_CLAIM = "StaleClaim", UNDER_WAY,
        "If you do not need the data, delete the claim of the ordinal in the message. To prevent this, set \
         persistentVolumeClaimRetentionPolicy.whenScaled: Delete on the StatefulSet.";
    /// A step has shown no progress for longer than the profile allows, and it cannot be undone.
    STEP_STALLED = "StepStalled", UNDER_WAY,
        "Look at the log of the member that the message names: its data does not move. Restart its container only if the \
         message suggests that, and the log shows that the member's own leave command failed.";
    /// The operator does not know whether a step that cannot be undone has happened. The next checks will show it.
    IN_DOUBT = "InDoubt", UNDER_WAY, "Wait. The operator does not repeat the step before it knows.";
    /// The proof that the member has left is not complete. Another member does not answer or does not confirm it, or
    /// the member is not known to be idle.
    NOT_PROVEN = "NotProven", UNDER_WAY, "Wait. If this reason stays, look at the member that the message names.";
    /// No other member can confirm that this one has left. All pods that knew this member were replaced.
    NOBODY_AFFIRMS = "NobodyAffirms", UNDER_WAY,
        "Look at the cluster by hand. The operator keeps the pod, because it may be the only one with data.";
    /// The member has left the cluster but still serves clients alone. So its pod is kept.
    LEAVER_SERVES_ALONE = "LeaverServesAlone", UNDER_WAY,
        "Move those clients to other members, and then stop the member's process. The operator then removes the pod.";
    /// The replicas were lowered, but the pod stays. The StatefulSet controller waits for a pod with a lower
    /// ordinal that is not available, or the deletion of the pod does not end.
    LEAVER_LINGERS = "LeaverLingers", UNDER_WAY,
        "The message says which. Repair the pods with lower ordinals, or check the pod's finalizers, grace period and node.";
    /// The member has left, but its pod stays. Somebody raised the replicas, or the pod was replaced before the operator lowered them.
    LEFT_AND_STAYS = "LeftAndStays", UNDER_WAY,
        "Wait while the other members list it. If they do not, and the pod does not join by itself, delete the pod. Delete \
         its claim too if you do not need the data.";
    /// A node does not answer, and the member may still run there. The other members forget it only when the node is
    /// known to be down.
    NODE_NOT_LOST = "NodeNotLost", UNDER_WAY,
        "Repair the node that the message names. Only if it is powered off, taint it with node.kubernetes.io/out-of-service.";
    /// The new pod has not joined the cluster for longer than the profile allows.
    JOIN_STALLED = "JoinStalled", UNDER_WAY,
        "The message says which condition is not met. Look at the log of the new pod.";
    /// The target was deleted and created again during an operation that cannot be taken back.
    TARGET_REPLACED = "TargetReplaced", UNDER_WAY,
        "Look at the cluster by hand. To give the operation up, delete the MetricAutoscaler.";
    /// This version of the operator cannot read the stored operation, so it does nothing about it.
    OPERATION_UNREADABLE = "OperationUnreadable", &[(MembershipStable, Unknown)],
        "Run the version of the operator that wrote the operation. To give the operation up, delete the \
         MetricAutoscaler.";

    // Members of a cluster: what is wrong with them, or with what is needed to ask them.

    /// A member does not answer, rejects the credential, or does not answer as the profile expects.
    MEMBER_SILENT = "MemberSilent", UNHEALTHY,
        "The message names the member. Check that the operator can reach its API (network policy, listener), that it \
         has the credential, and that its version fits the profile.";
    /// The profile needs a credential, and this autoscaler has none.
    CREDENTIAL_MISSING = "CredentialMissing", UNHEALTHY,
        "Mount the credential into the operator, at the path that the message names.";
    /// There is no MembershipProfile with this name, and no built-in profile either.
    PROFILE_NOT_FOUND = "ProfileNotFound", UNHEALTHY, "Correct spec.membership.profileName, or create the profile.";
    /// The profile cannot be used. Its own status names the field.
    PROFILE_NOT_ACCEPTED = "ProfileNotAccepted", UNHEALTHY,
        "Correct the profile. kubectl describe mpf shows what is wrong.";
    /// A person or another writer removed a member before it had left the cluster.
    UNDRAINED_REMOVAL = "UndrainedRemoval", UNHEALTHY,
        "If its volumes still exist, scale up again to restore it. To give up its data for good, set the annotation \
         metricautoscaler.dev/forget as the message says.";

    // No metric can be read. The first one's reason stands in the condition, the others in currentMetrics.

    /// A metric is about each pod, and the operator does not know which pods belong to the target.
    PODS_UNKNOWN = "PodsUnknown", CANNOT_DECIDE,
        "See the message. Possible causes: a right is missing; the pods cannot be listed or watched; the selector of \
         a custom resource cannot be read; every selected pod belongs to another workload, or has no owner.";
    /// The operator has no Prometheus to query, or the cluster lacks the metrics API that the message names.
    SOURCE_NOT_CONFIGURED = "SourceNotConfigured", CANNOT_DECIDE, "Set or install what the message names. Only the administrator of the operator can add a source, or open one to a namespace.";
    /// The operator cannot connect to Prometheus.
    SOURCE_UNREACHABLE = "SourceUnreachable", CANNOT_DECIDE,
        "Check that Prometheus runs. Then check network policies and DNS.";
    /// The source did not answer in time.
    SOURCE_TIMEOUT = "SourceTimeout", CANNOT_DECIDE,
        "Make the query cheaper with a recording rule, or make the interval longer.";
    /// Prometheus refuses the operator's credentials, or the operator has no right to read a metrics API.
    SOURCE_UNAUTHORIZED = "SourceUnauthorized", CANNOT_DECIDE, "Renew the operator's token or certificate, or bind the role that the message names.";
    /// Prometheus is overloaded or shuts down. If it sends Retry-After, the operator waits for that time, but at most
    /// five minutes. Or metrics-server or an adapter is installed and does not answer.
    SOURCE_UNAVAILABLE = "SourceUnavailable", CANNOT_DECIDE, "Look at the pods of that source, and at a proxy in front of it.";
    /// The source, or a proxy in front of it, answered with an HTTP error.
    SOURCE_HTTP_ERROR = "SourceHTTPError", CANNOT_DECIDE,
        "Look at the HTTP status in the message. --prometheus-url may be wrong.";
    /// The query is not valid PromQL, or it exceeds a limit of the operator. Or an adapter has no such metric, or a pod lacks
    /// a container or a resource request. The message says which.
    QUERY_REFUSED = "QueryRefused", CANNOT_DECIDE, "Correct the metric. Try a query in Prometheus first.";
    /// Prometheus failed to run the query. An example is a join with several matches.
    QUERY_FAILED = "QueryFailed", CANNOT_DECIDE, "Try the query in Prometheus. The message there says what fails.";
    /// The answer does not come from Prometheus. An example is the login page of a proxy.
    ANSWER_MALFORMED = "AnswerMalformed", CANNOT_DECIDE, "Check --prometheus-url, and the proxy in front of Prometheus.";
    /// The answer is larger than the operator accepts.
    ANSWER_TOO_LARGE = "AnswerTooLarge", CANNOT_DECIDE,
        "Aggregate in the query. The answer must be one series, or with perPod one series for each pod.";
    /// The query answers with a histogram, a string or a range instead of a number. Or, with perPod, the series do not
    /// name their pods.
    WRONG_RESULT_TYPE = "WrongResultType", CANNOT_DECIDE,
        "For a histogram, use histogram_count, histogram_sum or histogram_quantile. For a range, use a function such \
         as rate. With perPod, aggregate by namespace and pod.";
    /// Only version 0.1.0 reports this: the query can be read, but its probe failed. Later versions still scale up, and
    /// report ScaleDownBlockedByMetric.
    PROBE_FAILED = "ProbeFailed", CANNOT_DECIDE,
        "The message says what failed. If there was no answer in time, make the selectors cheaper (a recording rule \
         with lookBackSeconds), or make the interval longer.";
    /// The query answers with no series, or a metrics API with no sample.
    METRIC_MISSING = "MetricMissing", CANNOT_DECIDE,
        "Check the labels in the query, and whether Prometheus scrapes the target. If no series means no load, set \
         whenMissing: Zero.";
    /// The query answers NaN or an infinity.
    METRIC_NOT_A_NUMBER = "MetricNotANumber", CANNOT_DECIDE,
        "The usual cause is a division by zero. Change the query to avoid it, or set whenNaN: Zero.";
    /// The query answers with several series where one is expected.
    METRIC_TOO_MANY_SERIES = "MetricTooManySeries", CANNOT_DECIDE,
        "Aggregate in the query with sum, max or avg. With perPod, aggregate by namespace and pod.";
    /// The newest sample of the metric is older than maxSampleAgeSeconds.
    METRIC_STALE = "MetricStale", CANNOT_DECIDE, "Find out why the source collects no new samples.";
    /// The answer covers only a part of the load. The target can scale up, but not down.
    METRIC_PARTIAL = "MetricPartial", CANNOT_DECIDE, "Look at the targets page of Prometheus for what is not scraped.";
    /// This version of the operator does not know this kind of metric.
    UNKNOWN_METRIC_KIND = "UnknownMetricKind", CANNOT_DECIDE, "Upgrade the operator, or remove the metric.";
}
