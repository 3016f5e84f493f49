//! Checks each evaluation: whether the model matches the HPA, whether the core does, and if not, which rule explains
//! it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use autoscaler_core::Policy;

use crate::suites::side_by_side::case::{Case, Kind};
use crate::suites::side_by_side::difference::{Difference, Differences};
use crate::suites::side_by_side::model::Model;
use crate::suites::side_by_side::pods::Pods;
use crate::suites::side_by_side::record::Evaluation;
use crate::suites::side_by_side::replay::Replay;

/// The number of rows that are printed for each kind of failure.
const SHOWN: usize = 12;

/// The results of all evaluations.
#[derive(Debug, Default)]
pub(crate) struct Verdict {
    pub(crate) evaluations: usize,
    pub(crate) changes: usize,
    /// The number of evaluations of Pods metrics.
    pub(crate) pod_by_pod: usize,
    pub(crate) equal: usize,
    /// The number of differences, by the smallest set of rules that makes the model decide like the core.
    pub(crate) explained: BTreeMap<Differences, usize>,
    /// The differences that no set of rules explains.
    pub(crate) unexplained: Vec<String>,
    /// The evaluations in which the core differs from the model with all rules enabled.
    pub(crate) inexact: Vec<String>,
    /// The evaluations in which the model differs from the real HPA.
    pub(crate) model_mismatches: Vec<String>,
    /// The number of cases with such an evaluation. Their records are too uncertain to compare.
    pub(crate) left_out: usize,
}

/// The core and the models that are compared on one case.
struct Sides<'a> {
    core: Replay<'a>,
    hpa: Model<'a>,
    all: [Model<'a>; 2],
}

impl Verdict {
    pub(crate) fn check_case(&mut self, case: &Case, evaluations: &[Evaluation]) {
        let policy = case.policy();
        let mut sides = Sides {
            core: Replay::new(case, &policy),
            hpa: Model::new(case, &policy, Differences::NONE),
            all: range(case, &policy, Differences::all()),
        };
        let (model_mismatches, inexact) = (self.model_mismatches.len(), self.inexact.len());
        let mut seen = Vec::with_capacity(evaluations.len());
        for (index, evaluation) in evaluations.iter().enumerate() {
            seen.push(self.check_evaluation(&mut sides, case, index, evaluation));
        }
        if self.model_mismatches.len() > model_mismatches {
            self.inexact.truncate(inexact);
            self.left_out += 1;
            return;
        }
        self.explain(case, &policy, evaluations, &seen);
    }

    /// Checks one evaluation. Returns the pods that the HPA saw and the core's decision.
    fn check_evaluation(
        &mut self,
        sides: &mut Sides<'_>,
        case: &Case,
        index: usize,
        evaluation: &Evaluation,
    ) -> (Pods, i64) {
        self.evaluations += 1;
        self.changes += usize::from(evaluation.result != evaluation.spec);
        self.pod_by_pod += usize::from(case.kind == Kind::Pods);
        // If a pod has just changed, the HPA's logged proposal shows which state it saw.
        let proposed = evaluation.proposed.map(|count| count.max(0));
        let fits = |pods: &&Pods| !evaluation.asked || sides.hpa.proposal(evaluation, pods) == proposed;
        let pods = evaluation.pods.iter().find(fits);
        if pods.is_none() {
            self.model_mismatches
                .push(row(case, index, evaluation, "the model's proposal differs", 0));
        }
        let pods = pods.or(evaluation.pods.first()).cloned().unwrap_or_default();
        let (hpa, core) = (
            i64::from(evaluation.result),
            i64::from(sides.core.decide(evaluation, &pods)),
        );
        let model = sides.hpa.decide(evaluation, &pods);
        if model != hpa {
            self.model_mismatches.push(row(
                case,
                index,
                evaluation,
                &format!("the model decides {model}"),
                core,
            ));
        }
        let (low, high) = decided(&mut sides.all, evaluation, &pods);
        if !(low..=high).contains(&core) {
            let what = format!("all rules together give {low} to {high}");
            self.inexact.push(row(case, index, evaluation, &what, core));
        }
        self.equal += usize::from(core == hpa);
        (pods, core)
    }

    /// Finds the smallest set of rules that explains each evaluation in which the core differs from the HPA.
    fn explain(&mut self, case: &Case, policy: &Policy, evaluations: &[Evaluation], seen: &[(Pods, i64)]) {
        let differs = |index: &usize| seen[*index].1 != i64::from(evaluations[*index].result);
        let mut open: Vec<usize> = (0..evaluations.len()).filter(differs).collect();
        for set in Differences::small() {
            let Some(last) = open.last().copied() else { return };
            let mut models = range(case, policy, set);
            let ranges = evaluations.iter().zip(seen).take(last + 1);
            let ranges: Vec<_> = ranges
                .map(|(evaluation, (pods, _))| decided(&mut models, evaluation, pods))
                .collect();
            let before = open.len();
            open.retain(|index| !(ranges[*index].0..=ranges[*index].1).contains(&seen[*index].1));
            if open.len() < before {
                *self.explained.entry(set).or_default() += before - open.len();
            }
        }
        for index in open {
            let row = row(case, index, &evaluations[index], "nothing explains it", seen[index].1);
            self.unexplained.push(row);
        }
    }

    /// Returns the count for every single rule, including zeros, followed by the counts for combinations.
    fn causes(&self) -> Vec<(Differences, usize)> {
        let singles = Difference::ALL.into_iter().map(|rule| (Differences::NONE.and(rule), 0));
        let mut causes: BTreeMap<Differences, usize> = singles.collect();
        causes.extend(&self.explained);
        let mut causes: Vec<_> = causes.into_iter().collect();
        causes.sort_by_key(|(set, count)| (set.len(), Reverse(*count)));
        causes
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (evaluations, changes) = (self.evaluations, self.changes);
        let share = changes * 100 / evaluations.max(1);
        writeln!(
            formatter,
            "{evaluations:>7} decisions of the HPA, {changes} of them ({share} %) changed the replicas"
        )?;
        writeln!(formatter, "{:>7} on Pods metrics", self.pod_by_pod)?;
        writeln!(formatter, "{:>7} decided the same", self.equal)?;
        for (set, count) in self.causes() {
            writeln!(formatter, "{count:>7} differ: {set}")?;
        }
        for (what, rows) in [
            ("differ, and nothing explains it", &self.unexplained),
            ("where the core differs from the model with all rules", &self.inexact),
            ("where the model differs from the HPA", &self.model_mismatches),
        ] {
            writeln!(formatter, "{:>7} {what}", rows.len())?;
            for row in rows.iter().take(SHOWN) {
                writeln!(formatter, "{row}")?;
            }
        }
        Ok(())
    }
}

/// Returns two models that bracket the core: with and without the tenth of a window that runs may add.
fn range<'a>(case: &'a Case, policy: &'a Policy, set: Differences) -> [Model<'a>; 2] {
    [set, set.without(Difference::Runs)].map(|set| Model::new(case, policy, set))
}

/// Returns the lower and the higher decision of the two models.
fn decided(models: &mut [Model<'_>; 2], evaluation: &Evaluation, pods: &Pods) -> (i64, i64) {
    let [one, other] = models;
    let (one, other) = (one.decide(evaluation, pods), other.decide(evaluation, pods));
    (one.min(other), one.max(other))
}

fn row(case: &Case, index: usize, evaluation: &Evaluation, what: &str, core: i64) -> String {
    let Evaluation {
        at,
        spec,
        status,
        pods,
        samples,
        loads,
        asked,
        proposed,
        result,
        ..
    } = evaluation;
    format!(
        "        {} evaluation {index} at {at}: {spec} replicas ({status} in status, {pods:?}), {samples:?} of {loads:?} \
         (asked: {asked}), proposes {proposed:?}, HPA {result}, core {core}: {what}",
        case.name
    )
}
