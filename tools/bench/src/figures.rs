//! What one run has found. Times are in seconds, rates are for a minute.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::contender::Contender;

/// What was not measured of a contender is none.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Figures {
    pub(crate) contender: Contender,
    pub(crate) size: u32,
    pub(crate) began: Timestamp,
    /// The whole run.
    pub(crate) took: f64,
    /// From the start of the process until each autoscaler has a status.
    pub(crate) cold_start: Time,
    /// The same until each has a decision, where that comes earlier.
    pub(crate) first_decisions: Option<f64>,
    pub(crate) rest: Rest,
    pub(crate) step: Step,
    pub(crate) moving_requests: Option<f64>,
    pub(crate) peak_mebibytes: f64,
    /// From SIGTERM until another replica leads.
    pub(crate) handover: Option<f64>,
    /// The same until it has decided for all.
    pub(crate) handover_to_decisions: Option<f64>,
    /// From SIGKILL until another replica leads.
    pub(crate) crash: Option<f64>,
    pub(crate) bare_client: Option<f64>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Rest {
    pub(crate) requests: f64,
    pub(crate) queries: f64,
    pub(crate) cpu_seconds: f64,
    pub(crate) mebibytes: f64,
}

/// From the moment at which the new load can be known.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Step {
    /// Until the first query.
    pub(crate) asked: Option<f64>,
    pub(crate) median: Time,
    pub(crate) p99: Time,
    pub(crate) last: Time,
    /// Requests to the API server that got no answer.
    pub(crate) given_up: Option<f64>,
    pub(crate) changes_of_leader: Option<f64>,
    pub(crate) cpu_seconds: CpuSeconds,
}

/// Who has used the cores.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct CpuSeconds {
    /// The API server and etcd.
    pub(crate) control_plane: f64,
    pub(crate) prometheus: f64,
    pub(crate) contender: f64,
}

impl CpuSeconds {
    pub(crate) fn since(&self, earlier: &Self) -> Self {
        Self {
            control_plane: self.control_plane - earlier.control_plane,
            prometheus: self.prometheus - earlier.prometheus,
            contender: self.contender - earlier.contender,
        }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Time {
    pub(crate) seconds: f64,
    /// It was not waited for, and is what it would be at the pace until then.
    pub(crate) is_extrapolated: bool,
}

impl Time {
    pub(crate) const fn of(seconds: f64) -> Self {
        Self {
            seconds,
            is_extrapolated: false,
        }
    }

    /// When the one of this rank arrives, counted from one.
    pub(crate) fn of_rank(rank: u32, began: Timestamp, arrivals: &[Timestamp]) -> Result<Self> {
        let seconds = |at: &Timestamp| at.duration_since(began).as_secs_f64();
        if let Some(arrival) = arrivals.get(rank.saturating_sub(1) as usize) {
            return Ok(Self::of(seconds(arrival)));
        }
        let [first, .., last] = arrivals else {
            anyhow::bail!("{} of {rank} have arrived", arrivals.len());
        };
        let pace = (seconds(last) - seconds(first)) / f64::from(u32::try_from(arrivals.len() - 1)?);
        Ok(Self {
            seconds: seconds(first) + pace * f64::from(rank - 1),
            is_extrapolated: true,
        })
    }
}

impl Figures {
    pub(crate) fn save(&self, folder: &Path) -> Result<()> {
        Ok(fs::write(
            file(folder, self.contender, self.size),
            serde_json::to_string_pretty(self)?,
        )?)
    }

    pub(crate) fn load(folder: &Path, contender: Contender, size: u32) -> Result<Self> {
        let file = file(folder, contender, size);
        let text = fs::read_to_string(&file).with_context(|| format!("failed to read {}", file.display()))?;
        Ok(serde_json::from_str(&text)?)
    }
}

fn file(folder: &Path, contender: Contender, size: u32) -> PathBuf {
    folder.join(format!("{contender:?}-{size}.json"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_not_waited_for_goes_on_at_the_same_pace_and_says_so() {
        let arrivals = [10, 12, 14].map(|second| Timestamp::from_second(second).unwrap());
        let of_rank = |rank| Time::of_rank(rank, Timestamp::UNIX_EPOCH, &arrivals).unwrap();
        assert_eq!([1, 3].map(of_rank), [10.0, 14.0].map(Time::of));
        assert_eq!(
            of_rank(5),
            Time {
                seconds: 18.0,
                is_extrapolated: true
            }
        );
        assert!(Time::of_rank(5, Timestamp::UNIX_EPOCH, &arrivals[..1]).is_err());
    }
}
