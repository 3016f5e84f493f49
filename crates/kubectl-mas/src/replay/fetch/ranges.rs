//! Runs a range query over the whole grid. Sends it in pieces, to limit the load on a shared Prometheus.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use autoscaler_core::Quantity;
use autoscaler_promql::When;
use autoscaler_promql::archive::{Archive, Matrix, Points};
use autoscaler_promql::pieces::Pieces;

use jiff::SignedDuration;

use crate::prometheus::{scrape_interval, to_error};
use crate::replay::grid::Grid;
use crate::replay::progress::progress;
use crate::replay::timeline::Sample;

#[derive(Debug)]
pub(crate) struct Ranges<'a> {
    archive: &'a Archive,
    namespace: &'a str,
    pub(crate) grid: Grid,
    /// Up to three distinct warnings from Prometheus.
    pub(crate) warnings: BTreeSet<String>,
}

impl<'a> Ranges<'a> {
    pub(crate) fn new(archive: &'a Archive, namespace: &'a str, grid: Grid) -> Self {
        let warnings = BTreeSet::new();
        Self {
            archive,
            namespace,
            grid,
            warnings,
        }
    }

    /// Returns a client of the same Prometheus for another grid.
    pub(crate) fn with_grid(&self, grid: Grid) -> Self {
        Self::new(self.archive, self.namespace, grid)
    }

    /// Runs the query, and returns one sample for each step.
    pub(crate) async fn fetch(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        self.fetch_pieces(about, query, false).await
    }

    /// Runs a query that is the same for all autoscalers. Those with the same grid share its result.
    pub(crate) async fn fetch_shared(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        // A phase is that of one autoscaler.
        self.fetch_pieces(about, query, self.grid.phase.is_zero()).await
    }

    async fn fetch_pieces(&mut self, about: &str, query: &str, is_shared: bool) -> Result<Vec<Sample>> {
        let (grid, bar) = (self.grid, progress(&format!("reading {about}"), self.grid.steps));
        let mut samples = vec![Sample::Missing; grid.steps];
        let mut pieces = Pieces::new(grid.steps, grid.step);
        while let Some(part) = pieces.current() {
            bar.set_position(part.start as u64);
            // If the grid is shifted by a phase, request one extra step, because some servers round the times down to
            // multiples of the step length.
            let when = When::Range {
                start: grid.time(part.start),
                end: grid.time(part.end - usize::from(grid.phase.is_zero())),
                step: grid.step,
            };
            let response = if is_shared {
                self.archive.ask_once(query, self.namespace, when).await
            } else {
                self.archive.ask(query, self.namespace, when).await
            };
            match response {
                Ok(response) => {
                    self.keep(response, &part, &mut samples);
                    pieces.advance();
                }
                Err(refusal) => {
                    let retry = pieces.retry(refusal).await;
                    retry.map_err(|refusal| to_error(refusal).context(format!("failed to read {about}")))?;
                }
            }
        }
        Ok(samples)
    }

    /// Returns a selector's scrape interval at a step, or zero if it cannot be measured.
    pub(crate) async fn scrape_interval(&self, selector: &str, step: usize) -> SignedDuration {
        let found = scrape_interval(self.archive, selector, self.namespace, self.grid.time(step)).await;
        found.ok().flatten().unwrap_or_default()
    }

    /// Runs an instant query at a step. Returns no series if it fails.
    pub(crate) async fn at(&self, query: &str, step: usize) -> Vec<Points> {
        let response = self
            .archive
            .ask(query, self.namespace, When::At(self.grid.time(step)))
            .await;
        response.map_or_default(|matrix| matrix.series)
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
