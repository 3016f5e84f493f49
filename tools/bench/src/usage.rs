//! Reads the CPU and memory usage of processes from `/proc`.

use std::fs;

use anyhow::{Context, Result};

/// `USER_HZ`, which is 100 on every architecture that Kubernetes supports.
const TICKS_A_SECOND: f64 = 100.0;

/// CPU and memory usage, summed over processes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(crate) cpu_seconds: f64,
    pub(crate) resident_mebibytes: f64,
    pub(crate) peak_mebibytes: f64,
}

impl Usage {
    pub(crate) fn read(pids: &[u32]) -> Result<Self> {
        let mut sum = Self::default();
        for pid in pids {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
            let (_, fields) = stat.rsplit_once(')').context("/proc/PID/stat has no process name")?;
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

/// Parses a kB field of a `/proc` file, and returns it in MiB.
pub(crate) fn mebibytes(text: &str, field: &str) -> Result<f64> {
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix(field)?.split_whitespace().next());
    Ok(value
        .with_context(|| format!("no {field}: has the process ended?"))?
        .parse::<f64>()?
        / 1024.0)
}
