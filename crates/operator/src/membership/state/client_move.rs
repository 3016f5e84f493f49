//! The state of the step `move` of a leave (M24). It is not stored, so a new leader goes on with the clients that remain.

use super::rebalance::Disconnects;
use crate::clock::BootTime;

#[derive(Debug, Default)]
pub(crate) struct ClientMove {
    /// Whether an earlier leader began the leave, and may have just disconnected clients.
    pub is_inherited: bool,
    /// The lowest number of connections that the member has reported.
    pub remaining: Option<u32>,
    /// The rounds since the connections last fell. Rounds stand for seconds, because no client is moved while the leave
    /// waits for a gate or for another member, and that time must not end the step.
    pub rounds_without_progress: i32,
    pub disconnects: Disconnects,
    /// The error of the last round.
    pub error: Option<String>,
    /// The progress that the status shows, and the time of its next update.
    pub message: Option<String>,
    pub next_message: BootTime,
}

impl ClientMove {
    /// Returns whether the member had no client to move, so that none can be about to reconnect.
    pub(crate) fn had_no_clients(&self) -> bool {
        self.remaining == Some(0) && self.disconnects.count == 0 && !self.is_inherited
    }

    /// Describes how many clients remain, and why the last round failed.
    pub(crate) fn describe(&self) -> String {
        let clients = match self.remaining {
            None => "the number of clients is unknown".to_owned(),
            Some(0) => "no client remains, and the operator waits for the last ones to reconnect".to_owned(),
            Some(1) => "1 client remains".to_owned(),
            Some(count) => format!("{count} clients remain"),
        };
        match &self.error {
            Some(error) => format!("{clients}; {error}"),
            None => clients,
        }
    }
}
