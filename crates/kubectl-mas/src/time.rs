//! Parses the times and durations that users type.

use anyhow::{Context, Result};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    At(Timestamp),
    Ago(SignedDuration),
}

impl Moment {
    pub(crate) fn resolve(self, now: Timestamp) -> Result<Timestamp> {
        match self {
            Self::At(time) => Ok(time),
            Self::Ago(ago) => now.checked_sub(ago).context("the time is too far in the past"),
        }
    }
}

/// Parses a time, or a duration before now. A time without an offset is in UTC, like all times in the output.
pub(crate) fn moment(text: &str) -> Result<Moment> {
    let text = text.trim();
    let in_utc = || Some(text.parse::<DateTime>().ok()?.to_zoned(TimeZone::UTC).ok()?.timestamp());
    let at = text.parse().ok().or_else(in_utc).map(Moment::At);
    let ago = || duration(text.strip_prefix("now").filter(|rest| !rest.is_empty()).unwrap_or(text)).ok();
    let now = text
        .eq_ignore_ascii_case("now")
        .then_some(Moment::Ago(SignedDuration::ZERO));
    let moment = at.or(now).or_else(|| ago().map(Moment::Ago));
    moment.context("write a duration such as 14d, 2w or 90m, or a time such as 2026-03-01 or 2026-03-01T12:00:00Z")
}

/// Parses a duration and ignores its sign, because Grafana users write `-14d`.
pub(crate) fn duration(text: &str) -> Result<SignedDuration> {
    // An uppercase M is not converted, because it can mean months.
    let text = text
        .trim()
        .replace('W', "w")
        .replace('D', "d")
        .replace('H', "h")
        .replace('S', "s");
    let span = if text == "0" {
        Ok(Span::new())
    } else {
        text.parse::<Span>()
    };
    let duration = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    let duration = duration
        .ok()
        .context("write a duration with its unit, such as 45s or 2m")?;
    Ok(duration.abs())
}

/// Formats a time in UTC.
pub(crate) fn clock(time: Timestamp) -> String {
    time.strftime("%F %T").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_argument_accepts_durations_and_timestamps_in_common_spellings() {
        for text in ["14d", "2w", " 14 days ", "14D", "336h", "now-14d", "1w7d"] {
            assert_eq!(
                moment(text).unwrap(),
                Moment::Ago(SignedDuration::from_hours(336)),
                "{text}"
            );
        }
        let noon = Moment::At("2026-03-01T12:00:00Z".parse().unwrap());
        for text in ["2026-03-01T12:00:00Z", "2026-03-01 12:00", "2026-03-01T13:00+01:00"] {
            assert_eq!(moment(text).unwrap(), noon, "{text}");
        }
        for text in ["14", "1M", "1 month", "01/03/2026", ""] {
            assert!(moment(text).is_err(), "{text}");
        }
    }
}
