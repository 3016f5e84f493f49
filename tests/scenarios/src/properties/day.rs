//! Runs one day of a workload, and judges it by the Ready pods: no scale-down removes one that the load needs, only a
//! fault warns, and routine work restarts no window.

use jiff::SignedDuration;

use super::monitored::{INTERVAL, Loss, Monitored, Setup, Supplier};
use super::workload::Strategy::{Recreate, Stateful};
use super::{minutes, seconds};

/// The most evaluations of a day. A large StatefulSet whose pods start slowly needs more for one rollout.
const LONGEST_DAY: usize = 400;

/// The events of a day. Times and periods are in evaluations.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Day {
    /// The replicas that the load needs at first.
    pub before: u32,
    /// The replicas that it needs from `changes_at` on.
    pub needed: u32,
    pub changes_at: i32,
    /// The evaluation of the first deploy and the first eviction.
    pub work_at: i32,
    pub deploy_every: Option<i32>,
    pub evict_every: Option<i32>,
    /// Whether the disruption budget allows a quarter of the pods to be away, or only one.
    pub evicts_a_quarter: bool,
    pub fault: Option<Fault>,
    pub fault_at: i32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// The pods of a deploy never start.
    StuckRollout,
    /// Prometheus neither responds nor scrapes for this long.
    PrometheusRestarts(i32),
    /// A share of the pods is unready, in `rounds` with a `pause` between them.
    Outage {
        percent: u32,
        /// The most that a Ready pod serves, in percent of its usual load.
        capacity: u32,
        length: i32,
        pause: i32,
        rounds: i32,
    },
    /// A share of the nodes is lost, and the new pods stay Pending for `length`.
    LostNodes { percent: u32, capacity: u32, length: i32 },
}

fn evaluations(time: SignedDuration) -> i32 {
    i32::try_from(time.as_secs() / INTERVAL.as_secs()).unwrap()
}

/// Returns the evaluations for which a query shows a past event: one lookback, and the scrapes and evaluations that
/// show its end.
pub(super) fn afterwards(setup: &Setup) -> i32 {
    evaluations(setup.range.unwrap_or_default().max(minutes(2)) + setup.scrape * 2) + 2
}

/// The state just before an evaluation, and its result.
struct Step {
    replicas: u32,
    ready: u32,
    /// The replicas that have been Ready at the same time.
    started: u32,
    /// The pods that are Ready or failing.
    running: u32,
    /// The pods that have been created so far.
    created: u32,
    /// Whether any pod has run for two scrapes.
    has_scraped_pod: bool,
    needed: u32,
    /// Whether a pod is starting, or is yet to be replaced.
    is_changing: bool,
    /// The replicas that the served load needs, if the Ready pods are slow.
    slowly_served: Option<u32>,
    desired: u32,
    ready_after: u32,
    warns: bool,
    summary: String,
}

impl Step {
    fn is_mostly_unready(&self) -> bool {
        self.ready == 0 || self.ready * 2 < self.started.min(self.running)
    }
}

/// A day that has run.
pub(super) struct Record<'a> {
    setup: &'a Setup,
    day: Day,
    steps: Vec<Step>,
    /// The evaluation at which the new load has passed the range and the window. The routine work ends there.
    due: i32,
}

impl<'a> Record<'a> {
    pub(super) fn new(setup: &'a Setup, day: Day) -> Self {
        let mut world = Monitored::new(setup, day.before, minutes(15), true);
        world.run(minutes(6)).for_each(drop);
        let window = evaluations(setup.window * 11 / 10) + 1;
        let due = day.changes_at + evaluations(setup.range.unwrap_or_default()) + window + afterwards(setup);
        let mut steps = Vec::new();
        let mut started = day.before;
        let mut end = due.max(day.fault_at + 50);
        for evaluation in 0..i32::try_from(LONGEST_DAY).unwrap() {
            let serial = world.workload.serial;
            if evaluation == day.changes_at {
                world.needed = day.needed;
            }
            if evaluation == day.fault_at
                && let Some(fault) = day.fault
            {
                begin(fault, &mut world);
            }
            let is_working = (day.work_at..=due).contains(&evaluation);
            let is_due =
                |every: Option<i32>| is_working && every.is_some_and(|it| (evaluation - day.work_at) % it == 0);
            if is_due(day.deploy_every) {
                world.workload.deploy(false);
            }
            if is_due(day.evict_every) {
                let quarter = world.replicas() as usize / 4;
                world.evict(if day.evicts_a_quarter { quarter.max(1) } else { 1 });
            }
            let replicas = world.replicas();
            let desired = world.run(INTERVAL).last().unwrap();
            let ready = u32::try_from(world.ready_before).unwrap();
            started = started.max(ready).min(replicas);
            let slow_capacity = world.loss().and_then(Loss::capacity).filter(|it| *it < 100);
            let workload = &world.workload;
            let is_changing =
                workload.serial > serial || workload.outdated() > 0 || workload.ready() < workload.pods.len();
            steps.push(Step {
                replicas,
                ready,
                started,
                running: u32::try_from(world.running_before).unwrap(),
                created: workload.serial,
                has_scraped_pod: world.had_scraped_pod,
                ready_after: u32::try_from(workload.ready()).unwrap(),
                needed: world.needed,
                is_changing,
                slowly_served: slow_capacity.map(|capacity| ready * capacity / 100),
                desired,
                warns: world.warns(),
                summary: world.summary.clone(),
            });
            if is_changing && !workload.is_broken || desired != replicas {
                end = end.max(evaluation);
            }
            if evaluation >= end + 2 * afterwards(setup) + window {
                break;
            }
        }
        Self { setup, day, steps, due }
    }

    /// Returns the steps that a query still shows at an evaluation.
    fn recent(&self, evaluation: usize) -> &[Step] {
        &self.steps[evaluation.saturating_sub(afterwards(self.setup).unsigned_abs() as usize)..=evaluation]
    }

    fn fail(&self, evaluation: usize, problem: &str) -> Result<(), String> {
        let counts = self
            .steps
            .iter()
            .map(|step| format!("{}/{}", step.ready, step.replicas));
        let counts = counts.take(evaluation + 2).collect::<Vec<_>>().join(" ");
        let summary = &self.steps[evaluation].summary;
        Err(format!(
            "{problem} at evaluation {evaluation}: {summary}\nReady: {counts}"
        ))
    }

    /// Returns the share of the needed pods that must stay. R2 states these limits.
    fn least_percent(&self) -> u32 {
        let is_steady = self.day.before == self.day.needed && self.day.evict_every.is_none();
        if self.setup.window <= self.setup.scrape || self.setup.keeps_instance {
            50
        } else if is_steady {
            100
        } else {
            85
        }
    }

    /// Checks that each scale-down leaves the Ready pods that the load needs.
    fn keeps_needed_pods(&self) -> Result<(), String> {
        for (evaluation, step) in self.steps.iter().enumerate() {
            // R2 states that limit: unless most pods fail, only the load that slow pods serve counts, as with the HPA.
            let needs = |it: &Step| match it.slowly_served {
                Some(served) if !it.is_mostly_unready() => served.min(it.needed),
                _ => it.needed,
            };
            let needed = self.recent(evaluation).iter().map(needs).min().unwrap();
            let is_too_few = |pods: u32| pods * 100 < needed * self.least_percent();
            // R2 states that limit too: the pods of a scale-up hide that older ones are restarting.
            let has_grown = self.steps[..evaluation].iter().any(|it| it.desired > it.replicas);
            let restarts_pods = self.day.evict_every.is_some() || self.setup.strategy == Stateful;
            if has_grown && restarts_pods && self.setup.supplier == Supplier::Mean {
                continue;
            }
            // A StatefulSet keeps a restarting pod, whose load also takes a scrape to show elsewhere.
            let may_keep_unready = self.setup.strategy == Stateful && (has_grown || self.setup.scrape == minutes(1));
            let loses_ready_pods = !may_keep_unready && step.ready_after < step.ready && is_too_few(step.ready_after);
            if step.desired < step.replicas && (is_too_few(step.desired) || loses_ready_pods) {
                return self.fail(evaluation, "a needed pod was removed");
            }
        }
        Ok(())
    }

    /// Checks that an outage of most pods warns within three minutes, and that routine work never does.
    fn warns_only_of_faults(&self) -> Result<(), String> {
        let begins = self.day.fault_at.unsigned_abs() as usize;
        let first_minutes = &self.steps[begins..=begins + 12];
        let is_overloaded = |step: &Step| step.is_mostly_unready() && step.ready * 3 < step.needed && step.needed > 3;
        if matches!(self.day.fault, Some(Fault::Outage { .. }))
            && !(self.setup.strategy == Recreate && self.day.deploy_every.is_some())
            && self.day.needed <= self.day.before
            && is_overloaded(&first_minutes[0])
            && first_minutes[8..].iter().any(is_overloaded)
            && !first_minutes.iter().any(|step| step.warns)
        {
            return self.fail(begins + 12, "the outage caused no Warning");
        }
        match self.steps.iter().position(|step| step.warns && !self.may_warn(step)) {
            Some(evaluation) if self.is_healthy() => self.fail(evaluation, "routine work caused a Warning"),
            _ => Ok(()),
        }
    }

    /// Returns whether R2 states that routine work can cause this Warning.
    fn may_warn(&self, step: &Step) -> bool {
        let lacks_data = ["no successful scrape", "were interrupted"].map(|it| step.summary.contains(it));
        // Without a scraped pod, the range has only old samples, and later none.
        let has_no_data = ["has no recent sample", "no series"].map(|it| step.summary.contains(it));
        self.setup.keeps_instance && lacks_data.contains(&true) || !step.has_scraped_pod && has_no_data.contains(&true)
    }

    /// Checks that the surplus replicas go one lookback after the last pod has started, without another window.
    fn scales_down_in_time(&self) -> Result<(), String> {
        let Day { before, needed, .. } = self.day;
        let most = needed * 10 / 9;
        let last = self.steps.len() - 1;
        if last < LONGEST_DAY - 1 && !self.steps[last].is_changing && self.steps[last].desired > most {
            return self.fail(last, "too many replicas stayed");
        }
        // The load of a pod that is away shows in the mean of the others, and so enters the window.
        let is_measured = match self.setup.supplier {
            Supplier::Pods | Supplier::Exporters(_) => true,
            Supplier::PerPod => {
                let measured_at = self.day.changes_at + evaluations(self.setup.range.unwrap_or_default());
                self.day.evict_every.is_none() && self.is_calm(measured_at.unsigned_abs() as usize + 2)
            }
            Supplier::Mean => false,
        };
        if !self.is_healthy() || !is_measured || needed >= before {
            return Ok(());
        }
        // The load that moves to a new pod counts twice for a while. In a gauge, or in the mean of the pods that had
        // taken it over, that can be a quarter of the load.
        let has_moved_load =
            self.setup.supplier == Supplier::PerPod && self.steps.iter().any(|it| it.ready < it.replicas);
        let most = if self.setup.range.is_none() || has_moved_load {
            most * 4 / 3 + 1
        } else {
            most + 1
        };
        let due = self.due.unsigned_abs() as usize;
        // Pods that continue the series of their predecessors look like failed scrapes, which enter the window (R2).
        let window = if self.setup.keeps_instance {
            evaluations(self.setup.window * 11 / 10)
        } else {
            0
        };
        let calm = (due..=last).find(|evaluation| self.is_calm(*evaluation));
        match calm.map(|calm| last.min(calm + window.unsigned_abs() as usize)) {
            // R10 makes each further step wait for a range.
            Some(calm) if self.steps[calm].summary.contains("before the last scale-down") => Ok(()),
            Some(calm) if self.steps[..=calm].iter().all(|step| step.desired > most) => {
                self.fail(calm, "the scale-down was late")
            }
            _ => Ok(()),
        }
    }

    fn is_calm(&self, evaluation: usize) -> bool {
        !self.recent(evaluation).iter().any(|step| step.is_changing)
    }

    /// Returns whether the day had only routine work. Taking most pods away, as `Recreate` does, is not routine.
    fn is_healthy(&self) -> bool {
        self.day.fault.is_none() && !self.steps.iter().any(Step::is_mostly_unready)
    }

    pub(super) fn check(&self) -> Result<(), String> {
        self.keeps_needed_pods()?;
        self.warns_only_of_faults()?;
        self.scales_down_in_time()
    }

    /// Returns whether the lock for unready replicas may still apply when the scale-down is due. It does if a quarter
    /// of the pods were just away, and the others are about as many as the load needs. R2 states that limit.
    pub(super) fn may_stay_locked(&self) -> bool {
        let lowest = self.lowest_when_due();
        let recent = self.recent(self.due.unsigned_abs() as usize);
        let is_evicting = self.day.evicts_a_quarter && self.day.evict_every.is_some();
        let had_quarter_away = is_evicting || recent.iter().any(|step| step.ready + 1 < step.replicas);
        had_quarter_away && lowest - lowest / 4 <= self.day.needed + 1
    }

    pub(super) fn lowest_when_due(&self) -> u32 {
        let steps = &self.steps[..=self.due.unsigned_abs() as usize];
        steps.iter().map(|step| step.desired).min().unwrap()
    }

    /// Returns the replicas that R2 keeps when the scale-down is due: a rate lacks three scrape intervals of each new
    /// pod, and at most half of the load.
    pub(super) fn needed_with_new_pods(&self) -> u32 {
        let recent = self.recent(self.due.unsigned_abs() as usize);
        let (first, last) = (&recent[0], &recent[recent.len() - 1]);
        let of_one_pod = self
            .setup
            .range
            .map_or(0, |range| 300 * self.setup.scrape.as_secs() / range.as_secs());
        let lacking = (u32::try_from(of_one_pod).unwrap() * (last.created - first.created) / last.replicas).min(50);
        (self.day.needed * 100).div_ceil(100 - lacking)
    }

    /// Describes the day up to the time at which the scale-down is due.
    pub(super) fn describe_due(&self) -> String {
        let due = self.due.unsigned_abs() as usize;
        self.fail(due, "too many replicas stayed").unwrap_err()
    }

    pub(super) fn has_warned(&self) -> bool {
        self.steps.iter().any(|step| step.warns)
    }
}

fn begin(fault: Fault, world: &mut Monitored) {
    match fault {
        Fault::StuckRollout => world.workload.deploy(true),
        Fault::PrometheusRestarts(length) => {
            world.lose(Loss::QueryFails, seconds(0), INTERVAL * length);
            // It responds before it has discovered its scrape targets.
            world.lose(Loss::AllSamplesStop, seconds(0), INTERVAL * length + seconds(10));
        }
        Fault::LostNodes {
            percent,
            capacity,
            length,
        } => {
            let room = world.workload.pods.len() * (100 - percent as usize) / 100;
            world.lose(Loss::NoRoom { room, capacity }, seconds(0), INTERVAL * length);
        }
        Fault::Outage {
            percent,
            capacity,
            length,
            pause,
            rounds,
        } => {
            let pods = &world.workload.pods;
            let up_to = pods[(pods.len() * percent as usize).div_ceil(100) - 1].serial;
            for round in 0..rounds {
                let begins = INTERVAL * round * (length + pause);
                world.lose(Loss::Outage { up_to, capacity }, begins, INTERVAL * length);
            }
        }
    }
}
