//! Writes the PromQL of the probes, and reads their results as [facts](crate::checks::facts). Sends nothing.
//!
//! A probe combines several expressions with `or`. A label tells their results (the rows) apart. A probe repeats the
//! selector and its joins several times. VictoriaMetrics accepts queries of 16 KiB (`-search.maxQueryLen`), which
//! allows about 600 bytes for a selector and its joins.

use std::collections::BTreeSet;

use autoscaler_core::Failure;
use autoscaler_core::probe::{down_as_it_began, had_series, had_series_before_the_range, is_fill_looked_at};
use jiff::{SignedDuration, Timestamp};

use crate::checks::facts::{Current, PodSeries, Range, ScrapeTarget};
use crate::checks::supplier::{INSTANCE_LABELS, MAX_SERIES, POD_LABELS};
use crate::plan::{AND_SAME_SERIES, LOOKBACK_DELTA, Leaf, PlannedQuery, offset_text};
use crate::quoting::{escaped, label, quoted};
use crate::response::{Answer, Pick};

mod interval;
mod namesakes;
mod pods;
mod relays;
mod rows;
mod scrapes;
mod up;

pub(crate) use interval::scrape_intervals;
use namesakes::NAMESAKES;
pub(crate) use namesakes::Namesakes;
pub(crate) use pods::{OwnPods, per_pod_matchers};
use rows::{ROW, SAMPLES, malformed};
pub(crate) use rows::{Row, Rows, row};
pub(crate) use up::{JOBS, Jobs};

const NOW: SignedDuration = SignedDuration::ZERO;
/// A gap in a pod's series that is longer than the back-off of a crashing container.
const LONGEST_BACK_OFF: SignedDuration = SignedDuration::from_mins(10);
/// The row of the scrape targets that are down. It is not grouped, because `up` lacks the labels of a group. Its value
/// is the share of the [`Namesakes`] that are up, or at least 1 if an exporter reports that its backend is down.
const DOWN: &str = "down";

/// The period in which a sample shows that a scrape target is reached although its scrapes fail. It covers a scrape
/// interval of a minute, and ends before a blocked scale-down is a fault.
pub const STILL_SAMPLED: SignedDuration = SignedDuration::from_secs(90);

/// The maximum length of a matcher that lists scrape targets. A probe contains it three times.
const MAX_LIST_BYTES: usize = 2560;
/// The maximum length of a matcher for `up` series, which a probe can contain eight times.
const MAX_SHORT_LIST_BYTES: usize = 1024;

const SCRAPE_TARGET: [&str; 2] = ["job", "instance"];
/// The labels that identify the supplier of a series. With cAdvisor, `id` is the container.
const SUPPLIER: [&str; 4] = ["job", "instance", "pod", "id"];
/// The labels of a supplier that stay the same when its container restarts.
const POD: [&str; 3] = ["job", "instance", "pod"];

/// The probes of one selector.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Probe<'a> {
    pub leaf: &'a Leaf,
    /// The lookback of the whole query.
    pub look_back: SignedDuration,
    pub own_pods: Option<&'a OwnPods<'a>>,
    /// The jobs that supply the series.
    pub jobs: &'a Jobs,
    /// The labels by which all results are grouped, if several autoscalers share the probe. A shared probe contains no
    /// pod names, so that its text is the same for all of them (R30).
    pub group: Option<&'a Pick>,
}

impl Probe<'_> {
    /// Returns those labels of the metric's `series` field by which a shared probe can group its results.
    ///
    /// It leaves out labels that the query or a probe sets, and `__name__`, which functions drop.
    pub(crate) fn group(query: &PlannedQuery) -> Option<Pick> {
        let (mut group, relabelled) = (query.pick()?.clone(), &query.plan().ok()?.relabelled);
        group
            .0
            .retain(|name, _| !relabelled.contains(name) && ![ROW, SAMPLES, "__name__"].contains(&name.as_str()));
        Some(group)
    }

    /// Returns the matchers that select the series of a metric with the field `series`.
    pub(crate) fn picked(query: &PlannedQuery) -> Vec<String> {
        Self::group(query).as_ref().map_or_default(Pick::matchers)
    }

    /// Returns the probe of the current series.
    pub(crate) fn current_text(&self) -> String {
        let leaf = self.leaf;
        let suppliers = |ago| self.by("count", &[], &self.by("count", &SUPPLIER, &leaf.instant(ago)));
        let mut rows = vec![
            row("newest", &self.age("max", &[], leaf)),
            row("oldest", &self.age("min", &[], leaf)),
            row("series", &self.by("count", &[], &leaf.instant(NOW))),
            row("suppliers", &suppliers(NOW)),
            row("suppliers_before", &suppliers(self.look_back)),
        ];
        let mut down = Vec::from_iter(self.without_backend(NOW));
        if !self.jobs.has_many_targets {
            down.push(self.any_unreachable());
        }
        if !down.is_empty() {
            rows.push(row(DOWN, &down.join(" or ")));
        }
        if let Some((own, labels)) = self.own_pods_selector() {
            rows.push(row("pods", &self.age("max", &labels, &own.alone())));
        }
        rows.join(" or ")
    }

    /// Returns the probe of the scrape targets that are down, which [`Self::current_text`] leaves out for large jobs.
    /// It is the same for all selectors of these jobs.
    pub(crate) fn down_text(&self) -> String {
        row(DOWN, &self.any_unreachable())
    }

    /// Returns the labels that select the rows of a shared probe that concern every group.
    pub(crate) fn ungrouped_rows() -> [Pick; 2] {
        [DOWN, JOBS].map(|name| Pick([(ROW.to_owned(), name.to_owned())].into()))
    }

    /// Reads the result of [`Self::current_text`]. Its scrape targets that are down may never have had the series, so
    /// [`Self::confirm_down`] must follow.
    pub(crate) fn current(&self, rows: &Rows<'_>) -> Result<Current, Failure> {
        let (series, newest) = (rows.count("series")?, rows.age("newest")?);
        // Reject a response that has series but no sample age, because those series would be mistaken for fresh ones.
        if newest.is_none() && series > 0 {
            return Err(malformed());
        }
        let without_backend = rows.named(DOWN).filter(|row| row.number >= 1.0);
        Ok(Current {
            series,
            newest,
            oldest: rows.age("oldest")?,
            suppliers: rows.count("suppliers")?,
            suppliers_before: rows.count("suppliers_before")?,
            pods: self.pods(rows, "pods", true)?,
            lacks_up: !self.jobs.names.is_subset(&self.jobs.scraped),
            down: rows.named(DOWN).map(Row::target).collect(),
            without_backend: without_backend.map(Row::target).collect(),
        })
    }

    /// Returns matchers that select at least the series of these scrape targets, so that the source does not read hours
    /// of all other series. They list the instances, or the jobs if a shared source has too many targets that are down.
    pub(crate) fn matchers_for(targets: &BTreeSet<ScrapeTarget>) -> Vec<String> {
        let instances = list_matcher("instance", "=~", targets.iter().map(|it| it.instance.as_str()));
        let jobs = list_matcher("job", "=~", targets.iter().map(|it| it.job.as_str()));
        Vec::from_iter([instances, jobs].into_iter().find(|it| it.len() <= MAX_LIST_BYTES))
    }

    /// Returns the probe of the scrape targets that had series within the selector's lookback.
    pub(crate) fn targets_text(&self) -> String {
        let had = self
            .leaf
            .alone()
            .function_over_range("count_over_time", self.leaf.look_back, NOW);
        row("targets", &self.by("count", &SCRAPE_TARGET, &had))
    }

    /// Returns the probe of the scrape targets that have series with these matchers.
    pub(crate) fn has_series_text(&self, matchers: &[String]) -> String {
        let leaf = self.leaf.within(matchers).alone();
        let has = row("has", &self.by("count", &SCRAPE_TARGET, &leaf.instant(NOW)));
        // A recording rule has samples for a whole range after the last scrape.
        if leaf.is_declared || leaf.selector.metric_name().contains(':') {
            return has;
        }
        format!("{has} or {}", self.sampled_text(&leaf))
    }

    /// Returns the probe of the scrape targets that have new samples although all their scrapes failed. Thanos can take
    /// `up` from one server of a pair, and the series from the other.
    fn sampled_text(&self, leaf: &Leaf) -> String {
        let highest = leaf.function_over_range("max_over_time", STILL_SAMPLED, NOW);
        let (up, seconds, offset) = (self.jobs.up(NOW), STILL_SAMPLED.as_secs(), offset_text(leaf.offset));
        let failed = format!("max by (job, instance) (max_over_time({up}[{seconds}s]{offset})) == 0");
        // The comparison drops NaN.
        let sampled = self.by("count", &SCRAPE_TARGET, &format!("({highest}) > -Inf"));
        row("sampled", &format!("{sampled} and on (job, instance) {failed}"))
    }

    /// Returns the scrape targets in `rows` that are down beside one of their [`Namesakes`] that is up.
    pub(crate) fn with_healthy_namesake(rows: &Rows<'_>) -> BTreeSet<ScrapeTarget> {
        let is_mixed = |row: &&Row<'_>| row.number > 0.0 && row.number < 1.0;
        rows.named(DOWN).filter(is_mixed).map(Row::target).collect()
    }

    /// Returns the probe of the [`Namesakes`] with these matchers.
    pub(crate) fn namesakes_text(&self, matchers: &[String]) -> String {
        let matchers = [self.jobs.matcher.as_slice(), matchers].concat().join(",");
        row(NAMESAKES, &format!("up{{{matchers}}}{}", offset_text(self.leaf.offset)))
    }

    /// Returns the probe of the scrape targets that had series with these matchers within `span`. The results keep
    /// `labels` too.
    pub(crate) fn had_series_text(&self, matchers: &[String], labels: &BTreeSet<&str>, span: SignedDuration) -> String {
        let leaf = self.leaf.within(matchers);
        let mut had = leaf.function_over_range("last_over_time", span, NOW);
        // When a scrape target goes down, the series that its series were joined with may end too. So also evaluate the
        // join in the past, which is possible only at a few points in time.
        if leaf.is_joined() {
            had = format!("{had} or {}", self.at_any_of(&had_series(self.look_back)));
        }
        let labels: Vec<&str> = labels.iter().copied().chain(SCRAPE_TARGET).collect();
        row("had", &self.by("count", &labels, &had))
    }

    /// Reads the results of [`Self::has_series_text`] and [`Self::had_series_text`], and keeps only those scrape targets
    /// that are down and had series.
    pub(crate) fn confirm_down(current: &mut Current, rows: &Rows<'_>) {
        let had: BTreeSet<_> = rows.named("had").map(Row::target).collect();
        let has: BTreeSet<_> = rows.named("has").map(Row::target).collect();
        // An exporter that still has series has lost no data, even if its gauge is 0.
        let still_exporting = &current.without_backend & &has;
        let sampled: BTreeSet<_> = rows.named("sampled").map(Row::target).collect();
        current.down = &(&current.down & &had) - &(&still_exporting | &sampled);
        current.without_backend = &current.without_backend & &current.down;
    }

    /// Returns the probe of the target's pods that had series within `span`.
    pub(crate) fn past_pods_text(&self, span: SignedDuration) -> Option<String> {
        let (own, labels) = self.own_pods_selector()?;
        let history = own.alone().function_over_range("last_over_time", span, NOW);
        Some(row("past_pods", &self.by("count", &labels, &history)))
    }

    /// Reads the result of [`Self::past_pods_text`].
    pub(crate) fn past_pods(&self, rows: &Rows<'_>) -> Result<Vec<PodSeries>, Failure> {
        self.pods(rows, "past_pods", false)
    }

    /// Returns the probe of the sample counts over time.
    ///
    /// The probe reads the range up to three times: now, one range earlier, and five minutes before that. It uses
    /// ranges because an instant selector would miss an outage of less than five minutes: it still finds the earlier
    /// samples.
    pub(crate) fn range_text(&self) -> String {
        let leaf = self.leaf;
        let samples = |range, ago| leaf.function_over_range("count_over_time", range, ago);
        let mut rows = Vec::new();
        if leaf.lingers || leaf.range.is_none() {
            rows.push(row(
                "max_samples_5m",
                &self.by("max", &[], &samples(LOOKBACK_DELTA, NOW)),
            ));
        }
        if leaf.over_time {
            // If samples can be more than five minutes apart, an instant selector would not find them, so use the
            // range.
            let before = match leaf
                .range
                .filter(|range| *range > LOOKBACK_DELTA && is_fill_looked_at(*range))
            {
                Some(range) => samples(range, leaf.look_back),
                None => leaf.instant(leaf.look_back),
            };
            rows.push(row("series_before", &self.by("count", &[], &before)));
        }
        if leaf.rate_function.is_some() {
            let begun = format!(
                "({}) unless ({})",
                leaf.instant(NOW),
                leaf.alone().instant(leaf.look_back)
            );
            rows.push(row("begun", &self.by("count", &[], &begun)));
        }
        if leaf.over_time && leaf.look_back > leaf.range.unwrap_or_default() && is_fill_looked_at(leaf.look_back) {
            rows.push(row(
                "in_look_back",
                &self.by("count", &[], &samples(leaf.look_back, NOW)),
            ));
        }
        if let Some(range) = leaf.range {
            // Group the series by their sample count. One read then gives the number of series, and the smallest and
            // largest count.
            let counted = format!("\"{SAMPLES}\", {}", samples(range, NOW));
            rows.push(row("in_range", &self.by("count_values", &[], &counted)));
            if is_fill_looked_at(range) {
                for (name, ago) in [("just_before", range), ("well_before", range + LOOKBACK_DELTA)] {
                    rows.push(row(name, &self.by("max", &[], &samples(range, ago))));
                }
            }
        }
        rows.join(" or ")
    }

    /// Reads the result of [`Self::range_text`].
    pub(crate) fn range(response: &Answer) -> Result<Range, Failure> {
        let rows = Rows::new(response)?;
        let counts = rows.by_samples("in_range")?;
        let in_range = counts.values().fold(0, |sum: u64, series| sum.saturating_add(*series));
        let max_samples = counts.keys().copied().max().unwrap_or_default();
        let sparse = counts.range(..=max_samples.saturating_mul(2) / 3);
        let (just_before, well_before) = (rows.count("just_before")?, rows.count("well_before")?);
        Ok(Range {
            series: in_range.max(rows.count("in_look_back")?),
            max_samples,
            sparse_series: sparse.fold(0, |sum, (_, series)| sum.saturating_add(*series)),
            min_samples: counts.keys().copied().min().unwrap_or_default(),
            max_samples_before: just_before.max(well_before),
            max_samples_in_gap: just_before.min(well_before),
            max_samples_5m: rows.count("max_samples_5m")?,
            series_before: rows.count("series_before")?,
            begun_series: rows.count("begun")?,
        })
    }

    /// Returns the probe that counts the series with enough samples, if the selector's function needs two.
    pub(crate) fn with_rate_text(&self) -> Option<String> {
        Some(row("with_rate", &self.by("count", &[], &self.leaf.with_rate()?)))
    }

    /// Returns the probe of the scrape targets none of whose current series has enough samples. With the label
    /// of `perPod`, it looks at each pod, because one scrape target can supply many, as cAdvisor does.
    pub(crate) fn without_rate_text(&self, pod_label: Option<&str>) -> Option<String> {
        let leaf = self.leaf;
        let range = leaf.range?;
        let supplier: Vec<String> = SCRAPE_TARGET.into_iter().chain(pod_label).map(label).collect();
        let lacking = format!(
            "(({}) unless on ({}) ({}))",
            leaf.instant(NOW),
            supplier.join(", "),
            leaf.alone().with_rate()?
        );
        let intervals = scrape_intervals(&leaf.name(), range, leaf.offset);
        let recent = leaf.alone().function_over_range("count_over_time", range / 2, NOW);
        let rows = [
            row(
                "interval",
                &self.by("min", &[], &format!("{intervals} {AND_SAME_SERIES} {lacking}")),
            ),
            row(
                "recent",
                &self.by("count", &[], &format!("{recent} {AND_SAME_SERIES} {lacking}")),
            ),
        ];
        Some(rows.join(" or "))
    }

    /// Returns a probe that checks whether any scrape target that supplied the series stayed up for the whole lookback.
    pub(crate) fn steady_text(&self) -> String {
        let Leaf { look_back, offset, .. } = *self.leaf;
        let up = |ago| {
            format!(
                "{}[{}ms]{}",
                self.jobs.up(NOW),
                look_back.as_millis(),
                offset_text(offset + ago)
            )
        };
        let (scrapes, expected) = (up(NOW), up(look_back + LOOKBACK_DELTA));
        let steady = format!("sum_over_time({scrapes}) >= 0.9 * count_over_time({expected})");
        let had = self.leaf.function_over_range("count_over_time", look_back, NOW);
        let (targets, up) = (self.by("count", &SCRAPE_TARGET, &had), self.up(NOW));
        let steady = format!("{targets} and on (job, instance) ({steady}) and on (job, instance) ({up} == 1)");
        row("steady", &self.by("count", &[], &steady))
    }

    /// Returns the probe of the age of the newest sample in the range.
    pub(crate) fn newest_in_range_text(&self) -> Option<String> {
        let times = self.leaf.function_of("timestamp", NOW);
        let range = self.leaf.range?.as_secs();
        let newest = self.by("max", &[], &format!("max_over_time(({times})[{range}s:1m])"));
        Some(row(
            "newest",
            &format!("time() - ({}) - {newest}", self.leaf.offset.as_secs_f64()),
        ))
    }

    /// Returns the probe of the time of a scrape target's last sample within `span`.
    pub(crate) fn last_sample_text(
        &self,
        ScrapeTarget { job, instance }: &ScrapeTarget,
        span: SignedDuration,
    ) -> String {
        let target = [format!("job={}", quoted(job)), format!("instance={}", quoted(instance))];
        let times = self.leaf.alone().within(&target).function_of("timestamp", NOW);
        let newest = format!("max_over_time({times}[{}s:1m])", span.as_secs());
        row("last_sample", &self.by("max", &[], &newest))
    }

    /// Reads the result of [`Self::last_sample_text`].
    pub(crate) fn last_sample(&self, rows: &Rows<'_>) -> Option<Timestamp> {
        let since_epoch = rows.age("last_sample").ok()??;
        Timestamp::from_duration(since_epoch + self.leaf.offset).ok()
    }

    /// Returns PromQL that aggregates `series` by the group's labels and by `labels`.
    fn by(&self, aggregation: &str, labels: &[&str], series: &str) -> String {
        let group = self.group.into_iter().flat_map(|group| group.0.keys());
        let labels = group.map(String::as_str).chain(labels.iter().copied());
        let labels = Vec::from_iter(labels.map(label).collect::<BTreeSet<_>>()).join(", ");
        if labels.is_empty() {
            format!("{aggregation}({series})")
        } else {
            format!("{aggregation} by ({labels}) ({series})")
        }
    }

    /// Returns PromQL for the age of the newest (`max`) or oldest (`min`) last sample of the series.
    fn age(&self, aggregation: &str, labels: &[&str], leaf: &Leaf) -> String {
        // The `and` is needed because the `timestamp` function of VictoriaMetrics ignores staleness markers.
        let times = format!(
            "{} {AND_SAME_SERIES} {}",
            leaf.function_of("timestamp", NOW),
            leaf.selector.instant(leaf.offset)
        );
        let times = self.by(aggregation, labels, &times);
        format!("time() - ({}) - {times}", leaf.offset.as_secs_f64())
    }

    fn up(&self, ago: SignedDuration) -> String {
        self.jobs.up(self.leaf.offset + ago)
    }

    /// Returns the selector for the series of the target's pods, and the labels that identify a pod's series.
    fn own_pods_selector(&self) -> Option<(Leaf, [&str; 4])> {
        let own = self.own_pods?;
        let matchers = match self.group {
            Some(_) => vec![r#"pod!="""#.to_owned()],
            None => own.matchers(),
        };
        let labels = ["job", "instance", &own.labels.namespace, &own.labels.pod];
        Some((self.leaf.within(&matchers), labels))
    }

    /// Reads the rows about the target's pods. It skips the rows about other pods, which a shared probe also returns.
    fn pods(&self, rows: &Rows<'_>, name: &str, is_current: bool) -> Result<Vec<PodSeries>, Failure> {
        let Some(own) = self.own_pods else {
            return Ok(Vec::new());
        };
        let labels = &own.labels;
        let is_own = |row: &&Row<'_>| {
            let pod = row.label(&labels.pod);
            let is_own = self.group.is_none() || own.contains(row.label(&labels.namespace), pod);
            is_own && (!is_current || own.is_serving(pod))
        };
        let pod = |row: &Row<'_>| {
            Ok(PodSeries {
                pod: row.label(&labels.pod).to_owned(),
                target: row.target(),
                age: if is_current { row.age()? } else { NOW },
            })
        };
        rows.named(name).filter(is_own).map(pod).collect()
    }

    /// Returns PromQL for the scrape targets that are down. The value is 0 if no Prometheus behind the source could
    /// scrape the target, and above 0 if its exporter reports that its backend is down.
    fn down(&self, ago: SignedDuration) -> String {
        let unreachable = format!("max by (job, instance) ({}) == 0", self.up(ago));
        let parts = [unreachable].into_iter().chain(self.without_backend(ago));
        format!("({})", parts.collect::<Vec<_>>().join(" or "))
    }

    fn any_unreachable(&self) -> String {
        format!("avg by (job, instance) ({}) < 1", self.up(NOW))
    }

    fn without_backend(&self, ago: SignedDuration) -> Option<String> {
        let gauge = self.jobs.selector(&self.leaf.selector.backend_gauge()?);
        let offset = self.leaf.offset + ago;
        let mut reporting = format!("{gauge}{} == 0", offset_text(offset));
        // For the present, `confirm_down` makes this check, because each group of a shared probe has its own series.
        if !ago.is_zero() {
            let series = self.leaf.selector.instant(offset);
            reporting = format!("{reporting} unless on (job, instance) {series}");
        }
        Some(format!("count by (job, instance) ({reporting})"))
    }

    /// Returns the probe that counts the series that were interrupted at the start of the range and have since resumed.
    /// A series is interrupted if its scrape target is down or its sender pushes nothing.
    pub(crate) fn resumed_text(&self) -> Option<String> {
        let range = self.leaf.range?;
        let earlier = Some(had_series_before_the_range(range)).filter(|times| !times.is_empty())?;
        let samples = |range, ago| self.leaf.function_over_range("count_over_time", range, ago);
        let (in_range, at_start) = (samples(range, NOW), samples(range / 4, range - range / 4));
        let down = down_as_it_began(range).map(|ago| self.down(ago)).join(" and ");
        // A scrape target that fails or vanishes just after the start of the range was still up at that time.
        let stayed_up = format!("{} == 1 and {} == 1", self.up(range), self.up(range - range / 4));
        // That `up` may be a namesake's, while the scrape target of the series was down and has recovered.
        let recovered = format!("{} == 0 and {} == 1", self.up(range), self.up(NOW));
        let stayed_up = format!("({stayed_up}) unless on (job, instance) ({recovered})");
        let active = format!("({at_start} or ({stayed_up})) unless on (job, instance) ({down})");
        // The pods of a recent deploy may have had samples only between two of those times.
        let just_before = self.leaf.function_over_range("last_over_time", LONGEST_BACK_OFF, range);
        let had = format!("{just_before} or {}", self.at_any_of(&earlier));
        let resumed = format!("({in_range} unless on (job, instance) ({active})) {AND_SAME_SERIES} ({had})");
        Some(row("resumed", &self.by("count", &[], &resumed)))
    }

    /// Returns the probe that has a result if each of the range's `parts` has a sample, and no series of the newest
    /// part is older than the range.
    pub(crate) fn replaced_text(&self, parts: i32) -> Option<String> {
        let range = self.leaf.range?;
        let part = range.checked_div(parts)?;
        let samples = |range, ago| self.leaf.function_over_range("count_over_time", range, ago);
        let covered = (0..parts).map(|index| self.by("count", &[], &samples(part, part * index)));
        let covered = covered.collect::<Vec<_>>().join(" and ");
        let older = format!("{} and {}", samples(part, NOW), samples(range, range));
        let older = self.by("count", &[], &older);
        Some(row("replaced", &format!("({covered}) unless {older}")))
    }

    /// Returns the probe that counts the suppliers whose series have begun `within` this time.
    pub(crate) fn new_suppliers_text(&self, within: SignedDuration) -> String {
        let earlier = self
            .leaf
            .function_over_range("last_over_time", LONGEST_BACK_OFF, within);
        let earlier = self.by("count", &POD, &earlier);
        let current = self.by("count", &POD, &self.leaf.instant(NOW));
        let new = self.by("count", &[], &format!("{current} unless {earlier}"));
        // If the source had no series at all, it may have lost its past.
        let any = self.by("count", &[], &self.leaf.instant(within));
        row("new", &format!("{new} and {any}"))
    }

    /// Returns the probe that counts the series that were reset `within` this time.
    pub(crate) fn restarted_text(&self, within: SignedDuration) -> String {
        let resets = self.leaf.function_over_range("resets", within, NOW);
        row("restarted", &self.by("count", &[], &format!("({resets}) > 0")))
    }

    /// Returns the probe of enough series within `span` to tell their [`Supplier`](super::Supplier): one that names a
    /// pod of the target in a usual label, one of each instance, and some others. Instances without a pod label have
    /// their own limit, so that many others cannot displace them.
    pub(crate) fn suppliers_text(&self, span: SignedDuration) -> Option<String> {
        let had = |matchers: &[String]| {
            let leaf = self.leaf.alone().within(matchers);
            leaf.function_over_range("count_over_time", span, NOW)
        };
        let own = self.own_pods?.alternative_matchers().into_iter();
        let mut series: Vec<_> = own.map(|matcher| format!("topk(1, {})", had(&[matcher]))).collect();
        let unnamed = had(&POD_LABELS.map(|name| format!(r#"{name}="""#)));
        let instance = INSTANCE_LABELS.join(", ");
        let of_each = |series| format!("topk({MAX_SERIES}, topk by ({instance}) (1, {series}))");
        series.extend([unnamed, had(&[])].map(of_each));
        series.push(format!("topk({MAX_SERIES}, {})", had(&[])));
        Some(row("series", &series.join(" or ")))
    }

    /// Returns PromQL for the series that existed at any of these offsets.
    fn at_any_of(&self, times: &BTreeSet<SignedDuration>) -> String {
        let had: Vec<String> = times.iter().map(|ago| self.leaf.instant(*ago)).collect();
        had.join(" or ")
    }
}

/// Returns a matcher that lists these values of a label, with the operator `=~` or `!~`.
fn list_matcher<'a>(name: &str, operator: &str, values: impl Iterator<Item = &'a str>) -> String {
    let values: BTreeSet<String> = values.map(escaped).collect();
    format!("{name}{operator}{}", quoted(&Vec::from_iter(values).join("|")))
}

/// Like [`list_matcher`], but returns `None` if the matcher is too long for a probe of `up` series.
pub(crate) fn short_list_matcher<'a>(
    name: &str,
    operator: &str,
    values: impl Iterator<Item = &'a str>,
) -> Option<String> {
    Some(list_matcher(name, operator, values)).filter(|matcher| matcher.len() <= MAX_SHORT_LIST_BYTES)
}

#[cfg(test)]
mod tests;
