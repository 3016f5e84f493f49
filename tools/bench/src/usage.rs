//! What processes have used, as Linux tells it.

use std::fs;

use anyhow::{Context, Result};

/// `USER_HZ`, which is the same on all machines that Kubernetes runs on.
const TICKS_A_SECOND: f64 = 100.0;

/// Summed over processes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(crate) cpu_seconds: f64,
    pub(crate) resident_mebibytes: f64,
    pub(crate) peak_mebibytes: f64,
}

impl Usage {
    pub(crate) fn of(pids: &[u32]) -> Result<Self> {
        let mut sum = Self::default();
        for pid in pids {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
            let (_, fields) = stat.rsplit_once(')').context("a process has a name")?;
            for ticks in fields.split_whitespace().skip(11).take(2) {
                sum.cpu_seconds += ticks.parse::<f64>()? / TICKS_A_SECOND;
            }
            let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
            sum.resident_mebibytes += mebibytes(&status, "VmRSS:")?;
            sum.peak_mebibytes += mebibytes(&status, "VmHWM:")?;
        }
        Ok(sum)
    }
}

/// A field of a file in `/proc` that is given in kB.
pub(crate) fn mebibytes(text: &str, field: &str) -> Result<f64> {
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix(field)?.split_whitespace().next());
    Ok(value
        .with_context(|| format!("no {field}: has the process ended?"))?
        .parse::<f64>()?
        / 1024.0)
}
