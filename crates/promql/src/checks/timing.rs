//! Finds out at which times a query's samples are written (R37). `probe/snapshots` shows the PromQL.

use std::time::Duration;

use autoscaler_core::Failure;
use autoscaler_core::probe::is_fill_looked_at;
use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

use super::probe::{Rows, row};
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlannedQuery};
use crate::prometheus::Prometheus;

/// The largest difference at which two sample times count as equal, in milliseconds. A scrape can start slightly late.
const JITTER: i64 = 100;
/// The longest scrape interval that is recognized.
const LONGEST_PERIOD: SignedDuration = SignedDuration::from_mins(2);

/// The times of some recent samples of a query, by the source's clock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SampleTimes {
    /// The time at which the source evaluated the request.
    pub now: Timestamp,
    /// Whether the samples of a rate are late or too few. The result can then hide load without recommending a change.
    pub may_read_low: bool,
    /// The sample times in milliseconds since the epoch, newest first.
    times: Vec<i64>,
}

impl SampleTimes {
    /// Returns the time of the next sample, if all samples fall on one offset within `interval`. They do if they come
    /// from one scrape target or rule, and the scrape interval divides `interval` or is a multiple of it.
    pub fn next(&self, interval: Duration) -> Option<Timestamp> {
        let interval = i64::try_from(interval.as_millis()).ok().filter(|it| *it > 0)?;
        let newest = *self.times.first()?;
        let is_in_phase = |time: &i64| (newest - time + JITTER) % interval <= 2 * JITTER;
        let gaps = self
            .times
            .windows(2)
            .map(|pair| (pair[0] - pair[1] + JITTER) / interval * interval);
        let period = gaps.filter(|gap| *gap > 0).min()?;
        let next = Timestamp::from_millisecond(newest + period).ok()?;
        self.times.iter().all(is_in_phase).then_some(next)
    }

    /// Returns whether the sample that was expected at `time` can be read.
    pub fn includes(&self, time: Timestamp) -> bool {
        self.times
            .first()
            .is_some_and(|newest| newest + JITTER >= time.as_millisecond())
    }
}

impl Prometheus {
    /// Returns the times of the query's current samples, and of some that are multiples of `interval` older. Sends one
    /// request.
    pub async fn sample_times(
        &self,
        query: &PlannedQuery,
        interval: Duration,
        deadline: Instant,
    ) -> Result<SampleTimes, Failure> {
        let text = text(query, SignedDuration::try_from(interval).unwrap_or(LONGEST_PERIOD));
        let response = self.fetch(RequestKind::Timing, &text.into(), deadline).await?;
        let rows = Rows::new(&response)?;
        let time = |since_epoch| Timestamp::from_duration(since_epoch).unwrap_or_default();
        let times = rows.named("sample").map(|row| Ok(time(row.age()?).as_millisecond()));
        let mut times: Vec<i64> = times.collect::<Result<_, Failure>>()?;
        times.sort_unstable_by(|one, other| other.cmp(one));
        let now = time(rows.age("now")?.unwrap_or_default());
        let may_read_low = rows.named("low").next().is_some();
        Ok(SampleTimes {
            now,
            may_read_low,
            times,
        })
    }
}

/// Returns the PromQL for [`Prometheus::sample_times`]. It ignores selectors with an offset, which read old samples.
pub(super) fn text(query: &PlannedQuery, interval: SignedDuration) -> String {
    let leaves = query.plan().into_iter().flat_map(|plan| &plan.leaves);
    let leaves: Vec<Leaf> = leaves.filter(|leaf| leaf.offset.is_zero()).map(Leaf::alone).collect();
    let times = |aggregation, leaf: &Leaf, ago| format!("{aggregation}({})", leaf.function_of("timestamp", ago));
    let current = leaves
        .iter()
        .flat_map(|leaf| ["min", "max"].map(|end| times(end, leaf, SignedDuration::ZERO)));
    let max_intervals_back = i32::try_from(LONGEST_PERIOD.as_secs() / interval.as_secs().max(1))
        .unwrap_or(1)
        .max(1);
    // Earlier samples reveal the scrape interval, even if it is a multiple of `interval`.
    let intervals_back = [1, 2, 4]
        .into_iter()
        .filter(|count| *count < max_intervals_back)
        .chain([max_intervals_back]);
    let earlier = intervals_back.filter_map(|count| Some(times("max", leaves.first()?, interval * count)));
    // Each result needs labels of its own, or `or` would drop it.
    let numbered = |(number, time)| format!(r#"label_replace({time}, "number", "{number}", "", "")"#);
    let samples = current.chain(earlier).enumerate().map(numbered);
    let rows = samples
        .map(|sample| row("sample", &sample))
        .chain(leaves.iter().filter_map(low_rate_text))
        .chain([row("now", "vector(time())")]);
    rows.collect::<Vec<_>>().join(" or ")
}

/// Returns a row that has a result if the newest sample of a rate is one and a half scrape intervals old, or if its
/// series are older than the range but have no rate.
fn low_rate_text(leaf: &Leaf) -> Option<String> {
    let with_rate = leaf.with_rate()?;
    let range = leaf.range.filter(|range| is_fill_looked_at(*range))?;
    let times = leaf.function_of("timestamp", SignedDuration::ZERO);
    let samples = leaf.function_over_range("count_over_time", range, range);
    // New series have too few earlier samples to show their interval, but a usable range has at least two.
    let samples = format!("(max({samples}) > 2 or vector(2.5))");
    let late = format!("time() - max({times}) > 1.5 * {} / {samples}", range.as_secs_f64());
    let without_rate = format!("count({}) unless count({with_rate})", leaf.instant(range));
    let current = leaf.instant(SignedDuration::ZERO);
    Some(row(
        "low",
        &format!("(({late}) or ({without_rate})) and count({current})"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r37_next_sample_is_predicted_only_if_all_samples_have_one_phase() {
        let cases: [(&str, &[i64], Option<i64>); 7] = [
            ("every 15 s", &[997_000, 997_000, 982_000, 967_000], Some(1_012_000)),
            ("with jitter", &[997_000, 982_040, 966_970], Some(1_012_000)),
            ("every 60 s", &[997_000, 937_000, 937_000, 877_000], Some(1_057_000)),
            ("every 10 s", &[997_000, 977_000, 967_000], None),
            ("two scrape targets", &[997_000, 991_000, 982_000], None),
            ("one sample", &[997_000, 997_000], None),
            ("no series", &[], None),
        ];
        for (name, times, next) in cases {
            let (now, times) = (Timestamp::from_second(1_000).unwrap(), times.to_vec());
            let predicted = SampleTimes {
                now,
                may_read_low: false,
                times,
            }
            .next(Duration::from_secs(15));
            assert_eq!(predicted.map(Timestamp::as_millisecond), next, "{name}");
        }
    }
}
