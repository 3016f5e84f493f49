//! The gauges that show the results of queries. The endpoint has no authentication, so they are exported only on
//! request.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::objects::{Number, Objects, gauge, numbers};

/// The setting that decides whether the results of queries are exported.
#[derive(Debug, Default)]
pub(crate) struct ValueExport {
    /// Whether they are always exported.
    pub is_always_on: bool,
    /// A file that turns the export on while it contains `true`.
    pub file: Option<PathBuf>,
}

impl ValueExport {
    /// The setting that always exports the results.
    pub(super) const ALWAYS: Self = Self {
        is_always_on: true,
        file: None,
    };

    /// Reads the file each time, because the kubelet adds and removes it together with its `ConfigMap`.
    fn is_on(&self) -> bool {
        let says_true = |file| std::fs::read_to_string(file).is_ok_and(|text| text.trim() == "true");
        self.is_always_on || self.file.as_ref().is_some_and(says_true)
    }
}

/// A collector that encodes the results of queries at each scrape, if the export is on.
#[derive(Debug)]
pub(super) struct Values {
    pub objects: Arc<Objects>,
    pub export: ValueExport,
}

impl Collector for Values {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        if self.export.is_on() {
            let objects = self.objects.lock();
            for (name, help, number) in VALUES {
                numbers(gauge(&mut encoder, name, help)?, &objects, number)?;
            }
        }
        Ok(())
    }
}

/// The name, help text and accessor of each gauge.
const VALUES: [(&str, &str, Number); 6] = [
    (
        "reading_value",
        "Value of a metric, as it is compared with its target value. Absent if the reading has no value",
        |reading| reading.value,
    ),
    (
        "forecast_value",
        "Forecast of a query's total, including its margin. Absent if the metric has no forecast",
        |reading| Some(reading.forecast.as_ref()?.total().as_f64()),
    ),
    (
        "forecast_error",
        "Median error of the forecasts of the last two hours, in the unit of the query",
        |reading| Some(reading.forecast.as_ref()?.margin.as_f64()),
    ),
    (
        "queue_waiting_jobs",
        "Jobs that wait in the queue. Only with spec.queue",
        |reading| Some(reading.queue.as_ref()?.waiting?.as_f64()),
    ),
    (
        "queue_busy_slots",
        "Jobs in progress, or the arrival rate times the job duration. Only with spec.queue",
        |reading| Some(reading.queue.as_ref()?.busy?.as_f64()),
    ),
    (
        "queue_job_seconds",
        "Duration of a job, as measured or else as configured. Only with spec.queue",
        |reading| Some(reading.queue.as_ref()?.job_seconds?.as_f64()),
    ),
];
