//! Why a replica count is held, limited or corrected. `Cause::classify` says what each cause does.
//!
//! Each [`Measured`](crate::Measured) has its causes. The decision applies them, and reports them as findings.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use crate::queue::QueuePart;
use crate::replicas::Rescale;
use crate::{Failure, Quantity, Reading, Replicas};

/// A problem that a check found in a metric, with its effect on the decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The problem that the check found.
    pub cause: Cause,
    /// The time since which the cause has applied, if the history tracks it.
    pub since: Option<Timestamp>,
    /// The replica count without and with this cause, if the cause limits the count.
    pub limit: Option<Rescale>,
}

impl Finding {
    /// Creates a finding that has no effect yet.
    pub const fn new(cause: Cause) -> Self {
        Self {
            cause,
            since: None,
            limit: None,
        }
    }

    /// Returns whether the finding limits a scale-down, or blocks a scale-up.
    pub(crate) const fn limits_scaling(&self) -> bool {
        self.limit.is_some() || matches!(self.cause, Cause::UnsampledPods { .. })
    }
}

/// The reason why a replica count is held, limited or corrected. Each `selector` field holds a PromQL selector
/// of the query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// A probe failed (R1).
    ProbeFailed(Failure),
    /// The newest sample of a selector is older than `maxSampleAgeSeconds` (R1).
    StaleSamples {
        /// The selector.
        selector: String,
    },
    /// The samples arrive late, so the query was evaluated at the time of the newest sample (R2).
    LateSamples {
        /// The selector.
        selector: String,
        /// The age of its newest sample.
        age: SignedDuration,
        /// The query's uncorrected result, if it has one.
        result: Option<Quantity>,
    },
    /// Scrape targets that had series of a selector are down (R2). They are not pods of the scaled workload.
    TargetDown {
        /// The selector.
        selector: String,
        /// The labels of one of the scrape targets.
        target: String,
        /// The number of scrape targets.
        count: usize,
        /// The time at which this cause stops blocking a scale-down at the latest, if known.
        until: Option<Timestamp>,
    },
    /// Pods of the target are not being scraped, although the query uses their series (R2).
    UnscrapedPods {
        /// The selector.
        selector: String,
        /// The number of pods.
        count: Replicas,
    },
    /// Pods of the target have stopped pushing the series of a selector (R2).
    SilentPods {
        /// The selector.
        selector: String,
        /// The number of pods.
        count: Replicas,
    },
    /// Exporters have lost the series of a selector, and report in a gauge that their backend is down (R2).
    BackendDown {
        /// The selector.
        selector: String,
        /// The name of the gauge, such as `redis_up`.
        gauge: String,
        /// The labels of one of the exporters' scrape targets.
        target: String,
        /// The number of the target's pods without data, or `None` if the exporter is not one of its pods.
        pods: Option<Replicas>,
    },
    /// The query divides or subtracts selectors whose samples arrive with different delays (R2).
    UnequalDelays {
        /// The selector with the longest delay.
        selector: String,
        /// The result with the newest samples of each selector.
        result: Quantity,
        /// The result with all selectors read at the same time.
        aligned: Quantity,
    },
    /// The samples of a selector do not fill its range (R2).
    RangeNotFull {
        /// The selector.
        selector: String,
        /// The range.
        range: SignedDuration,
    },
    /// No selector has a current series, so the result comes from older samples (R2).
    SamplesStopped {
        /// One of the selectors.
        selector: String,
    },
    /// The result counts some load twice, because it includes series that have ended or only just begun (R2a).
    CountedTwice {
        /// The selector.
        selector: String,
        /// The query's uncorrected result.
        result: Quantity,
        /// The corrected result, which is used for a scale-up.
        corrected: Quantity,
    },
    /// The result is a constant of the query, such as `vector(0)`, with no series behind it (R4).
    DefaultResult,
    /// The source has not yet been responding for a whole lookback, so an empty result does not count as zero load
    /// (R4).
    SourceUnproven {
        /// The query's lookback.
        look_back: SignedDuration,
    },
    /// The source lacks `up` series now or one lookback ago, so an empty result does not count as zero load (R4).
    NoScrapeTargets {
        /// The query's lookback.
        look_back: SignedDuration,
    },
    /// A response has a warning, so an empty result does not show that there are no series (R3).
    EmptyWithWarning,
    /// An empty result counts as 0, but no `up` series shows whether the sender of the series has failed (R4).
    UnknownSender {
        /// The selector.
        selector: String,
    },
    /// The result is `+Inf`, which counts as pending work (R4).
    Infinite,
    /// The query has had no series for six hours, so nothing shows that it could scale the target up (R4, R25).
    NeverSeen {
        /// The query's first selector.
        selector: String,
    },
    /// The query's result could not rise while the target has no pods, so it could not wake the target (R25).
    CannotWake {
        /// The reason, as a clause that names the selector.
        reason: String,
        /// Whether its series are those of the target's own pods.
        is_own: bool,
    },
    /// A query of `spec.queue` has this unusable reading, so the slots may be too few (R39).
    UnusableQueuePart(QueuePart, Reading),
    /// The query's result is empty, but it has had a value before. So its names and labels are right.
    SeriesEnded,
    /// The query's result is empty, and the target has replicas but no Ready pod.
    NoReadyPod,
    /// The range of a latency query reaches back to before the last scale-up's pods were Ready (R40).
    OutdatedLatency {
        /// The query's result for the time since the last new pod became Ready, if it has one.
        recent: Option<Quantity>,
        /// Whether the metric may cause a scale-up without that result.
        may_step: bool,
    },
    /// `queue.running` is above the number of jobs that `maxReplicas` can run (R39).
    TooManyRunning {
        /// The slots of `maxReplicas`.
        slots: Quantity,
    },
    /// Series of a selector have just begun or resumed, and lack the two samples that its function needs (R41).
    TooFewSamples {
        /// The selector.
        selector: String,
    },
    /// A selector's range is shorter than two scrape intervals, so its function leaves series out (R41).
    ShortRange {
        /// The selector.
        selector: String,
        /// The range to write.
        advice: RangeAdvice,
        /// Whether the function's result grows with its range, as that of `increase` does.
        grows_with_range: bool,
    },
    /// The range of a rate is much longer than its scrape interval requires. This is only advice (R42).
    LongRange(RangeAdvice),
    /// The result may count some load twice, and the query that corrects it failed (R2a).
    CorrectionFailed(Failure),
    /// Replicas that may supply the query's series turned unready within its lookback, and so got no load (R2).
    UnreadyReplicas {
        /// The current replica count, less the fewest replicas that were Ready.
        count: Replicas,
    },
    /// Pods still have a value of a per-pod metric, but it falls because their samples are lost (R10).
    FadingRates {
        /// The selector.
        selector: String,
        /// The names of the pods.
        pods: BTreeSet<String>,
    },
    /// A few of the target's pods have samples again, but their rates do not cover the range yet (R2).
    ResumedPods {
        /// The number of pods.
        count: Replicas,
    },
    /// Like [`Self::UnreadyReplicas`], but the target has made no progress within its deadline (R2).
    StuckReplicas {
        /// The current replica count, less the fewest replicas that were Ready.
        count: Replicas,
    },
    /// Pods may lack data, but only because pods keep being replaced, or have just been removed (R2).
    ChangingPods {
        /// The most pods that may lack data.
        count: Replicas,
    },
    /// Pods that supply the series are new, have restarted or are gone, so a rate lacks some of their requests (R2).
    NewPods {
        /// The share of the load that the result is assumed to lack, in percent.
        percent: u32,
    },
    /// Fewer than half of the running pods were Ready within the query's lookback, so its result says little (R2).
    MostlyUnready {
        /// Whether that has lasted or recurred for two minutes.
        is_outage: bool,
    },
    /// A Deployment in a rollout would remove its old and its new pods in proportion (R18).
    UnfinishedRollout {
        /// The replicas that are not Ready.
        unready: Replicas,
        /// Whether the rollout is stuck or paused, and not merely long.
        is_stuck: bool,
    },
    /// A scrape target that relays the series of the target's pods is down, such as the kubelet of their node (R2).
    RelayDown {
        /// The selector.
        selector: String,
        /// The labels of one such scrape target.
        target: String,
        /// The number of pods.
        count: Replicas,
    },
    /// A metrics API has no sample of Ready pods, so they count as idle, and block a scale-up (R10).
    UnsampledPods {
        /// The number of pods.
        count: Replicas,
    },
    /// A query can return a default value, and none of the autoscaler's metrics has ever had series (R4).
    OnlyDefault {
        /// A selector that has had no series, or `None` if the query cannot be probed.
        selector: Option<String>,
    },
    /// The result is a mean or a ratio of the target's pods, or a quantile, and `averageValue` divides it again (R45).
    NotATotal,
    /// The target value is above the pods' CPU limit, and the remaining pods could not carry the current usage (R45).
    AboveCpuLimit,
    /// No metric that could wake the target has series (R25).
    NothingShowsWork {
        /// The time at which one replica starts.
        wakes_at: Timestamp,
    },
}

/// The time after which unscraped or mostly unready pods are a fault, and not part of a deploy. It is just under two
/// minutes, so that the evaluation two minutes later reports them.
pub const FAULT_DELAY: SignedDuration = SignedDuration::from_secs(115);

/// The time by which a wait for samples may outlast the query's range before it is a fault.
const LONGEST_WAIT: SignedDuration = SignedDuration::from_mins(30);

/// The range of a query, and the one that suits its scrape interval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RangeAdvice {
    /// The range in the query.
    pub written: SignedDuration,
    /// The measured scrape interval, in whole seconds.
    pub scrape_interval: SignedDuration,
    /// The range to write.
    pub advised: SignedDuration,
}

impl RangeAdvice {
    /// Advises whole minutes that cover four scrapes, so that one may fail and one be late. They also cover the
    /// evaluation interval, so that no load falls between two evaluations.
    pub fn new(written: SignedDuration, scrape_interval: SignedDuration, evaluation_interval: SignedDuration) -> Self {
        let rounded = scrape_interval.saturating_add(SignedDuration::from_millis(500));
        let scrape_interval = SignedDuration::from_secs(rounded.as_secs().max(1));
        let least = scrape_interval.saturating_mul(4).max(evaluation_interval);
        Self {
            written,
            scrape_interval,
            advised: SignedDuration::from_mins(least.as_secs().saturating_add(59) / 60),
        }
    }
}

/// What a cause does to a decision.
#[derive(Clone, Copy)]
pub(crate) enum Effect {
    /// Blocks scaling down. The code that finds the cause applies this, by making the reading Partial or unusable.
    Holds(Lack),
    /// Counts each pod without data as one fully loaded replica (R2).
    Estimates(Replicas),
    /// Limits a scale-down, but not a scale to zero (R2, R18). Only the strictest such cause is reported.
    Limits(Unready),
    /// Replaces the query's result (R2, R2a). Without `after`, the reading's value is the corrected result.
    Corrects { before: Quantity, after: Option<Quantity> },
    /// Appears in messages. It changes the count only if a step of the decision names the cause.
    Informs,
}

/// What a reading lacks while a cause holds the count.
#[derive(Clone, Copy)]
pub(crate) enum Lack {
    /// Current series behind the result, or behind a part of it.
    Series,
    /// Enough samples in a range, or a probe that shows them. So an empty result does not show absent series (R41).
    Samples,
}

/// The unready or new pods that limit a scale-down.
#[derive(Clone, Copy)]
pub(crate) enum Unready {
    /// Most replicas were unready, so all stay.
    Most,
    /// This many replicas were unready, so all stay unless the others are too many as well.
    Few(Replicas),
    /// A scale-down may keep this many unready replicas instead of Ready ones.
    Kept(Replicas),
    /// The result lacks this share of the load.
    New { percent: u32 },
}

/// When a cause that holds or limits the count is a fault, which the user is warned of.
#[derive(Clone, Copy)]
enum Severity {
    /// It only describes a reading, and so is neither a wait nor a fault.
    Note,
    /// It is a normal wait, as after a deploy or an eviction.
    Wait,
    /// It is a normal wait for this long, and then a fault.
    FaultAfter(SignedDuration),
    /// It is a fault at once.
    Fault,
}

impl Cause {
    /// Returns what the cause does, and when it is a fault. Every other classification derives from this one.
    const fn classify(&self) -> (Effect, Severity) {
        use Effect::{Corrects, Estimates, Holds, Informs, Limits};
        use Severity::{Fault, FaultAfter, Note, Wait};

        match *self {
            Self::StaleSamples { .. }
            | Self::NoScrapeTargets { .. }
            | Self::NotATotal
            | Self::AboveCpuLimit
            | Self::Infinite
            | Self::UnusableQueuePart(_, Reading::Failed(_)) => (Holds(Lack::Series), Fault),
            Self::UnusableQueuePart(..) => (Holds(Lack::Series), Note),
            Self::SamplesStopped { .. }
            | Self::OnlyDefault { .. }
            | Self::TargetDown { .. }
            | Self::BackendDown { pods: None, .. } => (Holds(Lack::Series), FaultAfter(FAULT_DELAY)),
            Self::ProbeFailed(_) | Self::ShortRange { .. } | Self::EmptyWithWarning => (Holds(Lack::Samples), Fault),
            Self::TooFewSamples { .. } => (Holds(Lack::Samples), FaultAfter(LONGEST_WAIT)),
            Self::LateSamples { result: None, .. } => (Holds(Lack::Samples), Note),
            Self::RangeNotFull { range, .. } | Self::SourceUnproven { look_back: range } => {
                let longest = range.saturating_add(LONGEST_WAIT);
                (Holds(Lack::Series), FaultAfter(longest))
            }

            Self::UnscrapedPods { count, .. }
            | Self::SilentPods { count, .. }
            | Self::RelayDown { count, .. }
            | Self::UnsampledPods { count }
            | Self::BackendDown { pods: Some(count), .. } => (Estimates(count), FaultAfter(FAULT_DELAY)),
            Self::ChangingPods { count } => (Estimates(count), Wait),
            Self::ResumedPods { count } => (Estimates(count), FaultAfter(LONGEST_WAIT)),

            Self::MostlyUnready { is_outage: false } => (Limits(Unready::Most), Wait),
            Self::MostlyUnready { is_outage: true } => (Limits(Unready::Most), Fault),
            Self::UnreadyReplicas { count } => (Limits(Unready::Few(count)), Wait),
            Self::StuckReplicas { count } => (Limits(Unready::Few(count)), Fault),
            Self::UnfinishedRollout { unready, is_stuck } => {
                (Limits(Unready::Kept(unready)), if is_stuck { Fault } else { Wait })
            }
            Self::NewPods { percent } => (Limits(Unready::New { percent }), Wait),

            Self::LateSamples {
                result: Some(before), ..
            } => (Corrects { before, after: None }, Note),
            Self::CountedTwice { result, corrected, .. }
            | Self::UnequalDelays {
                result,
                aligned: corrected,
                ..
            } => {
                let (before, after) = (result, Some(corrected));
                (Corrects { before, after }, Note)
            }

            Self::CorrectionFailed(_)
            | Self::DefaultResult
            | Self::UnknownSender { .. }
            | Self::NeverSeen { .. }
            | Self::CannotWake { .. }
            | Self::NothingShowsWork { .. }
            | Self::SeriesEnded
            | Self::NoReadyPod
            | Self::OutdatedLatency { .. }
            | Self::TooManyRunning { .. }
            | Self::LongRange(_)
            | Self::FadingRates { .. } => (Informs, Note),
        }
    }

    pub(crate) const fn effect(&self) -> Effect {
        self.classify().0
    }

    /// Returns whether samples may be lacking, so that an empty result does not show absent series (R3, R41).
    pub(crate) const fn may_lack_samples(&self) -> bool {
        matches!(self.effect(), Effect::Holds(Lack::Samples))
    }

    /// Returns the number of pods whose load is missing from the query's result, if that is the cause.
    pub const fn missing_pods(&self) -> Option<Replicas> {
        match self.effect() {
            Effect::Estimates(pods) => Some(pods),
            Effect::Holds(_) | Effect::Limits(_) | Effect::Corrects { .. } | Effect::Informs => None,
        }
    }

    /// Returns whether the cause concerns unready or new pods, which limit a scale-down but not a scale to zero.
    pub(crate) const fn is_about_unready_or_new_pods(&self) -> bool {
        matches!(self.effect(), Effect::Limits(_))
    }

    /// Returns whether unready pods are a fault, and not part of a deploy or an eviction.
    pub(crate) const fn is_readiness_fault(&self) -> bool {
        matches!(self.classify(), (Effect::Limits(_), Severity::Fault))
    }

    /// Returns for how long this cause is normal, or `None` if it is neither a wait nor a fault.
    pub(crate) const fn normal_for(&self) -> Option<SignedDuration> {
        match self.classify().1 {
            Severity::Note => None,
            Severity::Wait => Some(SignedDuration::MAX),
            Severity::FaultAfter(delay) => Some(delay),
            Severity::Fault => Some(SignedDuration::ZERO),
        }
    }

    /// Returns whether the cause is usual after a scale-up, while new pods await their first scrapes.
    pub const fn is_usual_for_new_pods(&self) -> bool {
        let lacks_samples = matches!(
            self,
            Self::RangeNotFull { .. } | Self::TooFewSamples { .. } | Self::SourceUnproven { .. }
        );
        lacks_samples || self.missing_pods().is_some()
    }

    /// Returns when the target wakes, if the cause is that no metric could show its work (R25).
    pub(crate) const fn wake_time(&self) -> Option<Timestamp> {
        match self {
            Self::NothingShowsWork { wakes_at } => Some(*wakes_at),
            _ => None,
        }
    }
}
