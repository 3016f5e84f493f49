//! Backfills past samples into a new Prometheus, using blocks that promtool creates from `OpenMetrics` text.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::process::Command;

use super::{PrometheusError, PrometheusOptions};
use crate::binaries::Program;

/// The backfilled samples of one series.
#[derive(Debug, Clone)]
pub(super) struct History {
    series: String,
    /// The time from the first sample to the server's start.
    ago: Duration,
    /// Each sample's time since the first one, and its value.
    samples: Vec<(Duration, f64)>,
}

impl History {
    /// Samples `value` every `step`, from `ago` before the server's start, for `length`.
    pub(super) fn sampled(
        series: String,
        (ago, length): (Duration, Duration),
        step: Duration,
        value: impl Fn(Duration) -> f64,
    ) -> Self {
        let ages = (0..).map(|number| step * number).take_while(|age| *age <= length);
        let samples = ages.map(|age| (age, value(age))).collect();
        Self { series, ago, samples }
    }
}

/// Writes blocks into `data`, before the server is started.
pub(super) async fn write(options: &PrometheusOptions, directory: &Path, data: &Path) -> Result<(), PrometheusError> {
    if options.history.is_empty() {
        return Ok(());
    }
    let promtool = options.versions.locate(Program::Promtool)?;
    let file = directory.join("history.txt");
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    fs::write(&file, open_metrics(options, now))?;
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

/// Renders the samples as `OpenMetrics` text, which requires the series of one metric to be adjacent. A series with
/// gaps has several histories.
fn open_metrics(options: &PrometheusOptions, now: Duration) -> String {
    let mut by_series = BTreeMap::new();
    for history in &options.history {
        let name_length = history.series.find('{').unwrap_or(history.series.len());
        by_series.insert((history.series.split_at(name_length), Reverse(history.ago)), history);
    }
    let mut text = String::new();
    for History { series, ago, samples } in by_series.values() {
        for (age, value) in samples {
            if options.scrapes_after_history && age > ago {
                break;
            }
            let time = now.saturating_sub(*ago) + *age;
            let _ = writeln!(text, "{series} {value} {}.{:03}", time.as_secs(), time.subsec_millis());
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
        let minute = Duration::from_mins(1);
        let mut options = PrometheusOptions::default().with_scrapes_after_history();
        for series in [r#"a{x="1"}"#, "a_b", r#"a{x="0"}"#] {
            options = options.with_history(series, 2 * minute, minute, |age| age.as_secs_f64());
        }
        let text = open_metrics(&options, Duration::from_millis(1_700_000_120_250));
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
