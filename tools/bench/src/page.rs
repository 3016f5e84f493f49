//! Generates `docs/benchmarks.md` by replacing the placeholders in `page.md` with tables and plots.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::metrics_api::Keda;

use crate::contender::Contender::{self, Hpa, HpaRaised, Plain, Series};
use crate::figures::{Figures, Time};
use crate::{plot, usage};

const PAGE: &str = include_str!("page.md");

/// A cost that is measured for every contender. Lower is better.
struct Cost {
    /// The file name of the cost's plot, without the extension.
    file: &'static str,
    title: &'static str,
    of: fn(&Figures) -> Option<f64>,
}

const fn cost(file: &'static str, title: &'static str, of: fn(&Figures) -> Option<f64>) -> Cost {
    Cost { file, title, of }
}

const COSTS: [Cost; 8] = [
    cost("step", "load step, p99 (s)", |run| Some(run.step.p99.seconds)),
    cost("cold-start", "cold start, until all have a status (s)", |run| {
        Some(run.cold_start.seconds)
    }),
    cost("requests-at-rest", "requests per minute, steady load", |run| {
        Some(run.rest.requests)
    }),
    cost("requests-moving", "requests per minute, moving load", |run| {
        run.moving_requests
    }),
    cost("queries", "queries per minute", |run| Some(run.rest.queries)),
    cost("cpu", "CPU, steady load (s per minute)", |run| {
        Some(run.rest.cpu_seconds)
    }),
    cost("memory", "peak memory (MiB)", |run| Some(run.peak_mebibytes)),
    cost("handover", "leader change, until all have a decision (s)", |run| {
        run.handover_to_decisions
    }),
];

pub(crate) fn write(results: &Path, docs: &Path) -> Result<()> {
    let runs = Contender::runs().map(|(contender, size)| Figures::load(results, contender, size));
    let runs: Vec<Figures> = runs.collect::<Result<_>>()?;
    fs::create_dir_all(docs.join("benchmarks"))?;
    let mut plots = Vec::new();
    for Cost { file, title, of } in COSTS {
        let file = format!("benchmarks/{file}.svg");
        plot::draw(&docs.join(&file), title, &runs, of)?;
        plots.push(format!("![{title}]({file})"));
    }
    let parts = [
        ("{ratios}", ratios(&runs)),
        ("{bare client}", bare_client(&runs)),
        ("{plots}", plots.join("\n")),
        ("{times}", times(&runs)),
        ("{costs}", costs(&runs)),
        ("{leader}", leader(&runs)),
        ("{growth}", growth(&runs)),
        ("{decision}", decision(results)?),
        ("{machine}", machine(&runs)?),
    ];
    let page = parts
        .iter()
        .fold(PAGE.to_owned(), |page, (place, text)| page.replace(place, text));
    Ok(fs::write(docs.join("benchmarks.md"), page)?)
}

fn find(runs: &[Figures], contender: Contender, size: u32) -> Option<&Figures> {
    runs.iter().find(|run| (run.contender, run.size) == (contender, size))
}

/// Renders a table with a column for each pair of runs. Each cell is the first run's cost divided by the second's.
fn quotients(pairs: &[(String, Option<&Figures>, Option<&Figures>)]) -> String {
    let head: Vec<&str> = pairs.iter().map(|(title, ..)| title.as_str()).collect();
    let row = |cost: &Cost| {
        let quotient = |(_, one, other): &(_, Option<&Figures>, Option<&Figures>)| {
            Some((cost.of)((*one)?)? / (cost.of)((*other)?)?)
        };
        let quotients: Vec<_> = pairs.iter().map(quotient).collect();
        let name = cost.title.split(" (").next().unwrap_or_default().to_owned();
        let is_known = quotients.iter().any(Option::is_some);
        is_known.then(|| [name].into_iter().chain(quotients.into_iter().map(maybe)).collect())
    };
    table(&format!(" | {}", head.join(" | ")), COSTS.iter().filter_map(row))
}

fn ratios(runs: &[Figures]) -> String {
    let pairs = [
        (Hpa, 1_000),
        (HpaRaised, 1_000),
        (Hpa, 5_000),
        (HpaRaised, 5_000),
        (Contender::Keda, 200),
    ];
    quotients(&pairs.map(|(other, size)| {
        (
            format!("{} (N = {size})", other.title()),
            find(runs, other, size),
            find(runs, Plain, size),
        )
    }))
}

fn growth(runs: &[Figures]) -> String {
    let title = "from 1,000 to 10,000".to_owned();
    quotients(&[(title, find(runs, Plain, 10_000), find(runs, Plain, 1_000))])
}

fn bare_client(runs: &[Figures]) -> String {
    let row = |run: &Figures| {
        let (bare, last) = (find(runs, Series, run.size)?.bare_client?, run.step.last.seconds);
        let times = |seconds: f64| format!("**{:.2}** ({seconds:.1} s)", seconds / bare);
        let from_the_query = run.step.asked.map(|asked| times(last - asked)).unwrap_or_default();
        let failures = [run.step.given_up, run.step.changes_of_leader].map(maybe);
        let used = &run.step.cpu_seconds;
        let used = [used.control_plane, used.prometheus, used.contender].map(number);
        Some(cells(
            run,
            [format!("{bare:.1} s"), times(last), from_the_query, used.join(" / ")]
                .into_iter()
                .chain(failures),
        ))
    };
    let head = " | N | bare client | from the step | from the first query \
                | CPU s: API server and etcd / Prometheus / ours | abandoned requests | leader changes";
    table(
        head,
        runs.iter()
            .filter(|run| run.contender.is_this_operator())
            .filter_map(row),
    )
}

fn times(runs: &[Figures]) -> String {
    let row = |run: &Figures| {
        let times = [run.step.median, run.step.p99, run.step.last, run.cold_start].map(time);
        cells(run, times.into_iter().chain([maybe(run.first_decisions)]))
    };
    let head = " | N | step, p50 | p99 | last | cold start: all statuses | all decisions";
    table(head, runs.iter().map(row))
}

fn costs(runs: &[Figures]) -> String {
    let row = |run: &Figures| {
        let rest = &run.rest;
        let used = [rest.queries, rest.cpu_seconds, rest.mebibytes, run.peak_mebibytes].map(number);
        cells(
            run,
            [number(rest.requests), maybe(run.moving_requests)]
                .into_iter()
                .chain(used),
        )
    };
    let head = " | N | requests, steady load | moving load | queries | CPU s | steady MiB | peak MiB";
    table(head, runs.iter().map(row))
}

fn leader(runs: &[Figures]) -> String {
    let row = |run: &Figures| cells(run, [run.handover, run.handover_to_decisions, run.crash].map(maybe));
    let head = " | N | no leader after SIGTERM | until all have a decision | no leader after SIGKILL";
    table(
        head,
        runs.iter().filter(|run| run.contender.is_this_operator()).map(row),
    )
}

/// Extracts the median time of the `hold` benchmark from the saved output of `cargo bench`.
fn decision(results: &Path) -> Result<String> {
    let printed = fs::read_to_string(results.join("decide.txt"))?;
    let line = printed.lines().find(|line| line.contains("─ hold "));
    let median = line.and_then(|line| line.split('│').nth(2));
    Ok(median.context("decide.txt has no median of hold")?.trim().to_owned())
}

fn machine(runs: &[Figures]) -> Result<String> {
    let processors = fs::read_to_string("/proc/cpuinfo")?;
    let model = processors
        .lines()
        .find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let gibibytes = usage::mebibytes(&fs::read_to_string("/proc/meminfo")?, "MemTotal:")? / 1024.0;
    let mut versions = Vec::new();
    for program in [Program::KubeApiserver, Program::Etcd, Program::Prometheus] {
        let printed = Command::new(Versions::Tested.locate(program)?)
            .arg("--version")
            .output()?;
        let printed = String::from_utf8(printed.stdout)?;
        let version = printed.split_whitespace().find(|word| word.contains('.'));
        versions.push(format!("{} {}", program.name(), version.unwrap_or_default()));
    }
    Ok(format!(
        "Measured on {} in {:.0} minutes, on {} cores ({}) with {gibibytes:.0} GiB.\nVersions: ours {}, {}, KEDA {}.",
        runs.first().context("nothing was measured")?.began.strftime("%F"),
        runs.iter().map(|run| run.took).sum::<f64>() / 60.0,
        std::thread::available_parallelism()?,
        model.unwrap_or(std::env::consts::ARCH),
        env!("CARGO_PKG_VERSION"),
        versions.join(", "),
        Keda::VERSION,
    ))
}

fn cells(run: &Figures, rest: impl IntoIterator<Item = String>) -> Vec<String> {
    [run.contender.title().to_owned(), run.size.to_string()]
        .into_iter()
        .chain(rest)
        .collect()
}

fn table(head: &str, rows: impl Iterator<Item = Vec<String>>) -> String {
    let rule = format!("|---|{}", "--:|".repeat(head.matches('|').count()));
    let rows = rows.map(|cells| format!("| {} |", cells.join(" | ")));
    [format!("|{head} |"), rule]
        .into_iter()
        .chain(rows)
        .collect::<Vec<_>>()
        .join("\n")
}

fn time(
    Time {
        seconds,
        is_extrapolated,
    }: Time,
) -> String {
    format!("{}{}", if is_extrapolated { "~" } else { "" }, number(seconds))
}

fn maybe(value: Option<f64>) -> String {
    value.map(number).unwrap_or_default()
}

/// Formats a number with at least two significant digits.
fn number(value: f64) -> String {
    let decimals = [1.0, 10.0]
        .iter()
        .filter(|limit| value < **limit && value.fract() > 0.0)
        .count();
    // An empty sum is -0, which `abs` turns into 0.
    format!("{:.decimals$}", value.abs())
}
