//! Replays many autoscalers, and keeps one row for each. Prometheus gets one range query at a time, while all cores
//! replay the data that has arrived.

mod csv;
mod html;
mod prices;
mod report;
mod row;
mod table;
mod totals;

use std::cell::Cell;
use std::collections::HashSet;
use std::num::NonZero;
use std::thread::available_parallelism;
use std::time::Instant;

use anyhow::{Result, ensure};
use futures::{StreamExt, stream};
#[cfg(unix)]
use tokio::signal::unix::{SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{ctrl_break, ctrl_c};
use tokio::task::spawn_blocking;

pub(super) use self::prices::Prices;
use self::report::Fleet;
use self::row::{Replay, Row, Verdict};
use self::totals::Totals;
use super::advice::diagnosis::obstacles;
use super::fetch::choose::{Choice, Workloads, precedence};
use super::outcome::Outcome;
use super::timeline::{Loads, Timeline, to_f64};
use super::{Format, Replayer, progress, write};
use crate::manifest::Manifest;
use crate::selection::{Name, listed};
use crate::text::duration;
use crate::{CommandOutput, formatted};

pub(super) async fn run(
    replayer: &Replayer<'_>,
    workloads: &Workloads<'_>,
    selected: &[&Manifest],
    out: &mut CommandOutput,
) -> Result<()> {
    let arguments = replayer.arguments;
    ensure!(
        arguments.set.is_empty() && arguments.svg.is_none() && (!arguments.hints.is_specific() || selected.len() == 1),
        "--set, --query, --request and --svg apply to the report of one autoscaler, so name one: {}",
        listed(selected)
    );
    let mut rows = rows(replayer, workloads, selected).await?;
    if rows.len() < selected.len() {
        let (done, all) = (rows.len(), selected.len());
        out.errors.push(format!(
            "interrupted, so the report has only {done} of {all} autoscalers"
        ));
    }
    rows.sort_by(Row::by_urgency);
    let fleet = Fleet {
        cluster: replayer.cluster.clone(),
        prometheus: replayer.server.address.clone(),
        since: replayer.period.0,
        until: replayer.period.1,
        prices: arguments.prices,
        totals: Totals::new(None, rows.iter()),
        namespaces: totals::by_namespace(&rows),
        autoscalers: rows,
        suggests: arguments.suggest,
    };
    out.output = formatted(arguments.output.and_then(Format::shared), &fleet, || {
        match arguments.output {
            Some(Format::Csv) => csv::text(&fleet),
            format => table::text(&fleet, format == Some(Format::Wide)),
        }
    })?;
    if let Some(file) = &arguments.html {
        write(file, &html::page(&fleet), out);
    }
    ensure!(fleet.totals.replayed > 0, "no autoscaler could be replayed");
    Ok(())
}

/// Returns a row for each autoscaler. After an interrupt, returns those whose data had arrived.
async fn rows(replayer: &Replayer<'_>, workloads: &Workloads<'_>, selected: &[&Manifest]) -> Result<Vec<Row>> {
    #[cfg(unix)]
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    #[cfg(windows)]
    let (mut interrupt, mut terminate) = (ctrl_c()?, ctrl_break()?);
    let stop = async {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    };
    // Take the autoscalers that really scale first, so that the totals count them and not their replacements.
    let mut selected = selected.to_vec();
    selected.sort_by_key(|it| precedence(it));
    let began = Instant::now();
    let finished = Cell::new(0);
    let gather = async |(manifest, number): (&&Manifest, usize)| {
        let left = time_left(began, finished.get(), selected.len());
        let name = Name::of(manifest);
        let [namespace, ..] = manifest.identity();
        progress::say(&format!(
            "[{number}/{}] replaying {name} in {namespace}{left}",
            selected.len()
        ));
        gather(replayer, workloads, manifest).await
    };
    let evaluate = async |gathered: Result<Gathered>| {
        let replay = evaluate(replayer, gathered).await;
        finished.set(finished.get() + 1);
        replay
    };
    let cores = available_parallelism().map_or(1, NonZero::get);
    let gathered = stream::iter(selected.iter().zip(1..)).then(gather).take_until(stop);
    // One more than there are cores, so that Prometheus is read while all of them are busy.
    let replays: Vec<Result<(Verdict, Replay)>> = gathered.map(evaluate).buffered(cores + 1).collect().await;
    let mut counted = HashSet::new();
    let row = |(manifest, replay): (&&Manifest, Result<(Verdict, Replay)>)| match replay {
        Ok((verdict, replay)) => {
            let is_counted = counted.insert(manifest.target().map(str::to_owned));
            Row::new(manifest, Some(verdict), Ok(replay), is_counted)
        }
        Err(error) => {
            let choice = workloads.choose(manifest, &[]).ok();
            let diagnosis = choice.and_then(|choice| obstacles::without_replay(&choice, &error));
            Row::new(manifest, diagnosis.map(Verdict::from), Err(error), false)
        }
    };
    Ok(selected.iter().zip(replays).map(row).collect())
}

fn time_left(began: Instant, finished: usize, all: usize) -> String {
    if finished == 0 {
        return String::new();
    }
    let minutes = began.elapsed().as_secs_f64() / 60.0 * to_f64(all - finished) / to_f64(finished);
    format!(", about {} left", duration(minutes))
}

type Gathered = (Choice, Timeline, Vec<Loads>);

async fn gather(replayer: &Replayer<'_>, workloads: &Workloads<'_>, manifest: &Manifest) -> Result<Gathered> {
    let mut choice = workloads.choose(manifest, &[])?;
    choice.is_one_of_many = true;
    choice.ensure_source(replayer.server)?;
    let (timeline, loads) = replayer.gather(&choice).await?;
    Ok((choice, timeline, loads))
}

async fn evaluate(replayer: &Replayer<'_>, gathered: Result<Gathered>) -> Result<(Verdict, Replay)> {
    let (choice, timeline, loads) = gathered?;
    let suggests = replayer.arguments.suggest;
    let prices = replayer.arguments.prices;
    let has_page = replayer.arguments.html.is_some();
    let replay = move || {
        let outcome = Outcome::new(&choice, &timeline, &loads, suggests)?;
        let mut replay = Replay::new(&outcome, prices, suggests);
        if has_page {
            replay.section = html::section(&outcome, &timeline)?;
        }
        Ok((outcome.diagnosis.into(), replay))
    };
    spawn_blocking(replay).await?
}
