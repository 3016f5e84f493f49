//! Writes the PromQL that measures scrape intervals (R41).

use jiff::SignedDuration;

use crate::checks::interval_periods;
use crate::plan::offset_text;

/// Returns PromQL for the mean seconds between the samples of each series. A series that has just begun has no result.
pub(crate) fn scrape_intervals(selector: &str, range: SignedDuration, offset: SignedDuration) -> String {
    let end = offset_text(offset);
    let mut intervals = Vec::new();
    for period in interval_periods(range) {
        let start = offset_text(offset + period);
        let elapsed = format!("timestamp({selector}{end}) - timestamp({selector}{start})");
        let samples = format!("count_over_time({selector}[{}ms]{end})", period.as_millis());
        intervals.push(format!("({elapsed}) / ({samples} >= 2)"));
    }
    format!("({})", intervals.join(" or "))
}
