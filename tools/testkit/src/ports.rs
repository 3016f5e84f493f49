//! Allocates loopback ports for child processes.
//!
//! The ports are below the `NodePort` range (30000) and Linux's ephemeral range (32768, `ip_local_port_range`). An
//! outgoing connection therefore cannot take a server's port while that server restarts.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use tokio::net::TcpSocket;

const FIRST: u16 = 15_000;
const COUNT: u16 = 15_000;
/// The number of ports that a process reserves at once.
const BLOCK: u16 = 100;

/// The counter for the next port.
static NEXT: AtomicU64 = AtomicU64::new(0);

/// Returns a loopback address that is free, and that no other process of the testkit hands out.
///
/// # Panics
///
/// Panics if all 15,000 ports are in use.
pub fn free_address() -> SocketAddr {
    (0..COUNT)
        .find_map(|_| next_if_free())
        .expect("one of 15,000 loopback ports is free")
}

fn next_if_free() -> Option<SocketAddr> {
    let step = NEXT.fetch_add(1, Ordering::Relaxed) % u64::from(COUNT);
    let offset = u16::try_from(step).expect("the remainder of a u16");
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, FIRST + offset));
    (reserve(address.port()) && try_bind(address).is_ok()).then_some(address)
}

/// Binds without listening. A child that another thread forks meanwhile holds the socket until its `exec`, and a
/// listening one would block the port for that time.
fn try_bind(address: SocketAddr) -> io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)
}

/// Reserves the block of a port until this process exits, and returns whether that succeeded. The lock is a UDP socket
/// on the block's first port, which leaves that TCP port free.
fn reserve(port: u16) -> bool {
    static LOCKS: Mutex<BTreeMap<u16, UdpSocket>> = Mutex::new(BTreeMap::new());
    let mut locks = LOCKS.lock().unwrap_or_else(PoisonError::into_inner);
    match locks.entry(port - port % BLOCK) {
        Entry::Occupied(_) => true,
        Entry::Vacant(block) => {
            let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, *block.key()));
            lock.map(|lock| block.insert(lock)).is_ok()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_not_handed_out_twice() {
        let mut ports: Vec<_> = (0..100).map(|_| free_address().port()).collect();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 100);
    }

    #[test]
    fn port_with_a_listener_is_not_free() {
        let address = free_address();
        let _listener = std::net::TcpListener::bind(address).unwrap();
        assert!(try_bind(address).is_err());
    }

    #[test]
    fn block_that_another_process_has_locked_is_not_reserved() {
        let mut last_blocks = (FIRST..FIRST + COUNT).step_by(BLOCK.into()).rev();
        let lock = last_blocks.find_map(|port| UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).ok());
        assert!(!reserve(lock.as_ref().unwrap().local_addr().unwrap().port() + 1));
    }

    #[test]
    fn ports_are_below_the_ephemeral_and_the_node_port_range() {
        assert!((0..100).all(|_| (15_000..30_000).contains(&free_address().port())));
    }
}
