//! `lint`: mistakes in autoscalers, each with its place and the better text.

mod answers;
mod finding;
mod probes;
mod query;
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
use crate::{Output, Said, prometheus, text, time};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// A file or directory of manifests, or - for standard input. Without it, the autoscalers of the cluster
    #[arg(short, long)]
    filename: Vec<PathBuf>,
    /// Those of all namespaces of the cluster
    #[arg(short = 'A', long, conflicts_with = "filename")]
    all_namespaces: bool,
    /// How often Prometheus scrapes, where that cannot be measured
    #[arg(long, default_value = "1m", value_parser = time::duration, value_name = "DURATION")]
    scrape_interval: SignedDuration,
    /// Another form than text
    #[arg(short, long)]
    output: Option<Output>,
    #[command(flatten)]
    prometheus: prometheus::Flags,
}

pub(crate) async fn run(arguments: Arguments, cluster: &Cluster, said: &mut Said) -> Result<()> {
    let archive = arguments.prometheus.open()?;
    let manifests = if arguments.filename.is_empty() {
        let kinds = [&AUTOSCALERS[..], &["Deployment", "StatefulSet"]].concat();
        cluster
            .manifests(arguments.all_namespaces, &kinds, &mut said.warnings)
            .await?
    } else {
        manifest::read(&arguments.filename, &cluster.namespace().await?, &mut said.errors)?
    };
    let (findings, count) = findings(
        &manifests,
        archive.as_ref(),
        arguments.scrape_interval,
        &mut said.warnings,
    )
    .await?;
    if !manifests.iter().any(Manifest::is_autoscaler) {
        ensure!(
            arguments.filename.is_empty() || !said.errors.is_empty(),
            "no object has the kind {}; directories within a directory are not read",
            AUTOSCALERS.join(" or ")
        );
        said.warnings.push("there is no autoscaler to check".to_owned());
    } else if archive.is_none() {
        said.warnings
            .push("without --prometheus it is not checked what the queries answer".to_owned());
    }
    said.output = match arguments.output {
        Some(Output::Json) => text::json(&findings)?,
        None if findings.is_empty() => format!("autoscalers checked: {count}, findings: 0\n"),
        None => findings.iter().map(Finding::to_string).collect(),
    };
    if !findings.is_empty() {
        said.errors
            .push(format!("autoscalers checked: {count}, findings: {}", findings.len()));
    }
    Ok(())
}

/// And how many autoscalers were checked.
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
        let autoscaler = match Autoscaler::of(manifest) {
            Ok(autoscaler) => autoscaler,
            Err(error) => {
                let refusal = spec::refusal(manifest, &error);
                warnings.extend(
                    refusal
                        .is_none()
                        .then(|| format!("{kind} {name} is not checked: {error:#}")),
                );
                count += usize::from(refusal.is_some());
                findings.extend(refusal.map(|mistake| mistake.of(manifest)));
                continue;
            }
        };
        count += 1;
        if kind == SCALED_OBJECT {
            let notes = autoscaler.notes.iter();
            warnings.extend(notes.map(|note| format!("a part of {kind} {name} is not checked: {}", note.text)));
        } else {
            let mistakes = spec::mistakes(manifest, &autoscaler);
            findings.extend(mistakes.into_iter().map(|mistake| mistake.of(manifest)));
        }
        warnings.extend(datadog_warnings(&autoscaler, manifests));
        let workload = by_identity.get(&manifest.target()).map(|workload| &workload.object);
        for metric in &autoscaler.metrics {
            let (mut mistakes, measured) = match archive {
                Some(archive) => answers::mistakes(archive, &autoscaler, metric).await?,
                None => (Vec::new(), None),
            };
            if let Some(archive) = archive.filter(|_| mistakes.iter().all(|it| !it.is_refusal())) {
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
            findings.extend(mistakes.into_iter().filter_map(|it| it.of_metric(manifest, metric)));
        }
    }
    findings.sort();
    Ok((findings, count))
}

/// Returns a warning for each `DatadogMetric` of a `MetricAutoscaler` that may stop being refreshed. It is not a finding,
/// because the `DatadogMetric` is often defined elsewhere.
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
