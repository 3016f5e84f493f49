//! Whether a number can be believed: how old the samples behind it are, and whether the series are all there (R1, R2).
//!
//! An instant answer carries neither: Prometheus stamps every sample with the evaluation time, and `sum()` sinks
//! without a warning when half the targets stop being scraped. So before a change of size, and only then, each selector is
//! asked for both. Whether its range is filled, and whether series have ended, is asked beside: that reads far more, and may fail
//! alone. Text in, numbers out: nothing here sends anything.
//!
//! The first request looks at single samples up to fourteen times; the one about the range at three ranges, and at single samples up
//! to ten times. The selector stands in the text as often, with what its series are matched with. `VictoriaMetrics` takes 16 KiB
//! (`-search.maxQueryLen`), so the two may have 1 KiB there.

use std::collections::BTreeSet;

use autoscaler_core::coverage::ended::{Ends, LINGERS};
use autoscaler_core::coverage::{self, Coverage, Expected, Fill};
use autoscaler_core::{Failure, FailureClass, Replicas, ReplicasBefore};
use jiff::SignedDuration;

use crate::answer::{Answer, Pick, Value};
use crate::plan::{LOOKBACK_DELTA, Leaf, PlannedQuery, offset_text};

mod pods;

pub(crate) use pods::matchers;
pub use pods::{OwnLabels, OwnPods, PodNames};

/// The label that tells the rows of a probe apart.
const ROW: &str = "probe";

/// The label of a number of samples.
const SAMPLES: &str = "samples";

/// What a probe is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeContext {
    /// The largest age of the newest sample (`maxSampleAgeSeconds`).
    pub max_sample_age: SignedDuration,
    /// Replicas of the target now.
    pub replicas: Replicas,
    /// Replicas that the target had before, within the query's look-back.
    pub replicas_before: ReplicasBefore,
    /// Whether replicas came within that time.
    pub have_replicas_come: bool,
    /// The target's own pods, where a selector may be expected to cover all of them.
    pub own_pods: Option<OwnPods>,
    /// The series that a query of every pod is about: what happens to those of others, which it reads too, says nothing about
    /// ours.
    pub own_labels: Option<OwnLabels>,
}

impl ProbeContext {
    /// The numbers in it, which the coverage of a selector is compared with.
    pub fn expected(&self) -> Expected {
        Expected {
            max_sample_age: self.max_sample_age,
            replicas: self.replicas,
            replicas_before: self.replicas_before,
            ready: self.own_pods.as_ref().map(|pods| pods.ready),
        }
    }
}

/// What is asked about one selector.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Probe<'a> {
    leaf: &'a Leaf,
    look_back: SignedDuration,
    own_pods: Option<&'a OwnPods>,
    /// The labels that each row is grouped by, where many read the answer.
    group: Option<&'a Pick>,
}

impl<'a> Probe<'a> {
    /// A probe of one selector. `look_back` is that of the whole query, as is [`ProbeContext::replicas_before`]: the two
    /// must speak of the same stretch of time.
    pub const fn new(leaf: &'a Leaf, look_back: SignedDuration, own_pods: Option<&'a OwnPods>) -> Self {
        Self {
            leaf,
            look_back,
            own_pods,
            group: None,
        }
    }

    /// The labels of its pick that tell the series behind a query apart. Not those that the query sets, which say nothing of these
    /// series; nor the two that a probe has uses for, nor the name, which functions drop.
    pub(crate) fn group(query: &PlannedQuery) -> Option<Pick> {
        let (mut group, relabelled) = (query.pick()?.clone(), &query.plan().ok()?.relabelled);
        group
            .0
            .retain(|name, _| !relabelled.contains(name) && ![ROW, SAMPLES, "__name__"].contains(&name.as_str()));
        Some(group)
    }

    /// The same for all who pick by these labels, whatever their values: its texts name no series and no pod (R30).
    #[must_use]
    pub(crate) const fn for_many(self, group: &'a Pick) -> Self {
        Self {
            group: Some(group),
            ..self
        }
    }

    /// An aggregation over the series of each group.
    fn of(&self, aggregation: &str, series: &str) -> String {
        self.of_each(aggregation, &[], series)
    }

    /// The same with further labels kept.
    fn of_each(&self, aggregation: &str, further: &[&str], series: &str) -> String {
        let group = self
            .group
            .into_iter()
            .flat_map(|group| group.0.keys().map(String::as_str));
        let labels = Vec::from_iter(group.chain(further.iter().copied()).collect::<BTreeSet<_>>()).join(", ");
        if labels.is_empty() {
            format!("{aggregation}({series})")
        } else {
            format!("{aggregation} by ({labels}) ({series})")
        }
    }

    /// The query that asks for the pods behind each group, where the first one cannot ask for those of one target.
    pub(crate) fn pods_text(&self) -> Option<String> {
        self.group.and(self.own_pods)?;
        let of_pods = self.leaf.narrowed(&[r#"pod!="""#.to_owned()]);
        Some(self.of_each("count", &["namespace", "pod"], &of_pods))
    }

    /// The query that asks for age, series and targets, as a union told apart by a label. It reads one sample of each
    /// series for each point in time.
    pub fn text(&self) -> String {
        let leaf = self.leaf;
        let count = |ago| self.of("count", &leaf.instant(ago));
        let mut rows = vec![
            row("age", &self.age("max")),
            row("now", &count(SignedDuration::ZERO)),
            row("before", &count(self.look_back)),
            row("down", &self.down(&coverage::had_series(self.look_back))),
        ];
        if self.has_its_own_look_back() {
            rows.push(row("old", &count(leaf.look_back)));
        }
        if let (Some(pods), None) = (self.own_pods, self.group) {
            let own = leaf.narrowed(&pods.matchers());
            rows.push(row("pods", &format!("count(count by (namespace, pod) ({own}))")));
        }
        rows.join(" or ")
    }

    /// The age of the newest sample of a series, by an aggregation over the times of all.
    fn age(&self, of: &str) -> String {
        let stamps = self.leaf.told_by("timestamp", SignedDuration::ZERO);
        format!("time() - ({}) - {}", seconds(self.leaf.offset), self.of(of, &stamps))
    }

    /// The query that asks for series that have ended, of a selector in which those count in full. It reads five minutes of them,
    /// or as much as the user's own query does.
    pub fn ends_text(&self) -> Option<String> {
        let leaf = Some(self.leaf).filter(|leaf| leaf.lingers)?;
        let within = |function, range| leaf.told_over_time(function, range, SignedDuration::ZERO);
        let mut rows = vec![
            row("oldest", &self.age("min")),
            row("samples", &self.of("max", &within("count_over_time", LINGERS))),
        ];
        if leaf.over_time && coverage::is_fill_looked_at(leaf.look_back) {
            rows.push(row(
                "within",
                &self.of("count", &within("last_over_time", leaf.look_back)),
            ));
        }
        Some(rows.join(" or "))
    }

    /// The query that asks how well the range is filled, for a selector with one. It reads the range, as the user's own
    /// query does, and it twice more in the past: right before, and behind any gap that `count(S offset …)` cannot see,
    /// for after an outage shorter than the lookback-delta an instant selector still finds the samples from before it.
    pub fn fill_text(&self) -> Option<String> {
        let range = self.leaf.range?;
        let samples = |ago| self.leaf.told_over_time("count_over_time", range, ago);
        let now = samples(SignedDuration::ZERO);
        // The number of series and the largest number of samples, by one look at the range.
        let counted = |samples: String| self.of("count_values", &format!("\"{SAMPLES}\", {samples}"));
        let mut rows = vec![row("in_range", &counted(now))];
        if coverage::is_fill_looked_at(range) {
            rows.push(row("fill_before", &counted(samples(range))));
            let behind = samples(LOOKBACK_DELTA + range);
            rows.push(row("fill_behind", &self.of("max", &behind)));
        }
        rows.extend(self.back(range).map(|back| row("back", &back)));
        Some(rows.join(" or "))
    }

    /// The number of series that a failed scrape had taken away as the range began.
    fn back(&self, range: SignedDuration) -> Option<String> {
        let offset = self.leaf.offset;
        let earlier = coverage::had_series_before_the_range(range);
        if earlier.is_empty() {
            return None;
        }
        let down = coverage::down_as_it_began(range).map(|ago| format!("up{} == 0", offset_text(offset + ago)));
        let now = self.leaf.instant(SignedDuration::ZERO);
        let (down, had) = (down.join(" and "), self.at_any_of(&earlier));
        Some(self.of("count", &format!("{now} and on (job, instance) ({down}) and ({had})")))
    }

    /// The series that were there at one of these times.
    fn at_any_of(&self, times: &BTreeSet<SignedDuration>) -> String {
        let had: Vec<String> = times.iter().map(|ago| self.leaf.instant(*ago)).collect();
        had.join(" or ")
    }

    /// The query that finds a number, and so an answer at all, while an absence of this selector must not be believed: how
    /// many of the scrape targets that had its series are down.
    pub fn absence_text(&self) -> String {
        self.down(&coverage::had_series_before_the_absence(self.look_back))
    }

    /// The number of scrape targets that are known to Prometheus and down, of those that had series of this selector at
    /// one of these times; nothing for none. All of it is shifted as the selector is. A pod that was removed is no scrape
    /// target any more, and so is not counted.
    fn down(&self, times: &BTreeSet<SignedDuration>) -> String {
        let (up, had) = (format!("up{}", offset_text(self.leaf.offset)), self.at_any_of(times));
        if self.group.is_none() {
            return format!("count(({up} == 0) and on (job, instance) ({had}))");
        }
        // `up` has not the labels of the group.
        let targets = self.of_each("count", &["job", "instance"], &had);
        self.of("count", &format!("{targets} and on (job, instance) ({up} == 0)"))
    }

    /// The numbers in the answers to [`Self::text`] and to [`Self::fill_text`], if that was asked.
    pub fn coverage(
        &self,
        answer: &Answer,
        filled: Option<Result<&Answer, FailureClass>>,
    ) -> Result<Coverage, Failure> {
        let rows = Rows::of(answer)?;
        let now = rows.count("now")?;
        let before = rows.count("before")?;
        let age = rows.age("age")?;
        // Series without an age would pass for fresh: no probe, no change.
        if age.is_none() && now > 0 {
            return Err(malformed());
        }
        let instant = |fill| InRange {
            now,
            before: None,
            back: 0,
            fill,
        };
        let range = match filled {
            None => instant(Fill::NotAsked),
            Some(Err(class)) => instant(Fill::Unknown(class)),
            Some(Ok(answer)) => self
                .filled(answer)
                .unwrap_or_else(|failure| instant(Fill::Unknown(failure.class))),
        };
        let (now, age) = match self.leaf.range {
            // Samples that come seldom: older than an instant selector looks back, and no older than the range. How well a longer
            // one is filled nobody looks at, so it could as well be running empty.
            Some(longest)
                if now == 0 && range.now > 0 && longest > LOOKBACK_DELTA && coverage::is_fill_looked_at(longest) =>
            {
                (range.now, Some(longest))
            }
            // Samples with timestamps of their own (cAdvisor) get no staleness marker: their series linger in an instant
            // selector for the whole lookback-delta, while the range has long lost them. They did so before, too.
            _ => (now.min(range.now), age),
        };
        let before = range.before.map_or(before, |in_range| before.min(in_range));
        Ok(Coverage {
            age,
            now,
            before,
            old: if self.has_its_own_look_back() {
                rows.count("old")?
            } else {
                before
            },
            back: range.back,
            down: rows.count("down")?,
            own_pods: rows.count("pods")?,
            over: self.leaf.over_time.then_some(self.leaf.look_back),
            fill: range.fill,
        })
    }

    /// The numbers in the answer to [`Self::ends_text`].
    pub fn ends(answer: &Answer) -> Result<Ends, Failure> {
        let rows = Rows::of(answer)?;
        Ok(Ends {
            oldest: rows.age("oldest")?,
            samples: rows.count("samples")?,
            within: rows.count("within")?,
        })
    }

    /// Series within the range, and how well they fill it.
    fn filled(&self, answer: &Answer) -> Result<InRange, Failure> {
        let rows = Rows::of(answer)?;
        let (series, now) = rows.by_samples("in_range")?;
        let back = rows.count("back")?;
        if !self.leaf.range.is_some_and(coverage::is_fill_looked_at) {
            return Ok(InRange {
                now: series,
                before: None,
                back,
                fill: Fill::NotAsked,
            });
        }
        let (before, samples) = rows.by_samples("fill_before")?;
        let lately = samples.max(rows.count("fill_behind")?);
        Ok(InRange {
            now: series,
            // Of a query that looks back as far as this range.
            before: (self.leaf.range == Some(self.look_back)).then_some(before),
            back,
            fill: Fill::Samples { now, lately },
        })
    }

    /// Whether a stretch shorter than that of the query tells if these series are young.
    fn has_its_own_look_back(&self) -> bool {
        self.leaf.over_time && self.leaf.look_back != self.look_back
    }
}

/// What was found within a range.
struct InRange {
    /// Series now.
    now: u64,
    /// Series in the range before, if that is what they are compared with.
    before: Option<u64>,
    /// Series whose scrape target was down as it began.
    back: u64,
    fill: Fill,
}

/// Rows of an answer by name.
struct Rows<'a>(Vec<Row<'a>>);

struct Row<'a> {
    name: &'a str,
    samples: Option<&'a str>,
    number: f64,
}

impl<'a> Rows<'a> {
    fn of(answer: &'a Answer) -> Result<Self, Failure> {
        let Value::Vector(series) = &answer.value else {
            return Err(malformed());
        };
        let rows = series.iter().map(|series| {
            Some(Row {
                name: series.labels.get(ROW)?,
                samples: series.labels.get(SAMPLES),
                number: series.sample?,
            })
        });
        rows.collect::<Option<_>>().map(Self).ok_or_else(malformed)
    }

    fn named(&self, name: &str) -> impl Iterator<Item = &Row<'a>> {
        self.0.iter().filter(move |row| row.name == name)
    }

    fn number(&self, name: &str) -> Option<f64> {
        self.named(name).next().map(|row| row.number)
    }

    fn age(&self, name: &str) -> Result<Option<SignedDuration>, Failure> {
        let age = self.number(name).map(SignedDuration::try_from_secs_f64);
        age.transpose().map_err(|_| malformed())
    }

    /// A count; a row that is not there counts nothing.
    fn count(&self, name: &str) -> Result<u64, Failure> {
        whole(self.number(name).unwrap_or_default())
    }

    /// How many series there are, and the largest number of samples of one, by how many series have so many.
    fn by_samples(&self, name: &str) -> Result<(u64, u64), Failure> {
        self.named(name).try_fold((0_u64, 0_u64), |(series, most), row| {
            let samples: Option<u64> = row.samples.and_then(|samples| samples.parse().ok());
            let samples = samples.ok_or_else(malformed)?;
            Ok((series.saturating_add(whole(row.number)?), most.max(samples)))
        })
    }
}

fn whole(number: f64) -> Result<u64, Failure> {
    format!("{number:.0}").parse().map_err(|_| malformed())
}

fn malformed() -> Failure {
    Failure::of(FailureClass::MalformedAnswer)
}

fn row(name: &str, expression: &str) -> String {
    format!(r#"label_replace({expression}, "{ROW}", "{name}", "", "")"#)
}

/// A duration as a number of seconds for arithmetic.
fn seconds(duration: SignedDuration) -> String {
    format!("{}", duration.as_secs_f64())
}

#[cfg(test)]
mod tests;
