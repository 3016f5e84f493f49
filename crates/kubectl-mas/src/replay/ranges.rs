//! Runs a range query over the whole grid. Sends it in sequential chunks, to limit the load on a shared Prometheus.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use autoscaler_core::{FailureClass, Quantity};
use autoscaler_promql::When;
use autoscaler_promql::archive::{Archive, Matrix, Points, Refusal};

use jiff::SignedDuration;

use super::grid::Grid;
use super::progress::progress;
use super::timeline::Sample;
use crate::prometheus::{scrape_interval, to_error};

/// The maximum number of steps in one request: a day at 15 s. Prometheus rejects more than 11,000.
const MAX_CHUNK: usize = 5760;
/// If Prometheus cannot handle a chunk, the chunk is halved, unless it has at most this many steps.
const MIN_CHUNK: usize = 90;

#[derive(Debug)]
pub(super) struct Ranges<'a> {
    archive: &'a Archive,
    namespace: &'a str,
    pub(super) grid: Grid,
    /// Up to three distinct warnings from Prometheus.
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

    /// Returns a client of the same Prometheus for another grid.
    pub(super) fn with_grid(&self, grid: Grid) -> Self {
        Self::new(self.archive, self.namespace, grid)
    }

    /// Runs the query, and returns one sample for each step.
    pub(super) async fn fetch(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        let (grid, bar) = (self.grid, progress(&format!("reading {about}"), self.grid.steps));
        let (mut samples, mut first, mut length) = (vec![Sample::Missing; grid.steps], 0, MAX_CHUNK);
        while first < grid.steps {
            bar.set_position(first as u64);
            let part = first..grid.steps.min(first + length);
            // If the grid is shifted by a phase, request one extra step, because some servers round the times down to
            // multiples of the step length.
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
                Ok(response) => {
                    first = part.end;
                    self.keep(response, &part, &mut samples);
                }
                Err(rejection) if is_overload(&rejection) && part.len() > MIN_CHUNK => length = part.len() / 2,
                Err(rejection) => return Err(to_error(rejection).context(format!("failed to read {about}"))),
            }
        }
        Ok(samples)
    }

    /// Returns a selector's scrape interval at a step, or zero if it cannot be measured.
    pub(super) async fn scrape_interval(&self, selector: &str, step: usize) -> SignedDuration {
        let found = scrape_interval(self.archive, selector, self.namespace, self.grid.time(step)).await;
        found.ok().flatten().unwrap_or_default()
    }

    /// Runs an instant query at a step. Returns no series if it fails.
    pub(super) async fn at(&self, query: &str, step: usize) -> Vec<Points> {
        let response = self
            .archive
            .ask(query, self.namespace, When::At(self.grid.time(step)))
            .await;
        response.map(|matrix| matrix.series).unwrap_or_default()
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

fn is_overload(rejection: &Refusal) -> bool {
    use FailureClass::{AnswerTooLarge, Execution, Timeout, Unavailable};
    [AnswerTooLarge, Execution, Timeout, Unavailable].contains(&rejection.failure.class)
}
