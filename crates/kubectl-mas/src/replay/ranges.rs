//! A query over the whole grid, asked in parts and one at a time, which spares a Prometheus that others need too.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use autoscaler_core::{FailureClass, Quantity};
use autoscaler_promql::When;
use autoscaler_promql::archive::{Archive, Matrix, Refusal};

use jiff::SignedDuration;

use super::grid::Grid;
use super::past::Sample;
use super::terminal::progress;
use crate::prometheus::{scrape_interval, told};

/// A day at 15 s. Prometheus refuses more than 11,000.
const LONGEST_PART: usize = 5760;
/// A part that is too much for Prometheus is halved, down to this.
const SHORTEST_PART: usize = 90;

#[derive(Debug)]
pub(super) struct Ranges<'a> {
    archive: &'a Archive,
    namespace: &'a str,
    pub(super) grid: Grid,
    /// Of Prometheus, a few.
    pub(super) warnings: BTreeSet<String>,
}

impl<'a> Ranges<'a> {
    pub(super) fn new(archive: &'a Archive, namespace: &'a str, grid: Grid) -> Self {
        let warnings = BTreeSet::new();
        Self {
            archive,
            namespace,
            grid,
            warnings,
        }
    }

    /// One sample for each step.
    pub(super) async fn ask(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        let (grid, bar) = (self.grid, progress(&format!("reading {about}"), self.grid.steps));
        let (mut samples, mut first, mut length) = (vec![Sample::Missing; grid.steps], 0, LONGEST_PART);
        while first < grid.steps {
            bar.set_position(first as u64);
            let part = first..grid.steps.min(first + length);
            // One more, for a server that moves them back to multiples of the step.
            let (start, end) = (
                grid.time(part.start),
                grid.time(part.end - usize::from(grid.phase.is_zero())),
            );
            match self
                .archive
                .ask(
                    query,
                    self.namespace,
                    When::Range {
                        start,
                        end,
                        step: grid.step,
                    },
                )
                .await
            {
                Ok(answer) => {
                    first = part.end;
                    self.keep(answer, &part, &mut samples);
                }
                Err(refusal) if is_too_much(&refusal) && part.len() > SHORTEST_PART => length = part.len() / 2,
                Err(refusal) => return Err(told(refusal).context(format!("failed to read {about}"))),
            }
        }
        Ok(samples)
    }

    /// As it was at a step. Zero where that cannot be told.
    pub(super) async fn scrape_interval(&self, selector: &str, step: usize) -> SignedDuration {
        let found = scrape_interval(self.archive, selector, self.namespace, self.grid.time(step)).await;
        found.ok().flatten().unwrap_or_default()
    }

    fn keep(&mut self, Matrix { series, warning }: Matrix, part: &Range<usize>, samples: &mut [Sample]) {
        if warning.is_some() {
            samples[part.clone()].fill(Sample::Unknown);
        }
        for (time, value) in series.iter().flat_map(|series| &series.points) {
            let Some(step) = self.grid.step_at(*time).filter(|step| part.contains(step)) else {
                continue;
            };
            samples[step] = match (samples[step], Quantity::from_f64(*value)) {
                (Sample::Unknown, Some(number)) => Sample::Partial(number),
                (Sample::Missing, Some(number)) => Sample::Number(number),
                (Sample::Missing, None) if *value > 0.0 => Sample::Infinite,
                (Sample::Missing, None) => Sample::NotANumber,
                (Sample::Unknown, None) => Sample::Unknown,
                (
                    Sample::Number(_) | Sample::Partial(_) | Sample::NotANumber | Sample::Infinite | Sample::Several,
                    _,
                ) => Sample::Several,
            };
        }
        if self.warnings.len() < 3 {
            self.warnings.extend(warning);
        }
    }
}

fn is_too_much(refusal: &Refusal) -> bool {
    use FailureClass::{AnswerTooLarge, Execution, Timeout, Unavailable};
    [AnswerTooLarge, Execution, Timeout, Unavailable].contains(&refusal.failure.class)
}
