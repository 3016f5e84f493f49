//! Follows the audit log to find out which API requests the contender sent, and when.

use std::collections::HashSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use jiff::Timestamp;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use crate::experiment::DEADLINE;

const POLL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Requests {
    log: BufReader<File>,
    /// The part read so far of a line that is still being written.
    line: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Request {
    verb: String,
    #[serde(rename = "requestURI")]
    uri: String,
    stage_timestamp: Timestamp,
    response_status: Status,
}

#[derive(Debug, Deserialize)]
struct Status {
    code: u16,
}

impl Requests {
    /// Opens the log at its end, so that only later requests are seen.
    pub(crate) fn from_now(log: &Path) -> Result<Self> {
        let mut log = BufReader::new(File::open(log)?);
        log.seek(SeekFrom::End(0))?;
        Ok(Self {
            log,
            line: String::new(),
        })
    }

    fn lines(&mut self) -> Result<Vec<String>> {
        let mut lines = Vec::new();
        while self.log.read_line(&mut self.line)? > 0 && self.line.ends_with('\n') {
            lines.push(std::mem::take(&mut self.line));
        }
        Ok(lines)
    }

    /// Returns the number of requests since the last call whose log line matches `counts`.
    pub(crate) fn count(&mut self, counts: impl Fn(&str) -> bool) -> Result<u32> {
        Ok(self.lines()?.iter().filter(|line| counts(line)).count().try_into()?)
    }

    /// Waits until `count` objects have had a subresource written, or until `limit`. Returns the sorted time of each
    /// object's first write.
    pub(crate) async fn writes(&mut self, path: [&str; 2], count: u32, limit: Duration) -> Result<Vec<Timestamp>> {
        let [resource, subresource] = path.map(|segment| format!("/{segment}"));
        let (deadline, mut written, mut times) = (Instant::now() + limit, HashSet::new(), Vec::new());
        while times.len() < count as usize && Instant::now() < deadline {
            sleep(POLL).await;
            // Skip unparsable lines, because the log may have been opened in the middle of a line.
            for request in self
                .lines()?
                .iter()
                .filter_map(|line| serde_json::from_str::<Request>(line).ok())
            {
                let path = request.uri.split('?').next().unwrap_or_default();
                let is_write = request.verb != "get" && request.response_status.code == 200;
                if is_write
                    && path.contains(&resource)
                    && path.ends_with(&subresource)
                    && written.insert(path.to_owned())
                {
                    times.push(request.stage_timestamp);
                }
            }
        }
        times.sort();
        Ok(times)
    }

    /// Waits until the contender has read `count` list pages of `resource`.
    pub(crate) async fn pages(&mut self, resource: &str, count: u32) -> Result<()> {
        let marks = [r#""verb":"list""#, r#""code":200"#, &format!("/{resource}?")];
        let mut pages = 0;
        while pages < count {
            pages += self.count(|line| marks.iter().all(|mark| line.contains(mark)))?;
            sleep(POLL).await;
        }
        Ok(())
    }

    /// Waits for a 3-second window with almost no status writes and events. A few remain while pods are not Ready.
    pub(crate) async fn wait_until_written(&mut self) -> Result<()> {
        let is_write = |line: &str| line.contains("metricautoscalers/") || line.contains("/events");
        let began = Instant::now();
        while began.elapsed() < DEADLINE {
            sleep(Duration::from_secs(3)).await;
            if self.count(is_write)? <= 3 {
                return Ok(());
            }
        }
        bail!("the contender keeps writing statuses or events")
    }
}
