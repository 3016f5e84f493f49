//! The message of each [`Cause`]: what a data check found, when the problem ends, and what the user can do.

use jiff::SignedDuration;

use super::readings::{reading, why_failed};
use super::{decimal, span, time};
use crate::decision::Rescale;
use crate::{Cause, Finding, Measured, Reading, Replicas};

/// The maximum length of a selector in a message. A selector can be as long as a query, and the message must fit into
/// the status.
const LONGEST_SELECTOR: usize = 100;

/// The default lookback of Prometheus.
const LOOKBACK: SignedDuration = SignedDuration::from_mins(5);

/// The remedy for pods that stay unready.
const FIND_CAUSE: &str = "find the cause with kubectl describe pod, or set dataChecks: Disabled if they are unready on \
    purpose";

/// Returns the message for a finding of the data checks, including how the finding limits a scale-down.
pub(super) fn finding(finding: &Finding) -> String {
    let cause = cause(&finding.cause);
    let Some(Rescale { to: floor, .. }) = finding.limit else {
        return cause;
    };
    let stay = match floor.get() {
        1 => "1 replica stays".to_owned(),
        _ => format!("{floor} replicas stay"),
    };
    if finding.cause.is_about_unready_or_new_pods() {
        return format!("{stay}, because {cause}");
    }
    format!("a scale-down stops at {floor}, because a pod without data counts as fully loaded: {cause}")
}

/// Says why a result is not Fresh. The cause that a data check has found is more specific than the reading.
pub fn why_unusable(measured: &Measured) -> String {
    let is_explained = measured.reading.is_warned() || matches!(measured.reading, Reading::Stale { .. });
    match measured.loss() {
        Some(loss) if !is_explained => cause(loss),
        Some(_) | None => reading(&measured.reading),
    }
}

/// Returns the message of a cause.
pub fn cause(cause: &Cause) -> String {
    match cause {
        Cause::ProbeFailed(failure) => hold(
            &format!("a probe of its series failed: {}", why_failed(failure)),
            "when a probe succeeds",
        ),
        Cause::StaleSamples { selector } | Cause::SamplesStopped { selector } => hold(
            &format!("{} has no recent sample", short(selector)),
            "when samples arrive again",
        ),
        Cause::LateSamples { selector, age, result } => {
            let newest = format!("the newest sample of {} is {} old", short(selector), span(*age));
            match result {
                Some(result) => {
                    format!("the query returned {result}, but {newest}, so the result at that time is used")
                }
                None => hold(
                    &newest,
                    "when the query's range exceeds that age by two scrape intervals",
                ),
            }
        }
        Cause::TargetDown {
            selector,
            target,
            count,
            until,
        } => {
            let others = (*count > 1).then(|| format!(", as are {} more", count - 1));
            let until = until.map_or("6 hours after its last sample".to_owned(), |at| {
                format!("around {}", time(at))
            });
            let (target, selector, others) = (short(target), short(selector), others.unwrap_or_default());
            hold(
                &format!("scrape target {target} had series of {selector} and is down{others}"),
                &format!("when each is up or removed from the scrape configuration, at the latest {until}"),
            )
        }
        Cause::UnscrapedPods { selector, count } => hold(
            &format!(
                "{} should export {}, but Prometheus has no successful scrape of them",
                pods(*count),
                short(selector)
            ),
            "when up is 1 for every pod",
        ),
        Cause::RelayDown {
            selector,
            target,
            count,
        } => hold(
            &format!(
                "scrape target {} is down, so {} lack {}",
                short(target),
                pods(*count),
                short(selector)
            ),
            "when the scrape target is up, or when those pods run on other nodes",
        ),
        Cause::UnsampledPods { count } => format!(
            "the metrics API has no sample of {count} of the Ready pods, so they count as idle and block a scale-up: \
             run kubectl top pod, and read the log of metrics-server or the adapter"
        ),
        Cause::SilentPods { selector, count } => hold(
            &format!("{} is missing from {}", short(selector), pods(*count)),
            "when every Ready pod has a series, at the latest 6 hours after the last sample",
        ),
        Cause::BackendDown {
            selector,
            gauge,
            target,
            pods: count,
        } => {
            let exporter = count.map_or_else(|| format!("scrape target {}", short(target)), pods);
            hold(
                &format!(
                    "{} is missing from {exporter}, where {} is 0",
                    short(selector),
                    short(gauge)
                ),
                "when the exporter reaches its backend again, at the latest 6 hours after the last sample",
            )
        }
        Cause::UnequalDelays {
            selector,
            result,
            aligned,
        } => format!(
            "the samples of {} arrive later than the others, so the result is {result} with the newest samples and \
             {aligned} with samples of the same time; the replica count changes only as far as both recommend",
            short(selector)
        ),
        Cause::UnreadyReplicas { count } => hold(
            &format!(
                "up to {} were not Ready, so the query may lack their load",
                pods(*count)
            ),
            "when they have been Ready for the query's range, or when the other pods are too many for the load",
        ),
        Cause::StuckReplicas { count } => format!(
            "up to {} were not Ready, and some have missed the progress deadline, so the query may lack their load; \
             {FIND_CAUSE}",
            pods(*count)
        ),
        Cause::MostlyUnready { is_outage: false } => hold(
            "fewer than half of the pods were Ready, so the query may lack load",
            "when half have been Ready for the query's range",
        ),
        Cause::MostlyUnready { is_outage: true } => {
            format!("an outage left fewer than half of the pods Ready, so the query may lack load; {FIND_CAUSE}")
        }
        Cause::UnfinishedRollout {
            unready,
            is_stuck: false,
        } => hold(
            &format!(
                "a rollout is in progress, and a scale-down could keep {unready} unready pods instead of Ready ones"
            ),
            "when the rollout has finished",
        ),
        Cause::UnfinishedRollout {
            unready,
            is_stuck: true,
        } => format!(
            "a rollout is stuck or paused, and a scale-down would keep up to {unready} unready pods instead of Ready \
             ones; finish or undo the rollout"
        ),
        Cause::ChangingPods { count } => hold(
            &format!("pods were just added or removed, so up to {count} may lack data"),
            "when the new pods are scraped, and the removed ones have had time to stop",
        ),
        Cause::NewPods { percent } => hold(
            &format!(
                "the query lacks some requests of new, restarted or removed pods, and is assumed to read {percent} % \
                 too low"
            ),
            "when the query's range no longer includes that change",
        ),
        Cause::ResumedPods { count } => hold(
            &format!(
                "the samples of {} were interrupted, so the query reads low",
                pods(*count)
            ),
            "when they fill the query's range again",
        ),
        Cause::FadingRates { selector, pods } => hold(
            &format!(
                "the rates of {} of the target's pods read low, because their samples of {} have stopped",
                pods.len(),
                short(selector)
            ),
            "when samples arrive again",
        ),
        Cause::RangeNotFull { selector, range } => hold(
            &format!(
                "the samples of {} do not fill the query's range, so it may read low",
                short(selector)
            ),
            &format!(
                "when Prometheus has {} of samples{}",
                span(*range),
                if *range > LOOKBACK {
                    " (a subquery needs its range plus the lookback)"
                } else {
                    ""
                }
            ),
        ),
        Cause::CountedTwice {
            selector,
            result,
            corrected,
        } => format!(
            "the query returned {result}, corrected to {corrected}, because series of {} have just ended or begun",
            short(selector)
        ),
        Cause::CorrectionFailed(failure) => format!(
            "the check for load that is counted twice failed: {}",
            why_failed(failure)
        ),
        Cause::DefaultResult => "the query finds no series, so it returns its constant default value".to_owned(),
        Cause::SourceUnproven { look_back } => hold(
            "an empty or default result does not count as 0 yet",
            &format!("when the source has responded to the operator for {}", span(*look_back)),
        ),
        Cause::NoScrapeTargets { look_back } => hold(
            "the source has no up series, so an idle target looks the same as lost data",
            &format!("when the source has had up series for {}", span(*look_back)),
        ),
        Cause::EmptyWithWarning => hold(
            "the source warns that the result is incomplete",
            "when the source responds without a warning",
        ),
        Cause::UnknownSender { selector } => format!(
            "no up series has the same job label as {}, so the process that sends it may have failed unnoticed: \
             check that process, or remove whenMissing: Zero",
            short(selector)
        ),
        Cause::Infinite => {
            "+Inf counts as work, and blocks scaling down until the query returns a finite number".to_owned()
        }
        Cause::NeverSeen { selector } => format!(
            "{} has had no series for 6 hours: if its name, its labels or the source are wrong, it never scales the target up",
            short(selector)
        ),
        Cause::CannotWake { reason, .. } => format!(
            "its query could not wake the target, because {reason} (if it does show work without the target's pods, set dataChecks: Disabled)"
        ),
        Cause::UnusableQueuePart(part, unusable) => format!("{}: {}", part.name(), reading(unusable)),
        Cause::SeriesEnded => "the query had series earlier: check their exporter, or set whenMissing: Zero if an \
            empty result means no load"
            .to_owned(),
        Cause::OnlyDefault { selector } => {
            let found = match selector {
                Some(selector) => format!(
                    "{} has never had series, so the result is a default value",
                    short(selector)
                ),
                None => "the query has only ever returned 0, which may be a default value".to_owned(),
            };
            format!("{found}: correct the query or its source, or set whenMissing: Zero if no series means no load")
        }
        Cause::NotATotal => "the result is not a total, so with averageValue it recommends too few replicas: correct \
            the metric as the summary says or, if it is right, annotate with \
            metricautoscaler.dev/lint-ignore=UnreachableTarget"
            .to_owned(),
        Cause::AboveCpuLimit => "the target value is above the pods' CPU limit, so fewer pods could not carry the \
            current usage: lower the target value, or raise the limit"
            .to_owned(),
        Cause::NothingShowsWork { wakes_at } => format!(
            "no metric could show work, so one replica starts at {}: check the metric and its exporter, or set \
             whenMissing: Zero if an empty result means no work",
            time(*wakes_at)
        ),
        Cause::NoReadyPod => "the target has no Ready pod that could export them".to_owned(),
        Cause::OutdatedLatency { recent, may_step } => match recent {
            Some(recent) => format!(
                "since the last new pod became Ready, the result is {}",
                decimal(*recent)
            ),
            None if *may_step => "while pods start, a latency can at most double the Ready replicas".to_owned(),
            None => "the next scale-up waits for samples taken since the last new pod became Ready".to_owned(),
        },
        Cause::TooManyRunning { slots } => format!(
            "queue.running is above the {slots} jobs that maxReplicas can run: check jobsPerReplica, and that the query \
             counts each job of these workers once"
        ),
        Cause::TooFewSamples { selector } => format!(
            "series of {} have only one sample since they began or missed a scrape; this ends with their next sample",
            short(selector)
        ),
        Cause::ShortRange {
            selector,
            advice,
            grows_with_range,
        } => format!(
            "{} holds too few samples of {}; these series are scraped every {}, so write {}{}",
            range(advice.written),
            short(selector),
            span(advice.scrape_interval),
            range(advice.advised),
            if *grows_with_range {
                ", and divide the result by the factor by which the range grows"
            } else {
                ""
            }
        ),
        Cause::LongRange(advice) => format!(
            "{} delays scale-ups; these series are scraped every {}, so {} is enough, unless their values are pushed less often",
            range(advice.written),
            span(advice.scrape_interval),
            range(advice.advised)
        ),
    }
}

/// Formats a range as in PromQL, such as `[5m]` or `[90s]`.
fn range(length: SignedDuration) -> String {
    let millis = length.as_millis();
    for (unit, size) in [("h", 3_600_000), ("m", 60_000), ("s", 1_000)] {
        if millis % size == 0 {
            return format!("[{}{unit}]", millis / size);
        }
    }
    format!("[{millis}ms]")
}

fn hold(found: &str, end: &str) -> String {
    format!("{found}; this ends {end}")
}

fn pods(count: Replicas) -> String {
    format!("{count} of the target's pods")
}

/// Leaves out the last matchers of a long selector. Cuts only a text that has none.
fn short(text: &str) -> String {
    let Some((end, _)) = text.char_indices().nth(LONGEST_SELECTOR) else {
        return text.to_owned();
    };
    let start = &text[..end];
    match start.rfind("\",").map(|quote| quote + 1).or_else(|| start.find('{')) {
        Some(last) => format!("{}...}}", &start[..=last]),
        None => format!("{start}..."),
    }
}
