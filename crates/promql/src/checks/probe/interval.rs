//! Writes the PromQL that measures scrape intervals (R41).

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::plan::offset_text;

/// Two of the longest scrape intervals at which an instant selector always finds a series.
const LONGEST_PERIOD: SignedDuration = SignedDuration::from_mins(10);

/// Returns PromQL for the fewest seconds between two samples of each series, which a failed scrape does not change. A
/// series with one sample has no result. An interval below a quarter of `range` reads as about that quarter.
///
/// The shortest period with two samples counts, so that the result soon follows a longer scrape interval.
pub(crate) fn scrape_intervals(selector: &str, range: SignedDuration, offset: SignedDuration) -> String {
    let step = (range / 4).clamp(SignedDuration::from_millis(1), SignedDuration::from_mins(1));
    let at = offset_text(offset);
    let gap = format!(
        "timestamp({selector}{at}) - timestamp({selector}{})",
        offset_text(offset + step)
    );
    let step = step.as_millis();
    let periods = [2, 8, 120].map(|ranges| (range * ranges).min(LONGEST_PERIOD).as_millis());
    let mut intervals = Vec::new();
    for period in BTreeSet::from(periods) {
        intervals.push(format!(
            "min_over_time(({gap} > 0)[{period}ms:{step}ms]) and count_over_time({selector}[{period}ms]{at}) >= 2"
        ));
    }
    format!("({})", intervals.join(" or "))
}
