//! The connected clients of the test cluster's members.

use std::time::Duration;

use autoscaler_member_client::ClientId;
use tokio::time::Instant;

#[derive(Debug, Default)]
pub(super) struct Clients {
    /// Each client with its member, and the time from which it is connected.
    all: Vec<(ClientId, u32, Instant)>,
    pub(super) reconnect_after: Duration,
    /// Of every ten clients that reconnect, this many return to their member. The others go to each member in turn.
    pub(super) sticky: usize,
    /// Of every ten clients that are disconnected, this many never reconnect.
    pub(super) lost: usize,
    /// The number of clients on each member that it never lists.
    pub(super) unmovable: usize,
    turn: usize,
    /// The response to a request for the list of clients, if it is not the real list.
    pub(super) listed: Option<Result<Vec<ClientId>, String>>,
    pub(super) disconnects: Vec<Instant>,
}

impl Clients {
    pub(super) fn add(&mut self, member: u32, count: u32) {
        for _ in 0..count {
            let id = ClientId::new(self.all.len().to_string()).unwrap();
            self.all.push((id, member, Instant::now()));
        }
    }

    fn of(&self, member: u32) -> impl Iterator<Item = &ClientId> {
        let now = Instant::now();
        self.all
            .iter()
            .filter(move |it| it.1 == member && it.2 <= now)
            .map(|it| &it.0)
    }

    pub(super) fn count(&self, member: u32) -> u32 {
        self.of(member).count().try_into().unwrap()
    }

    pub(super) fn list(&self, member: u32) -> Result<Vec<ClientId>, String> {
        self.listed
            .clone()
            .unwrap_or(Ok(self.of(member).skip(self.unmovable).take(500).cloned().collect()))
    }

    /// Takes one of the member's connected clients offline for good.
    pub(super) fn log_off(&mut self, member: u32) {
        let now = Instant::now();
        let client = self.all.iter_mut().rfind(|it| it.1 == member && it.2 <= now);
        client.unwrap().2 += Duration::from_hours(9);
    }

    /// Moves all clients of a member to the first member, as its restart might.
    pub(super) fn evict(&mut self, member: u32) {
        for client in self.all.iter_mut().filter(|it| it.1 == member) {
            client.1 = 0;
        }
    }

    pub(super) fn disconnect(&mut self, id: &ClientId, members: &[u32]) {
        let client = self.all.iter_mut().find(|it| it.0 == *id).unwrap();
        if self.disconnects.len() % 10 >= self.sticky {
            self.turn += 1;
            client.1 = members[self.turn % members.len()];
        }
        client.2 = Instant::now() + self.reconnect_after;
        if self.disconnects.len() % 10 < self.lost {
            client.2 += Duration::from_hours(9);
        }
        self.disconnects.push(Instant::now());
    }
}
