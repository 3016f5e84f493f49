//! All that a replay has found, as `-o json` prints it after the conclusion.

use anyhow::{Result, ensure};
use autoscaler_core::Bounds;
use jiff::Timestamp;

use serde::Serialize;

use super::caveats;
use super::choose::Choice;
use super::judge::{Search, judge};
use super::need::{Need, needs};
use super::past::{Loads, Past, Sizes};
use super::score::Score;
use super::simulate::simulate;
use super::trust::Trust;
use crate::autoscaler::Autoscaler;

use crate::setting::Setting;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Outcome {
    /// Whose settings are the present ones.
    pub(super) present_autoscaler: Identity,
    /// Which one is changed or patched.
    pub(super) autoscaler: Identity,
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
    pub(super) interval_seconds: u32,
    pub(super) ready_after_seconds: i64,
    pub(super) trust: Option<Trust>,
    pub(super) recorded: Option<Run>,
    pub(super) present: Run,
    pub(super) settings: Vec<Setting>,
    pub(super) changed: Option<Run>,
    pub(super) search: Option<Search>,
    pub(super) missing: Vec<String>,
    pub(super) cannot_know: Vec<String>,
    #[serde(skip)]
    pub(super) needs: Vec<Option<Need>>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Identity {
    pub(super) kind: String,
    pub(super) namespace: String,
    pub(super) name: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Run {
    #[serde(flatten)]
    pub(super) score: Score,
    /// From when on there were how many replicas; null where that is not known.
    replicas: Vec<(Timestamp, Option<u32>)>,
    #[serde(skip)]
    pub(super) sizes: Sizes,
}

impl Outcome {
    /// `loads` are those of each autoscaler of the choice.
    pub(super) fn of(choice: &Choice, past: &Past, loads: &[Loads], suggests: bool) -> Result<Self> {
        let policy = &choice.present.policy;
        let needs = needs(policy, &loads[0], past);
        let has_data = needs[past.counted.clone()].iter().any(Option::is_some);
        ensure!(
            has_data,
            "at no time all metrics have a number that can be believed. {}",
            past.missing.join(" ")
        );

        let replay = |autoscaler: &Autoscaler, loads| {
            let sizes = simulate(&autoscaler.policy, loads, past, &needs, past.counted.end);
            sizes.map(|sizes| Run::of(sizes, autoscaler.policy.bounds, past, &needs))
        };
        let (present, last) = (replay(&choice.present, &loads[0])?, &loads[loads.len() - 1]);
        let trust = Trust::of(&present.sizes, past, policy.interval);
        let record = past.record.as_ref().filter(|_| trust.is_some());
        let mut outcome = Self {
            present_autoscaler: Identity::of(&choice.present),
            autoscaler: Identity::of(&choice.named),
            since: past.grid.time(past.counted.start),
            until: past.grid.time(past.counted.end),
            interval_seconds: policy.interval.get(),
            ready_after_seconds: past.ready_after.as_secs(),
            trust,
            recorded: record.map(|record| Run::of(record.sizes.clone(), policy.bounds, past, &needs)),
            settings: choice.settings.clone(),
            changed: choice
                .changed
                .as_ref()
                .map(|changed| replay(changed, last))
                .transpose()?,
            search: suggests
                .then(|| judge(choice, (last, past, &needs), &present.sizes))
                .transpose()?,
            present,
            missing: past.missing.clone(),
            cannot_know: Vec::new(),
            needs,
        };
        let real = outcome.recorded.as_ref().unwrap_or(&outcome.present);
        outcome.cannot_know = caveats::of(choice, &real.score, suggests);

        Ok(outcome)
    }
}

impl Identity {
    fn of(
        Autoscaler {
            kind, namespace, name, ..
        }: &Autoscaler,
    ) -> Self {
        let [kind, namespace, name] = [kind, namespace, name].map(String::clone);
        Self { kind, namespace, name }
    }
}

impl Run {
    fn of(sizes: Sizes, bounds: Bounds, past: &Past, needs: &[Option<Need>]) -> Self {
        let count = |step: usize| sizes[step].map(|size| size.replicas);
        let is_new = |step: &usize| *step == past.counted.start || count(*step) != count(step - 1);
        Self {
            score: Score::of(&sizes, needs, bounds, past.grid, past.counted.clone()),
            replicas: past
                .counted
                .clone()
                .filter(is_new)
                .map(|step| (past.grid.time(step), count(step)))
                .collect(),
            sizes,
        }
    }
}
