//! Generates the series of a simulated workload during the run, because they depend on the pods that the operator
//! scales.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use autoscaler_core::{Continuity, FailureClass, Replicas};
use jiff::SignedDuration;

use crate::operator::Operator;
use crate::runner::Form;
use crate::scenario::{Answers, Event, Readiness, RolloutSeen, Scenario, TimelineEvent};
use crate::series::{Labels, NAME, Point, Series};
use crate::world::World;

/// The time between two evaluations.
pub(super) const INTERVAL: SignedDuration = SignedDuration::from_secs(15);

/// The resolution of losses and of the scrapes' phases.
pub(super) const TICK: SignedDuration = SignedDuration::from_secs(5);

/// The load of one needed replica. With the target value 100, it is outside the tolerance of the next count.
const LOAD_PER_REPLICA: f64 = 97.0;

/// The pods that export the series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Supplier {
    /// The target's pods, summed by the query.
    Pods,
    /// The target's pods, read with `perPod`.
    PerPod,
    /// This many pods of another workload.
    Exporters(u32),
}

/// The way in which a workload is monitored.
#[derive(Debug, Clone)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the properties vary each setting independently"
)]
pub(super) struct Setup {
    pub supplier: Supplier,
    pub scrape: SignedDuration,
    /// Whether the suppliers are scraped at different times.
    pub is_staggered: bool,
    /// The scale-down stabilization window.
    pub window: SignedDuration,
    /// The range of the rate; a gauge has none.
    pub range: Option<SignedDuration>,
    /// The time from a sample's timestamp to its arrival.
    pub delay: SignedDuration,
    /// Whether the data is pushed, and so has no `up` series and no staleness markers.
    pub is_pushed: bool,
    /// The number of pods that serve requests, if limited. The others have no series.
    pub busy_pods: Option<usize>,
    /// Whether each supplier has an extra series without load for one minute in four.
    pub has_rare_series: bool,
    pub replaced_every: Option<SignedDuration>,
    /// Whether a pod failed before the first evaluation, was replaced, and still has `up` 0.
    pub has_failed_pod: bool,
    /// The time until a new pod is Ready. Until then it is not scraped, and the other pods serve its share.
    pub startup: SignedDuration,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            supplier: Supplier::Pods,
            scrape: INTERVAL,
            is_staggered: false,
            window: SignedDuration::from_mins(5),
            range: None,
            delay: SignedDuration::ZERO,
            is_pushed: false,
            busy_pods: None,
            has_rare_series: false,
            replaced_every: None,
            has_failed_pod: false,
            startup: SignedDuration::ZERO,
        }
    }
}

/// A loss of data. A count is the number of suppliers that it affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    QueryFails,
    QueryWarns,
    AllSamplesStop,
    StoreLosesItsPast,
    /// Scrapes fail, and the pods stay Ready.
    Down(u32),
    /// Scrapes fail, the pods are not Ready, and their counters are reset.
    CrashLoop(u32),
    /// The pods are scraped, but are not Ready. No other pod takes over their load.
    Unready(u32),
    /// The pods stay Ready, and leave `up` or stop pushing.
    Unscraped(u32),
}

/// One pod that exports series.
struct Pod {
    name: String,
    /// A number that no other pod has had.
    serial: u32,
    /// The second of the scrape interval in which the pod is scraped.
    phase: i64,
    counter: f64,
    ready_at: SignedDuration,
}

/// A world with an operator, a workload and its series.
pub(super) struct Monitored {
    /// The replica count that the load needs.
    pub needed: u32,
    pub setup: Setup,
    world: World,
    operator: Operator,
    now: SignedDuration,
    losses: Vec<(Loss, Range<SignedDuration>)>,
    pods: Vec<Pod>,
    serial: u32,
    /// The highest serial number of the pods that the last deploy replaces.
    outdated: u32,
    /// For each phase, the series of its last scrape.
    scraped: BTreeMap<i64, Vec<Labels>>,
    in_transit: VecDeque<(SignedDuration, Labels, Point)>,
}

impl Monitored {
    /// Creates a world in which the target has had the needed replicas for `past`.
    pub(super) fn new(setup: &Setup, needed: u32, past: SignedDuration, is_checked: bool) -> Self {
        let mut world = World::new(&scenario(setup, is_checked));
        world.is_deployment = setup.supplier != Supplier::PerPod;
        let mut monitored = Self {
            needed,
            setup: setup.clone(),
            operator: Operator::resume(Form::Uninterrupted, &world, Continuity::Unbroken, past),
            world,
            now: SignedDuration::ZERO,
            losses: Vec::new(),
            pods: Vec::new(),
            serial: 100,
            outdated: 0,
            scraped: BTreeMap::new(),
            in_transit: VecDeque::new(),
        };
        monitored.happen(TimelineEvent::Replicas(Replicas::new(needed)));
        monitored.pass(past);
        monitored
    }

    /// Lets time pass without an evaluation.
    pub(super) fn pass(&mut self, length: SignedDuration) {
        for _ in 0..length.as_secs() / TICK.as_secs() {
            self.advance();
        }
    }

    /// Runs the operator for a time, and yields the replica count after each evaluation.
    pub(super) fn run(&mut self, length: SignedDuration) -> impl Iterator<Item = u32> {
        (0..length.as_secs() / INTERVAL.as_secs()).map(|_| {
            self.pass(INTERVAL);
            self.operator.evaluate(&mut self.world, self.now).to.get()
        })
    }

    /// Plans a loss that begins `after` this much time.
    pub(super) fn lose(&mut self, loss: Loss, after: SignedDuration, length: SignedDuration) {
        let start = self.now + TICK + after;
        self.losses.push((loss, start..start + length));
    }

    /// Starts a rolling update, unless one is in progress.
    pub(super) fn deploy(&mut self) {
        if self.updated_pods() == self.pods.len() {
            self.outdated = self.serial;
        }
    }

    /// Evicts the oldest pods, as far as a disruption budget of `most_unready` pods allows. A pod stays until it has
    /// been scraped twice, because otherwise no rate shows its load.
    pub(super) fn evict(&mut self, most_unready: usize) {
        let count = most_unready.saturating_sub(self.starting_pods());
        let measured = self
            .pods
            .iter()
            .filter(|pod| pod.ready_at + self.setup.scrape * 2 <= self.now);
        self.pods.drain(..count.min(measured.count().saturating_sub(1)));
        self.match_replicas();
    }

    /// Returns the default `maxUnavailable` of a Deployment, but at least one pod.
    pub(super) fn quarter(&self) -> usize {
        (self.pods.len() / 4).max(1)
    }

    pub(super) fn warns(&self) -> bool {
        self.operator.warns
    }

    pub(super) fn starting_pods(&self) -> usize {
        self.pods.iter().filter(|pod| self.now < pod.ready_at).count()
    }

    fn updated_pods(&self) -> usize {
        self.pods.iter().filter(|pod| pod.serial > self.outdated).count()
    }

    /// Replaces the next outdated pods, and reports the rollout and the Ready pods.
    fn control_pods(&mut self) {
        let outdated = self.pods.len() - self.updated_pods();
        if outdated > 0 {
            self.evict(self.quarter().min(outdated + self.starting_pods()));
        }
        let count = |pods: usize| Replicas::new(u32::try_from(pods).unwrap());
        let (updated, replicas) = (count(self.updated_pods()), count(self.pods.len()));
        let rollout = RolloutSeen::Updating {
            updated,
            replicas,
            until: None,
        };
        self.happen(TimelineEvent::Rollout((updated < replicas).then_some(rollout)));
        let ready = count(self.pods.len() - self.starting_pods());
        self.happen(TimelineEvent::Ready(Readiness::Fixed(ready)));
    }

    fn current_losses(&self) -> impl Iterator<Item = Loss> {
        let current = self.losses.iter().filter(|(_, period)| period.contains(&self.now));
        current.map(|(loss, _)| *loss)
    }

    /// Returns the current loss of samples, if any.
    fn loss(&self) -> Option<Loss> {
        self.current_losses()
            .find(|loss| !matches!(loss, Loss::QueryFails | Loss::QueryWarns))
    }

    fn apply_loss(&mut self) {
        let loss = self.loss();
        let answers = match self.current_losses().next() {
            Some(Loss::QueryFails) => Answers::Fails(FailureClass::Unreachable),
            Some(Loss::QueryWarns) => Answers::WithWarning,
            _ => Answers::Well,
        };
        self.happen(TimelineEvent::Source { answers, metric: None });
        self.happen(TimelineEvent::Ready(match loss {
            Some(Loss::CrashLoop(count) | Loss::Unready(count)) => {
                Readiness::Fixed(Replicas::new(self.world.target.replicas.get().saturating_sub(count)))
            }
            _ => Readiness::After(SignedDuration::ZERO),
        }));
        if loss == Some(Loss::StoreLosesItsPast) && self.losses.iter().any(|(_, period)| period.start == self.now) {
            self.world.series.clear();
        }
    }

    pub(super) fn happen(&mut self, happening: TimelineEvent) {
        let time = self.now;
        self.world.happen(&Event {
            line: 0,
            time,
            happening,
        });
    }

    /// Lets one tick pass. Scrapes come a few seconds before its end.
    fn advance(&mut self) {
        self.now += TICK;
        self.apply_loss();
        let is_due = |every: SignedDuration| self.now.as_secs() % every.as_secs() == 0;
        if self.setup.replaced_every.is_some_and(is_due) && self.pods.len() > 1 {
            self.pods.remove(0);
        }
        self.match_replicas();
        if !self.setup.startup.is_zero() {
            self.control_pods();
        }
        self.scrape(self.now - SignedDuration::from_secs(4));
        let arrived = self
            .in_transit
            .partition_point(|(at, ..)| *at + self.setup.delay <= self.now);
        let store = &mut self.world.series;
        for (at, labels, point) in self.in_transit.drain(..arrived) {
            match store.iter_mut().rfind(|series| series.labels == labels) {
                Some(series) => series.points.push((at, point)),
                None => store.push(Series {
                    labels,
                    points: vec![(at, point)],
                }),
            }
        }
    }

    fn match_replicas(&mut self) {
        let count = match self.setup.supplier {
            Supplier::Pods | Supplier::PerPod => self.world.target.replicas.get(),
            Supplier::Exporters(count) => count,
        };
        self.pods.truncate(count as usize);
        for ordinal in self.pods.len()..count as usize {
            self.serial += 1;
            let name = match self.setup.supplier {
                Supplier::Pods => format!("web-{}", self.serial),
                Supplier::PerPod => format!("web-{ordinal}"),
                Supplier::Exporters(_) => format!("exporter-{}", self.serial),
            };
            // A pod of a StatefulSet continues the series of its predecessor.
            let is_stable = self.setup.supplier == Supplier::PerPod;
            let serial = if is_stable { 0 } else { self.serial };
            let shift = if self.setup.is_staggered { self.serial * 5 } else { 0 };
            self.pods.push(Pod {
                phase: i64::from(shift) * TICK.as_secs() % self.setup.scrape.as_secs(),
                name,
                serial,
                counter: 0.0,
                ready_at: self.now + self.setup.startup,
            });
        }
    }

    fn scrape(&mut self, at: SignedDuration) {
        let phase = self.now.as_secs() % self.setup.scrape.as_secs();
        let mut samples = self.samples(phase);
        if self.setup.is_pushed {
            samples.retain(|(labels, _)| labels[NAME] != "up");
        }
        if self.loss() == Some(Loss::AllSamplesStop) {
            return;
        }
        let present = samples.iter().map(|(labels, _)| labels.clone()).collect();
        for labels in self.scraped.insert(phase, present).unwrap_or_default() {
            if !self.setup.is_pushed && !self.scraped[&phase].contains(&labels) {
                self.in_transit.push_back((at, labels, Point::Stale));
            }
        }
        let samples = samples
            .into_iter()
            .map(|(labels, value)| (at, labels, Point::Value(value)));
        self.in_transit.extend(samples);
    }

    /// Counts one tick of load, and returns the samples of the pods that are scraped in this phase.
    fn samples(&mut self, phase: i64) -> Vec<(Labels, f64)> {
        let loss = self.loss();
        let setup = &self.setup;
        let busy = setup
            .busy_pods
            .unwrap_or(usize::MAX)
            .min(self.pods.len() - self.starting_pods());
        let share = f64::from(self.needed) * LOAD_PER_REPLICA / f64::from(u32::try_from(busy).unwrap());
        let mut samples = Vec::new();
        let started = self.pods.iter_mut().filter(|pod| self.now >= pod.ready_at);
        for (index, pod) in (0..).zip(started) {
            let mut share = share;
            match loss {
                Some(Loss::CrashLoop(count)) if index < count => pod.counter = 0.0,
                Some(Loss::Unready(count)) if index < count => share = 0.0,
                _ => pod.counter += share * TICK.as_secs_f64(),
            }
            if pod.phase != phase {
                continue;
            }
            let labels = |name, key| labels(name, &pod.name, pod.serial, key);
            match loss {
                Some(Loss::Unscraped(count)) if index < count => continue,
                Some(Loss::Down(count) | Loss::CrashLoop(count)) if index < count => {
                    samples.push((labels("up", None), 0.0));
                    continue;
                }
                _ => samples.push((labels("up", None), 1.0)),
            }
            if (index as usize) < busy {
                samples.push((labels("load", None), setup.range.map_or(share, |_| pod.counter)));
            } else {
                pod.counter = 0.0;
            }
            if setup.has_rare_series && self.now.as_mins() % 4 == 0 {
                samples.push((labels("load", Some("rare")), 0.0));
            }
        }
        if setup.has_failed_pod && phase == 0 {
            let is_alive = self.now < SignedDuration::from_mins(20);
            samples.push((labels("up", "web-99", 99, None), f64::from(is_alive)));
            samples.extend(is_alive.then(|| (labels("load", "web-99", 99, None), 0.0)));
        }
        samples
    }
}

fn labels(name: &str, pod: &str, serial: u32, key: Option<&str>) -> Labels {
    let job = pod.split('-').next().unwrap();
    let instance = format!("{pod}.{serial}");
    let labels = [
        (NAME, name),
        ("job", job),
        ("instance", &instance),
        ("namespace", crate::NAMESPACE),
        ("pod", pod),
    ];
    let labels = labels.into_iter().chain(key.map(|key| ("key", key)));
    labels
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Returns a scenario with the autoscaler of a setup, and no series.
fn scenario(setup: &Setup, is_checked: bool) -> Scenario {
    let series = setup
        .range
        .map_or("load".to_owned(), |range| format!("rate(load[{}s])", range.as_secs()));
    let query = match setup.supplier {
        Supplier::PerPod => format!("{series} perPod"),
        Supplier::Pods | Supplier::Exporters(_) => format!("sum({series})"),
    };
    let checks = if is_checked { "Enabled" } else { "Disabled" };
    let window = setup.window.as_secs();
    let text = format!(
        "scenario generated\npolicy\n bounds 1 20\n metric load averageValue 100 of {query} dataChecks {checks}\n \
         scaleDown window {window}s\nevent 0s replicas 1\nat 0s 1 because missing"
    );
    crate::parse(&text).unwrap().remove(0)
}
