//! Generates the series of a simulated workload during the run, because they depend on the pods that the operator
//! scales.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use autoscaler_core::{Continuity, FailureClass, Replicas};
use jiff::SignedDuration;

use super::workload::{Pod, Strategy, Workload};
use crate::operator::Operator;
use crate::pods::Pods;
use crate::runner::Form;
use crate::runner::Subject;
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
    /// The target's pods, whose mean has a target of type `value`.
    Mean,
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
    /// Whether the load needs only two fifths of its last replica.
    pub is_light: bool,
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
    /// The time until a new pod is Ready. Until then the other pods serve its share.
    pub startup: SignedDuration,
    /// Whether a pod exports its series while it starts. Otherwise its scrapes fail, and its series begin with its
    /// first request.
    pub exports_while_starting: bool,
    pub strategy: Strategy,
    /// Whether a pod of a StatefulSet has the `instance` label of its predecessor, and so continues its series.
    pub keeps_instance: bool,
    /// Whether `minReplicas` is 0, with an idle time of five minutes.
    pub may_sleep: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            supplier: Supplier::Pods,
            is_light: false,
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
            exports_while_starting: false,
            keeps_instance: false,
            may_sleep: false,
            strategy: Strategy::Rolling {
                surge: 25,
                unavailable: 25,
            },
        }
    }
}

impl Setup {
    /// Returns the default setup for a supplier. With `perPod`, the target is a StatefulSet.
    pub(super) fn supplied_by(supplier: Supplier) -> Self {
        let mut setup = Self {
            supplier,
            ..Self::default()
        };
        if supplier == Supplier::PerPod {
            setup.strategy = Strategy::Stateful;
            setup.keeps_instance = true;
        }
        setup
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
    /// The pods up to a serial number are scraped, but are not Ready. Each other pod takes over their load up to
    /// `capacity`, in percent of a replica's usual load.
    Outage {
        up_to: u32,
        capacity: u32,
    },
    /// The nodes have room for only `room` pods, each of which serves up to `capacity`.
    NoRoom {
        room: usize,
        capacity: u32,
    },
}

impl Loss {
    /// Returns the most that a Ready pod serves, if that is limited.
    pub(super) const fn capacity(self) -> Option<u32> {
        match self {
            Self::Outage { capacity, .. } | Self::NoRoom { capacity, .. } => Some(capacity),
            _ => None,
        }
    }
}

/// A world with an operator, a workload and its series.
pub(super) struct Monitored {
    /// The replica count that the load needs.
    pub needed: u32,
    pub setup: Setup,
    world: World,
    operator: Operator,
    /// The summary of the last evaluation.
    pub summary: String,
    /// The Ready pods that the last evaluation found.
    pub ready_before: usize,
    /// The pods that it found Ready or failing.
    pub running_before: usize,
    /// Whether it found a pod that has run for two scrapes.
    pub had_scraped_pod: bool,
    now: SignedDuration,
    losses: Vec<(Loss, Range<SignedDuration>)>,
    pub workload: Workload,
    /// For each phase, the series of its last scrape.
    scraped: BTreeMap<i64, Vec<Labels>>,
    in_transit: VecDeque<(SignedDuration, Labels, Point)>,
    /// The index of each series in the store.
    stored: BTreeMap<Labels, usize>,
}

impl Monitored {
    /// Creates a world in which the target has had the needed replicas for `past`.
    pub(super) fn new(setup: &Setup, needed: u32, past: SignedDuration, is_checked: bool) -> Self {
        let mut world = World::new(&scenario(setup, is_checked));
        world.is_deployment = setup.strategy != Strategy::Stateful;
        let mut monitored = Self {
            needed,
            setup: setup.clone(),
            operator: Operator::resume(Form::Uninterrupted, &world, Continuity::Unbroken, past),
            world,
            summary: String::new(),
            ready_before: 0,
            running_before: 0,
            had_scraped_pod: true,
            now: SignedDuration::ZERO,
            losses: Vec::new(),
            workload: Workload::new(setup.strategy),
            scraped: BTreeMap::new(),
            in_transit: VecDeque::new(),
            stored: BTreeMap::new(),
        };
        monitored.happen(TimelineEvent::Replicas(Replicas::new(needed)));
        monitored.pass(past);
        monitored.workload.startup = setup.startup;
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
            let outcome = self.operator.evaluate(&mut self.world, self.now);
            self.summary = outcome.facts.into_iter().map(|(_, summary)| summary).collect();
            self.ready_before = self.workload.ready();
            self.running_before = self.workload.running();
            let earlier = self.now - self.setup.scrape * 2 - TICK;
            self.had_scraped_pod = self.workload.pods.iter().any(|pod| pod.has_started(earlier));
            self.control_pods();
            outcome.to.get()
        })
    }

    /// Plans a loss that begins `after` this much time.
    pub(super) fn lose(&mut self, loss: Loss, after: SignedDuration, length: SignedDuration) {
        let start = self.now + TICK + after;
        self.losses.push((loss, start..start + length));
    }

    /// Evicts the oldest pods, as far as a disruption budget of `most_unready` pods allows. A pod stays until it has
    /// been scraped twice, because otherwise no rate shows its load.
    pub(super) fn evict(&mut self, most_unready: usize) {
        self.workload.evict(most_unready, self.now - self.setup.scrape * 2);
    }

    pub(super) fn warns(&self) -> bool {
        self.operator.warns
    }

    pub(super) fn replicas(&self) -> u32 {
        self.world.target.replicas.get()
    }

    /// Runs the controller and the readiness probes.
    fn control_pods(&mut self) {
        let replicas = match self.setup.supplier {
            Supplier::Pods | Supplier::Mean | Supplier::PerPod => self.replicas(),
            Supplier::Exporters(count) => count,
        };
        let (loss, now) = (self.loss(), self.now);
        self.workload.room = match loss {
            Some(Loss::NoRoom { room, .. }) => room,
            _ => usize::MAX,
        };
        while self.workload.pods.iter().filter(|pod| pod.starts.is_some()).count() > self.workload.room {
            self.workload.replace_oldest();
        }
        // A pod that becomes Ready lets the controller continue at once.
        for _ in 0..2 {
            self.workload.control(replicas as usize, now);
            for (index, pod) in (0..).zip(&mut self.workload.pods) {
                let fails = match loss {
                    Some(Loss::CrashLoop(count) | Loss::Unready(count)) => index < count,
                    Some(Loss::Outage { up_to, .. }) => pod.serial <= up_to,
                    _ => false,
                };
                pod.ready_since = (pod.has_started(now) && !fails).then(|| pod.ready_since.unwrap_or(now));
            }
        }
    }

    /// Shows the rollout and the pods to the operator.
    fn report_pods(&mut self) {
        let workload = &self.workload;
        let count = |pods: usize| Replicas::new(u32::try_from(pods).unwrap());
        let rollout = RolloutSeen::Updating {
            updated: count(workload.updated()),
            replicas: self.world.target.replicas,
            until: workload.deadline(),
        };
        let is_rolling = workload.outdated() > 0;
        let ready = Readiness::Fixed(count(workload.ready()));
        self.world.target.running = Some(count(workload.running()));
        self.happen(TimelineEvent::Rollout(is_rolling.then_some(rollout)));
        self.happen(TimelineEvent::Ready(ready));
        self.world.target.template = self.workload.template;
        self.world.target.replaced = self.workload.serial;
        self.world.target.has_old_replica_set = is_rolling && self.world.is_deployment;
        let pods = self.workload.pods.iter();
        let pods = pods.map(|pod| (pod.ordinal, pod.starts.map(|_| pod.created), pod.ready_since));
        self.world.target.pods = Pods::with_readiness(pods);
    }

    fn current_losses(&self) -> impl Iterator<Item = Loss> {
        let current = self.losses.iter().filter(|(_, period)| period.contains(&self.now));
        current.map(|(loss, _)| *loss)
    }

    /// Returns the current loss of samples, if any.
    pub(super) fn loss(&self) -> Option<Loss> {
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
        if loss == Some(Loss::StoreLosesItsPast) && self.losses.iter().any(|(_, period)| period.start == self.now) {
            self.world.series.clear();
            self.stored.clear();
        }
    }

    fn happen(&mut self, happening: TimelineEvent) {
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
        if self.setup.replaced_every.is_some_and(is_due) && self.workload.pods.len() > 1 {
            self.workload.replace_oldest();
        }
        self.control_pods();
        if !matches!(self.setup.supplier, Supplier::Exporters(_)) {
            self.report_pods();
        }
        self.scrape(self.now - SignedDuration::from_secs(4));
        let arrived = self
            .in_transit
            .partition_point(|(at, ..)| *at + self.setup.delay <= self.now);
        let store = &mut self.world.series;
        for (at, labels, point) in self.in_transit.drain(..arrived) {
            if let Some(index) = self.stored.get(&labels) {
                store[*index].points.push((at, point));
            } else {
                self.stored.insert(labels.clone(), store.len());
                let points = vec![(at, point)];
                store.push(Series { labels, points });
            }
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
        let (loss, setup, now) = (self.loss(), &self.setup, self.now);
        let pods = &mut self.workload.pods;
        let serves = |pod: &Pod| match loss {
            Some(Loss::Outage { .. }) => pod.is_ready(),
            _ => pod.has_started(now),
        };
        let exports = |pod: &Pod| pod.has_started(now) || setup.exports_while_starting && pod.starts.is_some();
        let count = |pods: usize| f64::from(u32::try_from(pods.max(1)).unwrap());
        let busy = setup.busy_pods.unwrap_or(usize::MAX);
        let serving = pods.iter().filter(|pod| serves(pod)).count();
        let needed = f64::from(self.needed);
        let load = if setup.is_light {
            needed * 100.0 - 60.0
        } else {
            needed * LOAD_PER_REPLICA
        };
        let mut share = load / count(busy.min(serving));
        if let Some(capacity) = loss.and_then(Loss::capacity) {
            share = share.min(LOAD_PER_REPLICA * f64::from(capacity) / 100.0);
        }
        // The scenarios' queries cannot take a mean, so each pod exports its part of it.
        if setup.supplier == Supplier::Mean {
            share /= count(pods.iter().filter(|pod| exports(pod)).count());
        }
        let mut samples = Vec::new();
        for (index, pod) in (0..).zip(pods) {
            let mut share = if serves(pod) { share } else { 0.0 };
            match loss {
                Some(Loss::CrashLoop(count)) if index < count => pod.counter = 0.0,
                Some(Loss::Unready(count)) if index < count => share = 0.0,
                _ => pod.counter += share * TICK.as_secs_f64(),
            }
            let shift = if setup.is_staggered { pod.ordinal * 5 } else { 0 };
            if i64::from(shift) * TICK.as_secs() % setup.scrape.as_secs() != phase || pod.starts.is_none() {
                continue;
            }
            let job = match setup.supplier {
                Supplier::Pods | Supplier::Mean | Supplier::PerPod => "web",
                Supplier::Exporters(_) => "exporter",
            };
            let address = if setup.keeps_instance { 0 } else { pod.serial };
            let labels = |name, key| labels(name, job, (pod.ordinal, address), key);
            let is_down = matches!(loss, Some(Loss::Down(count) | Loss::CrashLoop(count)) if index < count);
            if matches!(loss, Some(Loss::Unscraped(count)) if index < count) {
                continue;
            }
            let is_up = exports(pod) && !is_down;
            samples.push((labels("up", None), f64::from(is_up)));
            if !is_up {
                continue;
            }
            if setup.has_rare_series && now.as_mins() % 4 == 0 {
                samples.push((labels("load", Some("rare")), 0.0));
            }
            if (index as usize) < busy {
                samples.push((labels("load", None), setup.range.map_or(share, |_| pod.counter)));
            } else {
                pod.counter = 0.0;
            }
        }
        if setup.has_failed_pod && phase == 0 {
            let is_alive = self.now < SignedDuration::from_mins(20);
            samples.push((labels("up", "web", (99, 99), None), f64::from(is_alive)));
            samples.extend(is_alive.then(|| (labels("load", "web", (99, 99), None), 0.0)));
        }
        samples
    }
}

fn labels(name: &str, job: &str, (ordinal, address): (u32, u32), key: Option<&str>) -> Labels {
    let pod = &format!("{job}-{ordinal}");
    let instance = format!("{pod}.{address}");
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
        Supplier::Pods | Supplier::Mean | Supplier::Exporters(_) => format!("sum({series})"),
    };
    let kind = if setup.supplier == Supplier::Mean {
        "value"
    } else {
        "averageValue"
    };
    let checks = if is_checked { "Enabled" } else { "Disabled" };
    let bounds = if setup.may_sleep { "0 40 idle 5m" } else { "1 40" };
    let window = setup.window.as_secs();
    let text = format!(
        "scenario generated\npolicy\n bounds {bounds}\n metric load {kind} 100 of {query} dataChecks {checks}\n \
         scaleDown window {window}s\nevent 0s replicas 1\nat 0s 1 because missing"
    );
    crate::parse(&text).unwrap().remove(0)
}
