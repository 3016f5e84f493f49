//! Backfills past samples into a new Prometheus, using blocks that promtool creates from `OpenMetrics` text.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::process::Command;

use super::PrometheusError;
use crate::binaries::{Program, Versions};

/// Past samples of one series.
#[derive(Debug, Clone)]
pub(super) struct History {
    series: String,
    /// The samples, with timestamps in milliseconds as Prometheus stores them.
    samples: Vec<(u128, f64)>,
}

impl History {
    /// Samples `value` every `step`, from `ago` before now, for `length`.
    pub(super) fn sampled(
        series: String,
        (ago, length): (Duration, Duration),
        step: Duration,
        value: impl Fn(Duration) -> f64,
    ) -> Self {
        let start = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .saturating_sub(ago);
        let ages = (0..).map(|number| step * number).take_while(|age| *age <= length);
        let samples = ages.map(|age| ((start + age).as_millis(), value(age))).collect();
        Self { series, samples }
    }
}

/// Writes blocks into `data`, before the server is started.
pub(super) async fn write(
    versions: Versions,
    directory: &Path,
    data: &Path,
    history: &[History],
) -> Result<(), PrometheusError> {
    if history.is_empty() {
        return Ok(());
    }
    let promtool = versions.locate(Program::Promtool)?;
    let file = directory.join("history.txt");
    fs::write(&file, open_metrics(history))?;
    let mut command = Command::new(promtool);
    command
        // Use few large blocks, because promtool reads the whole text once per block.
        .args([
            "tsdb",
            "create-blocks-from",
            "--max-block-duration=2000h",
            "openmetrics",
        ])
        .arg(file)
        .arg(data);
    let output = command.kill_on_drop(true).output().await?;
    if output.status.success() {
        return Ok(());
    }
    Err(PrometheusError::History(
        String::from_utf8_lossy(&output.stderr).trim().to_owned(),
    ))
}

/// Renders the samples as `OpenMetrics` text, which requires the series of one metric to be adjacent.
fn open_metrics(history: &[History]) -> String {
    let by_series: BTreeMap<(&str, &str), &History> = history
        .iter()
        .map(|history| {
            (
                history
                    .series
                    .split_at(history.series.find('{').unwrap_or(history.series.len())),
                history,
            )
        })
        .collect();
    let mut text = String::new();
    for History { series, samples } in by_series.values() {
        for (milliseconds, value) in samples {
            let (seconds, rest) = (milliseconds / 1000, milliseconds % 1000);
            let _ = writeln!(text, "{series} {value} {seconds}.{rest:03}");
        }
    }
    text.push_str("# EOF\n");
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backfilled_samples_are_rendered_as_openmetrics_grouped_by_metric_name() {
        let past = |series: &str| {
            let minute = Duration::from_mins(1);
            let mut history = History::sampled(series.to_owned(), (2 * minute, 2 * minute), minute, |age| {
                age.as_secs_f64()
            });
            let start = history.samples[0].0;
            for (milliseconds, _) in &mut history.samples {
                *milliseconds -= start - 1_700_000_000_250;
            }
            history
        };
        let text = open_metrics(&[past(r#"a{x="1"}"#), past("a_b"), past(r#"a{x="0"}"#)]);
        let block =
            |series| format!("{series} 0 1700000000.250\n{series} 60 1700000060.250\n{series} 120 1700000120.250\n");
        assert_eq!(
            text,
            format!(
                "{}{}{}# EOF\n",
                block(r#"a{x="0"}"#),
                block(r#"a{x="1"}"#),
                block("a_b")
            )
        );
    }
}
