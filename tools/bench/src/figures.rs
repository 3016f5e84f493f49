//! The results of one run. Times are in seconds, and rates are per minute.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::run::Run;

/// The figures of one run. A figure is `None` if that run does not measure it.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Figures {
    pub(crate) run: Run,
    pub(crate) began: Timestamp,
    /// The duration of the whole run.
    pub(crate) took: f64,
    /// The time from process start until every autoscaler has a status.
    pub(crate) cold_start: Time,
    /// The time from process start until every autoscaler has a decision, for contenders that decide before writing.
    pub(crate) first_decisions: Option<f64>,
    pub(crate) rest: SteadyState,
    pub(crate) step: Step,
    pub(crate) moving_requests: Option<f64>,
    pub(crate) peak_mebibytes: f64,
    /// The time from SIGTERM until another replica leads.
    pub(crate) handover: Option<f64>,
    /// The time from SIGTERM until the new leader has a decision for every autoscaler.
    pub(crate) handover_to_decisions: Option<f64>,
    /// The time from SIGKILL until another replica leads.
    pub(crate) crash: Option<f64>,
    pub(crate) bare_client: Option<f64>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct SteadyState {
    pub(crate) requests: f64,
    pub(crate) queries: f64,
    pub(crate) cpu_seconds: f64,
    pub(crate) mebibytes: f64,
}

/// The results of all load steps of a run. Times count from the moment when the new load becomes readable.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) median: Time,
    pub(crate) p99: Time,
    /// The mean time of each step's last write.
    pub(crate) last: Time,
    /// The number of API server requests that got no response.
    pub(crate) given_up: Option<f64>,
    pub(crate) changes_of_leader: Option<f64>,
    /// The CPU time of the last step.
    pub(crate) cpu_seconds: CpuSeconds,
}

/// The CPU time that each group of processes used.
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
    /// Whether the run stopped early and this time is extrapolated from the pace until then.
    pub(crate) is_extrapolated: bool,
}

impl Time {
    pub(crate) const fn measured(seconds: f64) -> Self {
        Self {
            seconds,
            is_extrapolated: false,
        }
    }

    /// Returns the time of the `rank`-th arrival (1-based), extrapolated if fewer have arrived.
    pub(crate) fn at_rank(rank: u32, began: Timestamp, arrivals: &[Timestamp]) -> Result<Self> {
        let seconds = |at: &Timestamp| at.duration_since(began).as_secs_f64();
        if let Some(arrival) = arrivals.get(rank.saturating_sub(1) as usize) {
            return Ok(Self::measured(seconds(arrival)));
        }
        let [first, .., last] = arrivals else {
            anyhow::bail!(
                "only {} of {rank} writes arrived, too few to extrapolate",
                arrivals.len()
            );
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
        Ok(fs::write(file(folder, self.run), serde_json::to_string_pretty(self)?)?)
    }

    pub(crate) fn load(folder: &Path, run: Run) -> Result<Self> {
        let file = file(folder, run);
        let text = fs::read_to_string(&file).with_context(|| format!("failed to read {}", file.display()))?;
        Ok(serde_json::from_str(&text)?)
    }
}

fn file(folder: &Path, run: Run) -> PathBuf {
    folder.join(format!("{:?}-{}-{:?}.json", run.contender, run.size, run.workload))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_of_an_event_that_has_not_arrived_yet_is_extrapolated() {
        let arrivals = [10, 12, 14].map(|second| Timestamp::from_second(second).unwrap());
        let at_rank = |rank| Time::at_rank(rank, Timestamp::UNIX_EPOCH, &arrivals).unwrap();
        assert_eq!([1, 3].map(at_rank), [10.0, 14.0].map(Time::measured));
        assert_eq!(
            at_rank(5),
            Time {
                seconds: 18.0,
                is_extrapolated: true
            }
        );
        assert!(Time::at_rank(5, Timestamp::UNIX_EPOCH, &arrivals[..1]).is_err());
    }
}
