//! The `lint` command: finds mistakes in autoscalers, and prints each with its location and a suggested fix.

mod finding;
mod planning;
mod probes;
mod query;
mod results;
mod spec;
mod target;
mod writers;

use std::collections::HashMap;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use autoscaler_api::KIND;
use autoscaler_promql::archive::Archive;
use jiff::SignedDuration;

use self::finding::Finding;
use self::query::Scrapes;
use crate::autoscaler::Autoscaler;
use crate::cluster::Cluster;
use crate::convert::SCALED_OBJECT;
use crate::datadog::DatadogMetric;
use crate::manifest::{self, AUTOSCALERS, Manifest};
use crate::{CommandOutput, Output, prometheus, text, time};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// A file or directory of manifests, or - for standard input. Without this flag, checks the autoscalers in the
    /// cluster
    #[arg(short, long)]
    filename: Vec<PathBuf>,
    /// Check the autoscalers in all namespaces
    #[arg(short = 'A', long, conflicts_with = "filename")]
    all_namespaces: bool,
    /// The scrape interval to assume if it cannot be measured
    #[arg(long, default_value = "1m", value_parser = time::duration, value_name = "DURATION")]
    scrape_interval: SignedDuration,
    /// The output format [default: text]
    #[arg(short, long)]
    output: Option<Output>,
    #[command(flatten)]
    prometheus: prometheus::Flags,
}

pub(crate) async fn run(arguments: Arguments, cluster: &Cluster, out: &mut CommandOutput) -> Result<()> {
    let archive = arguments.prometheus.open()?;
    let manifests = if arguments.filename.is_empty() {
        let kinds = [&AUTOSCALERS[..], &["Deployment", "StatefulSet"]].concat();
        cluster
            .manifests(arguments.all_namespaces, &kinds, &mut out.warnings)
            .await?
    } else {
        manifest::read(&arguments.filename, &cluster.namespace().await?, &mut out.errors)?
    };
    let (findings, count) = findings(
        &manifests,
        archive.as_ref(),
        arguments.scrape_interval,
        &mut out.warnings,
    )
    .await?;
    if !manifests.iter().any(Manifest::is_autoscaler) {
        ensure!(
            arguments.filename.is_empty() || !out.errors.is_empty(),
            "no object has the kind {}; subdirectories are not read",
            AUTOSCALERS.join(" or ")
        );
        out.warnings.push("there is no autoscaler to check".to_owned());
    } else if archive.is_none() {
        out.warnings
            .push("query results are not checked without --prometheus".to_owned());
    }
    out.output = match arguments.output {
        Some(Output::Json) => text::json(&findings)?,
        None if findings.is_empty() => format!("autoscalers checked: {count}, findings: 0\n"),
        None => findings.iter().map(Finding::to_string).collect(),
    };
    if !findings.is_empty() {
        out.errors
            .push(format!("autoscalers checked: {count}, findings: {}", findings.len()));
    }
    Ok(())
}

/// Checks all autoscalers among the manifests. Returns the sorted findings and the number of autoscalers checked.
async fn findings(
    manifests: &[Manifest],
    archive: Option<&Archive>,
    assumed: SignedDuration,
    warnings: &mut Vec<String>,
) -> Result<(Vec<Finding>, usize)> {
    let by_identity: HashMap<_, _> = manifests
        .iter()
        .map(|manifest| (manifest.identity(), manifest))
        .collect();
    let (mut findings, mut count) = (writers::findings(manifests), 0);
    for manifest in manifests.iter().filter(|manifest| manifest.is_autoscaler()) {
        let [_, kind, name] = manifest.identity();
        let autoscaler = match Autoscaler::from_manifest(manifest) {
            Ok(autoscaler) => autoscaler,
            Err(error) => {
                let rejection = spec::rejection(manifest, &error);
                warnings.extend(
                    rejection
                        .is_none()
                        .then(|| format!("{kind} {name} is not checked: {error:#}")),
                );
                count += usize::from(rejection.is_some());
                findings.extend(rejection.map(|mistake| mistake.locate(manifest)));
                continue;
            }
        };
        count += 1;
        if kind == SCALED_OBJECT {
            let notes = autoscaler.notes.iter();
            warnings.extend(notes.map(|note| format!("a part of {kind} {name} is not checked: {}", note.text)));
        } else {
            let mut mistakes = spec::mistakes(manifest, &autoscaler);
            mistakes.extend(planning::mistakes(&autoscaler));
            mistakes.extend(query::limiting_query_mistakes(&autoscaler.spec));
            findings.extend(mistakes.into_iter().map(|mistake| mistake.locate(manifest)));
        }
        warnings.extend(datadog_warnings(&autoscaler, manifests));
        let workload = by_identity.get(&manifest.target()).map(|workload| &workload.object);
        for metric in &autoscaler.metrics {
            let (mut mistakes, measured) = match archive {
                Some(archive) => results::mistakes(archive, &autoscaler, metric).await?,
                None => (Vec::new(), None),
            };
            if let Some(archive) = archive.filter(|_| mistakes.iter().all(|it| !it.is_rejected_query())) {
                let found = probes::run(archive, &autoscaler, metric).await;
                mistakes.extend(found.mistakes);
                let metric = metric.name();
                warnings.extend(
                    found
                        .notes
                        .iter()
                        .map(|note| format!("{kind} {name}, metric {metric}: {note}")),
                );
            }
            let scrapes = measured.map_or(Scrapes::Assumed(assumed), Scrapes::Measured);
            mistakes.extend(query::mistakes(metric, scrapes, archive.is_some()));
            mistakes.extend(target::mistake(metric, workload, autoscaler.policy.scale_up.tolerance));
            findings.extend(
                mistakes
                    .into_iter()
                    .filter_map(|it| it.locate_in_metric(manifest, metric)),
            );
        }
    }
    findings.sort();
    Ok((findings, count))
}

/// Returns a warning for each `DatadogMetric` that a `MetricAutoscaler` uses and that Datadog might stop refreshing.
/// This does not fail the lint, because the `DatadogMetric` is often defined in a file that was not checked.
fn datadog_warnings(autoscaler: &Autoscaler, manifests: &[Manifest]) -> Vec<String> {
    let metrics = autoscaler.spec.metrics.iter().filter(|_| autoscaler.kind == KIND);
    metrics
        .filter_map(|metric| DatadogMetric::named_by(&metric.external.as_ref()?.metric.name))
        .filter(|datadog| !datadog.is_always_active(manifests))
        .map(|datadog| format!("{KIND} {}: {}", autoscaler.name, datadog.warning()))
        .collect()
}

#[cfg(test)]
mod tests;
