//! The messages that the commit of a leave is estimated to lose, and the limits for them (M25).

use std::fmt;
use std::time::Duration;

/// The number of messages that a leave may lose. One round of ordinary reconnects loses as many.
pub(crate) const LIMIT: f64 = 0.1;
/// The number above which a leave is aborted, although its clients have already moved.
const ABORT_LIMIT: f64 = 1.0;
/// The assumed length of the commit if the profile does not count the sessions. It allows one message in 30 seconds.
const UNKNOWN_COMMIT: Duration = Duration::from_secs(3);

/// An estimated loss: the rate of messages to offline sessions, times the length of the commit.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Loss {
    per_second: f64,
    sessions: Option<u32>,
    commit: Duration,
}

impl Loss {
    pub(crate) fn new(per_second: f64, sessions: Option<u32>, per_session: Duration) -> Self {
        Self {
            per_second,
            sessions,
            commit: sessions.map_or(UNKNOWN_COMMIT, |sessions| per_session.saturating_mul(sessions)),
        }
    }

    pub(crate) fn messages(self) -> f64 {
        self.per_second * self.commit.as_secs_f64()
    }

    pub(crate) fn is_within_limit(self) -> bool {
        self.messages() <= LIMIT
    }

    /// Returns whether the loss justifies an abort. Any excess does if the length of the commit is only assumed.
    pub(crate) fn is_far_above_limit(self) -> bool {
        self.messages() > if self.sessions.is_some() { ABORT_LIMIT } else { LIMIT }
    }

    /// Returns the time in which three messages arrive if the loss is at the limit. A shorter silence proves little.
    pub(crate) fn sufficient_window(self) -> Duration {
        Duration::try_from_secs_f64(3.0 * self.commit.as_secs_f64() / LIMIT).unwrap_or(Duration::MAX)
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [messages, rate, seconds] = [self.messages(), self.per_second, self.commit.as_secs_f64()].map(two_digits);
        write!(f, "about {messages} messages ({rate} a second to ")?;
        match self.sessions {
            Some(1) => write!(f, "1 offline session, during a commit of {seconds} s)"),
            Some(count) => write!(f, "{count} offline sessions, during a commit of {seconds} s)"),
            None => write!(
                f,
                "offline sessions, during a commit that is assumed to take {seconds} s, because the profile lacks \
                 moveClients.backlog.sessions)"
            ),
        }
    }
}

/// Rounds to two significant digits.
fn two_digits(value: f64) -> f64 {
    format!("{value:.1e}").parse().unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn m25_estimate_names_its_factors() {
        let text = |rate, sessions| Loss::new(rate, sessions, Duration::from_millis(10)).to_string();
        assert_eq!(
            [text(0.2222, Some(200)), text(123.4, Some(1)), text(0.05, None)],
            [
                "about 0.44 messages (0.22 a second to 200 offline sessions, during a commit of 2 s)",
                "about 1.2 messages (120 a second to 1 offline session, during a commit of 0.01 s)",
                "about 0.15 messages (0.05 a second to offline sessions, during a commit that is assumed to take 3 s, \
                 because the profile lacks moveClients.backlog.sessions)",
            ]
        );
    }
}
