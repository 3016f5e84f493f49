//! Allocates loopback ports for child processes.
//!
//! The ports are below the `NodePort` range (30000) and Linux's ephemeral range (32768, `ip_local_port_range`). An
//! outgoing connection therefore cannot take a server's port while that server restarts.

use std::hash::{BuildHasher, RandomState};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

const FIRST: u16 = 15_000;
const COUNT: u16 = 15_000;

/// The counter for the next port. It starts at a random value, so that concurrent processes rarely try the same ports.
static NEXT: LazyLock<AtomicU64> =
    LazyLock::new(|| AtomicU64::new(RandomState::new().hash_one(std::process::id()) >> 1));

/// Returns a loopback address that is currently free. Another process can still take it, so check who responds there.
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
    TcpListener::bind(address).ok().map(|_| address)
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
    fn ports_are_below_the_ephemeral_and_the_node_port_range() {
        assert!((0..100).all(|_| (15_000..30_000).contains(&free_address().port())));
    }
}
