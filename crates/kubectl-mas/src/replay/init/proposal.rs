//! Chooses the target value and the bounds of the first autoscaler, and writes its manifest with the evidence.

use anyhow::{Result, ensure};
use autoscaler_api::{GROUP, KIND, VERSION};
use autoscaler_core::Replicas;
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::curves::{self, percentile};
use super::names::{self, Role};
use super::past::Past;
use super::query::Query;
use super::sizing::{self, HEADROOM, Peak, round_down};
use super::survey::{Candidate, FOLLOWS, POD, Survey};
use crate::cluster::Cluster;
use crate::convert::{self, Effect, Note};
use crate::manifest::Manifest;
use crate::replay::Assumptions;
use crate::replay::advice::first_run::FAR_ABOVE;
use crate::replay::fetch::budgets::AllBudgets;
use crate::replay::fetch::choose::{Choice, Workloads};
use crate::replay::fetch::queries::equal;
use crate::replay::outcome::Outcome;
use crate::replay::timeline::{Loads, Record, ReplicaCount, Timeline, with_totals};
use crate::text::{counted, duration, figure};
use crate::time::clock;
use crate::workload::{missing_membership, total_request};

/// The name of the CPU metric, in the manifest and in `--metric`.
pub(super) const CPU: &str = "cpu";
const LOAD: &str = "load";
const MIN: &str = "/spec/minReplicas";
const MAX: &str = "/spec/maxReplicas";
const METRIC: &str = "/spec/metrics/0";
/// The width at which comments are wrapped.
const WIDTH: usize = 104;
/// The minutes of history that count as a whole week.
const NEARLY_A_WEEK: f64 = 6.75 * 24.0 * 60.0;

/// The autoscaler under construction.
pub(super) struct Proposal<'a> {
    past: &'a Past<'a>,
    survey: Option<&'a Survey>,
    /// The query to scale on. Without one, it scales on CPU.
    query: Option<&'a Query>,
    existing: Option<&'a Manifest>,
    object: Value,
    comments: Vec<(String, String)>,
    pub(super) warnings: Vec<String>,
}

impl<'a> Proposal<'a> {
    /// Creates an autoscaler that keeps today's replicas, and has a provisional target value.
    pub(super) fn new(
        past: &'a Past<'a>,
        survey: Option<&'a Survey>,
        query: Option<&'a Query>,
        existing: Option<&'a Manifest>,
    ) -> Self {
        let target = past.target;
        let metric = match query {
            Some(query) => json!({"name": LOAD, "prometheus": {"query": query.text()}, "target": {"averageValue": 1}}),
            None if total_request(&target.object, CPU, None).is_some() => {
                json!({"resource": {"name": CPU, "target": {"averageUtilization": 70}}})
            }
            None => json!({"resource": {"name": CPU, "target": {"averageValue": 1}}}),
        };
        // Applying a dry run under the name of an autoscaler that scales would stop that one.
        let is_taken =
            |it: &Manifest| it.kind() == KIND && it.name() == target.name && it.object["spec"]["mode"] != "DryRun";
        let suffix = if existing.is_some_and(is_taken) { "-new" } else { "" };
        let today = target.replicas.max(1);
        let object = json!({
            "apiVersion": format!("{GROUP}/{VERSION}"),
            "kind": KIND,
            "metadata": {"name": format!("{}{suffix}", target.name), "namespace": target.namespace},
            "spec": {
                "scaleTargetRef": {"apiVersion": target.api_version, "kind": target.kind, "name": target.name},
                "mode": "DryRun",
                "minReplicas": today,
                "maxReplicas": 2 * today,
                "metrics": [metric],
            },
        });
        Self {
            past,
            survey,
            query,
            existing,
            object,
            comments: Vec::new(),
            warnings: Vec::new(),
        }
    }

    pub(super) fn name(&self) -> &str {
        self.object["metadata"]["name"].as_str().unwrap_or_default()
    }

    pub(super) fn yaml(&self) -> String {
        let options = textwrap::Options::new(WIDTH)
            .break_words(false)
            .word_splitter(textwrap::WordSplitter::NoHyphenation);
        let mut notes = Vec::new();
        for (place, text) in &self.comments {
            notes.extend(textwrap::wrap(text, &options).into_iter().map(|line| Note {
                place: place.clone(),
                text: line.into_owned(),
                unknown: None,
                effect: Effect::None,
            }));
        }
        convert::yaml::write(&self.object, &notes)
    }

    /// Sets the target value and the bounds. Returns the replay of the result, if the history allows one. `is_wanted`
    /// says whether the user has chosen the metric.
    pub(super) async fn size(&mut self, cluster: &Cluster, is_wanted: bool) -> Result<Option<(Outcome, Timeline)>> {
        self.comment(
            "/spec/mode",
            "It only reports its decisions. Set this to Active to let it scale.",
        );
        self.note_circumstances();
        self.explain_metric(is_wanted);
        let Some(survey) = self.survey.filter(|it| self.query.is_some() || it.cpu_varies) else {
            return self.keep_size().map(|()| None);
        };
        let (timeline, loads) = match self.gather(survey).await {
            Ok(gathered) => gathered,
            Err(error) if self.query.is_none() => {
                self.warnings.push(format!("{error:#}"));
                return self.keep_size().map(|()| None);
            }
            Err(error) => return Err(error),
        };
        let calm = with_totals(&loads[0], &timeline.without_start_up);
        let totals = calm.values().next().map_or(&[][..], |load| &load.totals);
        let Some(peak) = Peak::find(totals, &timeline, self.past.target.replicas) else {
            ensure!(
                self.query.is_none(),
                "the metric shows no load in that period: choose another with --metric"
            );
            return self.keep_size().map(|()| None);
        };
        let value = match self.query {
            Some(query) => self.set_query_target(survey, query, peak, &timeline).await?,
            None => self.set_cpu_target(peak),
        };
        self.set_bounds(cluster, peak.load / value).await;
        if survey.minutes() < NEARLY_A_WEEK {
            self.warnings.push(format!(
                "the history covers only {}, so it may lack the real peak: run init again when there is a week of it",
                duration(survey.minutes())
            ));
        }
        let outcome = Outcome::new(&self.choice()?, &timeline, &loads, false)?;
        Ok(Some((outcome, timeline)))
    }

    fn comment(&mut self, place: &str, text: impl Into<String>) {
        self.comments.push((place.to_owned(), text.into()));
    }

    fn candidate(&self) -> Option<&'a Candidate> {
        let name = &self.query?.selector.name;
        self.survey?.candidates.iter().find(|it| it.selector.name == *name)
    }

    fn is_worker(&self) -> bool {
        let serves_requests = self.query.is_some_and(|it| names::counts_requests(&it.selector.name));
        let has_queue =
            |it: &Survey| it.mentions_worker || self.past.target.services.is_empty() && queues(it).next().is_some();
        !serves_requests && (self.past.target.sounds_like_worker() || self.survey.is_some_and(has_queue))
    }

    fn note_circumstances(&mut self) {
        if let Some(other) = self.existing {
            let [_, kind, name] = other.identity();
            let advice = if kind == KIND {
                format!("kubectl mas replay mas/{name} --suggest tunes it")
            } else {
                "kubectl mas convert keeps its settings, and kubectl mas replay --suggest tunes them".to_owned()
            };
            let text =
                format!("the workload already has the {kind} {name}, whose metrics this manifest ignores: {advice}");
            self.warnings.push(text);
        }
        if self.past.target.replicas == 0 {
            let text = "the workload has 0 replicas, which pauses an autoscaler: start it, and run init again";
            self.warnings.push(text.to_owned());
        }
        if self.is_worker() {
            let text = "this seems to be a queue worker, and its own metrics do not show the jobs that wait: \
                        spec.queue scales on those, see docs/guide/queue-workers.md";
            self.warnings.push(text.to_owned());
            self.comment(
                "/spec/metrics",
                "For a queue worker, prefer spec.queue: see docs/guide/queue-workers.md.",
            );
        }
    }

    fn explain_metric(&mut self, is_wanted: bool) {
        let (Some(survey), Some(query), Some(candidate)) = (self.survey, self.query, self.candidate()) else {
            let why = match self.survey {
                _ if is_wanted => "CPU was chosen with --metric.",
                Some(survey) if survey.is_too_short() => {
                    "The history is too short to compare metrics, so it scales on CPU."
                }
                Some(survey) if !survey.candidates.is_empty() => {
                    "None of its metrics follows a load, so it scales on CPU."
                }
                _ => "Prometheus has no counter or gauge of its pods or its Service, so it scales on CPU.",
            };
            return self.comment(METRIC, format!("{why} This needs metrics-server."));
        };
        let Candidate { correlation, flaw, .. } = candidate;
        let evidence = match (flaw, survey.is_by_cpu) {
            (Some(flaw), _) => {
                self.warnings
                    .push(format!("{} {flaw}, so it may not show the load", query.selector.name));
                format!("It was chosen with --metric, although it {flaw}.")
            }
            (None, true) => format!("It follows the pods' CPU usage, with a correlation of {correlation:.2}."),
            (None, false) => {
                "It rises and falls as a load does. No CPU usage confirms that, so its name has decided.".to_owned()
            }
        };
        let source = if query.selector.is_own { "own pods" } else { "Service" };
        let kind = if query.is_counter { "counter" } else { "gauge" };
        let sentences = [format!("A {kind} of the workload's {source}."), evidence];
        self.comment(
            &format!("{METRIC}/prometheus"),
            [&sentences[..], &query.reasons].concat().join(" "),
        );
    }

    /// Keeps today's replicas as the minimum, because the history shows no load.
    fn keep_size(&mut self) -> Result<()> {
        let why = match self.survey {
            Some(survey) if survey.is_too_short() => format!("the history covers only {}", duration(survey.minutes())),
            Some(survey) if survey.cpu_varies => "cAdvisor's CPU usage of its pods is not recorded".to_owned(),
            Some(survey) if survey.cpu_selector.is_some() => {
                "its load has not varied, or it has had no requests".to_owned()
            }
            _ => "Prometheus has no history of its load or its CPU usage".to_owned(),
        };
        ensure!(
            total_request(&self.past.target.object, CPU, None).is_some(),
            "no autoscaler can be justified, because {why}, and its pods request no CPU: set resources.requests.cpu in \
             each container, or run init again when Prometheus has a day of its load"
        );
        self.warnings.push(format!(
            "{why}, so this autoscaler only adds replicas: run init again when Prometheus has a day of its load"
        ));
        self.comment(MIN, format!("Today's replicas. Fewer are untested, because {why}."));
        self.comment(MAX, "Twice today's replicas.");
        self.comment(
            &format!("{METRIC}/resource/target"),
            "A usual value. No recorded load confirms it.",
        );
        Ok(())
    }

    fn choice(&self) -> Result<Choice> {
        let manifests = [self.object.clone(), self.past.target.object.clone()].map(Manifest::from);
        Workloads::new(&manifests).choose(&manifests[0], &[])
    }

    /// Reads the replay's data. Where no replica count is recorded, counts the pods that have series.
    async fn gather(&self, survey: &Survey) -> Result<(Timeline, Vec<Loads>)> {
        let Past {
            archive, hints, now, ..
        } = *self.past;
        // A rate reads low until its range is full.
        let start = survey.grid.time(0) + self.query.map_or(SignedDuration::ZERO, |it| it.range);
        let period = (start.min(survey.grid.time(survey.grid.steps / 2)), now);
        let choice = self.choice()?;
        let (mut timeline, loads) =
            super::super::gather(archive, &choice, hints, Assumptions::default(), false, period).await?;
        let own = self.query.map(|it| &it.selector).filter(|it| it.is_own);
        let has_gaps = timeline.counted.clone().any(|step| timeline.recorded(step).is_none());
        if has_gaps && let Some(selector) = own.or(survey.cpu_selector.as_ref()) {
            let apart = if selector.matchers.contains("pod") {
                POD
            } else {
                "instance"
            };
            let query = format!("count(count by ({apart}) ({}))", selector.text());
            let counts = self.past.curve("the number of pods", &query, timeline.grid).await?;
            let target = self.past.target;
            let own = [
                equal("namespace", &target.namespace),
                format!("pod=~{}", json!(target.pods)),
            ];
            let own: Vec<_> = own.into_iter().chain(hints.matchers()).collect();
            let query = format!(
                r#"sum(max by (pod) (kube_pod_status_ready{{{}, condition="true"}}))"#,
                own.join(", ")
            );
            let ready = self.past.curve("the Ready pods", &query, timeline.grid).await?;
            let count = |(pods, ready): (Option<f64>, Option<f64>)| {
                Some(ReplicaCount {
                    replicas: whole(pods?),
                    ready: whole(ready.or(pods)?),
                })
            };
            let record = timeline.record.get_or_insert_with(|| Record {
                replica_counts: vec![None; counts.len()],
                source: "the pods that have series",
                scrape_interval: SignedDuration::ZERO,
            });
            for (recorded, found) in record.replica_counts.iter_mut().zip(counts.into_iter().zip(ready)) {
                *recorded = recorded.or_else(|| count(found));
            }
        }
        Ok((timeline, loads))
    }

    async fn set_query_target(
        &mut self,
        survey: &Survey,
        query: &Query,
        peak: Peak,
        timeline: &Timeline,
    ) -> Result<f64> {
        let unit = if query.is_counter { " per second" } else { "" };
        let served = peak.per_pod();
        let mut sentences = vec![format!(
            "{}, or {} each.",
            describe(peak, &format!("{}{unit}", figure(peak.load))),
            figure(served)
        )];
        let mut value = served;
        // At its capacity, a pod's throughput cannot rise above the target value, so it would never be scaled up.
        let is_saturated = self.is_worker() || self.had_backlog(survey, peak).await?;
        if is_saturated {
            value *= HEADROOM;
            sentences.push("Work may have waited then, so the target value is 70% of that.".to_owned());
        }
        let by_cpu = self.load_at_cpu_target(survey, query, timeline).await?;
        match by_cpu {
            Ok(load) if load < value => {
                value = load;
                sentences.push(format!(
                    "A pod already uses 70% of its CPU request at {}.",
                    figure(load)
                ));
                if 2.0 * load < served {
                    let text = "the pods use much more CPU than they request, so the autoscaler adds many: consider a higher request";
                    self.warnings.push(text.to_owned());
                }
            }
            _ if is_saturated => {}
            Ok(load) => {
                let next = round_down(load.min(0.95 * FAR_ABOVE * value));
                sentences.push(format!(
                    "A pod would use 70% of its CPU request at about {}.",
                    round_down(load)
                ));
                if next > 1.05 * value {
                    sentences.push(format!(
                        "To save more, try {next}, which is untested, and watch the latency."
                    ));
                }
            }
            Err(why) => {
                let next = round_down(1.25 * value);
                sentences.push(format!(
                    "No higher load is tested, and {why}. To save more, try {next}, and watch the latency."
                ));
            }
        }
        if timeline.requests.cores.is_none() {
            self.warnings
                .push("the pods request no CPU, so the target value rests on the recorded peak alone".to_owned());
        }
        let value = round_down(value);
        let written = if value.fract() == 0.0 && value < 1e9 {
            json!(whole(value))
        } else {
            json!(value.to_string())
        };
        self.object["spec"]["metrics"][0]["target"]["averageValue"] = written;
        self.comment(&format!("{METRIC}/target"), sentences.join(" "));
        Ok(value)
    }

    /// Returns the load at which a pod uses 70 % of its CPU request, or why that is unknown.
    async fn load_at_cpu_target(
        &self,
        survey: &Survey,
        query: &Query,
        timeline: &Timeline,
    ) -> Result<Result<f64, &'static str>> {
        let Some(request) = timeline.requests.cores else {
            return Ok(Err("the pods request no CPU"));
        };
        if !survey.is_by_cpu || self.candidate().is_none_or(|it| it.correlation < FOLLOWS) {
            return Ok(Err("the CPU usage does not show what a pod can serve"));
        }
        let grid = survey.grid;
        let mut loads = self
            .past
            .curve("the load", &query.over(&format!("{}s", grid.step)), grid)
            .await?;
        if !query.is_counter {
            loads = curves::means(&loads);
        }
        let point = |step: usize| {
            let recorded = timeline
                .grid
                .step_at(grid.time(step))
                .and_then(|step| timeline.recorded(step));
            let pods = recorded.map_or(self.past.target.replicas, |it| it.ready);
            let pods = Some(f64::from(pods)).filter(|pods| *pods > 0.0)?;
            Some((loads[step]? / pods, survey.cpu[step]? / pods))
        };
        let points: Vec<_> = (0..grid.steps).filter_map(point).collect();
        Ok(sizing::load_at(HEADROOM * request, &points).ok_or("an idle pod already uses most of its CPU request"))
    }

    /// Returns whether a queue in the pods, which is usually empty, had an item for each pod at the peak.
    async fn had_backlog(&self, survey: &Survey, peak: Peak) -> Result<bool> {
        let pods = f64::from(peak.pods);
        for queue in queues(survey) {
            if percentile(queue.curve.iter().flatten().copied(), 25) >= Some(pods / 2.0) {
                continue;
            }
            let mean = format!(
                "sum(avg_over_time({}[{}s]))",
                queue.selector.text(),
                survey.grid.step.min(300)
            );
            let found = self.past.at(&mean, peak.at).await?;
            if found.first().is_some_and(|series| series.points[0].1 >= pods) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Sets the CPU target, and returns it in the unit of the peak.
    fn set_cpu_target(&mut self, peak: Peak) -> f64 {
        let target = &mut self.object["spec"]["metrics"][0]["resource"]["target"];
        let (value, text);
        if target["averageUtilization"].is_null() {
            let millicores = whole(round_down(1000.0 * peak.per_pod())).max(1);
            target["averageValue"] = json!(format!("{millicores}m"));
            value = f64::from(millicores) / 1000.0;
            text = format!(
                "{}. No higher usage is tested.",
                describe(peak, &counted(peak.load, "core"))
            );
            self.warnings
                .push("the pods request no CPU, so the target value is their usage at the recorded peak".to_owned());
        } else {
            let used = 100.0 * peak.per_pod();
            let percent = whole(used.clamp(1.0, 100.0 * HEADROOM));
            target["averageUtilization"] = json!(percent);
            value = f64::from(percent) / 100.0;
            let advice = if percent < 70 {
                "To save more, try up to 70, which is untested."
            } else {
                "70% leaves room for a rise."
            };
            text = format!(
                "{}. {advice}",
                describe(peak, &format!("{}% of their CPU request", figure(used)))
            );
        }
        self.comment(&format!("{METRIC}/resource/target"), text);
        value
    }

    /// Sets the bounds for a peak that needs this many replicas.
    async fn set_bounds(&mut self, cluster: &Cluster, needed: f64) {
        let target = self.past.target;
        let today = target.replicas.max(1);
        let mut all = AllBudgets::from_manifests(&[]);
        all.read_cluster(cluster, false).await;
        let budgets = all.of(&target.namespace, Some(&target.object));
        let existing = |fields: [&str; 2]| {
            let found = fields
                .iter()
                .find_map(|field| self.existing?.object["spec"][field].as_u64());
            found.and_then(|it| u32::try_from(it).ok()).unwrap_or_default()
        };
        let (old_min, old_max) = (
            existing(["minReplicas", "minReplicaCount"]),
            existing(["maxReplicas", "maxReplicaCount"]),
        );
        let (mut min, mut why) = match today {
            1 => (1, "It has one replica today.".to_owned()),
            _ => (
                2,
                format!("It has {today} replicas today. Two survive the loss of a pod."),
            ),
        };
        if old_min > min {
            (min, why) = (old_min, "The minimum of its present autoscaler.".to_owned());
        }
        while budgets.blocking(today).is_none()
            && let Some(budget) = budgets.blocking(min)
        {
            (min, why) = (
                min + 1,
                format!("With fewer, PodDisruptionBudget {budget} would block node drains."),
            );
        }
        if let Some(profile) = missing_membership(&self.object, &target.object) {
            why = format!(
                "Today's replicas, because a member must leave first. Add membership with the profile {profile}: see docs/guide/stateful.md."
            );
            min = today;
        }
        let at_peak = whole(needed.round()).max(today);
        let max = (2 * at_peak).max(min);
        self.comment(MIN, why);
        self.comment(
            MAX,
            if old_max > max {
                "The maximum of its present autoscaler.".to_owned()
            } else {
                format!(
                    "Twice the {} of the peak. Check that the cluster and the workload's dependencies allow it.",
                    counted(at_peak.into(), "replica")
                )
            },
        );
        self.object["spec"]["minReplicas"] = min.into();
        self.object["spec"]["maxReplicas"] = max.max(old_max).into();
    }
}

/// Returns the gauges of queues in the workload's pods.
fn queues(survey: &Survey) -> impl Iterator<Item = &Candidate> {
    let is_queue = |it: &&Candidate| it.role == Role::Queue && it.selector.is_own && !it.is_counter;
    survey
        .candidates
        .iter()
        .filter(is_queue)
        .filter(|it| curves::swing(&it.curve) > 0.0)
}

fn describe(peak: Peak, load: &str) -> String {
    format!(
        "At the peak, on {} UTC, {} had {load}",
        clock(peak.at),
        counted(peak.pods.into(), "pod")
    )
}

/// Rounds down to a whole number.
fn whole(number: f64) -> u32 {
    let nanos = autoscaler_core::Quantity::from_f64(number).unwrap_or_default().nanos();
    Replicas::saturating(nanos / 1_000_000_000).get()
}
