//! Pins the wording of the data checks' messages.

use jiff::SignedDuration;

use super::*;
use crate::{Cause, RangeAdvice};

#[test]
fn each_data_check_has_its_own_message() {
    let selector = || "load".to_owned();
    let (count, range) = (Replicas::new(2), SignedDuration::from_mins(5));
    let (result, corrected) = (Quantity::from_units(400), Quantity::from_units(200));
    let advice = |written, scrapes| {
        let [written, scrapes, evaluations] = [written, scrapes, 15].map(SignedDuration::from_secs);
        RangeAdvice::new(written, scrapes, evaluations)
    };
    let causes = [
        Cause::ProbeFailed(Failure::of(FailureClass::Unreachable)),
        Cause::StaleSamples { selector: selector() },
        Cause::LateSamples {
            selector: selector(),
            age: range,
            result: Some(result),
        },
        Cause::LateSamples {
            selector: selector(),
            age: range,
            result: None,
        },
        Cause::TargetDown {
            selector: selector(),
            target: r#"{job="queue"}"#.to_owned(),
            count: 2,
            until: Some(at(0)),
        },
        Cause::UnscrapedPods {
            selector: selector(),
            count,
        },
        Cause::SilentPods {
            selector: selector(),
            count,
        },
        Cause::BackendDown {
            selector: selector(),
            gauge: "load_up".to_owned(),
            target: r#"{job="queue"}"#.to_owned(),
            pods: None,
        },
        Cause::BackendDown {
            selector: selector(),
            gauge: "load_up".to_owned(),
            target: r#"{job="web"}"#.to_owned(),
            pods: Some(count),
        },
        Cause::UnequalDelays {
            selector: selector(),
            result,
            aligned: corrected,
        },
        Cause::RangeNotFull {
            selector: selector(),
            range,
        },
        Cause::CountedTwice {
            selector: selector(),
            result,
            corrected,
        },
        Cause::DefaultResult,
        Cause::SourceUnproven { look_back: range },
        Cause::NoScrapeTargets { look_back: range },
        Cause::UnknownSender { selector: selector() },
        Cause::Infinite,
        Cause::NeverSeen { selector: selector() },
        Cause::CannotWake {
            is_own: true,
            reason: "its probe failed".to_owned(),
        },
        Cause::TooFewSamples { selector: selector() },
        Cause::ShortRange {
            selector: selector(),
            advice: advice(60, 60),
            grows_with_range: false,
        },
        Cause::ShortRange {
            selector: selector(),
            advice: advice(30, 20),
            grows_with_range: true,
        },
        Cause::LongRange(advice(300, 15)),
        Cause::UnreadyReplicas { count },
        Cause::StuckReplicas { count },
        Cause::ChangingPods { count },
        Cause::NewPods { percent: 12 },
        Cause::MostlyUnready { is_outage: false },
        Cause::MostlyUnready { is_outage: true },
        Cause::UnfinishedRollout {
            unready: count,
            is_stuck: true,
        },
        Cause::UnfinishedRollout {
            unready: count,
            is_stuck: false,
        },
        Cause::RelayDown {
            selector: selector(),
            target: r#"{job="kubelet", instance="node-a:10250"}"#.to_owned(),
            count,
        },
        Cause::UnsampledPods { count },
        Cause::OnlyDefault {
            selector: Some(selector()),
        },
        Cause::OnlyDefault { selector: None },
        Cause::NotATotal,
        Cause::AboveCpuLimit,
        Cause::NothingShowsWork {
            wakes_at: jiff::Timestamp::UNIX_EPOCH,
        },
        Cause::FadingRates {
            selector: selector(),
            pods: ["web-0", "web-1"].map(str::to_owned).into(),
        },
        Cause::ResumedPods { count },
        Cause::EmptyWithWarning,
    ];
    assert_snapshot!(causes.map(|found| cause(&found)).join("\n"));
}
